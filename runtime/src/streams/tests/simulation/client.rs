//! A transactional producer for the simulated cluster. Like a real producer, it loses and repeats requests.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use rdkafka::error::RDKafkaErrorCode;

use super::broker::{Fenced, LateRequest, TopicPartition};
use super::instance::lock;
use super::scheduler::Scheduler;
use super::world::{Fault, World};
use crate::client::producer::transactor::Transactor;
use crate::librdkafka::{GroupMetadata, OffsetCommit, Outgoing, TransactionError};
use crate::record::owned::OwnedRecord;

/// How many partitions a topic has by default.
pub(super) const PARTITIONS: usize = 2;

pub(super) struct Client {
    pub(super) process: Arc<Process>,
    pub(super) id: String,
    pub(super) epoch: AtomicU32,
    pub(super) is_fenced: AtomicBool,
    /// Whether a transaction was ended, but the response was lost.
    pub(super) is_ended: AtomicBool,
    /// Whether the client has sent a request twice.
    has_repeated: AtomicBool,
    /// Whether a late request has ended its transaction. The brokers refuse the rest of that transaction.
    is_torn: AtomicBool,
}

/// The process that a client is part of.
pub(super) struct Process {
    pub(super) world: Arc<World>,
    pub(super) scheduler: Scheduler,
    /// Whether the commit thread waits for work, and has no open transaction.
    pub(super) is_idle: AtomicBool,
    pub(super) transactional_id: String,
    /// The output topics, at the indexes that records use, followed by the input topics.
    pub(super) topics: Vec<&'static str>,
    pub(super) is_killed: AtomicBool,
    /// The topics of records that were accepted and then failed.
    pub(super) lost: Mutex<Vec<&'static str>>,
    /// The offsets after the last records that were written.
    pub(super) ends: Mutex<BTreeMap<TopicPartition, i64>>,
}

fn failure(reason: &str, is_fatal: bool, is_retryable: bool) -> TransactionError {
    TransactionError { code: RDKafkaErrorCode::Fail, reason: reason.to_owned(), is_fatal, is_retryable }
}

impl Process {
    pub(super) fn new(world: &Arc<World>, transactional_id: String, topics: Vec<&'static str>) -> Self {
        Self {
            world: Arc::clone(world),
            scheduler: Scheduler::new(),
            is_idle: AtomicBool::new(false),
            transactional_id,
            topics,
            is_killed: AtomicBool::new(false),
            lost: Mutex::default(),
            ends: Mutex::default(),
        }
    }
}

impl Client {
    pub(super) fn of(process: &Arc<Process>, id: String) -> Self {
        let process = Arc::clone(process);
        Self {
            process,
            id,
            epoch: AtomicU32::new(0),
            is_fenced: AtomicBool::default(),
            is_ended: AtomicBool::default(),
            has_repeated: AtomicBool::default(),
            is_torn: AtomicBool::default(),
        }
    }

    fn own(&self) -> (&str, u32) {
        (&self.id, self.epoch.load(Ordering::Relaxed))
    }

    /// Yields to other threads before a request, which may be lost.
    pub(super) fn request(&self) -> Result<(), TransactionError> {
        self.process.scheduler.yield_to_driver();
        if self.process.is_killed.load(Ordering::Relaxed) || self.is_fenced() {
            return Err(failure("fenced", true, false));
        }
        if self.is_torn() {
            return Err(failure("the transaction has ended", true, false));
        }
        if self.process.world.fails(Fault::Silence, 12) {
            Err(failure("the request timed out", false, true))
        } else {
            Ok(())
        }
    }

    /// Occasionally holds the first copy of a request in transit while the client retries.
    fn maybe_repeat(&self, request: impl FnOnce() -> LateRequest) {
        let world = &self.process.world;
        if world.fails(Fault::Delay, 12) {
            world.broker().delay(self.own(), request());
            self.has_repeated.store(true, Ordering::Relaxed);
        }
    }

    /// Occasionally delivers a delayed request.
    fn maybe_deliver_late(&self) {
        let world = &self.process.world;
        let has_late = world.broker().has_late(&self.id);
        if has_late && world.below(3) == 0 && world.broker().deliver_late(&self.id) {
            self.is_torn.store(true, Ordering::Relaxed);
        }
    }

    fn fenced(&self) -> TransactionError {
        self.is_fenced.store(true, Ordering::Relaxed);
        failure("fenced", true, false)
    }

