//! Updates leaders and ISRs when brokers go offline or return.
//!
//! This code is level-triggered. [`reconcile`] compares every partition with the set of live brokers and commits the
//! differences as one batch, so it is safe to call whenever something may have changed.

use std::collections::BTreeSet;
use std::io;

use super::election::{Election, decide};
use super::settings;
use crate::api::machine::Machine;
use crate::protocol::Timestamp;
use crate::storage::metadata::change::{Change, PartitionState};
use crate::storage::metadata::{Partition, Topic, TopicPartition};

/// Returns how long a broker may miss heartbeats before it is fenced.
pub(crate) fn session_timeout(machine: &Machine) -> Timestamp {
    machine.config().broker_i64("broker.session.timeout.ms")
}

/// Returns how long a replica may lag before it leaves the ISR.
pub(crate) fn lag_timeout(machine: &Machine) -> Timestamp {
    machine.config().broker_i64("replica.lag.time.max.ms")
}

/// Fences exactly the given brokers, and updates leaders and ISRs accordingly.
pub(crate) fn set_fenced(machine: &mut Machine, fenced: &BTreeSet<i32>) -> io::Result<()> {
    for broker in machine.metadata.brokers.values_mut() {
        broker.alive = !fenced.contains(&broker.id);
    }
    for (_, since) in machine.faults.frozen().collect::<Vec<_>>() {
        for due in [since + session_timeout(machine), since + lag_timeout(machine)] {
            if due > machine.now() {
                machine.wake_at(due);
            }
        }
    }
    reconcile(machine)
}

/// Updates the leader and the ISR of every partition to match the live brokers. If the journal cannot be written,
/// nothing changes.
pub(crate) fn reconcile(machine: &mut Machine) -> io::Result<()> {
    let view = View::of(machine);
    let mut changes = Vec::new();
    for topic in machine.metadata.topics() {
        for (index, partition) in (0..).zip(&topic.partitions) {
            if let Some(to) = view.next(machine, topic, index, partition) {
                changes.push(Change::PartitionChanged { id: topic.id, partition: index, to });
            }
        }
    }
    if changes.is_empty() { Ok(()) } else { machine.commit(changes) }
}

/// Elects live leaders for new partitions, if any broker is offline.
pub(crate) fn elect_for_new_partitions(machine: &mut Machine) -> io::Result<()> {
    if machine.metadata.brokers.values().all(|broker| broker.alive) { Ok(()) } else { reconcile(machine) }
}

/// The brokers, grouped by their ability to replicate.
struct View {
    up: BTreeSet<i32>,
    /// The live brokers that have not been frozen for longer than `replica.lag.time.max.ms`.
    not_lagging: BTreeSet<i32>,
    /// The live brokers that are not frozen, whose replicas can catch up.
    catching_up: BTreeSet<i32>,
}

impl View {
    fn of(machine: &Machine) -> Self {
        let up: BTreeSet<i32> = machine.metadata.brokers.values().filter(|b| b.alive).map(|b| b.id).collect();
        let (lag, now) = (lag_timeout(machine), machine.now());
        let lags = |broker: &i32| machine.faults.frozen().any(|(id, since)| id == *broker && since + lag <= now);
        let not_lagging = up.iter().copied().filter(|broker| !lags(broker)).collect();
        let catching_up = up.iter().copied().filter(|broker| !machine.faults.is_frozen(*broker)).collect();
        Self { up, not_lagging, catching_up }
    }

    /// Returns the new state of a partition, or `None` if it needs no change.
    fn next(&self, machine: &Machine, topic: &Topic, index: i32, current: &Partition) -> Option<PartitionState> {
        let election = if settings::unclean(machine, &topic.name) { Election::Unclean } else { Election::Online };
        let is_up = |broker: i32| self.up.contains(&broker);
        let current = PartitionState::from(current);
        let without = decide(&current, self.shrink_isr(current.clone()), election, is_up);
        let key = TopicPartition { topic: topic.id, partition: index };
        let caught_up = machine.controller.is_caught_up(key, machine.now());
        let with = self.expand_isr(without.clone(), caught_up);
        let next = decide(&without, with, election, is_up);
        (next != current).then_some(next)
    }

    /// Removes offline replicas from the ISR. Also removes lagging replicas if the leader is responsive, and so can
    /// detect the lag.
    fn shrink_isr(&self, mut state: PartitionState) -> PartitionState {
        let (leader, watched) = (state.leader, self.catching_up.contains(&state.leader));
        let stays = |broker: i32| !watched || broker == leader || self.not_lagging.contains(&broker);
        state.isr.retain(|broker| self.up.contains(broker) && stays(*broker));
        state
    }

    /// Adds replicas that can fetch from the leader to the ISR. Those that a reassignment adds must catch up first.
    fn expand_isr(&self, mut state: PartitionState, caught_up: bool) -> PartitionState {
        if self.catching_up.contains(&state.leader) {
            let comes =
                |broker: &i32| self.catching_up.contains(broker) && (caught_up || !state.adding.contains(broker));
            let returned = state.replicas.iter().copied().filter(|b| !state.isr.contains(b) && comes(b));
            let returned: Vec<i32> = returned.collect();
            state.isr.extend(returned);
        }
        state
    }
}
