//! Decodes records for the console. For an unreadable key or value, it also reports each type that was tried.
//!
//! A registry that does not respond makes records unreadable, but is not an error, so that the page still loads.

use std::sync::{Arc, OnceLock};

use monitoring::content::{MAX_UNHASHED_BYTES, hex};
use monitoring::messages::DETAILS;
use provision::status::LAG_TIMEOUTS;
use records::decode::{Decoder, Part, Schemas};
use records::dlq_headers::DeadLetterHeaders;
use records::frame::Frame;
use records::internal::{Deserializer, Deserializers, RecordTypes};
use records::{Payload, Record};
use schema::Document;
use serde::Serialize;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use topology::internal::ir::Side;

use super::schema_versions::SchemaVersions;
use crate::failure::Failure;
use crate::operations::context::{ClusterContext, Decoded, RegistrySchemas};

/// Decodes records, and caches their schemas.
pub(super) struct RecordDecoder<'a> {
    context: &'a ClusterContext,
    pub(super) decoder: Decoder<LenientSchemas>,
    versions: SchemaVersions,
    registry_problem: Arc<OnceLock<String>>,
}

#[derive(Debug)]
pub(super) struct LenientSchemas {
    registry: RegistrySchemas,
    /// The first registry error. After an error no more requests are sent, because each might wait for its timeout.
    problem: Arc<OnceLock<String>>,
}

impl<'a> RecordDecoder<'a> {
    pub(super) fn new(context: &'a ClusterContext) -> Result<Self, Failure> {
        let connection = context.connection.clone().with_timeouts(LAG_TIMEOUTS);
        let registry_problem = Arc::default();
        let schemas =
            LenientSchemas { registry: RegistrySchemas::of(&connection)?, problem: Arc::clone(&registry_problem) };
        Ok(Self {
            context,
            decoder: context.decoder(schemas),
            versions: SchemaVersions::new(&connection),
            registry_problem,
        })
    }

    /// Overrides the declared or detected types.
    pub(super) fn with(self, deserializers: Deserializers) -> Self {
        Self { decoder: self.decoder.with_deserializers(deserializers), ..self }
    }

    pub(super) fn types<'r>(&self, record: &'r Record) -> RecordTypes<'r> {
        self.context.types(record)
    }

    /// Why the registry did not return a schema.
    pub(super) fn registry_problem(&self) -> Option<String> {
        self.registry_problem.get().cloned()
    }

    /// Whether the manifest declares a type for the key of a record.
    pub(super) fn knows_key_type(&self, record: &Record) -> bool {
        !matches!(self.types(record).key, Payload::Unknown | Payload::Nothing)
    }

    pub(super) fn key(&mut self, record: &Record) -> Result<Part, Failure> {
        self.decoder.read_key(record, self.context.types(record))
    }

    /// The record in the format of `topology topic tail --format json`.
    pub(super) fn document(&mut self, record: &Record) -> Result<Value, Failure> {
        Ok(Decoded::with_document(self.context, &mut self.decoder, record)?.1)
    }

    /// Like [`Self::document`], with [`DETAILS`] and the attempts to decode any unreadable key or value.
    pub(super) fn detailed(&mut self, record: &Record) -> Result<Value, Failure> {
        let mut document = self.document(record)?;
        self.add_attempts(record, &mut document);
        let mut details = json!({ "bytes": size(record) });
        add_checksums(record, &mut details);
        if document.get("value_schema").is_some()
            && let Some(name) = self.decoder.value_type(record, self.context.types(record))?
        {
            details["type"] = name.into();
        }
        if let Some(alias) = self.key_alias(record, &document) {
            details["key_alias"] = alias.into();
        }
        let topic =
            DeadLetterHeaders::of(record).map_or_else(|| record.place.topic.clone(), |headers| headers.origin.topic);
        for (field, side) in [("key_schema", Side::Key), ("value_schema", Side::Value)] {
            let id = document[field].as_u64();
            if let Some(version) = id.and_then(|id| self.versions.find(self.context, &topic, side, id)) {
                details[field] = version;
            }
        }
        document[DETAILS] = details;
        Ok(document)
    }

    /// Adds the field `tried`, which lists the decoding attempts, to each unreadable key or value in `document`.
    pub(super) fn add_attempts(&self, record: &Record, document: &mut Value) {
        let (types, chosen) = (self.types(record), self.decoder.deserializers());
        let is_json =
            types.is_unframed && chosen.value == Deserializer::Auto && !self.decoder.has_declared_message(types.topic);
        let of_value = if is_json { Deserializer::Json } else { chosen.value };
        let of_key = if self.decoder.reads_unframed_keys(types.topic) { Deserializer::Json } else { chosen.key };
        let sides = [("key", of_key, types.key, &record.key), ("value", of_value, types.value, &record.value)];
        for (side, deserializer, payload, bytes) in sides {
            let is_shown = !document[side].is_null();
            let (Some(unreadable), Some(bytes)) = (document.pointer_mut(&format!("/unreadable/{side}")), bytes) else {
                continue;
            };
            let reason = unreadable["reason"].as_str().unwrap_or_default().to_owned();
            let first =
                Attempt { type_name: name(deserializer, payload, bytes), outcome: AttemptOutcome::Failed(reason) };
            let text = (first.type_name != "text" && !is_shown).then(|| as_text(bytes));
            unreadable["tried"] = json!([first].into_iter().chain(text).collect::<Vec<_>>());
        }
    }

    /// An alternative search term for a key without a schema: the key as UTF-8 text if the document shows it
    /// differently, or else the key as a big-endian integer.
    fn key_alias(&self, record: &Record, document: &Value) -> Option<String> {
        let bytes = record.key.as_deref().filter(|_| document.get("key_schema").is_none())?;
        let integer = match (bytes.try_into(), bytes.try_into()) {
            (Ok(int), _) => Some(i64::from(i32::from_be_bytes(int))),
            (_, long) => long.ok().map(i64::from_be_bytes),
        };
        let text = str::from_utf8(bytes).ok().filter(|text| document["key"] != *text && !text.contains('\0'));
        text.map(str::to_owned).or(integer.filter(|_| !self.knows_key_type(record)).map(|number| number.to_string()))
    }
}

