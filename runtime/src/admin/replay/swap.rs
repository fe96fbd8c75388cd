//! Replaces the stored state with the rebuilt state, in one transaction with the matching offsets.
//!
//! Everything that the cluster might reject is tried before any instance has to stop. The CLI then stops the instances
//! and confirms on stdin; without the CLI, the process waits for the group to be empty.
//! After that, only the records that arrived in the meantime have to be processed.

use std::fmt::Display;
use std::io;
use std::thread;
use std::time::Duration;

use tokio::sync::oneshot;
use tokio::task::block_in_place;
use topology_codec::admin::ReplayOutput;
use topology_codec::internal::wanted_flow;

use super::Replay;
use super::diff::Difference;
use crate::admin::driver::{blocking, error, interrupted};
use crate::admin::group_lock::GroupLock;
use crate::admin::savepoint::GroupClient;
use crate::admin::writer::{StateRecord, StateWriter};
use crate::client::config;
use crate::client::producer::TransactionWriter;
use crate::service::{ServiceError, Shutdown};
use crate::streams::checkpoint::{CheckpointRecord, Rewrite};
use crate::streams::watermark::checkpoint;
use crate::streams::watermark::ends::Offsets;

/// The minimum transaction timeout. If this process dies, `read_committed` consumers are blocked until the timeout.
const MIN_TRANSACTION_TIMEOUT: Duration = Duration::from_secs(30);
/// The maximum transaction timeout. By default brokers allow 15 minutes (`transaction.max.timeout.ms`).
const MAX_TRANSACTION_TIMEOUT: Duration = Duration::from_mins(10);
/// The write throughput that every cluster is assumed to reach, for estimating the transaction timeout.
const BYTES_PER_SECOND: u64 = 1 << 20;
const ROWS_PER_SECOND: u64 = 10_000;

