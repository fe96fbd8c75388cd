//! Global tables: topics that every instance holds in full, so that a record can be joined with any row.
//!
//! Other tables are partitioned, and move with their partitions. A global table is shared by all tasks and is outside
//! any transaction: a record sees the rows that the table has when the record is processed.

pub(crate) mod follow;

use std::any::Any;
use std::borrow::Borrow as _;
use std::collections::HashMap;
use std::fmt;
use std::sync::{Arc, PoisonError, RwLock};

use crate::engine::{Failure, RawRecord};
use crate::schema::format::{Format, Nothing};
use crate::schema::topic::Topic;
use crate::schema::topic_schemas::TopicSchemas;
use crate::streams::state::key::Key;

/// A value of the topic's value type.
type Row = Arc<dyn Any + Send + Sync>;
/// Decodes a record into its key, in state-store encoding, and its value; `None` for a tombstone.
type Read = Box<dyn Fn(&RawRecord<'_>) -> Result<(Vec<u8>, Option<Row>), Failure> + Send + Sync>;

/// All global tables of a service.
#[derive(Debug, Default)]
pub(crate) struct Globals(pub(crate) Vec<GlobalTable>);

/// A topic that is held in memory in full.
pub(crate) struct GlobalTable {
    pub(crate) schemas: TopicSchemas,
    read: Read,
    rows: RwLock<HashMap<Vec<u8>, Row>>,
}

impl Globals {
    pub(crate) fn get(&self, topic: &str) -> Option<&GlobalTable> {
        self.0.iter().find(|table| table.schemas.topic == topic)
    }

    /// The row of a key, if there is one.
    pub(crate) fn look_up<K: Key, V: Format>(&self, topic: &Topic<K, V>, key: &K::Borrowed) -> Option<Arc<V::Value>> {
        let mut bytes = Vec::new();
        K::write(key, &mut bytes);
        let rows = self.get(topic.name())?.rows.read().unwrap_or_else(PoisonError::into_inner);
        Arc::clone(rows.get(&bytes)?).downcast().ok()
    }
}

impl GlobalTable {
    pub(crate) fn of<K: Key, V: Format>(topic: Topic<K, V>) -> Self {
        let schemas = TopicSchemas::of(topic);
        let (own, keys) = (schemas.clone(), Topic::<K, Nothing>::new(topic.name()));
        let read = move |raw: &RawRecord<'_>| {
            let mut key = Vec::new();
            K::write(raw.decode(&keys, &own)?.key.borrow(), &mut key);
            let row = match raw.value {
                None => None,
                Some(_) => Some(Arc::new(raw.decode(&topic, &own)?.value) as Row),
            };
            Ok((key, row))
        };
        Self { schemas, read: Box::new(read), rows: RwLock::default() }
    }

    /// Applies the next record of the topic.
    pub(crate) fn put(&self, raw: &RawRecord<'_>) -> Result<(), Failure> {
        let (key, row) = (self.read)(raw)?;
        let mut rows = self.rows.write().unwrap_or_else(PoisonError::into_inner);
        match row {
            Some(row) => rows.insert(key, row),
            None => rows.remove(&key),
        };
        Ok(())
    }
}

impl fmt::Debug for GlobalTable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("GlobalTable").field("topic", &self.schemas.topic).finish_non_exhaustive()
    }
}
