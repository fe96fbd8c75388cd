//! The inverse of a change to a connector.

use std::collections::BTreeSet;

use super::model::SetConnector;
use crate::resource::change::Change;
use crate::resource::revert::{Reversal, RevertState, compared, unreadable};
use crate::resource::state::Observed;

pub(crate) fn reversal(change: &SetConnector) -> Reversal {
    if change.restarts() {
        return Reversal { by: None, lost: None };
    }
    if change.before.iter().flat_map(|before| before.config.values()).any(|value| value.written.is_none()) {
        return Reversal::never("The previous value of a secret is not recorded.");
    }
    let (before, after) = (change.after.clone(), change.before.clone());
    Reversal::by(Change::SetConnector(SetConnector { before, after, ..change.clone() }))
}

/// The risk of a change that `undo` makes.
pub(crate) fn risk(change: &SetConnector) -> Option<&'static str> {
    change.adds().then_some(
        "It continues from the offsets that it had when it was deleted, so it copies again what a successor has copied since.",
    )
}

pub(crate) fn check(change: &SetConnector, observed: &Observed) -> RevertState {
    let (name, connect) = (&change.connector, &observed.connect);
    if connect.connectors.available().is_none() {
        return unreadable();
    }
    let now = connect.get(name).map(|seen| &seen.definition);
    let mut pairs = now.or(connect.target(name)).into_iter().zip(change.before.iter().chain(&change.after));
    if pairs.any(|(here, recorded)| here.is_elsewhere(recorded)) {
        return RevertState::Blocked("the run has changed another Connect cluster".into());
    }
    if let Some(problem) = connect.subscriptions.conflict(name, (&BTreeSet::new(), false)) {
        return RevertState::Blocked(problem.what);
    }
    let [now, before, after] = [now, change.before.as_ref(), change.after.as_ref()].map(|it| it.map(|it| &it.config));
    match (compared(&now, &before, &after, Change::SetConnector(change.clone())), connect.targets.get(name)) {
        (RevertState::Pending(_), Some(Err(why))) => RevertState::Blocked(why.clone()),
        (state, _) => state,
    }
}
