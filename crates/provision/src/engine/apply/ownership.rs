//! Writes the ownership records of a plan.
//!
//! Ownership is recorded before a resource is created, so that the next plan finds the resource if the run is
//! interrupted. The records are corrected once the steps have finished; a resource whose creation may have succeeded
//! keeps its record. If the cluster rejects the records, the steps still run.

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;

use crate::client::cluster::Cluster;
use crate::engine::plan::Plan;
use crate::model::error::{Error, Reason};
use crate::model::run::Outcome;
use crate::resource::Claimed;
use crate::resource::change::Change;
use crate::resource::journal::Journal;
use crate::resource::ownership::{Claim, PlannedClaim};
use crate::resource::step::Step;

/// Writes the ownership records of a plan while the plan runs.
pub(crate) struct ClaimWriter<'a> {
    planned: Vec<(&'a PlannedClaim, &'a Step)>,
    /// Whether the records of the resources to create were written before the first step.
    has_begun: bool,
    write_error: Option<Error>,
}

impl<'a> ClaimWriter<'a> {
    /// Records ownership of the resources that the plan is about to create, except those that already exist.
    pub(crate) async fn begin(cluster: &Cluster, plan: &'a Plan, preexisting: &BTreeSet<Claimed>) -> Self {
        let steps: BTreeMap<&str, &Step> = plan.steps.iter().map(|step| (step.id.as_str(), step)).collect_map();
        let own = plan.claims.iter().filter(|claim| !preexisting.contains(&claim.claimed));
        let planned: Vec<_> = own.filter_map(|claim| Some((claim, *steps.get(claim.step.as_str())?))).collect();
        let new = planned.iter().filter(|(_, step)| step.change.adds());
        let new = new.map(|(claim, _)| (&claim.claimed, claim.after.as_ref()));
        let repairs = plan.mended.iter().map(|claim| (&claim.claimed, claim.after.as_ref()));
        let new: Vec<(&Claimed, Option<&Claim>)> = new.chain(repairs).collect();
        let write_error = if new.is_empty() { None } else { cluster.write_claims(&new).await.err() };
        Self { planned, has_begun: write_error.is_none(), write_error }
    }

    /// Updates the ownership records of the steps that have an outcome. Also completes `ownership_steps`, which change
    /// nothing but these records.
    pub(crate) async fn settle(
        &mut self,
        cluster: &Cluster,
        ownership_steps: Vec<&'a Step>,
        journal: &mut Journal<'a>,
    ) {
        let is_open = |(_, step): &(_, &Step)| !step.change.is_ownership_only() && journal.is_open(step);
        let (open, planned) = std::mem::take(&mut self.planned).into_iter().partition(is_open);
        self.planned = planned;
        let is_unauthorized = matches!(self.write_error, Some(Error::Cluster { reason: Reason::Authorization(_), .. }));
        if !is_unauthorized && !self.planned.is_empty() {
            let ids = cluster.topic_ids(&self.created(journal)).await;
            let updates = self.planned.iter().filter_map(|(planned, step)| {
                let (claimed, claim) = claim_after(planned, step, &ids, journal)?;
                let is_written = self.has_begun && step.change.adds() && claim == planned.after;
                (!is_written).then_some((claimed, claim))
            });
            let claims: Vec<(&Claimed, Option<Claim>)> = updates.collect();
            let claims: Vec<_> = claims.iter().map(|(claimed, claim)| (*claimed, claim.as_ref())).collect();
            if !claims.is_empty() {
                self.write_error = cluster.write_claims(&claims).await.err();
            }
        }
        for step in ownership_steps {
            journal.finish(
                step,
                match &self.write_error {
                    None => Outcome::Done { note: None },
                    Some(error) => Outcome::Failed { why: error.to_string(), help: error.help() },
                },
            );
        }
        self.planned = open;
        journal.not_claimed = self.write_error.as_ref().map(ToString::to_string);
    }

    fn created(&self, journal: &Journal<'a>) -> Vec<&'a str> {
        let topic = |(claim, step): &(&'a PlannedClaim, &'a Step)| match (&step.change, &claim.claimed) {
            (Change::CreateTopic(_), Claimed::Topic(name)) if journal.is_done(step) => Some(name.as_str()),
            _ => None,
        };
        self.planned.iter().filter_map(topic).collect()
    }
}

/// The ownership record to write after a step; `None` if the stored record stays.
fn claim_after<'a>(
    planned: &'a PlannedClaim,
    step: &Step,
    ids: &BTreeMap<String, String>,
    journal: &Journal<'_>,
) -> Option<(&'a Claimed, Option<Claim>)> {
    let PlannedClaim { claimed, before, after, .. } = planned;
    if !step.change.is_ownership_only() && !journal.has_taken_effect(step) {
        let claim = if journal.is_in_doubt(step) { after } else { before };
        return step.change.adds().then(|| (claimed, claim.clone()));
    }
    let id = if let Claimed::Topic(name) = claimed { ids.get(name) } else { None };
    let after = after.clone().map(|claim| Claim { topic_id: id.cloned().or(claim.topic_id), ..claim });
    Some((claimed, after))
}
