//! Encodes JSON as the keys or values of a topic, with the schemas that its services write.
//!
//! The bytes of a key decide its partition and its compaction, so a key also gets the encoding of generated services.

mod headers;

use std::collections::BTreeMap;

use provision::internal::Desired;
use provision::registry::{Client, Refusal};
use records::Payload;
use records::encode::Encoder;
use records::sample::Rng;
use records::validation::ValidationError;
use schema::Document;
use serde_json::{Value, json};
use topology::internal::ir::{self, SchemaId, SchemaKind, Side, Topic, Topology};

use super::json_key::JsonKey;
use super::key_subject::KeySubject;
use super::{ClusterContext, payload, record_payload, schemas};
use crate::failure::Failure;

/// The encoders for the keys or the values of a topic: one for each type that the topic allows.
#[derive(Debug)]
pub struct Encoders {
    /// Never empty.
    choices: Vec<Choice>,
    /// The subjects in which the manifest's schema is not registered yet. Their latest version is used instead.
    unapplied: Vec<String>,
    /// The header that names the type of a value, which is the first header of each choice.
    type_header: Option<String>,
}

/// The encoder for one of the types that the topic allows.
#[derive(Debug)]
struct Choice {
    subject: String,
    /// The record name, without its namespace.
    name: Option<String>,
    encoder: Encoder,
    encoding: Encoding,
    /// The names and values of the constant headers of its values.
    headers: Vec<(String, String)>,
}

/// Which of the encodings that a format allows is written.
#[derive(Debug)]
enum Encoding {
    /// Any: JSON properties and the entries of Avro maps keep the order of the input.
    AsGiven,
    /// That of generated services. For a JSON Schema, it depends on the generated type.
    Canonical(Option<JsonKey>),
}

impl Encoding {
    fn of(topology: &Topology, schema: SchemaId, side: Side) -> Self {
        if side == Side::Key { Self::Canonical(JsonKey::of(topology, schema)) } else { Self::AsGiven }
    }
}

impl Choice {
    fn plain(payload: Payload) -> Self {
        Self {
            subject: String::new(),
            name: None,
            encoder: Encoder::plain(payload),
            encoding: Encoding::AsGiven,
            headers: Vec::new(),
        }
    }

    fn write(&self, value: &Value) -> Result<Vec<u8>, ValidationError> {
        let value = &*self.encoder.normalize(value)?;
        match &self.encoding {
            Encoding::AsGiven => self.encoder.write(value),
            Encoding::Canonical(None) => self.encoder.write_key(value),
            Encoding::Canonical(Some(json)) => {
                // A violation of the schema is the more useful error.
                self.encoder.write(value)?;
                self.encoder.write_key(&json.rewrite(value)?)
            }
        }
    }
}

impl Encoders {
    /// Looks up the encoders in the registry. An undeclared topic uses the default subject name, or plain strings if
    /// that subject does not exist.
    pub fn find(context: &ClusterContext, topic: &str, side: Side) -> Result<Self, Failure> {
        let default_subject = || format!("{topic}-{}", side.as_str());
        let Some(declared) = context.declared_topic(topic) else {
            let (subject, desired) = (default_subject(), Desired::default());
            let found = registered(context, &desired, (&subject, None), None)?;
            let choice = found.map(|(encoder, _)| {
                // Its producers are unknown, so the input decides the bytes where it can.
                let is_canonical = side == Side::Key && encoder.is_protobuf();
                let encoding = if is_canonical { Encoding::Canonical(None) } else { Encoding::AsGiven };
                Choice { subject, name: None, encoder, encoding, headers: Vec::new() }
            });
            let choice = choice.unwrap_or_else(|| Choice::plain(Payload::Unknown));
            return Ok(Self::of(vec![choice]));
        };
        if let Some(topology) = context.manifest().filter(|_| declared.is_unframed(side)) {
            return Self::declared(topology, declared, side, &BTreeMap::new()).map_err(|error| {
                Failure::findings(format!("cannot encode the {}s of `{topic}`", side.as_str())).because(&error)
            });
        }
        let subjects = context.manifest().map_or_default(|topology| subjects(topology, declared, side));
        if subjects.is_empty() {
            return Ok(Self::of(vec![Choice::plain(payload(declared, side))]));
        }
        let desired = context.manifest().map_or_default(Desired::of);
        let (mut choices, mut unapplied) = (Vec::new(), Vec::new());
        for (subject, message, name, encoding) in subjects {
            let unregistered = || {
                Failure::findings(format!("the registry has no schema for the {}s of `{topic}`", side.as_str()))
                    .help(format!("run `topology apply` to register it under `{subject}`"))
            };
            let keys_of = (side == Side::Key).then_some(declared);
            let (encoder, is_declared) =
                registered(context, &desired, (&subject, keys_of), message)?.ok_or_else(unregistered)?;
            if !is_declared && desired.subjects.contains_key(subject.as_str()) {
                unapplied.push(subject.clone());
            }
            choices.push(Choice { subject, name, encoder, encoding, headers: Vec::new() });
        }
        Ok(Self { unapplied, ..Self::of(choices) })
    }

