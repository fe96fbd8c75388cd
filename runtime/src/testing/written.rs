//! The records that a service under test has produced or dead-lettered.

use std::collections::BTreeMap;

use super::register;
use crate::engine::RawRecord;
use crate::engine::failure_router::restored;
use crate::record::message::{Headers, Message};
use crate::record::owned::OwnedRecord;
use crate::schema::format::Format;
use crate::schema::topic::Topic;
use crate::schema::topic_schemas::TopicSchemas;

/// The records that a service has produced.
#[derive(Debug, Default)]
pub struct Written {
    pub(super) records: Vec<(&'static str, OwnedRecord)>,
    /// Schema ids by subject. Other schemas get an id derived from their text.
    pub(super) ids: BTreeMap<String, u32>,
}

impl Written {
    pub(crate) fn new(records: Vec<(&'static str, OwnedRecord)>) -> Self {
        Self { records, ids: BTreeMap::new() }
    }

    /// Takes the records produced to `topic` since the last call, in order.
    ///
    /// # Panics
    ///
    /// If a record cannot be decoded with the formats of `topic`.
    pub fn take<K: Format, V: Format>(&mut self, topic: &Topic<K, V>) -> Vec<Message<K::Value, V::Value>> {
        let schemas = TopicSchemas::of(*topic);
        register(std::slice::from_ref(&schemas), &self.ids);
        let decode = |record: &OwnedRecord| RawRecord::from_owned(record).decode(topic, &schemas);
        let here = self.records.extract_if(.., |(name, _)| *name == topic.cluster_name());
        here.map(|(_, record)| decode(&record).expect("the produced record matches the topic's formats")).collect()
    }
}

/// A record in the dead-letter queue.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct DeadLetter {
    /// The topic that the record was consumed from.
    pub topic: String,
    /// The serialized key.
    pub key: Option<Vec<u8>>,
    /// The serialized value.
    pub value: Option<Vec<u8>>,
    /// The record's original headers.
    pub headers: Headers,
    /// The number of attempts.
    pub tries: u32,
    /// The error of the last attempt.
    pub error: String,
}

impl DeadLetter {
    pub(super) fn of(record: &OwnedRecord) -> Option<Self> {
        let written = RawRecord::from_owned(record);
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
