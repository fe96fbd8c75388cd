//! Property tests of replica placement, on random clusters and topics.

use std::collections::{BTreeMap, BTreeSet};

use super::{BrokerCounts, Placer, count};
use crate::resource::replica::model::{PlacedBroker, PlacedPartition, Placement};

/// Generates clusters and partitions.
struct Rng(fastrand::Rng);

impl Rng {
    fn below(&mut self, limit: usize) -> usize {
        self.0.usize(..limit)
    }

    /// A cluster with up to four racks.
    fn cluster(&mut self) -> Placement {
        let racks = self.below(4) + 1;
        let count = i32::try_from(self.below(9)).unwrap() + 1;
        let broker = |id| {
            let rack = Some(format!("rack-{}", self.below(racks)));
            (id, PlacedBroker { rack, replicas: self.below(50) })
        };
        Placement { brokers: (1..=count).map(broker).collect(), ..Placement::default() }
    }

    /// The partitions of a topic with this replication factor, led by their preferred leaders.
    fn topic(&mut self, brokers: usize, replicas: usize) -> Vec<PlacedPartition> {
        let count = self.below(12) + 1;
        let partition = |_| {
            let mut all: Vec<i32> = (1..=i32::try_from(brokers).unwrap()).collect();
            let replicas: Vec<i32> = (0..replicas).map(|_| all.remove(self.below(all.len()))).collect();
            PlacedPartition {
                leader: replicas.first().copied(),
                in_sync: replicas.clone(),
                replicas,
                ..PlacedPartition::default()
            }
        };
        (0..count).map(partition).collect()
    }
}

/// The number of these replicas in each rack of the cluster.
fn racks(cluster: &Placement, replicas: &[i32]) -> BTreeMap<String, usize> {
    let rack = |id: &i32| cluster.brokers[id].rack.clone().unwrap();
    let mut racks: BTreeMap<String, usize> = cluster.brokers.keys().map(|id| (rack(id), 0)).collect();
    for id in replicas {
        *racks.get_mut(&rack(id)).unwrap() += 1;
    }
    racks
}

/// Whether replacing `old` with another broker would spread the partition better across racks.
fn could_be_spread_better(cluster: &Placement, replicas: &[i32], old: i32) -> bool {
    let racks = racks(cluster, replicas);
    let of = |id: &i32| racks[cluster.brokers[id].rack.as_ref().unwrap()];
    cluster.brokers.keys().filter(|id| !replicas.contains(id)).any(|id| of(id) + 1 < of(&old))
}

fn each_case(mut check: impl FnMut(&Placement, &[PlacedPartition], &[Vec<i32>], usize)) {
    let mut rng = Rng(fastrand::Rng::with_seed(3));
    for _ in 0..500 {
        let cluster = rng.cluster();
        let brokers = cluster.brokers.len();
        let (before, after) = (rng.below(brokers) + 1, rng.below(brokers) + 1);
        let partitions = rng.topic(brokers, before);
        let placed = Placer::new(&cluster).place(&partitions, after).expect("there are enough brokers");
        assert_eq!(
            Placer::new(&cluster).place(&partitions, after).as_ref(),
            Some(&placed),
            "placement is deterministic"
        );
        check(&cluster, &partitions, &placed, after);
    }
}

#[test]
fn placement_reaches_the_replication_factor_without_needless_moves() {
    each_case(|_, partitions, placed, wanted| {
        for (partition, after) in partitions.iter().zip(placed) {
            let (old, new): (BTreeSet<_>, BTreeSet<_>) = (partition.replicas.iter().collect(), after.iter().collect());
            assert_eq!((new.len(), after.len()), (wanted, wanted));
            assert!(old.is_subset(&new) || new.is_subset(&old), "{partition:?} -> {after:?}");
        }
    });
}

#[test]
fn racks_are_as_balanced_as_the_retained_replicas_allow() {
    each_case(|cluster, partitions, placed, _| {
        for (partition, after) in partitions.iter().zip(placed) {
            for new in after.iter().filter(|id| !partition.replicas.contains(id)) {
                assert!(!could_be_spread_better(cluster, after, *new), "{cluster:?}: {partition:?} -> {after:?}");
            }
            let racks = racks(cluster, after);
            let of = |id: &i32| racks[cluster.brokers[id].rack.as_ref().unwrap()];
            let stays = |id: &&i32| Some(**id) != partition.leader;
            for index in partition.replicas.iter().filter(|id| !after.contains(id)) {
                assert!(after.iter().filter(stays).all(|id| of(id) <= of(index) + 1), "{partition:?} -> {after:?}");
            }
        }
    });
}

