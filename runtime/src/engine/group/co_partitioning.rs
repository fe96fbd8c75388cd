//! Topics that are read together: the same partition of each belongs to the same member.
//!
//! A group divides partitions topic by topic, and no client lets one say how. So the group divides one topic of those that are
//! read together, and whoever gets a partition of it takes that of the others as well.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rdkafka::topic_partition_list::TopicPartitionList;

use crate::engine::Route;

/// The topics that come with others, by the one that the group divides.
#[derive(Debug, Default)]
pub(crate) struct CoPartitioning(BTreeMap<&'static str, Vec<&'static str>>);

impl CoPartitioning {
    /// Of each set of topics that are read together, the first by its name leads: every member decides alike.
    pub(super) fn of(routes: &[Arc<dyn Route>]) -> Self {
        let sets: BTreeSet<Vec<&'static str>> = routes
            .iter()
            .map(|route| {
                let mut topics = route.together();
                topics.sort_unstable();
                topics
            })
            .collect();
        let led = sets.iter().filter_map(|topics| {
            let (first, others) = topics.split_first()?;
            (!others.is_empty()).then(|| (*first, others.to_vec()))
        });
        Self(led.collect())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether a topic comes with another.
    pub(super) fn has(&self, topic: &str) -> bool {
        self.0.values().flatten().any(|beside| *beside == topic)
    }

    /// Adds the partitions that come with those of the list.
    pub(super) fn add_to(&self, partitions: &mut TopicPartitionList) {
        let others: Vec<(&'static str, i32)> = partitions
            .elements()
            .iter()
            .filter_map(|element| Some((self.0.get(element.topic())?, element.partition())))
            .flat_map(|(topics, partition)| topics.iter().map(move |topic| (*topic, partition)))
            .collect();
        for (topic, partition) in others {
            partitions.add_partition(topic, partition);
        }
    }
}
