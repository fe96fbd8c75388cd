//! The inverse of a change, and the comparisons with which each kind of resource checks that it still applies.

use std::collections::BTreeMap;

use schema::internal::CollectMap as _;

use super::change::Change;
use crate::model::config::{Override, same_value};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Reversal {
    /// The change that restores the previous state, if there is one.
    pub(crate) by: Option<Change>,
    /// A sentence about what cannot be restored.
    pub(crate) lost: Option<&'static str>,
}

impl Reversal {
    pub(crate) fn by(change: Change) -> Self {
        Self { by: Some(change), lost: None }
    }

    pub(super) fn never(lost: &'static str) -> Self {
        Self { by: None, lost: Some(lost) }
    }
}

/// The current state of a resource, relative to a change that is to be reverted.
#[expect(clippy::large_enum_variant, reason = "only one value exists at a time")]
pub(crate) enum RevertState {
    /// The resource is as the run left it. This change reverts it.
    Pending(Change),
    /// The resource is already as it was before the run.
    Reverted,
    /// The resource cannot be reverted, for this reason.
    Blocked(String),
}

pub(super) fn missing() -> RevertState {
    RevertState::Blocked("it no longer exists".into())
}

pub(super) fn unreadable() -> RevertState {
    RevertState::Blocked("its current state cannot be read".into())
}

pub(crate) fn compared<T: PartialEq>(now: &T, before: &T, after: &T, change: Change) -> RevertState {
    if now == after {
        RevertState::Reverted
    } else if now == before {
        RevertState::Pending(change)
    } else {
        RevertState::Blocked("it has been changed since".into())
    }
}

/// Reverts the settings that are still as the run left them. If any setting was changed since, none is reverted.
pub(super) fn compared_settings(
    config: BTreeMap<String, Override>,
    now: impl Fn(&str) -> Option<String>,
    change: impl FnOnce(BTreeMap<String, Override>) -> Change,
) -> RevertState {
    let is = |key: &str, wanted: Option<&String>| match (now(key), wanted) {
        (Some(now), Some(wanted)) => same_value(key, &now, wanted),
        (now, wanted) => now.is_none() && wanted.is_none(),
    };
    let open: BTreeMap<String, Override> =
        config.into_iter().filter(|(key, value)| !is(key, value.after.as_ref())).collect_map();
    let changed: Vec<&str> =
        open.iter().filter(|(key, value)| !is(key, value.before.as_ref())).map(|(key, _)| key.as_str()).collect();
    if !changed.is_empty() {
        RevertState::Blocked(format!("{} has been changed since", changed.join(", ")))
    } else if open.is_empty() {
        RevertState::Reverted
    } else {
        // Uses the cluster's spelling of the current value.
        let with_current_settings = |(key, value): (String, Override)| {
            let before = now(&key);
            (key, Override { before, ..value })
        };
        RevertState::Pending(change(open.into_iter().map(with_current_settings).collect_map()))
    }
}