    fn of(choices: Vec<Choice>) -> Self {
        Self { choices, unapplied: Vec::new(), type_header: None }
    }

    pub(crate) fn unapplied(&self) -> &[String] {
        &self.unapplied
    }

    /// Builds the encoders from the manifest alone. `ids` has the schema id of each subject.
    pub(crate) fn declared(
        topology: &Topology,
        topic: &Topic,
        side: Side,
        ids: &BTreeMap<String, u32>,
    ) -> Result<Self, ValidationError> {
        let named = topology.named(topic, side).into_iter().map(|(schema, _)| schema);
        let choice = |schema: SchemaId| {
            let subject = topology.subject_name(topic, side, schema).unwrap_or_default();
            let document = Document::clone(&topology[schema].document);
            let encoder =
                Encoder::of(document, ids.get(&subject).copied().unwrap_or_default(), message(topology, schema))?;
            let encoder = if topic.is_unframed(side) { encoder.without_schema_id() } else { encoder };
            Ok(Choice {
                subject,
                name: simple_name(topology, schema),
                encoder,
                encoding: Encoding::of(topology, schema, side),
                headers: Vec::new(),
            })
        };
        let mut choices: Vec<_> = named.map(choice).collect::<Result<_, ValidationError>>()?;
        if choices.is_empty() {
            choices.push(Choice::plain(payload(topic, side)));
        }
        Ok(Self::of(choices))
    }

    /// Builds the encoders of a type that has no topic. `id` maps a schema and its index in the type to its id.
    pub(crate) fn of_type(
        topology: &Topology,
        (payload, side): (ir::Payload, Side),
        id: impl Fn(SchemaId, u32) -> u32,
    ) -> Result<Self, ValidationError> {
        let choice = |(schema, index): (SchemaId, u32)| {
            let document = Document::clone(&topology[schema].document);
            let encoder = Encoder::of(document, id(schema, index), message(topology, schema))?;
            let is_unframed = side == Side::Key && topology.is_plain_key(payload);
            let encoder = if is_unframed { encoder.without_schema_id() } else { encoder };
            let (subject, name) = (topology[schema].name.to_string(), simple_name(topology, schema));
            Ok(Choice { subject, name, encoder, encoding: Encoding::of(topology, schema, side), headers: Vec::new() })
        };
        let choices: Vec<_> =
            topology.schemas_of(payload).into_iter().zip(0..).map(choice).collect::<Result<_, ValidationError>>()?;
        Ok(Self::of(if choices.is_empty() { vec![Choice::plain(record_payload(payload))] } else { choices }))
    }

    /// Parses a command-line argument or a line of a file.
    pub fn parse(&self, text: &str) -> Result<Value, ValidationError> {
        if self.is_verbatim() {
            return Ok(text.into());
        }
        let parsed = self.require_exact_numbers(text).and_then(|()| {
            serde_json::from_str(text).map_err(|error| ValidationError::new(format!("not valid JSON: {error}")))
        });
        let is_json = text.trim_start().starts_with(['{', '[', '"']);
        if !is_json && self.is_unquoted_string(text, parsed.as_ref().ok()) { Ok(text.into()) } else { parsed }
    }

    /// Whether a schema accepts the text as a string, and none accepts the value that it has as JSON.
    pub(crate) fn is_unquoted_string(&self, text: &str, parsed: Option<&Value>) -> bool {
        let fits = |value: &Value| self.write_as_given(value).is_ok();
        self.payload().is_none() && !parsed.is_some_and(fits) && fits(&text.into())
    }

