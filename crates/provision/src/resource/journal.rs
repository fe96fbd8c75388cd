//! Reports the progress of each step, and collects the outcomes for the report and the run record.

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::sync::{mpsc, oneshot};

use super::step::Step;
use crate::client::cluster::errors::ItemResponse;
use crate::model::run::{Invocation, Outcome, RunId};

const LEASE_LOST: &str = "this run has lost its lease on the cluster: the lease could not be renewed in time";

/// A progress event of a running plan.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Event<'a> {
    /// A step has been sent.
    Started {
        /// Its [`id`](crate::plan::Step::id).
        step: &'a str,
    },
    /// A step has finished.
    Finished {
        /// Its [`id`](crate::plan::Step::id).
        step: &'a str,
        /// The outcome.
        outcome: &'a Outcome,
        /// The number of finished steps.
        finished: usize,
        /// The number of steps in the plan.
        total: usize,
    },
    /// Another run may be changing the cluster. This run proceeds when the other run ends or its lease expires.
    Queued {
        /// The run id.
        run: &'a RunId,
        /// The manifest, user and purpose of the run.
        errand: &'a Invocation,
    },
    /// Replicas are being copied to other brokers.
    Copying {
        /// The [`id`](crate::plan::Step::id) of the step.
        step: &'a str,
        /// The number of bytes copied so far.
        copied: u64,
        /// The total number of bytes to copy.
        bytes: u64,
    },
    /// Records are being copied to the new name of a topic.
    CopyingRecords {
        /// The [`id`](crate::plan::Step::id) of the step.
        step: &'a str,
        /// The approximate number of records copied so far.
        copied: u64,
        /// The total number of records to copy.
        records: u64,
    },
    /// A source is taking a snapshot.
    #[non_exhaustive]
    Snapshotting {
        /// The [`id`](crate::plan::Step::id) of the step.
        step: &'a str,
        /// How far it has come.
        status: &'a str,
    },
    /// The quota `controller_mutation_rate` is used up. The run waits, and then continues.
    #[non_exhaustive]
    Throttled {
        /// How many topics of the request remain.
        topics: usize,
        /// The throttle time.
        wait: Duration,
    },
    /// Resources that the manifest already owned had no baseline, so `drift` compares with their current state from now on.
    #[non_exhaustive]
    BaselinesRecorded {
        /// The number of topics and subjects.
        resources: usize,
    },
    /// The baselines for `drift` could not be written.
    #[non_exhaustive]
    BaselinesNotRecorded {
        /// The reason.
        why: &'a str,
    },
    /// Created topics exist, but not every broker knows their leaders yet.
    Waiting {
        /// How many topics are not usable yet.
        topics: usize,
    },
}

/// The outcome of every step of a plan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    /// The steps in the order of the plan.
    pub steps: Vec<StepReport>,
    /// Why the ownership of new resources could not be recorded, if that failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub not_claimed: Option<String>,
    /// Why the run record could not be stored, if that failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub not_recorded: Option<String>,
}

/// The outcome of a step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepReport {
    /// Its [`id`](crate::plan::Step::id).
    pub step: String,
    /// The outcome.
    #[serde(flatten)]
    pub outcome: Outcome,
}

/// A request to the task that writes the run record.
pub(crate) enum Progress {
    Sent { steps: Vec<usize>, written: oneshot::Sender<()> },
    Answered { step: usize, outcome: Outcome },
    End,
}

/// Tracks the progress and the outcomes of the steps of a plan.
pub(crate) struct Journal<'a> {
    pub(crate) steps: &'a [Step],
    /// The index of each step in the plan.
    indexes: HashMap<&'a str, usize>,
    outcomes: HashMap<&'a str, Outcome>,
    started: HashSet<&'a str>,
    /// The failed steps that may have taken effect nevertheless.
    in_doubt: HashSet<&'a str>,
    /// The steps whose change was made, even if they fail afterwards.
    effective: HashSet<&'a str>,
    /// The schema id and the version that each registration has returned.
    pub(crate) registered: HashMap<&'a str, (u32, Option<u32>)>,
    progress: &'a (dyn Fn(Event<'_>) + Send + Sync),
    /// The channel to the task that stores the run record, if the run is recorded.
    pub(crate) recorder: Option<mpsc::UnboundedSender<Progress>>,
    /// Why the run record could not be stored.
    pub(crate) not_recorded: Option<String>,
    /// Why the ownership records could not be stored.
    pub(crate) not_claimed: Option<String>,
}

