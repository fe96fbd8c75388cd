//! Replaces the stored state with the rebuilt state, in one transaction with the matching offsets.
//!
//! Everything that the cluster might reject is tried before any instance has to stop. The CLI then stops the instances
//! and confirms on stdin. After that, only the records that arrived in the meantime have to be processed.

use std::io;
use std::thread;
use std::time::Duration;

use serde_json::json;
use tokio::sync::oneshot;
use tokio::task::block_in_place;

use super::diff::Difference;
use super::group_lock::GroupLock;
use super::merging_reader::MergingReader;
use super::{Replay, ended, print, unread};
use crate::client::config;
use crate::client::producer::{Producer, TransactionWriter};
use crate::engine::RawRecord;
use crate::engine::watermark::Framing;
use crate::librdkafka::Outgoing;
use crate::service::{ServiceError, Shutdown};
use crate::streams::checkpoint::{CheckpointRecord, Rewrite};
use crate::streams::watermark::checkpoint;

/// The minimum transaction timeout. If this process dies, `read_committed` consumers are blocked until the timeout.
const MIN_TRANSACTION_TIMEOUT: Duration = Duration::from_secs(30);
/// The maximum transaction timeout. By default brokers allow 15 minutes (`transaction.max.timeout.ms`).
const MAX_TRANSACTION_TIMEOUT: Duration = Duration::from_mins(10);
/// The write throughput that any cluster is assumed to reach.
const BYTES_PER_SECOND: u64 = 1 << 20;
const ROWS_PER_SECOND: u64 = 10_000;

