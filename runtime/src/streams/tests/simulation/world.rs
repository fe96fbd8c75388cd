//! The shared parts of a simulation: the cluster, the clock, and the random source of all faults.

use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::ops::Range;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use super::broker::Broker;
use crate::service::metrics::Metrics;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fault {
    /// A process is killed.
    Kill,
    /// The group evicts an instance, which learns of that later.
    Eviction,
    /// One partition of an instance is revoked.
    Revocation,
    /// A transaction times out.
    Expiry,
    /// A request or its response is lost.
    Silence,
    /// A request arrives after the client has sent it again.
    Delay,
    /// A commit request arrives a second time, unknown to the client. A service can only detect this fault, not recover
    /// from it, so a run must enable it explicitly.
    Duplicate,
    /// The queue of the producer is full.
    Congestion,
    /// The producer accepts a record, and fails it later.
    LostRecord,
    /// A snapshot or a file of a store on disk is damaged.
    Damage,
    /// A changelog is compacted.
    Compaction,
    /// An offset is recommitted, as happens once a day so that it does not expire.
    Renewal,
    /// A task gets no records for a while, so that others run far ahead of it.
    Stall,
}

pub(super) struct World {
    /// Once set, no more faults are injected.
    pub(super) is_fault_free: AtomicBool,
    /// The only faults to inject, at a higher rate; `None` for all kinds.
    only: Option<&'static [Fault]>,
    /// How many partitions each topic has.
    pub(super) partitions: i32,
    /// How many bytes a task buffers for each partition of a shuffle.
    pub(super) buffer: usize,
    /// Whether processes pack the records of repartition topics.
    pub(super) has_packs: bool,
    /// The event time at which windows last changed, which a process reads at its start.
    pub(super) window_boundary: AtomicI64,
    pub(super) injected: Mutex<Vec<Fault>>,
    /// The metrics of every process that has been started.
    pub(super) metrics: Mutex<Vec<Arc<Metrics>>>,
    broker: Mutex<Broker>,
    chance: Mutex<u64>,
    started_at: Instant,
    milliseconds: AtomicU64,
}

impl World {
    /// The same seed gives the same faults.
    pub(super) fn new(seed: u64) -> Self {
        Self {
            is_fault_free: AtomicBool::new(false),
            only: None,
            partitions: super::client::PARTITIONS as i32,
            buffer: usize::MAX,
            has_packs: seed % 5 < 3,
            window_boundary: AtomicI64::new(i64::MIN),
            injected: Mutex::default(),
            metrics: Mutex::default(),
            broker: Mutex::default(),
            chance: Mutex::new(seed),
            started_at: Instant::now(),
            milliseconds: AtomicU64::new(0),
        }
    }

    pub(super) fn with_only(self, faults: &'static [Fault]) -> Self {
        Self { only: Some(faults), ..self }
    }

    pub(super) fn partition_of(&self, key: Option<&[u8]>) -> i32 {
        if self.has_packs {
            return crate::librdkafka::partitions::partition_of(key.unwrap_or_default(), self.partitions);
        }
        (BuildHasherDefault::<DefaultHasher>::new().hash_one(key) % self.partitions as u64) as i32
    }

    pub(super) fn broker(&self) -> MutexGuard<'_, Broker> {
        self.broker.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn now(&self) -> Instant {
        self.started_at + Duration::from_millis(self.milliseconds.load(Ordering::Relaxed))
    }

    pub(super) fn elapsed(&self) -> Duration {
        self.now() - self.started_at
    }

    pub(super) fn advance_time(&self, milliseconds: u64) {
        self.milliseconds.fetch_add(milliseconds, Ordering::Relaxed);
    }

    pub(super) fn below(&self, limit: usize) -> usize {
        // SplitMix64 instead of `fastrand`, because regression tests name seeds, whose sequences must never change.
        let mut state = self.chance.lock().unwrap_or_else(PoisonError::into_inner);
        *state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (*state ^ (*state >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        usize::try_from((mixed ^ (mixed >> 31)) % limit.max(1) as u64).unwrap_or_default()
    }

    pub(super) fn within(&self, range: Range<i64>) -> i64 {
        range.start + self.below((range.end - range.start) as usize) as i64
    }

    /// Whether to inject a fault, with a probability of one in `times`.
    pub(super) fn fails(&self, fault: Fault, times: usize) -> bool {
        let times = match self.only {
            None if fault == Fault::Duplicate => return false,
            None => times,
            Some(faults) if faults.contains(&fault) => times.div_ceil(5).max(10),
            Some(_) => return false,
        };
        let fails = !self.is_fault_free.load(Ordering::Relaxed) && self.below(times) == 0;
        self.injected.lock().unwrap_or_else(PoisonError::into_inner).extend(fails.then_some(fault));
        fails
    }
}