impl LenientSchemas {
    fn ask<T>(
        &mut self,
        request: impl FnOnce(&mut RegistrySchemas) -> Result<Result<T, String>, Failure>,
    ) -> Result<T, String> {
        if let Some(problem) = self.problem.get() {
            return Err(problem.clone());
        }
        request(&mut self.registry)
            .unwrap_or_else(|failure| Err(self.problem.get_or_init(|| failure.sentence()).clone()))
    }
}

impl Schemas for LenientSchemas {
    type Error = Failure;

    fn schema(&mut self, id: u32) -> Result<Result<Document, String>, Failure> {
        Ok(self.ask(|registry| registry.schema(id)))
    }

    fn schema_in(&mut self, id: u32, subject: &str) -> Result<Result<Document, String>, Failure> {
        Ok(self.ask(|registry| registry.schema_in(id, subject)))
    }

    fn schema_by_guid(&mut self, guid: &str) -> Result<Result<(u32, Document), String>, Failure> {
        Ok(self.ask(|registry| registry.schema_by_guid(guid)))
    }

    fn ids_of(&mut self, subject: &str) -> Result<Vec<u32>, String> {
        self.ask(|registry| registry.subject_ids(subject))
    }
}

/// Parses the names of the deserializers for keys, values and headers. An empty name selects detection.
pub(super) fn deserializers(names: [&str; 3]) -> Result<Deserializers, String> {
    let [key, value, headers] = names.map(|name| match name {
        "" => Ok(Deserializer::Auto),
        name => name.parse().map_err(|error| format!("`{name}` is not a deserializer: {error}")),
    });
    Ok(Deserializers { key: key?, value: value?, headers: headers? })
}

/// Adds the SHA-256 of the parts that are too large for a page to show all of their bytes.
fn add_checksums(record: &Record, details: &mut Value) {
    let mut headers = Vec::new();
    for bytes in record.headers.iter().flat_map(|header| [Some(&header.name), header.value.as_ref()]) {
        headers.extend(bytes.map_or(u32::MAX, |bytes| u32::try_from(bytes.len()).unwrap_or_default()).to_be_bytes());
        headers.extend(bytes.into_iter().flatten());
    }
    for (name, bytes) in [("key", record.key.as_ref()), ("value", record.value.as_ref()), ("headers", Some(&headers))] {
        if let Some(bytes) = bytes.filter(|bytes| bytes.len() > MAX_UNHASHED_BYTES) {
            details["sha256"][name] = hex(&Sha256::digest(bytes))[2..].into();
        }
    }
}

/// The size of the key, the value and the headers of a record, in bytes.
pub(super) fn size(record: &Record) -> usize {
    let headers = record.headers.iter().flat_map(|header| [Some(&header.name), header.value.as_ref()]);
    [record.key.as_ref(), record.value.as_ref()].into_iter().chain(headers).flatten().map(Vec::len).sum()
}

/// How much of an unreadable key or value is shown as text.
const MAX_CHARACTERS: usize = 500;

/// An attempt to decode bytes as one type.
#[derive(Serialize)]
struct Attempt {
    #[serde(rename = "as")]
    type_name: String,
    #[serde(flatten)]
    outcome: AttemptOutcome,
}

#[derive(Serialize)]
enum AttemptOutcome {
    #[serde(rename = "value")]
    Decoded(String),
    #[serde(rename = "why")]
    Failed(String),
}

fn name(deserializer: Deserializer, payload: Payload, bytes: &[u8]) -> String {
    let name = match (deserializer, payload) {
        (Deserializer::Json, _) => "JSON",
        (Deserializer::Uuid, _) => "a UUID",
        (Deserializer::Integer, _) => "an integer",
        (Deserializer::Text, _) | (Deserializer::Auto, Payload::String) => "text",
        (Deserializer::Auto, Payload::Int) => "an int",
        (Deserializer::Auto, Payload::Long) => "a long",
        _ => match Frame::of(bytes) {
            Some(frame) => return format!("schema {}", frame.schema),
            None if (deserializer, payload) == (Deserializer::Auto, Payload::Unknown) => "JSON",
            None => "a record with a schema",
        },
    };
    name.to_owned()
}

fn as_text(bytes: &[u8]) -> Attempt {
    let text = std::str::from_utf8(bytes).ok();
    let text = text.filter(|text| !text.chars().any(|character| character.is_control() && !character.is_whitespace()));
    let outcome = match text {
        Some(text) => AttemptOutcome::Decoded(text.chars().take(MAX_CHARACTERS).collect()),
        None => AttemptOutcome::Failed("it contains bytes that are not printable characters".to_owned()),
    };
    Attempt { type_name: "text".to_owned(), outcome }
}