    /// Ends the transaction. The response may be lost.
    fn end(&self, is_commit: bool) -> Result<(), TransactionError> {
        self.request()?;
        if self.is_ended.swap(false, Ordering::Relaxed) {
            return Ok(());
        }
        let (id, epoch) = self.own();
        let world = &self.process.world;
        world.broker().finish(id, epoch, is_commit).map_err(|Fenced| self.fenced())?;
        self.maybe_repeat(|| LateRequest::End { is_commit });
        if is_commit && world.fails(Fault::Duplicate, 10) {
            world.broker().delay(self.own(), LateRequest::End { is_commit });
        }
        if world.fails(Fault::Silence, 10) {
            if world.fails(Fault::Expiry, 3) {
                world.broker().expire(id);
                return Err(self.fenced());
            }
            self.is_ended.store(true, Ordering::Relaxed);
            self.has_repeated.store(true, Ordering::Relaxed);
            return Err(failure("the answer got lost", false, true));
        }
        Ok(())
    }
}

impl Transactor for Client {
    fn init(&self, _: Duration) -> Result<(), TransactionError> {
        self.request()?;
        let epoch = self.process.world.broker().init(&self.id);
        self.epoch.store(epoch, Ordering::Relaxed);
        Ok(())
    }

    fn needs_new_epoch(&self) -> bool {
        self.has_repeated.load(Ordering::Relaxed)
    }

    fn begin(&self) -> Result<(), TransactionError> {
        if self.needs_new_epoch() {
            return Err(failure("the epoch is retired", true, false));
        }
        if self.is_fenced() { Err(self.fenced()) } else { Ok(()) }
    }

    fn write(&self, record: &Outgoing<'_>) -> Result<(), RDKafkaErrorCode> {
        let Process { world, scheduler, topics, is_killed, lost, ends, .. } = &*self.process;
        if world.below(4) == 0 {
            scheduler.yield_to_driver();
        }
        if is_killed.load(Ordering::Relaxed) || self.is_fenced() {
            return Err(RDKafkaErrorCode::Fatal);
        }
        if world.fails(Fault::Congestion, 30) {
            return Err(RDKafkaErrorCode::QueueFull);
        }
        let topic = topics[record.topic];
        if self.is_torn() || world.fails(Fault::LostRecord, 200) {
            lock(lost).push(topic);
            return Ok(());
        }
        let record = OwnedRecord {
            partition: record.partition.unwrap_or_else(|| world.partition_of(record.key)),
            offset: 0,
            timestamp: record.timestamp,
            key: record.key.map(<[u8]>::to_vec),
            value: record.value.map(<[u8]>::to_vec),
            headers: record.headers.iter().map(|(name, value)| (name.to_vec(), value.map(<[u8]>::to_vec))).collect(),
        };
        let (id, epoch) = self.own();
        // The client still accepts the record, and reports the failure when the transaction ends.
        let tp = (topic, record.partition);
        match world.broker().write(id, epoch, topic, record) {
            Ok(end) => drop(lock(ends).insert(tp, end)),
            Err(Fenced) => drop(self.fenced()),
        }
        self.maybe_deliver_late();
        Ok(())
    }

    fn flush(&self, _: Duration) -> usize {
        self.process.scheduler.yield_to_driver();
        usize::from(self.process.world.fails(Fault::Congestion, 10))
    }

    fn send_offsets(
        &self,
        offsets: &[OffsetCommit<'_>],
        group: &GroupMetadata,
        _: Duration,
    ) -> Result<(), TransactionError> {
        self.request()?;
        let topics = &self.process.topics;
        let tp = |OffsetCommit { topic, partition, offset, .. }: &OffsetCommit<'_>| -> Option<(TopicPartition, i64)> {
            Some(((topics.iter().copied().find(|known| known == topic)?, *partition), *offset))
        };
        let positions: Vec<_> = offsets.iter().filter_map(tp).collect();
        let world = &self.process.world;
        let added = world.broker().add_positions(self.own(), &group.member(), &positions);
        added.map_err(|Fenced| self.fenced())?.map_err(|_| failure("another generation of the group", false, false))?;
        self.maybe_deliver_late();
        self.maybe_repeat(|| LateRequest::Offsets { member: group.member(), positions });
        if world.fails(Fault::Silence, 12) { Err(failure("the answer got lost", false, true)) } else { Ok(()) }
    }

    fn commit(&self, _: Duration) -> Result<(), TransactionError> {
        self.end(true)
    }

    fn abort(&self, _: Duration) -> Result<(), TransactionError> {
        self.end(false)
    }

    fn is_fenced(&self) -> bool {
        self.is_fenced.load(Ordering::Relaxed)
    }

    fn is_torn(&self) -> bool {
        self.is_torn.load(Ordering::Relaxed)
    }

    fn now(&self) -> Instant {
        self.process.world.now()
    }

    fn wait(&self, time: Duration) -> Duration {
        self.process.is_idle.store(time > Duration::from_mins(1), Ordering::Relaxed);
        self.process.scheduler.yield_to_driver();
        self.process.is_idle.store(false, Ordering::Relaxed);
        Duration::ZERO
    }
}
