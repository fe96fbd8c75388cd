//! Injects and lifts faults, and applies their immediate and delayed effects to the cluster.

use std::collections::{BTreeMap, BTreeSet};

use kafka_protocol::messages::ApiKey;

use super::{Action, Coordinator, Fault, FaultEffect, FaultInForce, RequestFault, error_response};
use crate::api::controller::coordinator::CoordinatorKind;
use crate::api::controller::{brokers, elect};
use crate::api::machine::{Effect, Machine};
use crate::error::FaultError;
use crate::storage::metadata::{Metadata, TopicPartition};

/// The active faults and their state.
#[derive(Debug, Default)]
pub(crate) struct Faults {
    pub(super) active: BTreeMap<u32, FaultInForce>,
    next: u32,
    /// The metadata that each isolated broker had when it became isolated.
    pub(super) stale: BTreeMap<i32, Metadata>,
}

impl Faults {
    pub(crate) fn list(&self) -> Vec<FaultInForce> {
        self.active.values().cloned().collect()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.active.is_empty()
    }

    fn id_of(&self, fault: &Fault) -> Option<u32> {
        self.active.iter().find(|(_, active_fault)| active_fault.fault == *fault).map(|(id, _)| *id)
    }

    fn has(&self, fault: &Fault) -> bool {
        self.id_of(fault).is_some()
    }

    pub(crate) fn is_stopped(&self, broker: i32) -> bool {
        self.has(&Fault::BrokerStopped { broker })
    }

    pub(crate) fn is_frozen(&self, broker: i32) -> bool {
        self.has(&Fault::BrokerFrozen { broker })
    }

    pub(crate) fn is_isolated(&self, broker: i32) -> bool {
        self.has(&Fault::BrokerIsolated { broker })
    }

    /// Whether a broker's appends must fail.
    fn is_disk_full(&self, broker: i32) -> bool {
        self.active.values().any(
            |active_fault| matches!(active_fault.fault, Fault::DiskFull { broker: full } if full.is_none_or(|full| full == broker)),
        )
    }

    fn any_disk_full(&self) -> bool {
        self.active.values().any(|active_fault| matches!(active_fault.fault, Fault::DiskFull { .. }))
    }

    /// Returns each frozen broker with the time at which it was frozen.
    pub(crate) fn frozen(&self) -> impl Iterator<Item = (i32, i64)> {
        self.active.values().filter_map(|active_fault| match active_fault.fault {
            Fault::BrokerFrozen { broker } => Some((broker, active_fault.since)),
            _ => None,
        })
    }
}

/// Activates a fault and returns its id.
///
/// # Errors
///
/// Fails without any change if the fault names an unknown broker, API or error code, or is already active.
pub(crate) fn inject(machine: &mut Machine, fault: Fault) -> Result<u32, FaultError> {
    check(machine, &fault)?;
    if let Some(id) = machine.faults.id_of(&fault) {
        return Err(FaultError::InForce { id });
    }
    machine.faults.next += 1;
    let (id, since) = (machine.faults.next, machine.now());
    match &fault {
        Fault::BrokerStopped { broker } => machine.effect(Effect::StopBroker(*broker)),
        Fault::BrokerIsolated { broker } => {
            machine.faults.stale.insert(*broker, machine.metadata.clone());
        }
        Fault::BrokerFrozen { .. } | Fault::DiskFull { .. } | Fault::Requests(_) => {}
    }
    machine.faults.active.insert(id, FaultInForce { id, fault, since, hits: 0 });
    fill_disks(machine);
    update_fencing(machine)?;
    Ok(id)
}

/// Lifts the active fault that equals `fault`.
pub(crate) fn lift(machine: &mut Machine, fault: &Fault) -> Result<(), FaultError> {
    let id = machine.faults.id_of(fault).ok_or(FaultError::NotInForce)?;
    clear(machine, id)
}

/// Lifts the active fault with this id.
pub(crate) fn clear(machine: &mut Machine, id: u32) -> Result<(), FaultError> {
    let active_fault = machine.faults.active.remove(&id).ok_or(FaultError::NotInForce)?;
    match active_fault.fault {
        Fault::BrokerStopped { broker } => machine.effect(Effect::StartBroker(broker)),
        Fault::BrokerIsolated { broker } => {
            machine.faults.stale.remove(&broker);
        }
        Fault::DiskFull { .. } => update_full_disks(machine),
        Fault::BrokerFrozen { .. } | Fault::Requests(_) => {}
    }
    update_fencing(machine)
}

