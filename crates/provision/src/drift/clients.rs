//! Detects drift in users and quotas.

use std::collections::BTreeMap;

use super::Fate;
use crate::claims::{Applied, Claimed};
use crate::observed::Observed;
use crate::plan::Override;

/// `None` if the resource matches its last applied state or the current manifest, or could not be read.
pub(super) fn fate(
    claimed: &Claimed,
    applied: Option<&Applied>,
    declared: Option<&Applied>,
    observed: &Observed,
) -> Option<Fate> {
    let is_listed = match claimed {
        Claimed::User(_) => observed.clients.users.available().is_some(),
        _ => observed.clients.quotas.available().is_some(),
    };
    let Some(seen) = Applied::seen(claimed, observed) else { return is_listed.then_some(Fate::Gone) };
    let seen = settings(&seen);
    let applied = settings(applied?);
    if applied == seen || declared.is_some_and(|declared| settings(declared) == seen) {
        return None;
    }
    let keys = applied.keys().chain(seen.keys()).filter(|key| applied.get(*key) != seen.get(*key));
    let changed = keys.map(|key| {
        let [before, after] = [&applied, &seen].map(|settings| settings.get(key).cloned());
        (key.clone(), Override { before, after, default: None })
    });
    Some(Fate::Changed { settings: changed.collect() })
}

/// The settings that a cluster reports, as strings. Passwords cannot be read, so they are not included.
fn settings(applied: &Applied) -> BTreeMap<String, String> {
    match applied {
        Applied::User { credentials, .. } => {
            let describe = |iterations: &u32| format!("{iterations} iterations");
            credentials.iter().map(|(mechanism, count)| (mechanism.as_str().to_owned(), describe(count))).collect()
        }
        Applied::Quota { limits } => {
            limits.iter().map(|(usage, limit)| (usage.as_str().to_owned(), limit.to_string())).collect()
        }
    }
}
