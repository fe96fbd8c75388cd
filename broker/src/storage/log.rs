//! Partition logs: record batches on disk or in memory, and the state that is derived from them.
//!
//! Each partition has one log regardless of its replication factor, because replication is only simulated. In reading
//! order:
//!
//! - [`partition`]: appends and reads
//! - [`segment`]: one file of a log, with its sparse index; [`segment_data`] stores its bytes
//! - [`time_lookup`]: finds records by timestamp
//! - [`replay`]: reads the internal topics in which the cluster stores its own state
//! - [`leader_epochs`], [`producer_state`]: the leader epochs and producer state that the batches imply
//! - [`recovery`]: loads logs, and validates them after a crash; [`log_dir`] is the directory of one log
//! - [`retention`]: deletes old segments; [`compaction`], [`compaction_filter`]: compact a log
//! - [`shared`], [`file_cache`], [`tail_cache`]: the resources that all logs share
//! - [`slices`]: extracts whole batches from buffers

pub(crate) mod partition;
pub(crate) mod segment;
pub(crate) mod segment_data;
pub(crate) mod time_lookup;
pub(crate) mod replay;
pub(crate) mod leader_epochs;
pub(crate) mod producer_state;
pub(crate) mod recovery;
pub(crate) mod log_dir;
pub(crate) mod retention;
pub(crate) mod compaction;
pub(crate) mod compaction_filter;
pub(crate) mod shared;
pub(crate) mod file_cache;
pub(crate) mod tail_cache;
pub(crate) mod slices;

#[cfg(test)]
mod tests;

use std::collections::HashMap;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use uuid::Uuid;

use crate::protocol::Timestamp;
use crate::storage::metadata::TopicPartition;
use log_dir::LogDir;
pub(crate) use partition::Log;
#[cfg(test)]
use partition::RollConfig;
use shared::SharedResources;
pub(crate) use time_lookup::TimestampAndOffset;

/// All partition logs of the cluster, like Kafka's `LogManager`.
#[derive(Debug, Default)]
pub(crate) struct Logs {
    all: HashMap<TopicPartition, Log>,
    shared: Arc<SharedResources>,
    /// The parent directory of the log directories, or `None` for an in-memory cluster.
    folder: Option<PathBuf>,
}

impl Logs {
    /// Creates the log of a partition unless it exists. Its files are created by the first append.
    pub(crate) fn create(&mut self, topic: Uuid, name: &str, partition: i32) -> io::Result<()> {
        let key = TopicPartition { topic, partition };
        if self.all.contains_key(&key) {
            return Ok(());
        }
        let dir = match &self.folder {
            None => None,
            Some(folder) => {
                let mut dir = LogDir::new(folder, topic, name, partition);
                // A deleted topic of the same name may have left its directory behind, which `find` marks as stray.
                dir.find()?;
                Some(dir)
            }
        };
        self.insert(key, Log::new(&self.shared, dir));
        Ok(())
    }

    fn insert(&mut self, key: TopicPartition, log: Log) {
        self.all.insert(key, log);
    }

    /// Deletes all logs of a topic, including their files.
    pub(crate) fn delete(&mut self, topic: Uuid) -> io::Result<()> {
        let keys: Vec<TopicPartition> = self.all.keys().filter(|key| key.topic == topic).copied().collect();
        for key in keys {
            if let Some(log) = self.all.remove(&key) {
                log.remove()?;
            }
        }
        Ok(())
    }

    pub(crate) fn get(&self, key: TopicPartition) -> Option<&Log> {
        self.all.get(&key)
    }

    pub(crate) fn get_mut(&mut self, key: TopicPartition) -> Option<&mut Log> {
        self.all.get_mut(&key)
    }

    /// Iterates over all logs in arbitrary order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (TopicPartition, &Log)> {
        self.all.iter().map(|(key, log)| (*key, log))
    }

    /// Whether any log has ever had a record.
    pub(crate) fn has_records(&self) -> bool {
        self.shared.is_used()
    }

    /// Sets the current time, which is recorded for appends.
    pub(crate) fn set_now(&self, now: Timestamp) {
        self.shared.set_now(now);
    }

    /// Simulates a full disk for the logs that match `is_full`, and clears that state for all other logs.
    pub(crate) fn set_full(&mut self, is_full: impl Fn(TopicPartition) -> bool) {
        for (key, log) in &mut self.all {
            log.disk_full = is_full(*key);
        }
    }
}
