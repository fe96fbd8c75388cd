//! Decides which partitions may get packs and partial aggregates, which an earlier release would skip as undecodable.
//!
//! A partition is closed to them until its reader has committed a checkpoint that earlier releases cannot restore. From
//! then on, an instance of such a release stops before it reads the partition, whatever its `on_error`. The reader
//! opens the partition in its own instance, and announces the checkpoint to the others in its offset metadata.
//!
//! The first records of a new group are usually a backlog, which is far cheaper in the new formats. Its source tasks
//! therefore wait for the first commit of the readers in their instance.

use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicUsize};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

/// How long source tasks wait for the readers of a new group, before they write plain records.
const MAX_WAIT: Duration = Duration::from_secs(10);

/// The formats that a producer may write. A topic is open unless it was [closed](Self::close).
#[derive(Debug)]
pub(crate) struct FormatGate {
    is_plain: AtomicBool,
    is_new_group: AtomicBool,
    /// The event time at which the windows of a store last changed. Earlier records may belong to other windows than
    /// the flow declares, so they must not be combined.
    window_boundary: AtomicI64,
    /// Has a clone for each awaited reader.
    awaited: AwaitedReader,
    /// When the wait for the readers ends.
    deadline: OnceLock<Instant>,
    /// Indexed like the producer's topics.
    topics: Vec<OnceLock<GatedTopic>>,
}

/// Makes the source tasks wait until it is dropped.
#[derive(Clone, Debug, Default)]
pub(crate) struct AwaitedReader(Arc<()>);

#[derive(Debug)]
struct GatedTopic {
    name: &'static str,
    is_open: Vec<AtomicBool>,
    closed: AtomicUsize,
}

impl FormatGate {
    pub(super) fn new(topics: usize) -> Self {
        let (is_plain, is_new_group, awaited, deadline) = Default::default();
        let topics = std::iter::repeat_with(OnceLock::new).take(topics).collect();
        Self { is_plain, is_new_group, window_boundary: AtomicI64::new(i64::MIN), awaited, deadline, topics }
    }

    /// Call it before the first record.
    pub(crate) fn add_window_boundary(&self, time: i64) {
        self.window_boundary.fetch_max(time, Relaxed);
    }

    #[inline]
    pub(crate) fn window_boundary(&self) -> i64 {
        self.window_boundary.load(Relaxed)
    }

    /// Allows only the formats of earlier releases, also in changelogs. Call it before the first record.
    pub(crate) fn keep_plain(&self) {
        self.is_plain.store(true, Relaxed);
    }

    #[inline]
    pub(super) fn is_plain(&self) -> bool {
        self.is_plain.load(Relaxed)
    }

    /// Whether the checkpoints must have the version that earlier releases refuse.
    pub(crate) fn needs_new_checkpoints(&self) -> bool {
        !self.is_plain() && self.gated().next().is_some()
    }

    pub(super) fn close(&self, number: usize, name: &'static str, partitions: usize) {
        let is_open = std::iter::repeat_with(AtomicBool::default).take(partitions).collect();
        self.topics[number].set(GatedTopic { name, is_open, closed: AtomicUsize::new(partitions) }).ok();
    }

    pub(crate) fn open(&self, name: &str, partition: i32) {
        for topic in self.gated().filter(|topic| topic.name == name) {
            if topic.partition(partition).is_some_and(|is_open| !is_open.swap(true, Relaxed)) {
                topic.closed.fetch_sub(1, Relaxed);
            }
        }
    }

    /// Notes that no instance has committed an offset of the group.
    pub(crate) fn note_new_group(&self) {
        self.is_new_group.store(true, Relaxed);
    }

    /// Whether a partition waits for the checkpoint of its reader.
    pub(crate) fn is_closed(&self, name: &str, partition: i32) -> bool {
        let mut states = self.gated().filter(|topic| topic.name == name).filter_map(|topic| topic.partition(partition));
        !self.is_plain() && states.any(|is_open| !is_open.load(Relaxed))
    }

    /// Notes that this instance starts to read a closed partition. Returns `None` unless the group is new.
    pub(crate) fn await_reader(&self) -> Option<AwaitedReader> {
        self.is_new_group.load(Relaxed).then(|| {
            self.deadline.get_or_init(|| Instant::now() + MAX_WAIT);
            self.awaited.clone()
        })
    }

    /// Whether the source tasks should wait.
    #[inline]
    pub(crate) fn awaits_readers(&self) -> bool {
        Arc::strong_count(&self.awaited.0) > 1 && self.deadline.get().is_some_and(|end| Instant::now() < *end)
    }

    /// The topics that wait for the announcement of a reader.
    pub(crate) fn waiting_topics(&self) -> Vec<&'static str> {
        self.gated()
            .filter(|topic| !self.is_plain() && topic.closed.load(Relaxed) > 0)
            .map(|topic| topic.name)
            .collect()
    }

    /// Whether the partition of a record is open. `partition` gets the partition count, and is called only if some are closed.
    #[inline]
    pub(super) fn is_open(&self, number: usize, partition: impl FnOnce(usize) -> Option<i32>) -> bool {
        let Some(topic) = self.topics[number].get().filter(|topic| topic.closed.load(Relaxed) > 0) else { return true };
        let is_open = partition(topic.is_open.len()).and_then(|partition| topic.partition(partition));
        is_open.is_some_and(|is_open| is_open.load(Relaxed))
    }

    fn gated(&self) -> impl Iterator<Item = &GatedTopic> {
        self.topics.iter().filter_map(OnceLock::get)
    }
}

impl GatedTopic {
    fn partition(&self, partition: i32) -> Option<&AtomicBool> {
        self.is_open.get(usize::try_from(partition).ok()?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_group_waits_for_its_reader_instead_of_opening_the_partition() {
        let gate = FormatGate::new(1);
        gate.close(0, "all-repartition", 2);
        assert!(gate.await_reader().is_none());
        gate.note_new_group();
        let reader = gate.await_reader();
        assert!(gate.awaits_readers() && !gate.is_open(0, |_| Some(0)));
        gate.open("all-repartition", 0);
        drop(reader);
        assert!(!gate.awaits_readers() && gate.is_open(0, |_| Some(0)) && gate.is_closed("all-repartition", 1));
    }
}
