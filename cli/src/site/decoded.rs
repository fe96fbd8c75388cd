//! A record whose key and value are decoded as the manifest declares them.

use records::Record;
use records::decode::{Decoder, Part, Schemas};
use records::document::document;
use serde_json::Value;
use topology::ir::Side;

use super::Site;
use crate::failure::Failure;

/// The member of a record's JSON that names the type of its value.
pub(crate) const VALUE_TYPE: &str = "value_type";

/// The key and the value of a record.
#[derive(Debug)]
pub(crate) struct Decoded {
    pub(crate) key: Part,
    pub(crate) value: Part,
    /// The type of the value, in a topic with several. Two types can have the same fields.
    pub(crate) value_type: Option<String>,
}

impl Decoded {
    pub(crate) fn of(
        site: &Site,
        decoder: &mut Decoder<impl Schemas<Error = Failure>>,
        record: &Record,
    ) -> Result<Self, Failure> {
        let (key, value) = site.payloads(record);
        let key = decoder.read(key, record.key.as_deref())?;
        let value = decoder.read(value, record.value.as_deref())?;
        let topic = site.topology().zip(site.origin(record));
        let has_several = topic.is_some_and(|(topology, topic)| topology.named(topic, Side::Value).len() > 1);
        let value_type = record.value.as_deref().filter(|_| has_several).and_then(|bytes| decoder.type_name(bytes));
        Ok(Self { key, value, value_type })
    }

    /// The record as JSON.
    pub(crate) fn document(&self, record: &Record) -> Value {
        let mut document = document(record, &self.key, &self.value);
        if let Some(name) = &self.value_type {
            document[VALUE_TYPE] = name.as_str().into();
        }
        document
    }
}
