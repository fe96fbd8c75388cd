//! Finds the topics that leave their replication factor to the cluster, with `replication_factor: -1`.
//!
//! The released fields are unsigned. Such a topic has the usual 3 there, which suits estimates, and is recognised by the
//! location of that value.

use std::collections::BTreeSet;
use std::num::NonZeroU32;

use super::{Environment, Topic, TopicId, TopicSettings, Topology};
use crate::name::TopicName;
use crate::source::{Location, Spanned};

impl TopicSettings {
    /// The value of [`TopicSettings::replication_factor`] for `-1`.
    pub const CLUSTER_DEFAULT: NonZeroU32 = NonZeroU32::MAX;

    /// The location of each `replication_factor: -1` in these defaults, topics and environments.
    pub(crate) fn cluster_defaults(&self, topics: &[Self], environments: &[Environment]) -> BTreeSet<Location> {
        let overrides = environments.iter().map(|environment| &environment.overrides);
        let overrides = overrides.flat_map(|own| own.topics.values().map(|entry| &entry.value).chain([&own.defaults]));
        let counts = topics.iter().chain([self]).chain(overrides).filter_map(|own| own.replication_factor.as_ref());
        counts.filter(|count| count.value == Self::CLUSTER_DEFAULT).map(|count| count.location).collect()
    }
}

impl Topology {
    /// The replication factor of a topic; `None` if it is the cluster's default.
    pub fn known_replicas(&self, topic: &Topic) -> Option<NonZeroU32> {
        let count = &topic.replication_factor;
        (!self.layers.default_replicas.contains(&count.location)).then_some(count.value)
    }

    /// The managed and internal topics whose replication factor is the cluster's default.
    pub fn topics_with_default_replicas(&self) -> BTreeSet<TopicName> {
        if self.layers.default_replicas.is_empty() {
            return BTreeSet::new();
        }
        let declared = self.managed_topics().filter(|topic| self.known_replicas(topic).is_none());
        let internal = self.services.iter().flat_map(|service| self.internal_topics(service));
        let internal = internal.filter(|topic| topic.replication_factor.is_none());
        declared.map(|topic| topic.name.clone()).chain(internal.map(|topic| topic.name)).collect()
    }

    /// Whether an internal topic inherits the cluster's default from these topics. It inherits the highest factor, and
    /// the default is taken to be higher than 2, and no higher than 3.
    pub(super) fn inherits_default_replicas<'t>(&self, topics: impl Iterator<Item = &'t Spanned<TopicId>>) -> bool {
        let topics = topics.map(|topic| &self[topic.value]);
        // The built-in default of an external topic says nothing about the cluster.
        let topics = topics.filter(|it| it.external.is_none() || it.replication_factor.location != it.declared);
        let counts: Vec<Option<NonZeroU32>> = topics.map(|topic| self.known_replicas(topic)).collect();
        counts.contains(&None) && counts.iter().flatten().all(|count| *count < Topic::REPLICATION_FACTOR)
    }
}
