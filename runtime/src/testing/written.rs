//! What a service has written in a test, and the records that it has given up.

use std::collections::BTreeMap;

use super::register;
use crate::engine::RawRecord;
use crate::engine::failure_router::restored;
use crate::record::message::{Headers, Message};
use crate::record::owned::OwnedRecord;
use crate::schema::format::Format;
use crate::schema::topic::Topic;
use crate::schema::topic_schemas::TopicSchemas;

/// What a service has written to its topics.
#[derive(Debug, Default)]
pub struct Written {
    pub(super) records: Vec<(&'static str, OwnedRecord)>,
    /// Those of schemas by their subjects; others have one of their own.
    pub(super) ids: BTreeMap<String, u32>,
}

impl Written {
    pub(crate) fn new(records: Vec<(&'static str, OwnedRecord)>) -> Self {
        Self { records, ids: BTreeMap::new() }
    }

    /// Takes what was written to `topic` since this was last called, in order.
    ///
    /// # Panics
    ///
    /// If it cannot be read as what `topic` holds.
    pub fn take<K: Format, V: Format>(&mut self, topic: &Topic<K, V>) -> Vec<Message<K::Value, V::Value>> {
        let schemas = TopicSchemas::of(*topic);
        register(std::slice::from_ref(&schemas), &self.ids);
        let decode = |record: &OwnedRecord| RawRecord::given(record).decode(topic, &schemas);
        let here = self.records.extract_if(.., |(name, _)| *name == topic.name());
        here.map(|(_, record)| decode(&record).expect("a service writes what its topic holds")).collect()
    }
}

/// A record that a service has given up, as it is among the dead letters.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct DeadLetter {
    /// The topic that it was read from.
    pub topic: String,
    /// The bytes of its key.
    pub key: Option<Vec<u8>>,
    /// The bytes of its value.
    pub value: Option<Vec<u8>>,
    /// Its own headers.
    pub headers: Headers,
    /// How often it was tried.
    pub tries: u32,
    /// Why the last try failed.
    pub error: String,
}

impl DeadLetter {
    pub(super) fn of(record: &OwnedRecord) -> Option<Self> {
        let written = RawRecord::given(record);
        let (origin, original) = restored(&written)?;
        Some(Self {
            topic: origin.topic.to_owned(),
            key: record.key.clone(),
            value: record.value.clone(),
            headers: original.decoded_headers(),
            tries: origin.tries,
            error: written.decoded_headers().get_str("topology-error").unwrap_or_default().to_owned(),
        })
    }
}
