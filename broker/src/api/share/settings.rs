//! Reads the configs of a share group. A group config overrides the broker config.

use crate::api::machine::Machine;
use crate::storage::metadata::ConfigResource;

fn own<'a>(machine: &'a Machine, group: &str, name: &str) -> Option<&'a str> {
    machine.metadata.config(ConfigResource::GROUP, group, name)
}

fn number(machine: &Machine, group: &str, name: &str) -> i64 {
    let own = own(machine, group, name).and_then(|value| value.trim().parse().ok());
    own.unwrap_or_else(|| machine.config().broker_i64(&format!("group.{name}")))
}

pub(super) fn session_timeout_ms(machine: &Machine, group: &str) -> i64 {
    number(machine, group, "share.session.timeout.ms")
}

pub(super) fn heartbeat_interval_ms(machine: &Machine, group: &str) -> i32 {
    i32::try_from(number(machine, group, "share.heartbeat.interval.ms")).unwrap_or(i32::MAX)
}

/// Returns the duration of an acquisition lock.
pub(super) fn lock_ms(machine: &Machine, group: &str) -> i32 {
    i32::try_from(number(machine, group, "share.record.lock.duration.ms")).unwrap_or(i32::MAX)
}

/// Returns the maximum number of delivery attempts for a record.
pub(super) fn delivery_limit(machine: &Machine, group: &str) -> i16 {
    i16::try_from(number(machine, group, "share.delivery.count.limit")).unwrap_or(i16::MAX)
}

/// Returns the maximum number of in-flight records in a share partition.
pub(super) fn max_locks(machine: &Machine, group: &str) -> usize {
    usize::try_from(number(machine, group, "share.partition.max.record.locks")).unwrap_or(usize::MAX)
}

/// Whether members may renew acquisition locks.
pub(super) fn renews(machine: &Machine, group: &str) -> bool {
    own(machine, group, "share.renew.acknowledge.enable") != Some("false")
}

pub(super) fn max_size(machine: &Machine) -> usize {
    usize::try_from(machine.config().broker_i64("group.share.max.size")).unwrap_or(usize::MAX)
}

/// Whether the group's isolation level is `read_committed`.
pub(super) fn reads_committed(machine: &Machine, group: &str) -> bool {
    own(machine, group, "share.isolation.level") == Some("read_committed")
}

/// Returns the group's offset reset strategy: `latest`, `earliest` or `by_duration:…`.
pub(super) fn reset<'a>(machine: &'a Machine, group: &str) -> &'a str {
    own(machine, group, "share.auto.offset.reset").unwrap_or("latest")
}

pub(super) fn enabled(machine: &Machine) -> bool {
    machine.metadata.features.get("share.version").is_some_and(|level| *level > 0)
        && !machine.config().broker_str("group.share.assignors").is_empty()
}
