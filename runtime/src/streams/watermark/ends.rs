//! The end offsets of a processor's topics, which decide whether an upstream task is idle.
//!
//! A record may overtake an upstream task once that task has processed its source partitions up to the end offsets that
//! they had `max_producer_delay` after the record was written. The downstream task checks this itself, so it waits for
//! a dead or restoring task with unread input, and no clocks of different machines are compared.
//!
//! A record in a shuffle is as old as its source record. Its offset shows only when it was repartitioned, unless the
//! sources have not grown for `max_producer_delay`. So the end of a backlog is not delayed again in each shuffle.

use std::collections::{HashMap, VecDeque};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::thread::Thread;
use std::time::Instant;

use tokio::sync::watch;

use super::peers::Sources;
use super::plan::{Declared, Plan, Writer};
use crate::record::time;

/// The end offset of each partition, by topic; `None` if its leader has not responded.
pub(crate) type Offsets = HashMap<&'static str, Vec<Option<i64>>>;

/// The event-time state that the tasks of an instance share.
pub(crate) struct Ends {
    pub(crate) declared: Declared,
    /// How many bytes of records a task buffers for each partition of a shuffle.
    pub(super) buffer: usize,
    snapshots: watch::Sender<Option<Arc<Snapshot>>>,
    /// Whether a task waits for the next snapshot.
    is_wanted: AtomicBool,
    /// The topics for which an idle task needs the event time of the other partitions.
    wanted_peers: Mutex<Sources>,
    /// Whether a wait for `max_producer_delay` has been logged.
    pub(super) has_explained: AtomicBool,
    /// Whether any task needs snapshots at all.
    pub(crate) is_needed: AtomicBool,
    /// The thread that fetches the end offsets.
    pub(super) poller: OnceLock<Thread>,
}

/// The latest end offsets, and those of `max_producer_delay` earlier.
#[derive(Debug)]
pub(crate) struct Snapshot {
    pub(super) latest: Arc<Offsets>,
    /// The end offsets of the records that were written, or whose source records were, at least `max_producer_delay`
    /// earlier.
    pub(crate) settled: Arc<Offsets>,
    /// The wall-clock time at which `settled` was received.
    pub(super) written_by: Option<i64>,
    /// The latest event time of the settled records of a topic, as far as it was read.
    pub(crate) peers: HashMap<&'static str, i64>,
    /// The partition count of each topic that every producer is sure to know.
    pub(super) writable: HashMap<&'static str, usize>,
    /// When `latest` was requested, in milliseconds on a monotonic clock.
    pub(super) at: i64,
    pub(super) received: Instant,
    /// Whether the offsets are final, so that no later snapshot is polled.
    pub(super) is_fixed: bool,
}

impl Ends {
    /// The value of `buffer` outside tests.
    pub(crate) const BUFFER: usize = 8 << 20;

