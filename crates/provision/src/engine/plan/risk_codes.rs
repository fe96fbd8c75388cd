//! Classifies the risks of each step for programs. The sentences of a risk may be reworded, but its code is stable.

use std::collections::BTreeMap;

use super::Plan;
use super::stakes::Stake;
use crate::resource::acl::risk::{locks_out, widens_access};
use crate::resource::change::Change;
use crate::resource::step::{MANUAL_CHANGE, Step};

/// The codes of each step that has any, by step id.
pub(super) fn of(plan: &Plan) -> BTreeMap<&str, Vec<&'static str>> {
    let stakes: BTreeMap<&str, &Stake> =
        plan.stakes.iter().flatten().map(|stake| (stake.step.as_str(), stake)).collect();
    let codes = plan.steps.iter().map(|step| (step.id.as_str(), of_step(step, stakes.get(step.id.as_str()).copied())));
    codes.filter(|(_, codes)| !codes.is_empty()).collect()
}

fn of_step(step: &Step, stake: Option<&Stake>) -> Vec<&'static str> {
    let is_acl = matches!(step.change, Change::GrantRight(_) | Change::RevokeRight(_));
    let has = |is_risk: fn(&str) -> bool| step.risks.iter().any(|risk| is_risk(risk));
    let conditions = [
        ("data_loss", stake.is_some_and(|stake| !stake.data_loss.is_empty())),
        ("lockout", stake.is_some_and(|stake| !stake.lockout.is_empty()) || (is_acl && has(locks_out))),
        ("access_widened", is_acl && has(widens_access)),
        ("keys_move", matches!(step.change, Change::AddPartitions(_)) && !step.risks.is_empty()),
        ("version_deleted", matches!(step.change, Change::DeleteVersion(_))),
        ("reverts_drift", has(|risk| risk.starts_with(MANUAL_CHANGE))),
    ];
    let codes: Vec<&str> = conditions.into_iter().filter(|(_, holds)| *holds).map(|(code, _)| code).collect();
    if codes.is_empty() && !step.risks.is_empty() { vec!["other"] } else { codes }
}
