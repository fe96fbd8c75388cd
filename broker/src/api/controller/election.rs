//! Elects the leader of one partition, as a pure function of its state and the live brokers.

use crate::storage::metadata::change::PartitionState;

/// The type of an election, like Kafka's `PartitionChangeBuilder.Election`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Election {
    /// Retains the current leader if possible, or else elects the first live in-sync replica.
    Online,
    /// Elects the first replica if it is alive and in sync, or else behaves like `Online`.
    Preferred,
    /// Like `Online`, but falls back to any live replica. In Kafka, that loses the records that the replica lacks.
    Unclean,
}

/// Returns the next state of a partition, given the desired replicas and ISR in `target`. Completes a reassignment
/// whose replicas have caught up, and elects a leader. The ISR never becomes empty: its last members remain, and the
/// partition has no leader.
pub(crate) fn decide(
    current: &PartitionState,
    mut target: PartitionState,
    election: Election,
    is_up: impl Fn(i32) -> bool,
) -> PartitionState {
    complete(&mut target);
    let (leader, clean) = choose(current.leader, &target, election, is_up);
    if target.isr.is_empty() {
        target.isr.clone_from(&current.isr);
        target.isr.retain(|broker| target.replicas.contains(broker));
    }
    if !clean {
        target.isr = vec![leader];
    }
    // Clients must notice a removed replica as well as a new leader, so both bump the leader epoch.
    let dropped = current.replicas.iter().any(|broker| !target.replicas.contains(broker));
    target.leader_epoch = current.leader_epoch + i32::from(leader != current.leader || dropped);
    target.leader = leader;
    target
}

/// Completes a reassignment if all its target replicas are in sync.
fn complete(target: &mut PartitionState) {
    if target.adding.is_empty() && target.removing.is_empty() {
        return;
    }
    let stays = |broker: &i32| !target.removing.contains(broker);
    let replicas: Vec<i32> = target.replicas.iter().copied().filter(stays).collect();
    let isr: Vec<i32> = target.isr.iter().copied().filter(stays).collect();
    if !replicas.is_empty() && replicas.iter().all(|broker| isr.contains(broker)) {
        target.replicas = replicas;
        target.isr = isr;
        target.adding.clear();
        target.removing.clear();
    }
}

/// Returns the new leader, and whether the election is clean.
fn choose(leader: i32, target: &PartitionState, election: Election, is_up: impl Fn(i32) -> bool) -> (i32, bool) {
    let fits = |broker: i32| target.isr.contains(&broker) && is_up(broker);
    let preferred = target.replicas.first().copied().filter(|first| election == Election::Preferred && fits(*first));
    let stays = Some(leader).filter(|leader| fits(*leader));
    let next = || target.replicas.iter().copied().find(|broker| fits(*broker));
    if let Some(leader) = preferred.or(stays).or_else(next) {
        return (leader, true);
    }
    let unclean = target.replicas.iter().copied().find(|broker| election == Election::Unclean && is_up(*broker));
    unclean.map_or((-1, true), |broker| (broker, false))
}
