//! Decodes the key and the value of a record with the types that the manifest declares.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use records::decode::{Decoder, Part, Schemas};
use records::document::document;
use records::internal::{Described, RecordTypes, describe};
use records::{Payload, Record};
use serde_json::{Value, json};
use topology::internal::ir::{self, Side};

use super::{ClusterContext, payload};
use crate::failure::Failure;

/// The field of a record's JSON that names the type of its value.
pub const VALUE_TYPE: &str = "value_type";

/// The key and the value of a record.
#[derive(Debug)]
pub struct Decoded {
    /// The key.
    pub key: Part,
    /// The value.
    pub value: Part,
    /// The name of the value's type, if the topic allows several types. The fields alone may not identify the type.
    pub value_type: Option<String>,
}

impl Decoded {
    /// Decodes a record. Undecodable bytes become `Part::Unreadable`, whereas a registry failure is an error.
    pub fn of(
        context: &ClusterContext,
        decoder: &mut Decoder<impl Schemas<Error = Failure>>,
        record: &Record,
    ) -> Result<Self, Failure> {
        Self::with_document(context, decoder, record).map(|(decoded, _)| decoded)
    }

    /// Like [`Self::of`], with the record in the format of `topology topic tail --format json`.
    pub(crate) fn with_document(
        context: &ClusterContext,
        decoder: &mut Decoder<impl Schemas<Error = Failure>>,
        record: &Record,
    ) -> Result<(Self, Value), Failure> {
        let Described { key, value, mut document } = describe(record, context.types(record), decoder)?;
        let topic = context.manifest().zip(context.origin(record));
        let has_several = topic.is_some_and(|(topology, topic)| topology.named(topic, Side::Value).len() > 1);
        let value_type = match topic {
            Some((topology, topic)) if topology.type_header(topic).is_some() => {
                let last = |name: &str| record.headers.iter().rfind(|it| it.name == name.as_bytes())?.value.as_deref();
                let schema = topology.schema_by_header(topic, last);
                if let (None, Some(bytes), Some(header)) = (schema, &record.value, topology.type_header(topic)) {
                    let reason = format!("the header `{header}` is missing, or names no type of the topic");
                    document["unreadable"]["value"] = json!({ "reason": reason, "bytes": BASE64.encode(bytes) });
                }
                schema.and_then(|schema| super::simple_name(topology, schema))
            }
            _ if has_several => decoder.value_type(record, context.types(record))?,
            _ => None,
        };
        if let Some(name) = &value_type {
            document[VALUE_TYPE] = name.as_str().into();
        }
        Ok((Self { key, value, value_type }, document))
    }

    /// The record as JSON, without the formats and the bytes of its parts.
    pub fn document(&self, record: &Record) -> Value {
        let mut document = document(record, &self.key, &self.value);
        if let Some(name) = &self.value_type {
            document[VALUE_TYPE] = name.as_str().into();
        }
        document
    }
}

/// Gives a decoder the schemas of the topics of plain Protobuf and of doubles, which no record names.
pub(crate) fn declare_messages<S: Schemas>(topology: &ir::Topology, decoder: &mut Decoder<S>) {
    for topic in &topology.topics {
        let ir::Payload::Schema(id) = topic.value.value else { continue };
        if topic.has_double_values || topology.plain_message(topic).is_some() {
            let message = topology.record_name(id).unwrap_or_default();
            decoder.declare_message(topic.name.as_str(), &topology[id].document, &message);
        }
    }
}

impl ClusterContext {
    /// A decoder that knows which topics have plain JSON keys or plain Protobuf values.
    pub(crate) fn decoder<S: Schemas>(&self, schemas: S) -> Decoder<S> {
        let topics = self
            .manifest()
            .into_iter()
            .flat_map(|topology| topology.existing_topics().filter(move |topic| topic.is_unframed(Side::Key)));
        let mut decoder =
            Decoder::new(schemas).with_unframed_keys(topics.map(|topic| topic.name.to_string()).collect());
        if let Some(topology) = self.manifest() {
            declare_messages(topology, &mut decoder);
        }
        decoder
    }

    /// What the manifest declares about a record. A dead letter has the types of its original topic.
    pub(crate) fn types<'r>(&self, record: &'r Record) -> RecordTypes<'r> {
        let (origin, own) = (self.origin(record), self.declared_topic(&record.place.topic));
        RecordTypes {
            topic: original_topic(record).unwrap_or(&record.place.topic),
            key: origin.map_or(Payload::Unknown, |topic| payload(topic, Side::Key)),
            value: origin.map_or(Payload::Unknown, |topic| payload(topic, Side::Value)),
            requires_key: own.is_some_and(|topic| !self.allows_null(topic.key.value) && !topic.has_null_keys()),
            requires_value: own.is_some_and(|topic| !self.allows_null(topic.value.value) && !topic.tombstones),
            is_unframed: origin.is_some_and(|topic| topic.is_unframed(Side::Value)),
        }
    }

    /// Whether null is a value of a declared type.
    pub(crate) fn allows_null(&self, payload: ir::Payload) -> bool {
        payload == ir::Payload::Nothing
            || self.manifest().is_some_and(|topology| topology.null_encoding(payload).is_some())
    }

    /// The declared topic that a record was written to. For a dead letter, this is the topic of the original record.
    fn origin(&self, record: &Record) -> Option<&ir::Topic> {
        original_topic(record)
            .and_then(|topic| self.declared_topic(topic))
            .or_else(|| self.declared_topic(&record.place.topic))
    }
}

fn original_topic(record: &Record) -> Option<&str> {
    let header = record.headers.iter().find(|header| header.name == b"topology-topic")?;
    str::from_utf8(header.value.as_deref()?).ok()
}
