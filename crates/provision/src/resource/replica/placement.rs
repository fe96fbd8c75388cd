//! Assigns the replicas of a topic to brokers.
//!
//! Copying is the main cost, so existing replicas stay: a partition with too few replicas gets additional ones, and a
//! partition with too many loses some. Brokers are chosen first by rack, then by their replica count. A leader stays
//! unless its broker leads at least two more partitions of the topic than the broker of another replica. The result is
//! deterministic, so that `apply` runs the reviewed plan.
//!
//! `spread` rebalances partitions that already have enough replicas, on request.

mod spread;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use schema::internal::CollectMap as _;

use super::model::{PlacedBroker, PlacedPartition, Placement};

#[derive(Debug)]
struct BrokerLoad<'a> {
    rack: Option<&'a str>,
    /// Its number of replicas, across all topics.
    replicas: usize,
}

/// The number of replicas or leaders of one topic on each broker.
type BrokerCounts = BTreeMap<i32, usize>;

/// Assigns replicas topic by topic, and tracks the resulting load of each broker.
#[derive(Debug)]
pub(crate) struct Placer<'a> {
    brokers: BTreeMap<i32, BrokerLoad<'a>>,
}

impl<'a> Placer<'a> {
    pub(crate) fn new(placement: &'a Placement) -> Self {
        let broker = |(id, broker): (&i32, &'a PlacedBroker)| {
            (*id, BrokerLoad { rack: broker.rack.as_deref(), replicas: broker.replicas })
        };
        Self { brokers: placement.brokers.iter().map(broker).collect_map() }
    }

    /// The replicas of each partition of a topic, with the preferred leader first; `None` if there are too few brokers.
    pub(super) fn place(&mut self, partitions: &[PlacedPartition], wanted: usize) -> Option<Vec<Vec<i32>>> {
        let mut counts = count(partitions.iter().flat_map(|partition| &partition.replicas));
        let placed = partitions.iter().map(|partition| self.resize(partition, wanted, &mut counts));
        let mut placed: Vec<Vec<i32>> = placed.collect::<Option<_>>()?;
        let is_free = |at: usize| !partitions[at].is_reassigning() || partitions[at].replicas.len() != wanted;
        self.even_out_leaders(&mut placed, is_free);
        Some(placed)
    }

    fn resize(&mut self, partition: &PlacedPartition, wanted: usize, counts: &mut BrokerCounts) -> Option<Vec<i32>> {
        let mut replicas = partition.replicas.clone();
        let first = replicas.first().copied().filter(|first| partition.in_sync.contains(first)).or(partition.leader);
        while replicas.len() > wanted {
            let index = self.least_needed(partition, first, &replicas, counts);
            self.remove_replica(replicas.remove(index), counts);
        }
        while replicas.len() < wanted {
            let next = self.best_broker(&replicas, counts)?;
            self.add_replica(next, counts);
            replicas.push(next);
        }
        if let Some(at) = replicas.iter().position(|broker| Some(*broker) == first)
            && replicas.first() != partition.replicas.first()
        {
            replicas[..=at].rotate_right(1);
        }
        Some(replicas)
    }

    /// The broker for a new replica: the one with the fewest replicas of this partition in its rack, then of this
    /// topic, then overall.
    fn best_broker(&self, replicas: &[i32], counts: &BrokerCounts) -> Option<i32> {
        let others = self.brokers.iter().filter(|(id, _)| !replicas.contains(id));
        let rank = |(id, broker): &(&i32, &BrokerLoad<'_>)| {
            (self.in_rack(**id, replicas), counts.get(id).copied().unwrap_or_default(), broker.replicas, **id)
        };
        others.min_by_key(rank).map(|(id, _)| *id)
    }

    /// The index of the replica to remove. Prefers an out-of-sync replica, then one whose rack has other replicas.
    fn least_needed(
        &self,
        partition: &PlacedPartition,
        first: Option<i32>,
        replicas: &[i32],
        counts: &BrokerCounts,
    ) -> usize {
        let rank = |at: &usize| {
            let id = replicas[*at];
            let is_in_sync = partition.in_sync.contains(&id);
            let load = (counts.get(&id).copied(), self.brokers.get(&id).map(|broker| broker.replicas));
            (Some(id) != first, !is_in_sync, self.in_rack(id, replicas), partition.leader != Some(id), load, *at)
        };
        (0..replicas.len()).max_by_key(rank).expect("a partition has more replicas than wanted")
    }

    /// How many of these replicas are in the rack of this broker.
    fn in_rack(&self, id: i32, replicas: &[i32]) -> usize {
        let rack = |id: &i32| self.brokers.get(id).map(|broker| broker.rack);
        replicas.iter().filter(|replica| rack(replica).is_some() && rack(replica) == rack(&id)).count()
    }

    fn add_replica(&mut self, id: i32, counts: &mut BrokerCounts) {
        *counts.entry(id).or_default() += 1;
        self.brokers.entry(id).and_modify(|broker| broker.replicas += 1);
    }

    fn remove_replica(&mut self, id: i32, counts: &mut BrokerCounts) {
        counts.entry(id).and_modify(|count| *count -= 1);
        self.brokers.entry(id).and_modify(|broker| broker.replicas = broker.replicas.saturating_sub(1));
    }

    /// Changes a preferred leader if its broker leads at least two more partitions than another replica's. The margin
    /// prevents oscillation.
    fn even_out_leaders(&self, placed: &mut [Vec<i32>], is_free: impl Fn(usize) -> bool) {
        let mut leads = count(placed.iter().filter_map(|replicas| replicas.first()));
        let mut is_even = false;
        while !is_even {
            is_even = true;
            for (_, replicas) in placed.iter_mut().enumerate().filter(|(at, _)| is_free(*at)) {
                let of = |id: i32| leads.get(&id).copied().unwrap_or_default();
                let live = (1..replicas.len()).filter(|at| self.brokers.contains_key(&replicas[*at]));
                let Some(at) = live.min_by_key(|at| (of(replicas[*at]), *at)) else { continue };
                let (old, new) = (replicas[0], replicas[at]);
                if of(old) >= of(new) + 2 {
                    replicas[..=at].rotate_right(1);
                    *leads.entry(old).or_default() -= 1;
                    *leads.entry(new).or_default() += 1;
                    is_even = false;
                }
            }
        }
    }
}

fn count<'i>(brokers: impl Iterator<Item = &'i i32>) -> BrokerCounts {
    let mut counts = BrokerCounts::new();
    for broker in brokers {
        *counts.entry(*broker).or_default() += 1;
    }
    counts
}
