//! Rebalances the replicas of topics across brokers, on request.
//!
//! Copying is the main cost, so a replica moves only if it must leave its broker, or if another broker has at least two
//! fewer replicas of the topic, or one fewer of the topic and two fewer in total. It never moves to a rack that has
//! more replicas of the partition.

use std::collections::BTreeSet;

use super::{BrokerCounts, Placer, count};
use crate::resource::replica::model::{PlacedPartition, Placement};

struct Move {
    partition: usize,
    /// The index of the replica in the partition's replica list.
    at: usize,
    to: i32,
}

impl<'a> Placer<'a> {
    /// Like [`Placer::new`], but assigns replicas only to these brokers.
    pub(crate) fn of(placement: &'a Placement, brokers: &BTreeSet<i32>) -> Self {
        let mut placer = Self::new(placement);
        placer.brokers.retain(|id, _| brokers.contains(id));
        placer
    }

    /// Moves all replicas off the brokers that are not selected; `None` if too few brokers are selected.
    pub(crate) fn drain(&mut self, partitions: &[PlacedPartition]) -> Option<Vec<Vec<i32>>> {
        let mut counts = count(partitions.iter().flat_map(|partition| &partition.replicas));
        let gather = |partition: &PlacedPartition| {
            let mut replicas = partition.replicas.clone();
            for at in 0..replicas.len() {
                if !partition.is_reassigning() && !self.brokers.contains_key(&replicas[at]) {
                    let next = self.best_broker(&replicas, &counts)?;
                    self.remove_replica(replicas[at], &mut counts);
                    self.add_replica(next, &mut counts);
                    replicas[at] = next;
                }
            }
            Some(replicas)
        };
        partitions.iter().map(gather).collect()
    }

    /// Balances the replicas of a topic across brokers. The total load of a broker breaks ties.
    pub(crate) fn spread(&mut self, partitions: &[PlacedPartition], placed: &mut [Vec<i32>]) {
        let mut counts = count(placed.iter().flatten());
        while let Some(Move { partition, at, to }) = self.next_move(partitions, placed, &counts) {
            self.remove_replica(placed[partition][at], &mut counts);
            self.add_replica(to, &mut counts);
            placed[partition][at] = to;
        }
        self.even_out_leaders(placed, |at| !partitions[at].is_reassigning());
    }

    /// The next replica to move, if any: from the most loaded broker to the least loaded.
    fn next_move(&self, partitions: &[PlacedPartition], placed: &[Vec<i32>], counts: &BrokerCounts) -> Option<Move> {
        let load = |id: &i32| (counts.get(id).copied().unwrap_or_default(), self.brokers[id].replicas);
        let mut brokers: Vec<i32> = self.brokers.keys().copied().collect();
        brokers.sort_by_key(|id| (load(id), *id));
        let pairs = brokers.iter().rev().flat_map(|from| brokers.iter().map(move |to| (*from, *to)));
        let is_uneven = |(from, to): &(i32, i32)| {
            let ((own, all), (others, all_others)) = (load(from), load(to));
            own >= others + 2 || (own == others + 1 && all >= all_others + 2)
        };
        pairs.filter(is_uneven).find_map(|(from, to)| {
            let movable = placed.iter().enumerate().filter_map(|(partition, replicas)| {
                let at = replicas.iter().position(|id| *id == from)?;
                let is_free = !partitions[partition].is_reassigning() && !replicas.contains(&to);
                (is_free && self.keeps_rack_spread(replicas, from, to)).then_some(Move { partition, at, to })
            });
            // Prefers to move followers and small replicas.
            movable.min_by_key(|found| (found.at == 0, partitions[found.partition].bytes, found.partition))
        })
    }

    /// Whether moving a replica keeps the partition on at least as many racks.
    fn keeps_rack_spread(&self, replicas: &[i32], from: i32, to: i32) -> bool {
        self.brokers[&from].rack == self.brokers[&to].rack || self.in_rack(from, replicas) > self.in_rack(to, replicas)
    }
}