    /// Adds the namespace to the branch that a value of an Avro union names.
    pub(crate) fn with_full_name(&self, value: Value) -> Value {
        self.choices.iter().find_map(|choice| choice.encoder.with_full_name(&value)).unwrap_or(value)
    }

    /// Whether input is used verbatim instead of being parsed as JSON.
    pub(crate) fn is_verbatim(&self) -> bool {
        matches!(self.payload(), Some(Payload::String | Payload::Unknown | Payload::Bytes))
    }

    /// Whether any bytes are a valid key or value.
    pub(crate) fn accepts_bytes(&self) -> bool {
        matches!(self.payload(), Some(Payload::Unknown | Payload::Bytes))
    }

    /// Rejects JSON text that contains a number that would be rounded. Applies only if one of the encoders uses a JSON
    /// Schema.
    pub(crate) fn require_exact_numbers(&self, text: &str) -> Result<(), ValidationError> {
        let is_json = self.choices.iter().any(|choice| choice.encoder.is_json());
        if is_json { records::precision::require_exact(text) } else { Ok(()) }
    }

    /// Splits a value of the form `{"Deposit": {...}}` into its type name and content, if the topic has several types.
    pub fn named<'v>(&self, value: &'v Value) -> Option<(&str, &'v Value)> {
        let (choice, value) = self.chosen(value)?;
        Some((choice.name.as_deref()?, value))
    }

    fn chosen<'v>(&self, value: &'v Value) -> Option<(&Choice, &'v Value)> {
        let (name, inner) = value.as_object().filter(|fields| fields.len() == 1)?.iter().next()?;
        let choice = self.choices.iter().find(|choice| choice.name.as_ref() == Some(name))?;
        // A key that is not an object can be named too, unless that wrapper is itself a key.
        let is_named_key = || {
            matches!(choice.encoding, Encoding::Canonical(_))
                && self.choices.iter().all(|choice| choice.write(value).is_err())
        };
        (self.choices.len() > 1 && (inner.is_object() || is_named_key())).then_some((choice, inner))
    }

    /// Rejects a key that names no type, if several schemas would encode it differently.
    pub(crate) fn require_one_type(&self, key: &Value) -> Result<(), ValidationError> {
        if self.choices.len() == 1 || key.is_null() || self.chosen(key).is_some() {
            return Ok(());
        }
        let mut matches: Vec<_> = self.choices.iter().filter_map(|it| Some((it, it.write(key).ok()?))).collect();
        if matches.is_empty() {
            matches.extend(self.choices.iter().filter_map(|it| Some((it, it.encoder.write(key).ok()?))));
        }
        if matches.windows(2).all(|pair| pair[0].1 == pair[1].1) {
            return Ok(());
        }
        let names: Vec<_> = matches.iter().map(|(it, _)| it.name.as_deref().unwrap_or(&it.subject)).collect();
        Err(ValidationError::new(format!(
            "it matches several types (`{}`), whose keys have different bytes and partitions; name one, as in `{}`",
            names.join("`, `"),
            json!({ names[0]: key }),
        )))
    }

    /// Encodes a value with the schema that it names, or else the first schema that matches. Returns `None` for null.
    /// A key that generated services cannot write is an error.
    pub fn write(&self, value: &Value) -> Result<Option<Vec<u8>>, ValidationError> {
        if value.is_null() {
            return Ok(None);
        }
        self.require_named_type(value)?;
        self.first(value, Choice::write).map(Some)
    }

    /// Like [`write`](Self::write), but accepts every key that matches its schema, and does not make it canonical.
    pub(crate) fn write_as_given(&self, value: &Value) -> Result<Option<Vec<u8>>, ValidationError> {
        self.require_named_type(value)?;
        (!value.is_null()).then(|| self.first(value, |choice, value| choice.encoder.write(value))).transpose()
    }

    /// Checks a partial value: its fields must exist and have the right types.
    pub fn check_part(&self, part: &Value) -> Result<(), ValidationError> {
        self.first(part, |choice, part| choice.encoder.check_part(part))
    }

    /// Applies `fit` to the schema that the value names, or else to each schema until one succeeds.
    fn first<T>(
        &self,
        value: &Value,
        fit: impl Fn(&Choice, &Value) -> Result<T, ValidationError>,
    ) -> Result<T, ValidationError> {
        if let Some((choice, value)) = self.chosen(value) {
            return fit(choice, value);
        }
        let mut errors = Vec::new();
        for choice in &self.choices {
            match fit(choice, value) {
                Ok(found) => return Ok(found),
                Err(error) => errors.push((&choice.subject, error)),
            }
        }
        match errors.as_slice() {
            [(_, only)] => Err(only.clone()),
            several => {
                let each = several.iter().map(|(subject, error)| format!("\n{subject}: {error}"));
                Err(ValidationError::new(format!("it matches none of the schemas{}", each.collect::<String>())))
            }
        }
    }

    /// Generates a sample value.
    pub fn sample(&self, name: &str, rng: &mut Rng) -> Result<Value, ValidationError> {
        let choice = rng.one_of(&self.choices);
        let value = choice.encoder.sample(name, rng)?;
        Ok(if self.type_header.is_some() { choice.naming(&value) } else { value })
    }

    /// Whether the type is a plain string.
    pub fn is_text(&self) -> bool {
        matches!(self.payload(), Some(Payload::String | Payload::Unknown))
    }

    fn payload(&self) -> Option<Payload> {
        self.choices.first()?.encoder.payload()
    }
}