impl<'a> Journal<'a> {
    pub(crate) fn new(steps: &'a [Step], progress: &'a (dyn Fn(Event<'_>) + Send + Sync)) -> Self {
        Self {
            steps,
            indexes: steps.iter().enumerate().map(|(index, step)| (step.id.as_str(), index)).collect(),
            outcomes: HashMap::new(),
            started: HashSet::new(),
            in_doubt: HashSet::new(),
            effective: HashSet::new(),
            registered: HashMap::new(),
            progress,
            recorder: None,
            not_recorded: None,
            not_claimed: None,
        }
    }

    pub(crate) fn emit(&self, event: Event<'_>) {
        (self.progress)(event);
    }

    /// Marks steps as started. The run record is written first, so that it lists every step that may have taken effect.
    pub(crate) async fn start(&mut self, steps: impl IntoIterator<Item = &'a Step>) {
        let steps: Vec<&Step> = steps.into_iter().filter(|&step| self.started.insert(step.id.as_str())).collect();
        if let Some(recorder) = &self.recorder
            && !steps.is_empty()
        {
            let indexes = steps.iter().filter_map(|step| self.indexes.get(step.id.as_str()).copied());
            let (written, acknowledgement) = oneshot::channel();
            drop(recorder.send(Progress::Sent { steps: indexes.collect(), written }));
            if acknowledgement.await.is_err() {
                // The lease is lost. The run cancels this future as soon as it notices.
                std::future::pending::<()>().await;
            }
        }
        for step in steps {
            self.emit(Event::Started { step: &step.id });
        }
    }

    pub(crate) fn finish(&mut self, step: &'a Step, outcome: Outcome) {
        let finished = self.outcomes.len() + 1;
        self.emit(Event::Finished { step: &step.id, outcome: &outcome, finished, total: self.steps.len() });
        if let Some((recorder, index)) = self.recorder.as_ref().zip(self.indexes.get(step.id.as_str())) {
            drop(recorder.send(Progress::Answered { step: *index, outcome: step.change.recorded(&outcome) }));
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

    pub(super) fn mark_in_doubt(&mut self, step: &'a Step) {
        self.in_doubt.insert(&step.id);
    }

    /// Records that the change of a step was made. The step can still fail, if the resource does not become ready.
    pub(super) fn mark_effective(&mut self, step: &'a Step) {
        self.effective.insert(&step.id);
    }

    /// Whether the change of a step is known to be made.
    pub(crate) fn has_taken_effect(&self, step: &Step) -> bool {
        self.is_done(step) || self.effective.contains(step.id.as_str())
    }

    pub(crate) fn is_in_doubt(&self, step: &Step) -> bool {
        self.in_doubt.contains(step.id.as_str())
    }

    /// Whether every step that has an outcome is done.
    pub(crate) fn all_succeeded(&self) -> bool {
        self.outcomes.values().all(Outcome::is_done)
    }

    pub(crate) fn is_done(&self, step: &Step) -> bool {
        self.outcomes.get(step.id.as_str()).is_some_and(Outcome::is_done)
    }

    /// Whether a step has no outcome yet.
    pub(crate) fn is_open(&self, step: &Step) -> bool {
        !self.outcomes.contains_key(step.id.as_str())
    }

    pub(crate) fn skip(&mut self, steps: impl IntoIterator<Item = &'a Step>, why: &str) {
        for step in steps {
            self.finish(step, Outcome::NotAttempted { why: why.to_owned() });
        }
    }

    /// Abandons the remaining steps, because the lease is lost.
    pub(crate) fn abandon(&mut self) {
        let open: Vec<&Step> = self.steps.iter().filter(|step| self.is_open(step)).collect();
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
    pub(crate) fn report(mut self) -> Report {
        let untouched = || Outcome::NotAttempted { why: "the step was never started".into() };
        let steps = self.steps.iter().map(|step| StepReport {
            step: step.id.clone(),
            outcome: self.outcomes.remove(step.id.as_str()).unwrap_or_else(untouched),
        });
        Report { steps: steps.collect(), not_claimed: self.not_claimed, not_recorded: self.not_recorded }
    }
}

impl Report {
    /// Whether every step is done.
    pub fn is_complete(&self) -> bool {
        self.steps.iter().all(|step| step.outcome.is_done())
    }

    /// How many steps are done.
    pub fn done(&self) -> usize {
        self.steps.iter().filter(|step| step.outcome.is_done()).count()
    }
}

impl From<ItemResponse> for Outcome {
    /// A resource that already exists counts as done.
    fn from(response: ItemResponse) -> Self {
        match response {
            ItemResponse::Done | ItemResponse::AlreadyExists => Self::Done { note: None },
            ItemResponse::Rejected { why, help } | ItemResponse::Unknown { why, help } => Self::Failed { why, help },
        }
    }
}
