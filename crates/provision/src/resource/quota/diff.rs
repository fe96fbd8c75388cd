//! Compares the client quotas of the entities that the manifest declares. Their undeclared limits are removed.

use std::collections::BTreeMap;

use topology::internal::ir::{Clients, Limits, Usage};

use super::model::{LimitChange, SetQuota};
use crate::model::reply::Reply;
use crate::resource::change::Change;
use crate::resource::notice::Notice;
use crate::resource::state::{Desired, Observed};
use crate::resource::step::{Findings, REMOVED, Step};

pub(crate) fn compare(desired: &Desired, observed: &Observed, findings: &mut Findings) {
    let wanted = desired.access.iter().flat_map(|access| &access.quotas);
    if let Reply::Withheld(why) = &observed.clients.quotas
        && wanted.clone().next().is_some()
    {
        findings.notices.push(Notice::QuotasNotCompared { why: why.clone() });
    }
    if observed.clients.quotas.available().is_none() {
        return;
    }
    for quota in wanted {
        let before = limits_of(&quota.clients, observed);
        let limits = changes(before, &quota.limits);
        if limits.is_empty() {
            findings.unchanged_clients += 1;
        } else {
            findings.steps.push(step(SetQuota { clients: quota.clients.clone(), limits }));
        }
    }
}

/// The current limits of a quota entity; empty if quotas were not read.
pub(super) fn limits_of(clients: &Clients, observed: &Observed) -> Limits {
    let seen = observed.clients.quotas.available().into_iter().flatten().find(|seen| seen.clients == *clients);
    seen.map_or_default(|seen| seen.limits.clone())
}

fn changes(before: Limits, after: &Limits) -> BTreeMap<Usage, LimitChange> {
    let mut limits: BTreeMap<Usage, LimitChange> = BTreeMap::new();
    for (usage, limit) in before {
        limits.entry(usage).or_default().before = Some(limit);
    }
    for (usage, limit) in after {
        limits.entry(*usage).or_default().after = Some(*limit);
    }
    limits.retain(|_, limit| limit.before != limit.after);
    limits
}

fn step(change: SetQuota) -> Step {
    Step::new(format!("quota/{}", change.clients), "the manifest declares it", Change::SetQuota(change))
}

/// The step that deletes the quota of an entity, if it has one.
pub(crate) fn removal(clients: &Clients, observed: &Observed) -> Option<Step> {
    let limits = changes(limits_of(clients, observed), &Limits::new());
    let change = SetQuota { clients: clients.clone(), limits };
    (!change.limits.is_empty()).then(|| Step::new(format!("quota/{clients}/delete"), REMOVED, Change::SetQuota(change)))
}