    pub(crate) fn new(declared: Declared, buffer: usize) -> Self {
        let (is_wanted, is_needed) = (AtomicBool::new(false), AtomicBool::new(!declared.shuffles.is_empty()));
        Self {
            declared,
            buffer,
            snapshots: watch::Sender::new(None),
            is_wanted,
            wanted_peers: Mutex::default(),
            has_explained: AtomicBool::new(false),
            is_needed,
            poller: OnceLock::new(),
        }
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

    /// Requests the event time of all partitions of an input's topic.
    pub(super) fn want_peers(&self, plan: &Arc<Plan>, input: usize) {
        let mut wanted = self.wanted_peers.lock().unwrap_or_else(PoisonError::into_inner);
        wanted.insert(plan.inputs[input].schemas.topic, (Arc::clone(plan), input));
    }

    pub(super) fn take_wanted_peers(&self) -> Sources {
        std::mem::take(&mut self.wanted_peers.lock().unwrap_or_else(PoisonError::into_inner))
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

pub(super) fn tasks(offsets: &Offsets, writer: &Writer) -> usize {
    writer.inputs.iter().map(|topic| offsets.get(topic).map_or(0, Vec::len)).min().unwrap_or_default()
}

impl Snapshot {
    /// A snapshot for topics that have no concurrent writers, as in a test or a replay.
    pub(crate) fn fixed(offsets: Offsets) -> Self {
        let (writable, latest) = (counts(&offsets), Arc::new(offsets));
        let (settled, peers, received) = (Arc::clone(&latest), HashMap::new(), Instant::now());
        Self { latest, settled, written_by: None, peers, writable, at: 0, received, is_fixed: true }
    }
}

pub(super) fn end_of(offsets: &Offsets, topic: &str, partition: i32) -> Option<i64> {
    *offsets.get(topic)?.get(usize::try_from(partition).ok()?)?
}

fn counts(offsets: &Offsets) -> HashMap<&'static str, usize> {
    offsets.iter().map(|(topic, ends)| (*topic, ends.len())).collect()
}

/// Turns a series of end offsets into snapshots.
#[derive(Debug)]
pub(crate) struct History {
    /// `max_producer_delay` in milliseconds.
    delay: i64,
    /// The received end offsets, oldest first.
    offsets: VecDeque<Received>,
    /// The end offsets of the last snapshot.
    previous: Arc<Offsets>,
    /// The shuffles in which every record is caused by a new source record, each with its source topics.
    sources: Vec<(&'static str, Vec<&'static str>)>,
    /// The partition counts at each change, oldest first.
    counts: VecDeque<(i64, HashMap<&'static str, usize>)>,
    /// When the first failed request since the last complete response was sent.
    failing_since: Option<i64>,
}

#[derive(Debug)]
struct Received {
    /// When they were received: `at` on the monotonic clock, and `time` on the wall clock.
    at: i64,
    time: i64,
    offsets: Arc<Offsets>,
}

impl History {
    /// The maximum number of snapshots per `max_producer_delay`.
    pub(super) const RESOLUTION: i64 = 50;
    /// The milliseconds after which every producer knows a new partition: three metadata refreshes. Writing to a
    /// partition that a producer does not know is fatal.
    const METADATA_AGE: i64 = 15_000;
    /// The shortest outage that restarts `max_producer_delay`, in milliseconds. A fifth of that delay applies if less.
    const OUTAGE: i64 = 2000;

    pub(crate) fn new(ends: &Ends) -> Self {
        let (delay, shuffles) = (ends.declared.limits.producer_delay, ends.declared.shuffles.iter());
        let sources =
            shuffles.filter_map(|shuffle| Some((shuffle.topic, ends.declared.undelayed_sources(shuffle.topic)?)));
        Self {
            delay,
            previous: Arc::default(),
            sources: sources.collect(),
            offsets: VecDeque::new(),
            counts: VecDeque::new(),
            failing_since: None,
        }
    }

    /// Records a request that got no complete response, with its start and end times.
    pub(super) fn fail(&mut self, [requested, received]: [i64; 2]) {
        let since = *self.failing_since.get_or_insert(requested);
        self.restart_after(received - since);
    }

    /// Restarts `max_producer_delay` after a long outage. Producers could not write during the outage either, and a
    /// leader election after a crash can use up their whole delay. A clean leader change is too short to count.
    fn restart_after(&mut self, outage: i64) {
        if outage >= Self::OUTAGE.min(self.delay / 5) && !self.offsets.is_empty() {
            tracing::info!("an input partition is unavailable; `max_producer_delay` starts over once it is back");
            self.offsets.clear();
        }
    }

    /// Adds offsets that were requested and received at these times.
    pub(crate) fn push(&mut self, offsets: Offsets, [requested, received]: [i64; 2]) -> Snapshot {
        let (now, latest) = (counts(&offsets), Arc::new(offsets));
        if self.counts.back().is_none_or(|(_, before)| *before != now) {
            self.counts.push_back((received, now));
        }
        while self.counts.get(1).is_some_and(|(at, _)| at + Self::METADATA_AGE <= requested) {
            self.counts.pop_front();
        }
        let is_complete = latest.values().flatten().all(Option::is_some);
        if !is_complete {
            self.fail([requested, received]);
        } else if let Some(since) = self.failing_since.take() {
            self.restart_after(requested - since);
        }
        let is_settled = |earlier: &Received| earlier.at.saturating_add(self.delay) <= requested;
        while self.offsets.get(1).is_some_and(is_settled) {
            self.offsets.pop_front();
        }
        let first = self.offsets.front().filter(|first| is_settled(first));
        let (settled, written_by) = first.map(|first| (Arc::clone(&first.offsets), first.time)).unzip();
        if is_complete && self.offsets.back().is_none_or(|last| last.at + self.delay / Self::RESOLUTION <= received) {
            self.offsets.push_back(Received { at: received, time: time::now(), offsets: Arc::clone(&latest) });
        }
        let settled = settled.map(|settled| self.settle_shuffles(settled, &latest));
        self.previous = Arc::clone(&latest);
        Snapshot {
            latest,
            settled: settled.unwrap_or_default(),
            written_by,
            peers: HashMap::new(),
            writable: self.counts.front().map(|(_, counts)| counts.clone()).unwrap_or_default(),
            at: requested,
            received: Instant::now(),
            is_fixed: false,
        }
    }

    /// Extends the settled offsets of the shuffles whose source records are all settled. Only the offsets of the previous
    /// snapshot are sure to precede `latest`, whose partitions were read at slightly different moments.
    fn settle_shuffles(&self, mut settled: Arc<Offsets>, latest: &Offsets) -> Arc<Offsets> {
        for (shuffle, sources) in &self.sources {
            let is_quiet = |source: &&str| latest.get(source).is_some_and(|ends| settled.get(source) == Some(ends));
            let previous = self.previous.get(shuffle).filter(|ends| ends.iter().all(Option::is_some));
            if let Some(ends) = previous.filter(|_| sources.iter().all(is_quiet)) {
                Arc::make_mut(&mut settled).insert(shuffle, ends.clone());
            }
        }
        settled
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::streams::watermark::Shuffle;

    /// The settled end of a shuffle after each pair of end offsets of its source and itself. They are polled every half
    /// `max_producer_delay`.
    fn settled_ends(writers: &'static [Writer], ends: [(i64, i64); 6]) -> Vec<Option<i64>> {
        let shuffles = vec![Shuffle { topic: "shuffle", writers, is_timed: true }];
        let mut history = History::new(&Ends::new(Declared { shuffles, ..Declared::default() }, Ends::BUFFER));
        let step = |(round, (source, shuffle))| {
            let offsets = [("source", vec![Some(source)]), ("shuffle", vec![Some(shuffle)])].into();
            end_of(&history.push(offsets, [round * history.delay / 2; 2]).settled, "shuffle", 0)
        };
        (0..).zip(ends).map(step).collect()
    }

    #[test]
    fn a_shuffle_is_settled_early_only_while_its_source_records_are() {
        let ends = [(90, 10), (90, 20), (90, 30), (90, 40), (91, 50), (91, 60)];
        let forwarded = settled_ends(&[Writer { inputs: &["source"], after: &[] }], ends);
        assert_eq!(forwarded, [None, None, Some(20), Some(30), Some(30), Some(40)]);
        let delayed = settled_ends(&[Writer { inputs: &["source"], after: &["window"] }], ends);
        assert_eq!(delayed, [None, None, Some(10), Some(20), Some(30), Some(40)]);
    }
}
