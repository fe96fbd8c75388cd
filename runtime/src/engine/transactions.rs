//! Commits input offsets and output records in one transaction.
//!
//! Handlers never touch a transaction. The output of a batch is buffered with its end offsets as a [`PendingCommit`].
//! The commit thread writes pending commits, commits them together ten to twenty times a second, and acknowledges them,
//! while processing continues. If a transaction is aborted, its pending commits are written again in the next one,
//! without reprocessing any record.
//!
//! * `pending`: what a task submits.
//! * `commit_loop`: the commit thread. `write`: the records of its open transaction. `packer`: combines those of
//!   repartition topics into packs.
//! * `writers`: the two transactional clients.
//! * `topic_check`: commits nothing that was read from a recreated topic at an offset of the old one.
//! * `refused`: finds the record that a broker refuses.
//! * `fenced`: replaces clients that are fenced or have failed.
//! * `torn`: stops the service if a transaction has ended too early.
//! * `memory`: bounds the pending commits while the brokers are slow. `sizing`: selects the bound.
//! * `round_trip`: how distant the brokers are.

mod commit_loop;
mod fenced;
mod memory;
mod packer;
mod pending;
mod refused;
mod round_trip;
mod sizing;
mod topic_check;
mod torn;
mod write;
mod writers;

pub(crate) use pending::ProcessedOffset;
pub(crate) use sizing::Sizing;

use std::cell::Cell;
use std::fmt;
use std::sync::atomic::AtomicUsize;
use std::sync::mpsc::{Sender, channel};
use std::sync::{Arc, Mutex, OnceLock};
use std::thread;
use std::time::Instant;

use super::worker::{Origins, Rollback};
use crate::client::producer::Producer;
use crate::client::producer::acks::AckTracker;
use crate::client::producer::probe::Prober;
use crate::client::producer::transactor::Transactor;
use crate::engine::offset_metadata::MemberMetadata;
use crate::librdkafka::GroupMetadata;
use crate::service::{ServiceError, Shutdown};
use commit_loop::CommitLoop;
use memory::PendingMemory;
use pending::{PendingCommit, Request};
use round_trip::CommitRoundTrip;
use writers::Writers;

/// The consumer whose offsets are committed.
pub(crate) trait GroupOffsets: Send + Sync {
    /// The consumer's group metadata, or `None` while it is not a member.
    fn metadata(&self) -> Option<GroupMetadata>;

    /// The group's committed offsets in these partitions, or `None` if they cannot be fetched now.
    fn committed(&self, partitions: &[(&'static str, i32)]) -> Option<Vec<Option<i64>>>;
}

/// The handle to the commit thread, which exits when the handle is dropped.
pub(crate) struct Transactions {
    producer: Producer,
    requests: Arc<Sender<Request>>,
    group: Arc<OnceLock<Box<dyn GroupOffsets>>>,
    /// Held by the commit thread from its last check of partition ownership until the coordinator has the offsets.
    sending_offsets: Arc<Mutex<()>>,
    pub(crate) memory: PendingMemory,
    pub(crate) round_trip: Arc<CommitRoundTrip>,
    /// How many tasks are far behind their input.
    pub(crate) tasks_behind: Arc<AtomicUsize>,
}

impl fmt::Debug for Transactions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Transactions").field("producer", &self.producer).finish_non_exhaustive()
    }
}

impl Transactions {
    /// Ends the transactions of any earlier process, then starts the commit thread for `producer`. Blocks.
    pub(crate) fn begin(
        producer: &Producer,
        shutdown: &Shutdown,
        offset_metadata: Arc<MemberMetadata>,
        sizing: Sizing,
    ) -> Result<Self, ServiceError> {
        let (new, commit_loop) = Self::open(producer, shutdown, offset_metadata, sizing)?;
        thread::Builder::new()
            .name("transactions".to_owned())
            .spawn(move || commit_loop.run())
            .map_err(ServiceError::Threads)?;
        Ok(new)
    }

