//! The `range` assignor, which gives each subscriber a contiguous range of the partitions of each topic.

use std::collections::BTreeMap;

use super::{Input, Partitions};
use crate::storage::metadata::TopicPartition;

/// Topics with the same partition count and subscribers are split identically, which keeps them co-partitioned.
pub(crate) fn assign(input: &Input) -> BTreeMap<String, Partitions> {
    let mut out: BTreeMap<String, Partitions> =
        input.subscriptions.keys().map(|member| (member.clone(), Partitions::new())).collect();
    for (topic, count) in &input.topics {
        let mut subscribers: Vec<&String> =
            input.subscriptions.iter().filter(|(_, topics)| topics.contains(topic)).map(|(member, _)| member).collect();
        subscribers.sort_by_key(|member| input.instances.get(*member).unwrap_or(member));
        let mut next = 0;
        let mut left = i32::try_from(subscribers.len()).unwrap_or(i32::MAX);
        for subscriber in subscribers {
            let share = (count - next).div_euclid(left) + i32::from((count - next).rem_euclid(left) > 0);
            let run = (next..next + share).map(|partition| TopicPartition { topic: *topic, partition });
            out.entry(subscriber.clone()).or_default().extend(run);
            next += share;
            left -= 1;
        }
    }
    out
}