#[test]
fn leaders_stay_unless_their_broker_leads_many_more_than_another() {
    each_case(|_, partitions, placed, _| {
        let leads = count(placed.iter().filter_map(|replicas| replicas.first()));
        let before = count(partitions.iter().filter_map(|partition| partition.replicas.first()));
        let of = |counts: &BrokerCounts, id: &i32| counts.get(id).copied().unwrap_or_default();
        for (partition, after) in partitions.iter().zip(placed) {
            assert!(after.contains(&partition.replicas[0]), "the leader has its replica: {partition:?} -> {after:?}");
            assert!(after.iter().all(|id| of(&leads, &after[0]) <= of(&leads, id) + 1), "{placed:?}");
        }
        let is_even = partitions.iter().zip(placed).all(|(partition, after)| {
            after.iter().all(|id| of(&before, &partition.replicas[0]) <= of(&before, id) + 1)
        });
        if is_even {
            assert!(partitions.iter().zip(placed).all(|(partition, after)| partition.replicas[0] == after[0]));
        }
    });
}

#[test]
fn out_of_sync_replicas_are_removed_first() {
    let cluster =
        Placement { brokers: (1..=3).map(|id| (id, PlacedBroker::default())).collect(), ..Placement::default() };
    let partition =
        PlacedPartition { replicas: vec![1, 2, 3], leader: Some(3), in_sync: vec![3], ..PlacedPartition::default() };
    assert_eq!(Placer::new(&cluster).place(&[partition], 1), Some(vec![vec![3]]));
}

#[test]
fn small_topics_are_spread_over_all_brokers() {
    let cluster =
        Placement { brokers: (1..=4).map(|id| (id, PlacedBroker::default())).collect(), ..Placement::default() };
    let mut placer = Placer::new(&cluster);
    let partition =
        PlacedPartition { replicas: vec![1], leader: Some(1), in_sync: vec![1], ..PlacedPartition::default() };
    let placed: Vec<i32> = (0..9)
        .flat_map(|_| placer.place(std::slice::from_ref(&partition), 2).unwrap().remove(0).split_off(1))
        .collect();
    assert_eq!(count(placed.iter()), BrokerCounts::from([(2, 3), (3, 3), (4, 3)]));
}

#[test]
fn more_replicas_than_brokers_cannot_be_placed() {
    let cluster = Placement { brokers: BTreeMap::from([(1, PlacedBroker::default())]), ..Placement::default() };
    let on = |replicas: &[i32]| [PlacedPartition { replicas: replicas.to_vec(), ..PlacedPartition::default() }];
    assert_eq!(Placer::new(&cluster).place(&on(&[1]), 2), None);
    assert_eq!(
        Placer::new(&cluster).place(&on(&[1, 2]), 2),
        Some(vec![vec![1, 2]]),
        "an offline broker keeps its replica"
    );
}

#[test]
fn spreading_balances_replicas_where_racks_allow() {
    let mut rng = Rng(fastrand::Rng::with_seed(5));
    for _ in 0..500 {
        let mut cluster = rng.cluster();
        let count_of_brokers = cluster.brokers.len();
        let replicas = rng.below(count_of_brokers) + 1;
        let partitions = rng.topic(count_of_brokers, replicas);
        let before: Vec<Vec<i32>> = partitions.iter().map(|partition| partition.replicas.clone()).collect();
        let spread = |cluster: &Placement| {
            let mut placed = before.clone();
            Placer::new(cluster).spread(&partitions, &mut placed);
            placed
        };
        let used = |replicas: &[i32]| racks(&cluster, replicas).values().filter(|count| **count > 0).count();
        for (before, after) in before.iter().zip(spread(&cluster)) {
            assert_eq!(after.iter().collect::<BTreeSet<_>>().len(), replicas, "{before:?} -> {after:?}");
            assert!(used(&after) >= used(before), "{cluster:?}: {before:?} -> {after:?}");
        }
        cluster.brokers.values_mut().for_each(|broker| broker.rack = None);
        let counts = count(spread(&cluster).iter().flatten());
        let of = |id: &i32| counts.get(id).copied().unwrap_or_default();
        let (least, most) = (cluster.brokers.keys().map(of).min(), cluster.brokers.keys().map(of).max());
        assert!(most <= least.map(|least| least + 1), "{counts:?}");
    }
}
