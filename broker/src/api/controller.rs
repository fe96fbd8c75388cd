//! The controller: elects leaders, maintains the ISR, and reassigns partitions.
//!
//! Replication is simulated, so every replica on a live broker is in sync. Everything that clients can observe
//! (leaders, epochs, the ISR and ongoing reassignments) follows Kafka's controller.

pub(crate) mod brokers;
pub(crate) mod coordinator;
pub(crate) mod elect;
pub(crate) mod election;
pub(crate) mod reassign;
pub(crate) mod settings;

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use self::coordinator::CoordinatorKind;
use crate::api::machine::Machine;
use crate::protocol::Timestamp;
use crate::storage::metadata::TopicPartition;
use crate::storage::metadata::change::Change;

/// The controller's timers, which are not part of the metadata.
#[derive(Debug, Default)]
pub(crate) struct Controller {
    /// The time at which the new replicas of each reassignment have caught up.
    caught_up: BTreeMap<TopicPartition, Timestamp>,
    /// The time of the next automatic preferred leader election.
    balance: Option<Timestamp>,
    /// The time of the next election attempt for partitions without a leader.
    retry: Option<Timestamp>,
}

impl Controller {
    /// Restarts the periodic timers after the clock was set back.
    pub(crate) fn reset_timers(&mut self) {
        (self.balance, self.retry) = (None, None);
    }

    /// Whether the replicas that a reassignment adds to a partition have caught up.
    pub(crate) fn is_caught_up(&self, key: TopicPartition, now: Timestamp) -> bool {
        self.caught_up.get(&key).is_none_or(|at| *at <= now)
    }
}

/// Runs at startup, when every broker is alive: restores the ISRs, and elects leaders for offline partitions.
pub(crate) fn recover(machine: &mut Machine) {
    if let Err(error) = brokers::reconcile(machine) {
        tracing::warn!(%error, "cannot update partition leaders after a change of the live brokers");
    }
}

/// Fences frozen brokers, completes reassignments and elects preferred leaders when their timers expire.
pub(crate) fn tick(machine: &mut Machine) {
    if let Err(error) = run_timers(machine) {
        tracing::warn!(%error, "the controller cannot write its metadata changes");
    }
}

fn run_timers(machine: &mut Machine) -> std::io::Result<()> {
    let now = machine.now();
    if machine.faults.frozen().next().is_some() {
        crate::api::fault::inject::update_fencing(machine).map_err(std::io::Error::other)?;
    }
    if machine.controller.caught_up.values().any(|at| *at <= now) {
        machine.controller.caught_up.retain(|_, at| *at > now);
        brokers::reconcile(machine)?;
    }
    if has_expired(&mut machine.controller.retry, now) {
        brokers::reconcile(machine)?;
    }
    if has_expired(&mut machine.controller.balance, now) && machine.config().broker_bool("auto.leader.rebalance.enable")
    {
        elect::elect_preferred_leaders(machine)?;
    }
    start_timers(machine);
    let control = &machine.controller;
    let next = control.caught_up.values().copied().chain(control.retry).chain(control.balance).min();
    if let Some(at) = next {
        machine.wake_at(at);
    }
    Ok(())
}

/// Whether a timer has expired. An expired timer is cleared.
fn has_expired(timer: &mut Option<Timestamp>, now: Timestamp) -> bool {
    timer.take_if(|at| *at <= now).is_some()
}

/// Starts the periodic timers that are not running.
fn start_timers(machine: &mut Machine) {
    let now = machine.now();
    if machine.controller.retry.is_none() {
        machine.controller.retry =
            Some(now + machine.config().broker_i64("unclean.leader.election.interval.ms").max(1));
    }
    if machine.controller.balance.is_none() {
        let seconds = machine.config().broker_i64("leader.imbalance.check.interval.seconds").max(1);
        machine.controller.balance = Some(now + seconds * 1000);
    }
}

/// Returns the coordinator type and the partition if the change bumps the leader epoch of an internal topic's
/// partition. That coordinator must then reload its state from the log.
pub(crate) fn moved_coordinator(machine: &Machine, change: &Change) -> Option<(CoordinatorKind, i32)> {
    let Change::PartitionChanged { id, partition, to } = change else { return None };
    let kinds = [CoordinatorKind::Group, CoordinatorKind::Transaction, CoordinatorKind::Share];
    let topic = machine.metadata.topic_by_id(*id).filter(|topic| topic.is_internal())?;
    let kind = kinds.into_iter().find(|kind| kind.topic() == topic.name)?;
    let current = machine.metadata.partition(TopicPartition { topic: *id, partition: *partition })?;
    (current.leader_epoch != to.leader_epoch).then_some((kind, *partition))
}

/// Makes the coordinators of these partitions reload their state from the log.
pub(crate) fn move_coordinators(machine: &mut Machine, moved: &[(CoordinatorKind, i32)]) {
    let of = |wanted| moved.iter().filter(move |(kind, _)| *kind == wanted).map(|(_, partition)| *partition);
    let groups: Vec<i32> = of(CoordinatorKind::Group).collect();
    if !groups.is_empty() {
        crate::api::group::coordinators_moved(machine, &groups);
    }
    if of(CoordinatorKind::Transaction).next().is_some() {
        crate::api::transaction::coordinators_moved(machine);
    }
}
