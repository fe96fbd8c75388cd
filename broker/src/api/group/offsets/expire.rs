//! Expires old offsets and empty groups (KIP-211).

use super::delete::delete_offsets;
use super::{Committed, NamedPartition, Offsets};
use crate::api::controller::coordinator::{CoordinatorKind, known_partition};
use crate::api::group::classic::group::{ClassicGroup, State};
use crate::api::group::{Group, Kind, admin};
use crate::api::machine::Machine;
use crate::protocol::Timestamp;

/// Deletes the offsets that are older than `offsets.retention.minutes`, and the groups without members and offsets.
pub(crate) fn expire(machine: &mut Machine) {
    let (now, retention) =
        (machine.now(), machine.config().broker_i64("offsets.retention.minutes").saturating_mul(60_000));
    for id in machine.groups.all.keys().cloned().collect::<Vec<_>>() {
        let Some(key) = known_partition(machine, CoordinatorKind::Group, &id) else { continue };
        let Some(group) = machine.groups.all.get(&id) else { continue };
        let old = expired(group, now, retention);
        let is_unused =
            old.len() == group.offsets.len() && group.kind.is_empty() && !machine.groups.has_pending_offsets(&id);
        let done = if is_unused { admin::remove(machine, key, &id) } else { delete_offsets(machine, key, &id, old) };
        if let Err(error) = done {
            tracing::warn!(group = id, %error, "cannot delete expired offsets");
        }
    }
}

/// Returns the partitions whose offsets have expired.
pub(crate) fn expired(group: &Group, now: Timestamp, retention: i64) -> Vec<NamedPartition> {
    let too_old = |committed: &Committed, base: Timestamp| match committed.expires {
        Some(at) => now >= at,
        None => now - base >= retention,
    };
    let unread = |offsets: &Offsets, base: &dyn Fn(&Committed) -> Timestamp| {
        let old = |(partition, committed): (&NamedPartition, &Committed)| {
            (!group.kind.is_subscribed(&partition.0) && too_old(committed, base(committed))).then(|| partition.clone())
        };
        offsets.iter().filter_map(old).collect()
    };
    match &group.kind {
        Kind::Classic(classic) => match base(classic) {
            Base::Never => Vec::new(),
            Base::Commit => unread(&group.offsets, &|committed| committed.timestamp),
            Base::Since(at) => unread(&group.offsets, &|_| at),
        },
        Kind::Consumer(_) => unread(&group.offsets, &|committed| committed.timestamp),
    }
}

/// The time from which the retention of an offset is measured.
enum Base {
    Never,
    Commit,
    /// The time at which the group became empty.
    Since(Timestamp),
}

fn base(group: &ClassicGroup) -> Base {
    match (group.protocol_type.as_deref(), group.state) {
        (None, _) | (Some("consumer"), State::Stable) => Base::Commit,
        (Some(_), State::Empty) => Base::Since(group.since),
        _ => Base::Never,
    }
}
