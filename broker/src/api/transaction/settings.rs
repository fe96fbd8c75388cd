//! Reads the broker configs of the transaction coordinator.

use crate::api::machine::Machine;

pub(super) fn max_timeout_ms(machine: &Machine) -> i64 {
    machine.config().broker_i64("transaction.max.timeout.ms")
}

pub(super) fn abort_interval_ms(machine: &Machine) -> i64 {
    machine.config().broker_i64("transaction.abort.timed.out.transaction.cleanup.interval.ms")
}

pub(super) fn id_expiration_ms(machine: &Machine) -> i64 {
    machine.config().broker_i64("transactional.id.expiration.ms")
}

pub(super) fn remove_interval_ms(machine: &Machine) -> i64 {
    machine.config().broker_i64("transaction.remove.expired.transaction.cleanup.interval.ms")
}

pub(super) fn min_isr(machine: &Machine) -> usize {
    usize::try_from(machine.config().broker_i64("transaction.state.log.min.isr")).unwrap_or(1)
}

pub(super) fn verifies_partitions(machine: &Machine) -> bool {
    machine.config().broker_bool("transaction.partition.verification.enable")
}

/// Returns the finalized level of the feature `transaction.version`.
pub(super) fn transaction_version(machine: &Machine) -> i16 {
    machine.metadata.features.get("transaction.version").copied().unwrap_or(0)
}

pub(super) fn producer_expiration_ms(machine: &Machine) -> i64 {
    machine.config().broker_i64("producer.id.expiration.ms")
}

pub(super) fn producer_check_interval_ms(machine: &Machine) -> i64 {
    machine.config().broker_i64("producer.id.expiration.check.interval.ms").max(1)
}