/// Lifts every fault. A shifted clock stays shifted.
pub(crate) fn clear_all(machine: &mut Machine) -> Result<(), FaultError> {
    let all: Vec<u32> = machine.faults.active.keys().copied().collect();
    all.into_iter().try_for_each(|id| clear(machine, id))
}

pub(crate) fn perform(machine: &mut Machine, action: Action) -> Result<(), FaultError> {
    match action {
        Action::MoveLeader { topic, partition, to } => elect::move_leader(machine, &topic, partition, to),
        Action::ForgetCoordinator { coordinator, key } => reload_coordinator(machine, coordinator, &key),
        Action::ShiftClock { millis } => {
            machine.shift_clock(millis);
            Ok(())
        }
        Action::Clean => {
            crate::api::log_cleaner::now(machine);
            Ok(())
        }
    }
}

fn check(machine: &Machine, fault: &Fault) -> Result<(), FaultError> {
    let broker = match fault {
        Fault::BrokerStopped { broker } | Fault::BrokerFrozen { broker } | Fault::BrokerIsolated { broker } => {
            Some(*broker)
        }
        Fault::DiskFull { broker } => *broker,
        Fault::Requests(filter) => {
            check_requests(filter)?;
            filter.broker
        }
    };
    match broker {
        Some(broker) if !machine.metadata.brokers.contains_key(&broker) => Err(FaultError::UnknownBroker { broker }),
        _ => Ok(()),
    }
}

fn check_requests(filter: &RequestFault) -> Result<(), FaultError> {
    if let Some(api) = &filter.api
        && !ApiKey::iter().any(|key| format!("{key:?}") == *api)
    {
        return Err(FaultError::UnknownApi { api: api.clone() });
    }
    match &filter.mishap {
        FaultEffect::Fail { error } if error_response::error(error).is_none() => {
            Err(FaultError::UnknownErrorCode { code: error.clone() })
        }
        _ => Ok(()),
    }
}

/// Fences and unfences brokers according to the active faults.
pub(crate) fn update_fencing(machine: &mut Machine) -> Result<(), FaultError> {
    let unreachable: BTreeSet<i32> =
        machine.metadata.brokers.keys().copied().filter(|id| is_unreachable(machine, *id)).collect();
    brokers::set_fenced(machine, &unreachable).map_err(|error| FaultError::Journal { reason: error.to_string() })
}

/// Makes appends fail on leaders whose disk is full. This runs again after metadata changes, which can move leaders and
/// create logs.
pub(crate) fn fill_disks(machine: &mut Machine) {
    if machine.faults.any_disk_full() {
        update_full_disks(machine);
    }
}

fn update_full_disks(machine: &mut Machine) {
    let (faults, metadata) = (&machine.faults, &machine.metadata);
    machine
        .logs
        .set_full(|key| metadata.partition(key).is_some_and(|active_fault| faults.is_disk_full(active_fault.leader)));
}

/// Whether the other brokers cannot reach a broker: it is stopped, isolated, or frozen beyond its session timeout.
fn is_unreachable(machine: &Machine, broker: i32) -> bool {
    let faults = &machine.faults;
    let session = brokers::session_timeout(machine);
    let expired = faults.frozen().any(|(frozen, since)| frozen == broker && since + session <= machine.now());
    faults.is_stopped(broker) || faults.is_isolated(broker) || expired
}

fn reload_coordinator(machine: &mut Machine, coordinator: Coordinator, key: &str) -> Result<(), FaultError> {
    let kind = match coordinator {
        Coordinator::Group => CoordinatorKind::Group,
        Coordinator::Transaction => CoordinatorKind::Transaction,
        Coordinator::Share => CoordinatorKind::Share,
    };
    let journal = |error: std::io::Error| FaultError::Journal { reason: error.to_string() };
    let at: TopicPartition = crate::api::controller::coordinator::partition_of(machine, kind, key).map_err(journal)?;
    elect::bump_leader_epoch(machine, at).map_err(journal)
}
