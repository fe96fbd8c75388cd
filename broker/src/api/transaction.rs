//! The transaction coordinator (KIP-98, KIP-890): fences producers, and commits or aborts their transactions.
//!
//! A transaction is atomic because a single record decides it. The coordinator writes the prepare record to
//! `__transaction_state`, then a marker to each partition, and then the complete record. If a crash or an offline
//! partition interrupts this, the markers are written again from the prepare record; duplicate markers are harmless.
//! All three steps normally finish before the client gets its response, so its next transaction never overlaps.
//!
//! In reading order: `state` has the state transitions, `record` the log format, and `coordinator` persists and
//! completes transactions; the other modules handle requests. [`admission`] verifies transactional batches, which the
//! data plane appends. Transactional offsets belong to the group coordinator.

mod state;
mod record;
mod coordinator;
mod markers;
mod settings;

pub(crate) mod admission;
mod describe;
mod end;
mod init;
mod partitions;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use uuid::Uuid;

use crate::api::controller::coordinator::CoordinatorKind;
use crate::api::machine::Machine;
use crate::protocol::Timestamp;
use crate::storage::metadata::TopicPartition;
use state::{State, Transaction};

pub(crate) use describe::{describe_producers, describe_transactions, list_transactions};
pub(crate) use end::end_txn;
pub(crate) use init::init_producer_id;
pub(crate) use markers::write_txn_markers;
pub(crate) use partitions::{add_offsets_to_txn, add_partitions_to_txn};

/// The state of all transaction coordinators in the cluster.
#[derive(Debug, Default)]
pub(crate) struct Transactions {
    ids: BTreeMap<String, Transaction>,
    /// The ids whose transactions are prepared, but still lack a marker in some partition.
    unfinished: BTreeSet<String>,
    /// The number of ongoing transactions. If there are none, no timeout check is scheduled.
    open: usize,
    /// The time of the last check for timed-out transactions.
    checked: Timestamp,
    /// The time of the last check for expired transactional ids.
    cleaned: Timestamp,
    /// The time of the last check for expired producer state.
    producers_checked: Timestamp,
    /// The unused rest of the current block of producer ids.
    producer_ids: Option<Range<i64>>,
}

impl Transactions {
    fn put(&mut self, id: &str, transaction: Transaction) {
        let opens = usize::from(transaction.state == State::Ongoing);
        let before = self.ids.insert(id.to_owned(), transaction);
        self.open = self.open + opens - usize::from(before.is_some_and(|before| before.state == State::Ongoing));
    }

    fn remove(&mut self, id: &str) {
        let before = self.ids.remove(id);
        self.open -= usize::from(before.is_some_and(|before| before.state == State::Ongoing));
        self.unfinished.remove(id);
    }
}

/// Loads all transactions from `__transaction_state`, and completes those that are prepared.
pub(crate) fn recover(machine: &mut Machine) {
    let now = machine.now();
    (machine.transactions.checked, machine.transactions.cleaned) = (now, now);
    machine.transactions.producers_checked = now;
    coordinator::load(machine);
    tick(machine);
}

/// Retries pending markers, aborts timed-out transactions, and expires idle transactional ids and producers.
pub(crate) fn tick(machine: &mut Machine) {
    coordinator::finish_all(machine);
    end::abort_timed_out(machine);
    coordinator::expire(machine);
    expire_producers(machine);
}

/// Every `producer.id.expiration.check.interval.ms`, removes the producers that have been inactive for
/// `producer.id.expiration.ms` from all partitions.
fn expire_producers(machine: &mut Machine) {
    let (now, interval) = (machine.now(), settings::producer_check_interval_ms(machine));
    if now >= machine.transactions.producers_checked + interval {
        machine.transactions.producers_checked = now;
        let after = settings::producer_expiration_ms(machine);
        let keys: Vec<TopicPartition> = machine.logs.iter().map(|(key, _)| key).collect();
        for key in keys {
            if let Some(log) = machine.logs.get_mut(key) {
                log.producers_mut().expire(now, after);
            }
        }
    }
    let at = machine.transactions.producers_checked + interval;
    machine.wake_at(at);
}

/// Reloads all transactions after a partition of `__transaction_state` has got a new leader epoch.
pub(crate) fn coordinators_moved(machine: &mut Machine) {
    let producer_ids = machine.transactions.producer_ids.take();
    machine.transactions = Transactions { producer_ids, ..Transactions::default() };
    recover(machine);
}

/// Clears the coordinator's state if `__transaction_state` was deleted. Other deleted topics need no action, because
/// they are skipped when markers are written.
pub(crate) fn topic_deleted(machine: &mut Machine, _id: Uuid) {
    if machine.metadata.topic(CoordinatorKind::Transaction.topic()).is_none() {
        let producer_ids = machine.transactions.producer_ids.take();
        machine.transactions = Transactions { producer_ids, ..Transactions::default() };
    }
}

#[cfg(test)]
mod tests;
