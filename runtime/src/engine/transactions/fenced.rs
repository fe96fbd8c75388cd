//! Replaces transactional clients that are fenced or have failed, and finds out whether their last commit succeeded.
//!
//! Brokers fence a producer when its transaction times out, as after a pause or an outage, and when another process
//! starts with its transactional id. The error is the same. A timeout fences only the client whose transaction was
//! open, whereas another process fences both clients. The first fencing is always recovered. Between two processes with
//! one id, the earlier one is therefore the first to be fenced twice, and it exits.

use std::collections::BTreeMap;
use std::time::Duration;

use super::commit_loop::{CALL_TIMEOUT, CommitLoop, POLL_INTERVAL, fatal};
use super::pending::{PendingCommit, ProcessedOffset};
use super::writers::Writers;
use crate::client::producer::acks::AckBatch;
use crate::engine::worker::RollbackCause;
use crate::service::ServiceError;
use crate::service::backoff::Backoff;

/// A fencing within this time of the last recovery may be caused by another process.
const DUPLICATE_ID_WINDOW: Duration = Duration::from_mins(10);
/// How long another process is given to initialize its second client.
const DUPLICATE_INIT_WAIT: Duration = Duration::from_secs(3);
/// The shortest time between two recoveries.
const MIN_INTERVAL: Duration = Duration::from_secs(1);

/// A topic and the number of one of its partitions.
type Partition = (&'static str, i32);

impl CommitLoop {
    /// Replaces both clients after `error`, which ends their open transaction. Returns an error if the service must
    /// stop.
    pub(super) fn recover(&mut self, error: ServiceError) -> Result<(), ServiceError> {
        let ServiceError::Fatal { reason } = &error else { return Err(error) };
        self.require_intact()?;
        // During a shutdown the id may belong to the process that succeeds this one.
        if self.writer().is_rejected() || (self.writer().is_fenced() && self.shutdown.is_set()) {
            return Err(error);
        }
        if self.has_duplicate_id() {
            let help =
                "another process uses the same transactional id. Give each process on a host its own TOPOLOGY_INSTANCE";
            return Err(ServiceError::Fatal { reason: format!("{reason}\n  help: {help}") });
        }
        tracing::warn!("the transactional producer has failed and is replaced: {reason}");
        self.producer.shared.client.note_error(reason);
        if let Some(since) = self.writers.since {
            self.pause(MIN_INTERVAL.saturating_sub(self.writer().now() - since));
        }
        let mut backoff = Backoff::startup();
        loop {
            self.writers = Writers::successors(&self.producer, self.writer().now())?;
            match self.init() {
                Ok(()) => break,
                Err(cause) if self.writer().is_rejected() || self.shutdown.is_set() => return Err(fatal(&cause)),
                Err(cause) => tracing::warn!("the new transactional producer cannot be initialized yet: {cause}"),
            }
            self.pause(backoff.pause());
        }
        self.forget_failures();
        self.resolve_attempted();
        Ok(())
    }

    /// Whether this is a repeated fencing that has also hit the client without an open transaction.
    fn has_duplicate_id(&mut self) -> bool {
        let is_repeated = self.writers.since.is_some_and(|since| self.writer().now() - since < DUPLICATE_ID_WINDOW);
        let Some(end) = self.open.iter().flat_map(|pending| &pending.ends).next() else { return false };
        if !is_repeated || !self.writer().is_fenced() {
            return false;
        }
        let offsets = [(end.topic, end.partition_state.partition(), end.end)];
        self.pause(DUPLICATE_INIT_WAIT);
        let group = loop {
            match self.group.get().and_then(|group| group.metadata()) {
                Some(group) => break group,
                None if self.shutdown.is_set() => return false,
                None => self.pause(POLL_INTERVAL),
            }
        };
        // The coordinator checks the epoch of a client that adds offsets. They are never committed.
        self.writers.next();
        let writer = self.writer();
        writer
            .begin()
            .and_then(|()| {
                self.with_retries(|| writer.send_offsets(&offsets, &self.offset_metadata.text(), &group, CALL_TIMEOUT))
            })
            .ok();
        self.with_retries(|| writer.abort(CALL_TIMEOUT)).ok();
        writer.is_fenced()
    }

    /// Determines whether the last commit succeeded and only its response was lost. No transaction is open any more, so
    /// the group's offsets decide, provided that the transaction moved one. If they are inconclusive, its tasks restart
    /// from the committed offsets.
    fn resolve_attempted(&mut self) {
        let count = std::mem::take(&mut self.attempted).min(self.open.len());
        let attempted = &self.open[..count];
        let partitions: Vec<Partition> = ends(attempted, |_| true).into_keys().collect();
        let committed: BTreeMap<Partition, Option<i64>> = loop {
            if partitions.is_empty() {
                return;
            }
            match self.group.get().and_then(|group| group.committed(&partitions)) {
                Some(committed) => break partitions.into_iter().zip(committed).collect(),
                None if self.shutdown.is_set() => return self.open.drain(..).for_each(PendingCommit::abandon),
                None => self.pause(POLL_INTERVAL),
            }
        };
        // The offsets have to be equal, not merely as high: they go back when a topic is recreated.
        let moved = ends(attempted, |processed| processed.has_moved);
        let matches = moved.iter().filter(|(partition, end)| committed[*partition] == Some(**end)).count();
        let has_output = attempted.iter().any(|pending| pending.written.len() > 0);
        if matches == 0 && !(moved.is_empty() && has_output) {
            return;
        }
        let mut ack_batch = AckBatch::new(self.producer.shared.client.ack_registry());
        for pending in self.open.drain(..count) {
            if matches > 0 && matches == moved.len() {
                ack_batch.settle(pending.receipt, Ok(()));
            } else if let Some(rollback) = pending.rollback {
                rollback.request(RollbackCause::InDoubt { committed: committed.clone() });
            }
        }
        self.open.retain(|pending| !pending.is_lost());
    }
}

/// The last offset of each partition, among the ends that match `is_wanted`.
fn ends(commits: &[PendingCommit], is_wanted: fn(&ProcessedOffset) -> bool) -> BTreeMap<Partition, i64> {
    let all = commits.iter().flat_map(|pending| &pending.ends).filter(|processed| is_wanted(processed));
    all.map(|processed| ((processed.topic, processed.partition_state.partition()), processed.end)).collect()
}