    /// Like [`begin`](Self::begin), but returns the commit loop for the caller to run.
    pub(crate) fn open(
        producer: &Producer,
        shutdown: &Shutdown,
        offset_metadata: Arc<MemberMetadata>,
        sizing: Sizing,
    ) -> Result<(Self, CommitLoop), ServiceError> {
        let (requests, taken) = channel();
        let requests = Arc::new(requests);
        // The prober must not keep the commit thread alive.
        let weak = Arc::downgrade(&requests);
        let probe = move |probe| {
            if let Some(requests) = weak.upgrade() {
                requests.send(Request::Probe(probe)).ok();
            }
        };
        producer.shared.client.limits().prober.set(Prober(Box::new(probe))).ok();
        let group = Arc::default();
        let mut commit_loop = CommitLoop {
            producer: producer.clone(),
            group: Arc::clone(&group),
            offset_metadata,
            requests: taken,
            sending_offsets: Arc::default(),
            shutdown: shutdown.clone(),
            open: Vec::new(),
            attempted: 0,
            round_trip: Arc::default(),
            sizing: Arc::new(sizing),
            queue_room: Cell::new(0),
            probes: Vec::new(),
            writers: Writers::of(producer)?,
        };
        if let Err(error) = commit_loop.init()
            && !shutdown.is_set()
        {
            return Err(ServiceError::client(error));
        }
        let sending_offsets = Arc::clone(&commit_loop.sending_offsets);
        let round_trip = Arc::clone(&commit_loop.round_trip);
        let memory = PendingMemory::new(Arc::clone(&commit_loop.sizing));
        let producer = producer.clone();
        Ok((
            Self { producer, requests, group, sending_offsets, memory, round_trip, tasks_behind: Arc::default() },
            commit_loop,
        ))
    }

    /// Blocks until no offsets of lost partitions are being sent to the group coordinator.
    pub(crate) fn await_offsets_in_flight(&self) {
        drop(self.sending_offsets.lock());
    }

    /// Whether tasks that read only sources should wait, so that their output can be packed.
    pub(crate) fn awaits_readers(&self) -> bool {
        self.producer.format_gate().awaits_readers()
    }

    pub(crate) fn of(&self, group: impl GroupOffsets + 'static) {
        self.group.set(Box::new(group)).ok();
    }

    /// Submits offsets and their output for committing. `acks` is settled after the commit.
    pub(crate) fn commit(
        &self,
        ends: Vec<ProcessedOffset>,
        origins: Option<Origins>,
        rollback: &Arc<Rollback>,
        acks: &mut AckTracker,
    ) {
        self.send(ends, origins, Some(Arc::clone(rollback)), acks);
    }

    /// Checks all later output to `topic` before it is buffered, so that a refusal can still fail the input record.
    pub(crate) fn watch(&self, topic: &str) {
        let number = self.producer.shared.topics.iter().position(|schemas| schemas.topic == topic);
        number.into_iter().for_each(|number| self.producer.shared.client.limits().watch(number));
    }

    /// Commits an already committed offset again, unless the partition has advanced by then.
    pub(crate) fn renew(&self, end: ProcessedOffset) {
        self.send(vec![end], None, None, &mut AckTracker::new(&Arc::default()));
    }

    fn send(
        &self,
        ends: Vec<ProcessedOffset>,
        origins: Option<Origins>,
        rollback: Option<Arc<Rollback>>,
        acks: &mut AckTracker,
    ) {
        let receipt = acks.count(self.producer.shared.client.ack_registry());
        let (written, is_awaited) = (acks.take_buffer(), acks.is_awaited());
        let sent = self.producer.shared.client.transactional().map_or_else(Instant::now, Transactor::now);
        let broadcasts = std::mem::take(&mut acks.broadcasts);
        acks.close();
        let pending = PendingCommit {
            ends,
            _reservation: self.memory.reserve(written.size()),
            written,
            broadcasts,
            origins,
            rollback,
            receipt,
            sent,
            is_awaited,
            may_postpone: acks.may_postpone && !is_awaited,
        };
        // If the commit thread has exited, the service is shutting down.
        if let Err(unsent) = self.requests.send(Request::Commit(pending)) {
            unsent.0.abandon();
        }
    }
}
