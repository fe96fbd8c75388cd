//! Assigns the same partition of all co-partitioned topics to the same member.
//!
//! A group assigns partitions topic by topic, and the client has no custom assignors. So the member subscribes to one
//! leading topic of each co-partitioned set, and adds the same partitions of the other topics to its assignment.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rdkafka::topic_partition_list::TopicPartitionList;

use crate::engine::Route;

/// Maps each leading topic to the other topics of its co-partitioned set, which follow its assignment.
#[derive(Debug, Default)]
pub(crate) struct CoPartitioning(BTreeMap<&'static str, Vec<&'static str>>);

impl CoPartitioning {
    /// In each set, the alphabetically first topic leads, so that all members choose the same one.
    pub(super) fn of(routes: &[Arc<dyn Route>]) -> Self {
        let sets: BTreeSet<Vec<&'static str>> = routes
            .iter()
            .map(|route| {
                let mut topics = route.co_partitioned_topics();
                topics.sort_unstable();
                topics
            })
            .collect();
        let by_leader = sets.iter().filter_map(|topics| {
            let (first, others) = topics.split_first()?;
            (!others.is_empty()).then(|| (*first, others.to_vec()))
        });
        Self(by_leader.collect())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether a topic follows another.
    pub(super) fn has(&self, topic: &str) -> bool {
        self.0.values().flatten().any(|co_partitioning| *co_partitioning == topic)
    }

    /// For each partition of a leading topic in the list, adds the same partition of the topics that follow it.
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
