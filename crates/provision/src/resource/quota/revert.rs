//! The inverse of a change to a quota.

use schema::internal::CollectMap as _;
use topology::internal::ir::{Limit, Usage};

use super::diff::limits_of;
use super::model::{LimitChange, SetQuota};
use crate::resource::change::Change;
use crate::resource::revert::{Reversal, RevertState, compared, unreadable};
use crate::resource::state::Observed;

pub(crate) fn reversal(SetQuota { clients, limits }: &SetQuota) -> Reversal {
    let swap =
        |(usage, limit): (&Usage, &LimitChange)| (*usage, LimitChange { before: limit.after, after: limit.before });
    Reversal::by(Change::SetQuota(SetQuota { clients: clients.clone(), limits: limits.iter().map(swap).collect_map() }))
}

pub(crate) fn check(change: &SetQuota, observed: &Observed) -> RevertState {
    if observed.clients.quotas.available().is_none() {
        return unreadable();
    }
    let current = limits_of(&change.clients, observed);
    let now: Vec<Option<Limit>> = change.limits.keys().map(|usage| current.get(usage).copied()).collect();
    let (before, after) = change.limits.values().map(|limit| (limit.before, limit.after)).unzip();
    compared(&now, &before, &after, Change::SetQuota(change.clone()))
}