impl Replay<'_> {
    /// Waits until no instance is processing records, then writes the rebuilt state.
    pub(super) async fn swap(&mut self, difference: Difference) -> Result<(), ServiceError> {
        let (driver, writer) = (self.driver, self.connect_writer(difference)?);
        let transaction = block_in_place(|| TransactionWriter::begin(writer.producer.clone())).map_err(not_replaced)?;
        if driver.terminal.is_some() {
            let needs_savepoint = self.stream_after_repartition().is_some() && !driver.members()?.is_empty();
            let drain = || {
                let client = GroupClient::connect(driver)?;
                let claimed = client.claim()?;
                client.run(|group| claimed.drain(group))
            };
            let _drained = needs_savepoint.then(drain).transpose()?;
            driver.await_inactive_group().await?;
        } else {
            let confirmation = await_confirmation(driver.service.shutdown().clone());
            driver.send(&ReplayOutput::Ready { ready: true })?;
            if confirmation.await.is_err() {
                return Ok(());
            }
        }
        let mut topics: Vec<&str> = self.sources.ends().map(|(topic, ..)| topic).collect();
        topics.extend(self.repartitions.iter().map(|(topic, _)| *topic));
        let partitions = topics.len();
        topics.sort_unstable();
        topics.dedup();
        let lock = block_in_place(|| GroupLock::join(&driver.config, &topics, partitions, driver.service.shutdown()))?;
        self.extend_sources().await?;
        self.catch_up().await?;
        self.check_due_results()?;
        if self.backfill.is_none() {
            self.check_in_flight().await?;
        }
        self.process_last_records().await?;
        Box::pin(self.check_new_losses()).await?;
        if self.backfill.is_some() {
            self.finish_backfill().await?;
        }
        let replaced = block_in_place(|| self.commit(&writer, &transaction, &lock))?;
        driver.send(&ReplayOutput::Replaced { replaced })
    }

    /// Processes the records that wait for source records beyond the group's offsets.
    async fn process_last_records(&mut self) -> Result<(), ServiceError> {
        let mut ends = Offsets::new();
        self.sources.ends().for_each(|(topic, _, end)| ends.entry(topic).or_default().push(Some(end)));
        self.flow.end_at(ends, &self.rows);
        self.drain().await?;
        self.flow.force();
        self.drain().await
    }

    /// Creates a transactional writer. Fails if the difference is too large for one transaction.
    fn connect_writer(&self, difference: Difference) -> Result<StateWriter, ServiceError> {
        let (rows, bytes) = (difference.differing_rows(), difference.bytes);
        let timeout = MIN_TRANSACTION_TIMEOUT + Duration::from_secs(bytes / BYTES_PER_SECOND + rows / ROWS_PER_SECOND);
        if timeout > MAX_TRANSACTION_TIMEOUT {
            return Err(error(
                format!("{rows} rows ({} MB) differ, which is too much for one transaction", bytes >> 20),
                "use `topology processors reset` to reset the processor instead; nothing was changed",
            ));
        }
        let mut config = config::transactional_config(&self.driver.service, &self.outputs, self.driver.group);
        let timeout = timeout.as_millis().to_string();
        config.set("transaction.timeout.ms", &timeout).set("message.timeout.ms", &timeout);
        StateWriter::connect(&config, &self.outputs, &self.driver.service)
    }

    /// Fails if the instances stopped while emitting due results, because a replay would never emit the rest.
    fn check_due_results(&self) -> Result<(), ServiceError> {
        let Some(partition) = self.rows.interrupted() else { return Ok(()) };
        Err(error(
            format!(
                "the instances stopped while they emitted the due results of partition {partition}, and a replay would drop the rest"
            ),
            "run the previous version until it has no lag and has emitted them, then run the command again; nothing was changed",
        ))
    }

    /// An output that a replay does not write, if the flow has repartition topics.
    fn stream_after_repartition(&self) -> Option<&'static str> {
        let is_stream = |topic: &&str| !self.rows.has(topic) && self.repartitions.iter().all(|(it, _)| it != topic);
        self.outputs.iter().map(|schemas| schemas.topic).find(is_stream).filter(|_| !self.repartitions.is_empty())
    }

    /// Fails if the flow writes a stream and the instances left unprocessed records in repartition topics. The rebuilt
    /// rows include those records, but their results would never reach the stream.
    async fn check_in_flight(&self) -> Result<(), ServiceError> {
        let Some(stream) = self.stream_after_repartition() else { return Ok(()) };
        if !self.has_records_in_flight().await? {
            return Ok(());
        }
        Err(error(
            format!("the instances stopped with in-flight records whose results belong in `{stream}`"),
            "start the previous version, and run `topology replay` while it runs, or pause the producers until it has no \
             lag; nothing was changed",
        ))
    }

    /// Commits the differing rows with the group's offsets, and returns the number of rows.
    fn commit(
        &mut self,
        writer: &StateWriter,
        transaction: &TransactionWriter,
        lock: &GroupLock,
    ) -> Result<u64, ServiceError> {
        let mut offsets: Vec<(&str, i32, i64)> = self.sources.ends().collect();
        // The checkpoints that a backfill keeps refer to the committed offsets.
        let kept = if self.backfill.is_some() { blocking(|| self.recovery.offsets())? } else { Vec::new() };
        for &(topic, partition) in &self.repartitions {
            let own = kept.iter().find(|own| own.topic == topic && own.partition == partition);
            if let Some(offset) = own.and_then(|own| own.offset) {
                offsets.push((topic, partition, offset));
                continue;
            }
            // Skip to the end of this topic: the rebuilt rows already reflect its remaining records.
            offsets.push((topic, partition, blocking(|| self.sources.end_of(topic, partition))?));
        }
        let rewrite = blocking(|| Rewrite::new(&self.recovery))?;
        let (mut checkpoints, metadata) =
            (blocking(|| rewrite.at(&offsets, &self.recreated))?, blocking(|| rewrite.metadata())?);
        // An instance of the flow that was wanted for the previous state must not migrate this one.
        for changelog in blocking(|| self.recovery.first_partition_values(wanted_flow::KEY))?.into_keys() {
            checkpoints.push(CheckpointRecord { changelog, partition: 0, key: wanted_flow::KEY.to_vec(), value: None });
        }
        transaction.open().map_err(not_replaced)?;
        let written = self.write_rows(writer, &checkpoints).map_err(not_replaced);
        let count = match written.and_then(|count| transaction.flush().map(|()| count).map_err(not_replaced)) {
            Ok(count) if !self.driver.service.shutdown().is_set() => count,
            outcome => {
                transaction.abort().map_err(not_replaced)?;
                return outcome.and_then(|_| Err(interrupted()));
            }
        };
        let Err(cause) = transaction.commit(&offsets, &metadata, &lock.metadata) else { return Ok(count) };
        // If the abort succeeds, the transaction was not committed.
        if transaction.abort().is_ok() {
            return Err(not_replaced(cause));
        }
        Err(error(
            format!("cannot determine whether the state was replaced: {cause}"),
            "the state was replaced completely or not at all; run with `--dry-run` to see which",
        ))
    }

    fn write_rows(&mut self, writer: &StateWriter, checkpoints: &[CheckpointRecord]) -> io::Result<u64> {
        let (shutdown, mut count) = (self.driver.service.shutdown(), 0);
        self.schemas.begin_rewrite(writer).map_err(io::Error::other)?;
        self.rows.replacements(|record| {
            if shutdown.is_set() {
                return Ok(());
            }
            count += 1;
            writer.write(record).map_err(io::Error::other)
        })?;
        let progress =
            if self.backfill.is_some() { self.rows.advanced_checkpoints() } else { self.rows.checkpoints().collect() };
        for (topic, partition, value) in progress {
            let (partition, key, value) = (Some(partition), checkpoint::KEY, value.as_deref());
            writer.write(StateRecord { topic, partition, key, value, timestamp: None }).map_err(io::Error::other)?;
        }
        self.schemas.end_rewrite(writer).map_err(io::Error::other)?;
        self.identities.write(writer, &self.schemas).map_err(io::Error::other)?;
        self.placements.write(writer).map_err(io::Error::other)?;
        writer.write_checkpoints(checkpoints).map_err(io::Error::other)?;
        Ok(count)
    }
}

/// Waits for the CLI's confirmation on stdin. Shuts down when stdin closes, because the CLI is gone.
pub(in crate::admin) fn await_confirmation(shutdown: Shutdown) -> oneshot::Receiver<()> {
    let (sender, receiver) = oneshot::channel();
    thread::spawn(move || {
        let mut lines = io::stdin().lines();
        if lines.next().is_some_and(|line| line.is_ok()) {
            sender.send(()).ok();
            lines.for_each(drop);
        }
        shutdown.stop();
    });
    receiver
}

fn not_replaced(cause: impl Display) -> ServiceError {
    error(format!("cannot replace the state: {cause}"), "run the command again; nothing was changed")
}
