//! The size of partitions on disk.

use std::fmt;

use provision::Layout;
use provision::observed::Partition;

use crate::units;

/// The bytes of all replicas. It is a lower bound if a broker with a replica has not reported its log directories.
#[derive(Clone, Copy, Debug, Default, PartialEq, PartialOrd)]
pub(super) struct Size {
    bytes: u64,
    is_lower_bound: bool,
}

impl Size {
    pub(super) fn of<'a>(layout: &Layout, partitions: impl IntoIterator<Item = &'a Partition>) -> Self {
        let has_reported = |id: &i32| layout.brokers.iter().any(|broker| broker.id == *id && broker.problem.is_none());
        partitions.into_iter().fold(Self::default(), |sum, partition| Self {
            bytes: sum.bytes + partition.bytes,
            is_lower_bound: sum.is_lower_bound || !partition.replicas.iter().all(has_reported),
        })
    }

    /// The size of a topic; `None` if the layout has no such topic.
    pub(super) fn of_topic(layout: &Layout, topic: &str) -> Option<Self> {
        Some(Self::of(layout, layout.topics.get(topic)?))
    }
}

impl fmt::Display for Size {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", if self.is_lower_bound { "≥ " } else { "" }, units::bytes(self.bytes))
    }
}
