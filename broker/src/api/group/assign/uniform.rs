//! The `uniform` assignor, which balances partition counts to within one and moves as few partitions as possible.

use std::collections::BTreeMap;

use uuid::Uuid;

use super::{Input, Partitions};
use crate::storage::metadata::TopicPartition;

/// Retains valid assignments, gives unassigned partitions to the least loaded members, and then evens out the load.
pub(crate) fn assign(input: &Input) -> BTreeMap<String, Partitions> {
    let mut subscribers: BTreeMap<Uuid, Vec<&String>> = BTreeMap::new();
    for (member, topics) in &input.subscriptions {
        for topic in topics {
            subscribers.entry(*topic).or_default().push(member);
        }
    }
    let (mut out, free) = retain_current(input);
    give(&mut out, free, &subscribers);
    balance(&mut out, &subscribers);
    out
}

/// Returns the previous assignments that are still valid, and the unassigned partitions.
fn retain_current(input: &Input) -> (BTreeMap<String, Partitions>, Vec<TopicPartition>) {
    let mut taken = Partitions::new();
    let mut out = BTreeMap::new();
    for (member, topics) in &input.subscriptions {
        let valid = |key: &TopicPartition| {
            topics.contains(&key.topic) && input.topics.get(&key.topic).is_some_and(|count| key.partition < *count)
        };
        let last = input.last.get(member).into_iter().flatten().copied();
        let retained: Partitions = last.filter(|key| valid(key) && taken.insert(*key)).collect();
        out.insert(member.clone(), retained);
    }
    let all = input
        .topics
        .iter()
        .flat_map(|(topic, count)| (0..*count).map(move |partition| TopicPartition { topic: *topic, partition }));
    let free = all.filter(|key| !taken.contains(key)).collect();
    (out, free)
}

/// Assigns each partition to the least loaded subscriber of its topic, starting with the topics that have the fewest
/// subscribers.
fn give(
    out: &mut BTreeMap<String, Partitions>,
    mut free: Vec<TopicPartition>,
    subscribers: &BTreeMap<Uuid, Vec<&String>>,
) {
    free.sort_by_key(|key| (subscribers.get(&key.topic).map_or(0, Vec::len), *key));
    for key in free {
        let candidates = subscribers.get(&key.topic).into_iter().flatten();
        let min = candidates.min_by_key(|member| out.get(**member).map_or(0, Partitions::len));
        if let Some(member) = min {
            out.entry((*member).clone()).or_default().insert(key);
        }
    }
}

/// Moves partitions from the most loaded members to subscribers that have at least two fewer. Each move reduces the
/// imbalance, so the loop terminates.
fn balance(out: &mut BTreeMap<String, Partitions>, subscribers: &BTreeMap<Uuid, Vec<&String>>) {
    while let Some((from, to, key)) = next_move(out, subscribers) {
        if let Some(partitions) = out.get_mut(&from) {
            partitions.remove(&key);
        }
        out.entry(to).or_default().insert(key);
    }
}

fn next_move(
    out: &BTreeMap<String, Partitions>,
    subscribers: &BTreeMap<Uuid, Vec<&String>>,
) -> Option<(String, String, TopicPartition)> {
    let load = |member: &String| out.get(member).map_or(0, Partitions::len);
    let mut loaded: Vec<&String> = out.keys().collect();
    loaded.sort_by_key(|member| std::cmp::Reverse(load(member)));
    for from in loaded {
        // Move the highest partitions first, so that low partitions keep their owner.
        for key in out.get(from).into_iter().flatten().rev() {
            let to = subscribers.get(&key.topic).into_iter().flatten().min_by_key(|member| load(member));
            if let Some(to) = to
                && load(to) + 1 < load(from)
            {
                return Some((from.clone(), (*to).clone(), *key));
            }
        }
    }
    None
}