impl Replay<'_> {
    /// Waits until no instance is processing records, then writes the rebuilt state.
    pub(super) async fn swap(&mut self, difference: Difference) -> Result<(), ServiceError> {
        let atomic = self.atomic(difference)?;
        let word = listen(self.service.ending().clone());
        print(&json!({ "ready": true }))?;
        if word.await.is_err() {
            return Ok(());
        }
        let mut topics: Vec<&str> = self.sources.ends().map(|(topic, ..)| topic).collect();
        topics.extend(self.own.iter().map(|(topic, _)| *topic));
        let partitions = topics.len();
        topics.sort_unstable();
        topics.dedup();
        let group_lock = block_in_place(|| GroupLock::join(&self.config, &topics, partitions, self.service.ending()))?;
        self.catch_up().await?;
        self.check_unsaid().await?;
        self.flow.force();
        self.drain().await?;
        let count = block_in_place(|| self.write(&atomic, &group_lock))?;
        print(&json!({ "replaced": count }))
    }

    /// Creates the transaction writer. Fails if the difference is too large for one transaction.
    fn atomic(&self, difference: Difference) -> Result<TransactionWriter, ServiceError> {
        let (rows, bytes) = (difference.others(), difference.bytes);
        let lasts = MIN_TRANSACTION_TIMEOUT + Duration::from_secs(bytes / BYTES_PER_SECOND + rows / ROWS_PER_SECOND);
        if lasts > MAX_TRANSACTION_TIMEOUT {
            return Err(ServiceError::Record {
                record: format!("{rows} rows ({} MB) differ, which is too much for one transaction", bytes >> 20),
                help: "use `topology processors reset` to reset the processor instead; nothing was changed".to_owned(),
            });
        }
        let mut config = config::transactional_config(self.service, &self.written, self.group);
        let lasts = lasts.as_millis().to_string();
        config.set("transaction.timeout.ms", &lasts).set("message.timeout.ms", &lasts);
        let producer = Producer::connect(&config, &self.written, self.service)?;
        block_in_place(|| TransactionWriter::begin(producer)).map_err(|error| unchanged(&error))
    }

    /// Fails if the instances stopped with unprocessed records in repartition topics and the flow writes a stream. The
    /// rebuilt rows include those records, but their results in the stream would never be emitted.
    async fn check_unsaid(&self) -> Result<(), ServiceError> {
        let is_own = |topic: &str| self.own.iter().any(|(own, _)| *own == topic);
        let mut streams = self.written.iter().map(|schemas| schemas.topic).filter(|topic| !self.rows.has(topic));
        let Some(stream) = streams.find(|topic| !is_own(topic)).filter(|_| !self.own.is_empty()) else { return Ok(()) };
        let mut own = block_in_place(|| {
            let mut own = MergingReader::open(&self.config, &self.own)?;
            own.go_to_positions(&self.recovered)?;
            Ok(own)
        })
        .map_err(|error| unread(&error))?;
        while let Some(number) = own.next(self.service.ending()).await {
            own.pass(number);
        }
        block_in_place(|| own.go_to_ends()).map_err(|error| unread(&error))?;
        let is_repeat = |raw: RawRecord<'_>| matches!(Framing::of(&raw), Framing::Marker(marker) if marker.is_repeat);
        loop {
            let Some(number) = own.next(self.service.ending()).await else { return Ok(()) };
            if !own.record(number).is_some_and(|(_, raw)| is_repeat(raw)) {
                break;
            }
            own.pass(number);
        }
        Err(ServiceError::Record {
            record: format!("the instances stopped with in-flight records whose results belong in `{stream}`"),
            help: "run the command again when traffic is lower; nothing was changed".to_owned(),
        })
    }

    /// Writes the differing rows, and returns their number.
    fn write(&mut self, atomic: &TransactionWriter, group_lock: &GroupLock) -> Result<usize, ServiceError> {
        let mut positions: Vec<(&str, i32, i64)> = self.sources.ends().collect();
        for (topic, partition) in &self.own {
            // The rows already include the effect of the records remaining in this topic.
            let end = self.sources.end_of(topic, *partition).map_err(|error| unread(&error))?;
            positions.push((topic, *partition, end));
        }
        let rewrite = Rewrite::new(&self.recovery).map_err(|error| unread(&error))?;
        let (checkpoints, metadata) = (rewrite.at(&positions).map_err(|error| unread(&error))?, rewrite.metadata());
        atomic.open().map_err(|error| unchanged(&error))?;
        let written = self.write_rows(atomic, &checkpoints).map_err(|error| unchanged(&error));
        let count = match written {
            Ok(count) if !self.service.ending().is_set() => count,
            outcome => {
                atomic.abort().map_err(|error| unchanged(&error))?;
                return outcome.and_then(|_| Err(ended()));
            }
        };
        let Err(error) = atomic.commit(&positions, &metadata, &group_lock.place) else { return Ok(count) };
        // If the abort succeeds, the transaction was not committed.
        Err(if atomic.abort().is_ok() { unchanged(&error) } else { unsure(&error) })
    }

    fn write_rows(&mut self, atomic: &TransactionWriter, checkpoints: &[CheckpointRecord]) -> io::Result<usize> {
        let (written, ending, mut count) = (&self.written, self.service.ending(), 0);
        self.rows.others(|row| {
            if ending.is_set() {
                return Ok(());
            }
            let record = Outgoing {
                topic: written.iter().position(|schemas| schemas.topic == row.topic).unwrap_or_default(),
                partition: Some(row.partition),
                key: Some(row.key),
                value: row.value,
                timestamp: row.time,
                ..Outgoing::default()
            };
            count += 1;
            atomic.write(&record).map_err(io::Error::other)
        })?;
        for (topic, partition, value) in self.rows.checkpoints() {
            let topic = written.iter().position(|schemas| schemas.topic == topic).unwrap_or_default();
            let (partition, key) = (Some(partition), Some(checkpoint::KEY));
            let record = Outgoing { topic, partition, key, value: value.as_deref(), ..Outgoing::default() };
            atomic.write(&record).map_err(io::Error::other)?;
        }
        for CheckpointRecord { changelog, partition, key, value } in checkpoints {
            let topic = written.iter().position(|schemas| schemas.topic == *changelog).unwrap_or_default();
            let (partition, key, value) = (Some(*partition), Some(key.as_slice()), Some(value.as_slice()));
            atomic
                .write(&Outgoing { topic, partition, key, value, ..Outgoing::default() })
                .map_err(io::Error::other)?;
        }
        atomic.flush().map_err(io::Error::other)?;
        Ok(count)
    }
}

/// Waits for the CLI's confirmation on stdin. Shuts down when stdin closes, because the CLI is gone.
fn listen(ending: Shutdown) -> oneshot::Receiver<()> {
    let (word, heard) = oneshot::channel();
    thread::spawn(move || {
        let mut lines = io::stdin().lines();
        let said = lines.next().is_some_and(|line| line.is_ok());
        if said {
            word.send(()).ok();
            lines.for_each(drop);
        }
        ending.stop();
    });
    heard
}

fn unchanged(error: &dyn std::fmt::Display) -> ServiceError {
    ServiceError::Record {
        record: format!("cannot replace the state: {error}"),
        help: "run the command again; nothing was changed".to_owned(),
    }
}

fn unsure(error: &dyn std::fmt::Display) -> ServiceError {
    ServiceError::Record {
        record: format!("cannot determine whether the state was replaced: {error}"),
        help: "the state was replaced completely or not at all; run with `--dry-run` to see which".to_owned(),
    }
}
