//! Decodes the key and the value of a record with the types that the manifest declares.

use records::Record;
use records::decode::{Decoder, Part, Schemas};
use records::document::document;
use records::validation::ValidationError;
use serde_json::Value;
use topology::ir::{Payload, Side};

use super::ClusterContext;
use crate::failure::Failure;

/// The field of a record's JSON that names the type of its value.
pub const VALUE_TYPE: &str = "value_type";

/// The decoding error for a null key or value that the manifest does not allow.
pub(crate) const FORBIDDEN_NULL: &str = "it is null, but the topic does not allow null";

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
        let (key, value) = context.payloads(record);
        let mut key = decoder.read(key, record.key.as_deref())?;
        let mut value = decoder.read(value, record.value.as_deref())?;
        if let Some(topic) = context.declared(&record.place.topic) {
            let forbidden = || Part::Unreadable { reason: ValidationError::new(FORBIDDEN_NULL), bytes: Vec::new() };
            if record.key.is_none() && topic.key.value != Payload::Nothing {
                key = forbidden();
            }
            if record.value.is_none() && topic.value.value != Payload::Nothing && !topic.tombstones {
                value = forbidden();
            }
        }
        let topic = context.topology().zip(context.origin(record));
        let has_several = topic.is_some_and(|(topology, topic)| topology.named(topic, Side::Value).len() > 1);
        let value_type = record.value.as_deref().filter(|_| has_several).and_then(|bytes| decoder.type_name(bytes));
        Ok(Self { key, value, value_type })
    }

    /// The record as JSON.
    pub fn document(&self, record: &Record) -> Value {
        let mut document = document(record, &self.key, &self.value);
        if let Some(name) = &self.value_type {
            document[VALUE_TYPE] = name.as_str().into();
        }
        document
    }
}
