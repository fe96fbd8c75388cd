//! Writes a tombstone for each key that has had no record since a snapshot started.
//!
//! The source is paused meanwhile. If a row that it had already sent arrives just before its tombstone, the offsets
//! reveal that, and the caller then repeats the snapshot.

use std::collections::{HashMap, HashSet};
use std::hash::{BuildHasher as _, RandomState};
use std::ops::Range;

use krafka::{ConsumerRecord, Record};
use serde_json::Value;

use crate::client::cluster::Cluster;
use crate::client::cluster::errors::failed;
use crate::client::cluster::offsets::leader_unavailable;
use crate::model::error::Error;

/// The number of tombstones in flight.
const BATCH: usize = 10_000;

pub(super) type RowKey = (i32, Vec<u8>);

/// The records of a table's topic since a snapshot started.
pub(super) struct TableLog {
    topic: String,
    starts: Vec<i64>,
    positions: Vec<i64>,
    hasher: RandomState,
    /// The hashes of their keys, unless the topic was empty. A key that has moved to another partition is not deleted.
    keys: Option<HashSet<u64>>,
    /// How many of them a snapshot has written.
    pub(super) rows: u64,
    /// The offset of each tombstone, by the hash of its key.
    tombstones: HashMap<u64, i64>,
    /// Whether a tombstone has followed a new row.
    pub(super) has_raced: bool,
}

impl TableLog {
    pub(super) fn new(topic: &str, starts: &[i64]) -> Self {
        Self {
            topic: topic.to_owned(),
            starts: starts.to_vec(),
            positions: starts.to_vec(),
            hasher: RandomState::new(),
            keys: starts.iter().any(|start| *start > 0).then(HashSet::new),
            rows: 0,
            tombstones: HashMap::new(),
            has_raced: false,
        }
    }

    pub(super) async fn catch_up(&mut self, cluster: &Cluster) -> Result<(), Error> {
        let topic = self.topic.clone();
        let ends = end_offsets(cluster, &topic, self.starts.len()).await?;
        let positions = std::mem::replace(&mut self.positions, ends.clone());
        for (partition, (from, to)) in (0..).zip(positions.into_iter().zip(ends)) {
            scan(cluster, (&topic, partition), from..to, &mut |record| self.add(record)).await?;
        }
        Ok(())
    }

    /// The partition and the key of each row that has had no record. All rows of the snapshot must have arrived.
    pub(super) async fn unseen_rows(&self, cluster: &Cluster) -> Result<Vec<RowKey>, Error> {
        let mut rows: HashSet<RowKey> = HashSet::new();
        let mut add = |record: &ConsumerRecord| {
            let Some(key) = record.key.as_deref().filter(|key| !self.has_seen(key)) else { return };
            let row = (record.partition, key.to_vec());
            if record.value.is_some() {
                rows.insert(row);
            } else {
                rows.remove(&row);
            }
        };
        for (partition, start) in (0..).zip(&self.starts) {
            scan(cluster, (&self.topic, partition), 0..*start, &mut add).await?;
        }
        Ok(Vec::from_iter(rows))
    }

    /// Removes the rows that have had a record by now.
    pub(super) async fn retain_unseen(&mut self, cluster: &Cluster, rows: &mut Vec<RowKey>) -> Result<(), Error> {
        self.catch_up(cluster).await?;
        rows.retain(|(_, key)| !self.has_seen(key));
        Ok(())
    }

    /// Writes a tombstone for each of these rows that still has had no record, and returns their number.
    pub(super) async fn delete(&mut self, cluster: &Cluster, mut rows: Vec<RowKey>) -> Result<u64, Error> {
        self.retain_unseen(cluster, &mut rows).await?;
        for batch in rows.chunks(BATCH) {
            let tombstone =
                |(partition, key): &RowKey| Record::tombstone(self.topic.as_str(), key.clone()).partition(*partition);
            let records = batch.iter().map(tombstone).collect();
            let offsets = Box::pin(produce(cluster, records)).await?;
            self.tombstones.extend(batch.iter().map(|(_, key)| self.hasher.hash_one(key.as_slice())).zip(offsets));
        }
        self.catch_up(cluster).await?;
        Ok(rows.len() as u64)
    }

    fn add(&mut self, record: &ConsumerRecord) {
        let mut headers = record.headers.iter();
        self.rows +=
            u64::from(headers.any(|(name, it)| name.as_bytes() == b"__op" && it.as_deref().is_some_and(is_read)));
        let Some((key, keys)) = record.key.as_deref().zip(self.keys.as_mut()) else { return };
        let hash = self.hasher.hash_one(key);
        keys.insert(hash);
        self.has_raced |= record.value.is_some() && self.tombstones.get(&hash).is_some_and(|at| record.offset < *at);
    }

    fn has_seen(&self, key: &[u8]) -> bool {
        self.keys.as_ref().is_none_or(|keys| keys.contains(&self.hasher.hash_one(key)))
    }
}

/// Whether the value of the header `__op` is `r`: as text, as JSON, or as JSON with a schema.
fn is_read(value: &[u8]) -> bool {
    value == b"r" || serde_json::from_slice::<Value>(value).is_ok_and(|json| json == "r" || json["payload"] == "r")
}

/// The end offset of each partition of a topic.
pub(super) async fn end_offsets(cluster: &Cluster, topic: &str, partitions: usize) -> Result<Vec<i64>, Error> {
    let ids = (0..).take(partitions).map(|partition| (topic.to_owned(), partition)).collect();
    let ends = cluster.ends(&ids).await?;
    ids.iter().map(|id| ends.get(id).copied().ok_or_else(|| leader_unavailable(id))).collect()
}

/// Calls `visit` with the committed records in a range of offsets.
pub(super) async fn scan(
    cluster: &Cluster,
    (topic, partition): (&str, i32),
    offsets: Range<i64>,
    visit: &mut (dyn FnMut(&ConsumerRecord) + Send),
) -> Result<(), Error> {
    if !offsets.is_empty() {
        let mut records = Box::pin(cluster.records(topic, partition, offsets.clone())).await?;
        while let Some(record) = records.next_before(offsets.end).await? {
            visit(&record);
        }
        records.close().await;
    }
    Ok(())
}

/// Writes records, and returns their offsets.
pub(super) async fn produce(cluster: &Cluster, records: Vec<Record>) -> Result<Vec<i64>, Error> {
    let fail = |error| failed("accept the signal or the tombstones of a snapshot", error);
    let producer = cluster.kafka.producer().idempotent(true).metrics_push(false);
    let producer = producer.delivery_timeout(cluster.timeouts.call).build().await.map_err(fail)?;
    let mut sent = Vec::new();
    for record in records {
        sent.push(producer.enqueue(record).await.map_err(fail)?);
    }
    let mut offsets = Vec::new();
    for record in sent {
        offsets.push(record.await.map_err(fail)?.offset);
    }
    producer.close().await.map_err(fail)?;
    Ok(offsets)
}
