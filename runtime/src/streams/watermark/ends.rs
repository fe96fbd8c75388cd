//! The end offsets of a processor's topics, which decide whether an upstream task is idle.
//!
//! A task is idle for a record if, some time after that record was written, the task had processed all source offsets and those
//! had not moved meanwhile. The downstream task checks this itself, so a dead or restoring task with unread input is never idle,
//! and no clocks of different machines are compared.

use std::collections::{HashMap, VecDeque};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::thread::Thread;
use std::time::Instant;

use tokio::sync::watch;

use super::plan::{Declared, Writer};

/// For how long the end of a source partition must stand still before its task is idle, in milliseconds. A producer's batches for
/// different partitions arrive some time apart.
const QUIET: i64 = 300;

/// The end offset of each partition, by topic; `None` if its leader has not responded.
pub(crate) type Offsets = HashMap<&'static str, Vec<Option<i64>>>;

/// What the tasks of an instance share about event time.
#[derive(Debug)]
pub(crate) struct Ends {
    pub(crate) declared: Declared,
    /// How many bytes of records a task buffers for each partition of a shuffle.
    pub(super) buffer: usize,
    snapshots: watch::Sender<Option<Arc<Snapshot>>>,
    /// Whether a task waits for the next snapshot.
    is_wanted: AtomicBool,
    /// Whether any task needs snapshots at all.
    pub(crate) is_needed: AtomicBool,
    /// The thread that fetches them.
    pub(super) poller: OnceLock<Thread>,
}

/// The end offsets at two moments.
#[derive(Debug)]
pub(crate) struct Snapshot {
    pub(super) latest: Arc<Offsets>,
    /// From at least [`QUIET`] earlier.
    pub(super) settled: Arc<Offsets>,
    /// How many partitions of each topic the producer knows.
    pub(super) writable: HashMap<&'static str, usize>,
    /// When `latest` was requested, in milliseconds on a monotonic clock.
    pub(super) at: i64,
    pub(super) received: Instant,
    /// Whether no later snapshot follows by itself.
    pub(super) is_fixed: bool,
}

impl Ends {
    /// The buffer of a service.
    pub(crate) const BUFFER: usize = 8 << 20;

    pub(crate) fn new(declared: Declared, buffer: usize) -> Self {
        let (is_wanted, is_needed) = (AtomicBool::new(false), AtomicBool::new(!declared.shuffles.is_empty()));
        Self { declared, buffer, snapshots: watch::Sender::new(None), is_wanted, is_needed, poller: OnceLock::new() }
    }

    pub(crate) fn publish(&self, snapshot: Snapshot) {
        self.snapshots.send_replace(Some(Arc::new(snapshot)));
    }

    pub(super) fn subscribe(&self) -> watch::Receiver<Option<Arc<Snapshot>>> {
        self.snapshots.subscribe()
    }

    /// Requests the next snapshot early.
    pub(super) fn want(&self) {
        if !self.is_wanted.swap(true, Ordering::Relaxed) {
            self.poller.get().into_iter().for_each(Thread::unpark);
        }
    }

    pub(super) fn take_wanted(&self) -> bool {
        self.is_wanted.swap(false, Ordering::Relaxed)
    }

    /// The position that a task reports once it has processed everything up to `offsets`.
    pub(super) fn final_position(&self, offsets: &Offsets, writer: &Writer, partition: usize) -> Option<i64> {
        writer.inputs.iter().try_fold(0_i64, |sum, topic| {
            let Some(shuffle) = self.declared.shuffle(topic) else {
                return Some(sum.wrapping_add((*offsets.get(topic)?.get(partition)?)?));
            };
            let mut tasks =
                shuffle.writers.iter().flat_map(|writer| (0..tasks(offsets, writer)).map(move |task| (writer, task)));
            tasks.try_fold(sum, |sum, (writer, task)| {
                Some(sum.wrapping_add(self.final_position(offsets, writer, task)?))
            })
        })
    }
}

/// How many tasks of a kind there are.
pub(super) fn tasks(offsets: &Offsets, writer: &Writer) -> usize {
    writer.inputs.iter().map(|topic| offsets.get(topic).map_or(0, Vec::len)).min().unwrap_or_default()
}

impl Snapshot {
    /// For topics that nothing else writes meanwhile: those of a test or a replay.
    pub(crate) fn fixed(offsets: Offsets) -> Self {
        let (writable, latest) = (counts(&offsets), Arc::new(offsets));
        Self { settled: Arc::clone(&latest), latest, writable, at: 0, received: Instant::now(), is_fixed: true }
    }
}

/// The end offset of a partition, if it is known.
pub(super) fn end_of(offsets: &Offsets, topic: &str, partition: i32) -> Option<i64> {
    *offsets.get(topic)?.get(usize::try_from(partition).ok()?)?
}

fn counts(offsets: &Offsets) -> HashMap<&'static str, usize> {
    offsets.iter().map(|(topic, ends)| (*topic, ends.len())).collect()
}

/// Turns a series of end offsets into snapshots.
#[derive(Debug, Default)]
pub(crate) struct History {
    /// Each with when it was received, the oldest first.
    offsets: VecDeque<(i64, Arc<Offsets>)>,
    /// The partition counts whenever they changed, the oldest first.
    counts: VecDeque<(i64, HashMap<&'static str, usize>)>,
}

impl History {
    /// After how long every producer knows a new partition, in milliseconds: three metadata refreshes. Writing to a partition that it
    /// does not know is fatal.
    const METADATA_AGE: i64 = 15_000;

    /// Adds offsets that were requested and received at these times.
    pub(crate) fn push(&mut self, offsets: Offsets, [requested, received]: [i64; 2]) -> Snapshot {
        let (now, latest) = (counts(&offsets), Arc::new(offsets));
        if self.counts.back().is_none_or(|(_, before)| *before != now) {
            self.counts.push_back((received, now));
        }
        while self.counts.get(1).is_some_and(|(at, _)| at + Self::METADATA_AGE <= requested) {
            self.counts.pop_front();
        }
        let is_settled = |(at, _): &(i64, Arc<Offsets>)| at + QUIET <= requested;
        while self.offsets.get(1).is_some_and(is_settled) {
            self.offsets.pop_front();
        }
        let settled = self.offsets.front().filter(|first| is_settled(first)).map(|(_, offsets)| Arc::clone(offsets));
        self.offsets.push_back((received, Arc::clone(&latest)));
        let writable = self.counts.front().map(|(_, counts)| counts.clone()).unwrap_or_default();
        let settled = settled.unwrap_or_default();
        Snapshot { latest, settled, writable, at: requested, received: Instant::now(), is_fixed: false }
    }
}
