//! Replication factors, which a manifest can leave to the cluster with `replication_factor: -1`.

use std::collections::BTreeSet;
use std::num::NonZeroU32;

use super::{Topic, TopicId, Topology};
use crate::name::TopicName;
use crate::source::Spanned;

/// A replication factor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Replicas {
    /// This many replicas of each partition.
    Count(NonZeroU32),
    /// The cluster's `default.replication.factor`.
    ClusterDefault,
}

impl Replicas {
    /// The built-in default, which is also the usual default of a cluster.
    pub(crate) const USUAL: NonZeroU32 = NonZeroU32::new(3).expect("it is not 0");

    /// The number of replicas, unless the cluster decides it.
    pub fn count(self) -> Option<NonZeroU32> {
        match self {
            Self::Count(count) => Some(count),
            Self::ClusterDefault => None,
        }
    }

    /// The number of replicas, or the usual one if the cluster decides it.
    pub fn estimate(self) -> NonZeroU32 {
        self.count().unwrap_or(Self::USUAL)
    }
}

impl Topology {
    /// The managed and internal topics whose replication factor is the cluster's default.
    pub fn topics_with_default_replicas(&self) -> BTreeSet<TopicName> {
        let has_default = |topic: &&Topic| topic.replication_factor.value == Replicas::ClusterDefault;
        if !self.topics.iter().any(|topic| has_default(&topic)) {
            return BTreeSet::new();
        }
        let declared = self.managed_topics().filter(has_default);
        let internal = self.services.iter().flat_map(|service| self.internal_topics(service));
        let internal = internal.filter(|topic| topic.replication_factor == Replicas::ClusterDefault);
        declared.map(|topic| topic.name.clone()).chain(internal.map(|topic| topic.name)).collect()
    }

    /// The replication factor that an internal topic inherits from these topics, which is the highest one. The cluster's
    /// default is taken to be higher than 2, and no higher than 3.
    pub(super) fn inherited_replicas<'t>(&self, topics: impl Iterator<Item = &'t Spanned<TopicId>>) -> Replicas {
        let topics: Vec<&Topic> = topics.map(|topic| &self[topic.value]).collect();
        // The built-in default of an external topic says nothing about the cluster.
        let known = topics.iter().filter(|it| it.external.is_none() || it.replication_factor.location != it.declared);
        let counts: Vec<Option<NonZeroU32>> = known.map(|topic| topic.replication_factor.value.count()).collect();
        if counts.contains(&None) && counts.iter().flatten().all(|count| *count < Replicas::USUAL) {
            return Replicas::ClusterDefault;
        }
        let highest = topics.iter().map(|topic| topic.replication_factor.value.estimate()).max();
        Replicas::Count(highest.unwrap_or(NonZeroU32::MIN))
    }
}
