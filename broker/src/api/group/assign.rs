//! The server-side partition assignors of consumer groups (KIP-848).
//!
//! Each assignor is a pure function of the subscriptions, the partition counts and the previous assignment.

pub(crate) mod range;
pub(crate) mod uniform;

use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use crate::storage::metadata::TopicPartition;

/// The partitions that are assigned to one member.
pub(crate) type Partitions = BTreeSet<TopicPartition>;

/// The input of an assignor.
#[derive(Clone, Debug, Default)]
pub(crate) struct Input {
    /// The subscribed topics, by member id.
    pub(crate) subscriptions: BTreeMap<String, BTreeSet<Uuid>>,
    /// The instance ids of static members. Sorting by them keeps an assignment stable when a member id changes.
    pub(crate) instances: BTreeMap<String, String>,
    /// The partition count of each topic.
    pub(crate) topics: BTreeMap<Uuid, i32>,
    /// The previous assignment.
    pub(crate) last: BTreeMap<String, Partitions>,
}

/// The available assignors. `Uniform` is the default.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Assignor {
    Uniform,
    Range,
}

impl Assignor {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Uniform => "uniform",
            Self::Range => "range",
        }
    }

    pub(crate) fn named(name: &str) -> Option<Self> {
        [Self::Uniform, Self::Range].into_iter().find(|assignor| assignor.name() == name)
    }

    /// Computes the next assignment, which has an entry for every member.
    pub(crate) fn assign(self, input: &Input) -> BTreeMap<String, Partitions> {
        match self {
            Self::Uniform => uniform::assign(input),
            Self::Range => range::assign(input),
        }
    }
}

#[cfg(test)]
mod tests;
