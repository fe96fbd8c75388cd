//! Reports the progress of each step, and records its outcome in the report and on the cluster.

use std::collections::{HashMap, HashSet};

use super::recorder::Recorder;
use super::{Event, Outcome, Report, StepReport};
use crate::cluster::ItemResponse;
use crate::plan::{Plan, Step};

const LEASE_LOST: &str = "this run has lost its lease on the cluster: the lease could not be renewed in time";

/// Tracks the progress and the outcomes of the steps of a plan.
pub(super) struct Journal<'a> {
    pub(super) plan: &'a Plan,
    /// The index of each step in the plan.
    indexes: HashMap<&'a str, usize>,
    outcomes: HashMap<&'a str, Outcome>,
    started: HashSet<&'a str>,
    /// The failed steps that may have taken effect nevertheless.
    in_doubt: HashSet<&'a str>,
    progress: &'a (dyn Fn(Event<'_>) + Send + Sync),
    /// The channel to the task that stores the run record, if the run is recorded.
    pub(super) recorder: Option<Recorder>,
    /// Why the run record could not be stored.
    pub(super) not_recorded: Option<String>,
    /// Why the ownership records could not be stored.
    pub(super) not_claimed: Option<String>,
}

impl<'a> Journal<'a> {
    pub(super) fn new(plan: &'a Plan, progress: &'a (dyn Fn(Event<'_>) + Send + Sync)) -> Self {
        Self {
            plan,
            indexes: plan.steps.iter().enumerate().map(|(index, step)| (step.id.as_str(), index)).collect(),
            outcomes: HashMap::new(),
            started: HashSet::new(),
            in_doubt: HashSet::new(),
            progress,
            recorder: None,
            not_recorded: None,
            not_claimed: None,
        }
    }

    /// Resolves when the lease is lost.
    pub(super) fn lost(&self) -> impl Future<Output = ()> + Send + use<> {
        let lost = self.recorder.as_ref().map(Recorder::lost);
        async move {
            match lost {
                Some(lost) => lost.await,
                None => std::future::pending().await,
            }
        }
    }

    pub(super) fn emit(&self, event: Event<'_>) {
        (self.progress)(event);
    }

    /// Marks steps as started. The run record is written first, so that it lists every step that may have taken effect.
    pub(super) async fn start(&mut self, steps: impl IntoIterator<Item = &'a Step>) {
        let steps: Vec<&Step> = steps.into_iter().collect();
        self.started.extend(steps.iter().map(|step| step.id.as_str()));
        if let Some(recorder) = &self.recorder
            && !steps.is_empty()
        {
            recorder.send(steps.iter().filter_map(|step| self.indexes.get(step.id.as_str()).copied()).collect()).await;
        }
        for step in steps {
            self.emit(Event::Started { step: &step.id });
        }
    }

    pub(super) fn finish(&mut self, step: &'a Step, outcome: Outcome) {
        let finished = self.outcomes.len() + 1;
        self.emit(Event::Finished { step: &step.id, outcome: &outcome, finished, total: self.plan.steps.len() });
        if let Some((recorder, index)) = self.recorder.as_ref().zip(self.indexes.get(step.id.as_str())) {
            recorder.respond(*index, outcome.clone());
        }
        self.outcomes.insert(&step.id, outcome);
    }

    /// Completes a step with the cluster's response.
    pub(super) fn respond(&mut self, step: &'a Step, response: ItemResponse) {
        if matches!(response, ItemResponse::Unknown { .. }) {
            self.mark_in_doubt(step);
        }
        self.finish(step, response.into());
    }

    /// Marks the outcome of a step as unknown.
    pub(super) fn mark_in_doubt(&mut self, step: &'a Step) {
        self.in_doubt.insert(&step.id);
    }

    pub(super) fn is_in_doubt(&self, step: &Step) -> bool {
        self.in_doubt.contains(step.id.as_str())
    }

    /// Whether every step that has an outcome is done.
    pub(super) fn all_succeeded(&self) -> bool {
        self.outcomes.values().all(Outcome::is_done)
    }

    pub(super) fn is_done(&self, step: &Step) -> bool {
        self.outcomes.get(step.id.as_str()).is_some_and(Outcome::is_done)
    }

    /// Whether a step has no outcome yet.
    pub(super) fn is_open(&self, step: &Step) -> bool {
        !self.outcomes.contains_key(step.id.as_str())
    }

    pub(super) fn skip(&mut self, steps: impl IntoIterator<Item = &'a Step>, why: &str) {
        for step in steps {
            self.finish(step, Outcome::NotAttempted { why: why.to_owned() });
        }
    }

    /// Abandons the remaining steps, because the lease is lost.
    pub(super) fn abandon(&mut self) {
        let plan = self.plan;
        let open: Vec<&Step> = plan.steps.iter().filter(|step| !self.outcomes.contains_key(step.id.as_str())).collect();
        for step in open {
            let why = LEASE_LOST.to_owned();
            let help =
                "run `apply` again: the step may or may not have taken effect, and completed steps are not repeated";
            let is_started = self.started.contains(step.id.as_str());
            let failed = || Outcome::Failed { why: why.clone(), help: help.into() };
            self.finish(step, if is_started { failed() } else { Outcome::NotAttempted { why } });
        }
    }

    /// The outcome of every step. A step without an outcome is reported as not attempted.
    pub(super) async fn report(mut self) -> Report {
        if let Some(recorder) = self.recorder.take() {
            recorder.end().await;
        }
        let untouched = || Outcome::NotAttempted { why: "the step was never started".into() };
        let steps = self.plan.steps.iter().map(|step| StepReport {
            step: step.id.clone(),
            outcome: self.outcomes.remove(step.id.as_str()).unwrap_or_else(untouched),
        });
        Report { steps: steps.collect(), not_claimed: self.not_claimed, not_recorded: self.not_recorded }
    }
}
