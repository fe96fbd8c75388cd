//! Decodes the key and the value of a record with the types that the manifest declares.

use records::decode::{Decoder, Part, Schemas};
use records::document::document;
use records::internal::{Described, RecordTypes, describe};
use records::{Payload, Record};
use serde_json::Value;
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
        let value_type = if has_several { decoder.value_type(record, context.types(record))? } else { None };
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

impl ClusterContext {
    /// A decoder that knows which topics have plain JSON keys.
    pub(crate) fn decoder<S: Schemas>(&self, schemas: S) -> Decoder<S> {
        let topics = self
            .manifest()
            .into_iter()
            .flat_map(|topology| topology.existing_topics().filter(move |topic| topic.is_unframed(Side::Key)));
        Decoder::new(schemas).with_unframed_keys(topics.map(|topic| topic.name.to_string()).collect())
    }

    /// What the manifest declares about a record. A dead letter has the types of its original topic.
    pub(crate) fn types<'r>(&self, record: &'r Record) -> RecordTypes<'r> {
        let (origin, own) = (self.origin(record), self.declared_topic(&record.place.topic));
        RecordTypes {
            topic: original_topic(record).unwrap_or(&record.place.topic),
            key: origin.map_or(Payload::Unknown, |topic| payload(topic, Side::Key)),
            value: origin.map_or(Payload::Unknown, |topic| payload(topic, Side::Value)),
            requires_key: own.is_some_and(|topic| !self.allows_null(topic.key.value)),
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