/// The record name of a schema, without its namespace.
pub(crate) fn simple_name(topology: &Topology, schema: SchemaId) -> Option<String> {
    let name = topology.record_name(schema)?;
    Some(name.rsplit('.').next().unwrap_or(&name).to_owned())
}

/// The subject, the Protobuf message, the record name and the encoding of each schema of a topic's keys or values.
fn subjects(topology: &Topology, topic: &Topic, side: Side) -> Vec<(String, Option<String>, Option<String>, Encoding)> {
    let named = topology.named(topic, side).into_iter();
    let subject = |(schema, _): (SchemaId, _)| {
        let subject = topology.subject_name(topic, side, schema)?;
        Some((subject, message(topology, schema), simple_name(topology, schema), Encoding::of(topology, schema, side)))
    };
    named.filter_map(subject).collect()
}

fn message(topology: &Topology, schema: SchemaId) -> Option<String> {
    match &topology[schema].kind {
        SchemaKind::Protobuf { message, .. } => Some(message.clone()),
        SchemaKind::Avro { .. } | SchemaKind::Json { .. } => None,
    }
}

/// The encoder of a subject, or `None` if the subject does not exist. The flag is true if the encoder uses the
/// manifest's schema, and false if it falls back to the latest version. The keys of the topic `keys_of` get its
/// `key_version`.
fn registered(
    context: &ClusterContext,
    desired: &Desired,
    (subject, keys_of): (&str, Option<&Topic>),
    message: Option<String>,
) -> Result<Option<(Encoder, bool)>, Failure> {
    let Some(endpoint) = &context.connection.registry else { return Ok(None) };
    let client = Client::of(endpoint, &context.connection)?;
    let refused = |refusal: Refusal| Failure::from(client.error(&format!("return subject `{subject}`"), refusal));
    let pinned = context
        .manifest()
        .zip(keys_of)
        .and_then(|(topology, topic)| topic.key_version().zip(KeySubject::of(&client, topology, topic)));
    // The copy of an external topic's schema may be older than the version that its owner writes.
    let follows_owner = pinned.is_none()
        && !desired.subjects.contains_key(subject)
        && desired.external.topics.values().any(|topic| topic.subjects.contains(subject));
    let declared = if follows_owner {
        None
    } else {
        provision::internal::declared_version(&client, desired, subject).map_err(refused)?
    };
    let is_declared = declared.is_some();
    let version = if is_declared { declared } else { client.latest(subject).map_err(refused)? };
    let Some(mut version) = version else { return Ok(None) };
    if let Some((wanted, subject)) = &pinned {
        let found = subject.pinned(*wanted, is_declared.then_some(version.version)).map_err(refused)?;
        version = found.map_err(|problem| Failure::findings(problem.what).help(problem.help))?;
    }
    let document = schemas::document(&client, &version).map_err(refused)?.map_err(Failure::findings)?;
    let encoder = Encoder::of(document, version.id, message);
    let encoder = encoder
        .map_err(|error| Failure::findings(format!("cannot encode records of subject `{subject}`")).because(&error))?;
    Ok(Some((encoder, is_declared || pinned.is_some())))
}
