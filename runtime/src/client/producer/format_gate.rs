//! Decides which partitions may get packs and partial aggregates, which an earlier release would skip as undecodable.
//!
//! A partition is closed to them until its reader has committed a checkpoint that earlier releases cannot restore. From
//! then on, an instance of such a release stops before it reads the partition, whatever its `on_error`. The reader
//! announces the checkpoint in its offset metadata.

use std::sync::OnceLock;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicUsize};

/// The formats that a producer may write. A topic is open unless it was [closed](Self::close).
#[derive(Debug)]
pub(crate) struct FormatGate {
    is_plain: AtomicBool,
    /// Whether a new group trusts its assignment, and whether the group is new.
    trusts_new_group: AtomicBool,
    is_new_group: AtomicBool,
    /// Indexed like the producer's topics.
    topics: Vec<OnceLock<GatedTopic>>,
}

#[derive(Debug)]
struct GatedTopic {
    name: &'static str,
    is_open: Vec<AtomicBool>,
    closed: AtomicUsize,
}

impl FormatGate {
    pub(super) fn new(topics: usize) -> Self {
        let (is_plain, trusts_new_group, is_new_group) = Default::default();
        let topics = std::iter::repeat_with(OnceLock::new).take(topics).collect();
        Self { is_plain, trusts_new_group, is_new_group, topics }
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

    /// Lets a [new group](Self::note_new_group) open the partitions that this instance is assigned. Its first records
    /// are usually a backlog, and it has no earlier release to be rolled back to.
    pub(crate) fn trust_new_group(&self) {
        self.trusts_new_group.store(true, Relaxed);
    }

    /// Notes that no instance has committed an offset of the group.
    pub(crate) fn note_new_group(&self) {
        self.is_new_group.store(true, Relaxed);
    }

    /// Notes that this instance reads a partition.
    pub(crate) fn note_assigned(&self, name: &str, partition: i32) {
        if self.trusts_new_group.load(Relaxed) && self.is_new_group.load(Relaxed) {
            self.open(name, partition);
        }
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
