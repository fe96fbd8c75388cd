//! Runs exactly the steps of a plan.
//!
//! Steps of one kind go to Kafka together, in requests below the controller's limit; requests to the registry run side
//! by side up to [`Parallelism`]. A step that is refused does not stop the ones that do not need it, but nothing
//! is taken away after it. What happened
//! to each step is in the [`Report`]; planning and applying again finishes what is left.
//! This module decides nothing; see `plan`.
//!
//! * `run`: which steps come after which; `journal`: what came of them; `batch`: how many go together.
//! * `recorder`: lets the cluster remember the run; `lease`: keeps others from changing it meanwhile.
//! * `topics`, `partitions`, `configs`, `access`, `users`, `quotas`: what the controller of the cluster carries out; `replicas`:
//!   what takes longer; `throttle`: how fast that may be.
//! * `recheck`: stops a step that puts more at stake than was reviewed; `preexisting`: what others have created meanwhile.
//! * `subjects`, `schemas`, `settings`: what the registry does.
//! * `renames`: what is copied to a new name.
//! * `removal`: what is deleted; `claims`: what the cluster remembers of all this.

use serde::{Deserialize, Serialize};

use crate::cluster::Answer;
use crate::connection::Connection;
use crate::error::Error;
use crate::plan::Plan;
use crate::runs::{Errand, Outcome, RunId};

mod run;
mod journal;
mod recorder;
mod lease;
mod batch;
mod validation;
mod recheck;
mod preexisting;
mod topics;
mod partitions;
mod configs;
mod replicas;
mod throttle;
mod access;
mod users;
mod quotas;
mod renames;
mod removal;
mod claims;
mod subjects;
mod schemas;
mod settings;

#[cfg(test)]
mod tests;

use run::Manner;
pub use validation::validate;

/// How many requests to the registry are under way at once. Default: 8. Range: 1 to 64.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Parallelism(usize);

/// Something that happens while a plan runs, for progress.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Event<'a> {
    /// A step has been sent.
    Started {
        /// Its [`id`](crate::plan::Step::id).
        step: &'a str,
    },
    /// A step has an outcome.
    Finished {
        /// Its [`id`](crate::plan::Step::id).
        step: &'a str,
        /// What came of it.
        outcome: &'a Outcome,
        /// How many steps have an outcome now.
        finished: usize,
        /// How many steps the plan has.
        total: usize,
    },
    /// Another run may be changing the cluster. This one goes on if nothing more is heard of it.
    Queued {
        /// Its name.
        run: &'a RunId,
        /// On whose behalf, and what for.
        errand: &'a Errand,
    },
    /// Replicas are being copied to other brokers.
    Copying {
        /// The [`id`](crate::plan::Step::id) of the step.
        step: &'a str,
        /// How many bytes of copies there are.
        copied: u64,
        /// How many there will be.
        bytes: u64,
    },
    /// Records are being copied to the new name of a topic.
    CopyingRecords {
        /// The [`id`](crate::plan::Step::id) of the step.
        step: &'a str,
        /// How many have been copied, about.
        copied: u64,
        /// How many will be.
        records: u64,
    },
    /// Created topics exist, but not every broker knows all their leaders yet.
    Waiting {
        /// How many topics are not usable yet.
        topics: usize,
    },
}

/// What happened to every step of a plan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    /// The steps in the order of the plan.
    pub steps: Vec<StepReport>,
    /// Why the cluster does not remember that this manifest has made what is new, if that is so: a phrase.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub not_claimed: Option<String>,
    /// Why the cluster does not remember this run, if it should: a phrase.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub not_recorded: Option<String>,
}

/// What happened to a step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepReport {
    /// Its [`id`](crate::plan::Step::id).
    pub step: String,
    /// What came of it.
    #[serde(flatten)]
    pub outcome: Outcome,
}

/// Runs the plan's steps and says what came of each.
///
/// Returns after created topics can be used through every broker, so that a service that starts next finds them.
/// `progress` is called on the calling task and must not block.
///
/// # Errors
///
/// If the plan is blocked or was made for another cluster or registry, or if no broker answers: then nothing was done.
/// Everything that happens later is in the report.
pub async fn apply(
    connection: &Connection,
    plan: &Plan,
    parallelism: Parallelism,
    progress: impl Fn(Event<'_>) + Send + Sync,
) -> Result<Report, Error> {
    run::run(connection, plan, Manner { parallelism, errand: None }, &progress).await
}

/// The same as a run that the cluster remembers: the only one that changes it meanwhile, and one that can be undone.
///
/// A principal that may not write that down changes the cluster all the same; the report says so.
///
/// # Errors
///
/// As [`apply`], and if another run is changing the cluster or has changed it since the plan was made.
pub async fn apply_as(
    errand: &Errand,
    connection: &Connection,
    plan: &Plan,
    parallelism: Parallelism,
    progress: impl Fn(Event<'_>) + Send + Sync,
) -> Result<Report, Error> {
    run::run(connection, plan, Manner { parallelism, errand: Some(errand) }, &progress).await
}

impl From<Answer> for Outcome {
    /// What is there already is as good as done.
    fn from(answer: Answer) -> Self {
        match answer {
            Answer::Done | Answer::Exists => Self::Done { note: None },
            Answer::Refused { why, help } | Answer::Lost { why, help } => Self::Failed { why, help },
        }
    }
}

impl Parallelism {
    /// This many requests at once, brought into the range.
    pub fn new(requests: usize) -> Self {
        Self(requests.clamp(1, 64))
    }

    pub(crate) fn get(self) -> usize {
        self.0
    }
}

impl Default for Parallelism {
    fn default() -> Self {
        Self(8)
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
