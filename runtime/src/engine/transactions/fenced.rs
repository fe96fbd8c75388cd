//! Replaces transactional clients that are fenced or have failed, and determines whether their last commit succeeded.
//!
//! Brokers fence a producer, with the same error, in two cases. A transaction timeout, as after a pause or an outage,
//! fences only the client whose transaction was open. Another process that starts with the same transactional id fences
//! both clients. A process always recovers from its first fencing, which in turn fences the other process. So of two
//! processes with one id, the older is the first to be fenced twice, and exits.

use std::collections::BTreeMap;
use std::time::Duration;

use super::commit_loop::{CALL_TIMEOUT, CommitLoop, POLL_INTERVAL, fatal};
use super::pending::{PendingCommit, ProcessedOffset};
use super::writers::Writers;
use crate::client::producer::acks::AckBatch;
use crate::engine::worker::RollbackCause;
use crate::service::ServiceError;
use crate::service::backoff::Backoff;

/// A second fencing within this time of a recovery triggers the check for another process with the same id.
const DUPLICATE_ID_WINDOW: Duration = Duration::from_mins(10);
/// How long that check waits for the other process to initialize its second client.
const DUPLICATE_INIT_WAIT: Duration = Duration::from_secs(3);
/// The shortest time between two recoveries.
const MIN_INTERVAL: Duration = Duration::from_secs(1);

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

    /// Whether another process uses this id: the fencing is repeated, and has also hit the idle one of the two clients.
    fn has_duplicate_id(&mut self) -> bool {
        let is_repeated = self.writers.since.is_some_and(|since| self.writer().now() - since < DUPLICATE_ID_WINDOW);
        let Some(end) = self.open.iter().flat_map(|pending| &pending.ends).next() else { return false };
        if !is_repeated || !self.writer().is_fenced() {
            return false;
        }
        let offsets = [end.to_commit(&self.offset_metadata)];
        self.pause(DUPLICATE_INIT_WAIT);
        let group = loop {
            match self.group.get().and_then(|group| group.metadata()) {
                Some(group) => break group,
                None if self.shutdown.is_set() => return false,
                None => self.pause(POLL_INTERVAL),
            }
        };
        // Test the idle client: adding offsets makes the coordinator check its epoch. They are never committed.
        self.writers.next();
        let writer = self.writer();
        writer.begin().and_then(|()| self.with_retries(|| writer.send_offsets(&offsets, &group, CALL_TIMEOUT))).ok();
        self.with_retries(|| writer.abort(CALL_TIMEOUT)).ok();
        writer.is_fenced()
    }

    /// Determines whether the last commit succeeded although its response was lost, by comparing its offsets with the
    /// group's. No transaction is open, so they are final. If the comparison is inconclusive, as when the commit
    /// changed no offset, its tasks restart from the committed offsets.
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
        // Compare for equality rather than with `>=`, because offsets decrease when a topic is recreated.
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
