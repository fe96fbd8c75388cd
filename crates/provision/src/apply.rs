//! Executes exactly the steps of a plan.
//!
//! Steps of one kind are sent to Kafka in batches below the controller's limit. Registry requests run concurrently, up
//! to [`Parallelism`]. A failed step does not stop independent steps, but nothing is deleted after a failure. The
//! [`Report`] has the outcome of each step; planning and applying again completes the rest. This module makes no
//! decisions; see `plan`.
//!
//! * `run`: the order of steps; `journal`: their outcomes; `batch`: request sizes.
//! * `recorder`: stores the run record; `lease`: excludes concurrent runs; `queue`: plans again after other runs.
//! * `topics`, `partitions`, `configs`, `access`, `users`, `quotas`: controller requests; `replicas`: reassignments;
//!   `throttle`: replication throttles.
//! * `recheck`: stops a step whose risk has grown since the review; `preexisting`: resources that other clients have
//!   created since the plan.
//! * `subjects`, `schemas`, `settings`: registry requests.
//! * `renames`: copies records to a renamed topic.
//! * `removal`: deletions; `claims`: ownership records.

use serde::{Deserialize, Serialize};

use crate::cluster::ItemResponse;
use crate::connection::Connection;
use crate::error::Error;
use crate::plan::Plan;
use crate::runs::{Invocation, Outcome, RunId};

mod run;
mod journal;
mod recorder;
mod lease;
mod queue;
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

use run::Options;
pub use validation::validate;

const NO_REPLAN: Option<std::future::Pending<Result<Plan, Error>>> = None;

/// The maximum number of registry requests in flight. Default: 8. Range: 1 to 64.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Parallelism(usize);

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

/// Executes the steps of a plan and reports their outcomes.
///
/// Returns once created topics are usable through every broker, so that a service that starts next finds them.
/// `progress` is called on the calling task and must not block.
///
/// # Errors
///
/// If the plan is blocked or was created for another cluster or registry, or if no broker responds. Nothing was changed
/// in these cases. Later failures are in the report.
pub async fn apply(
    connection: &Connection,
    plan: &Plan,
    parallelism: Parallelism,
    progress: impl Fn(Event<'_>) + Send + Sync,
) -> Result<Report, Error> {
    run::run(connection, plan, (Options { parallelism, invocation: None }, NO_REPLAN), &progress).await
}

/// Like [`apply`], but as a recorded run, which excludes concurrent runs and can be undone.
///
/// If the principal may not write the run record, the plan is still applied, and the report states this.
///
/// # Errors
///
/// As for [`apply`], and if another run is changing the cluster or has changed it since the plan was created.
pub async fn apply_as(
    invocation: &Invocation,
    connection: &Connection,
    plan: &Plan,
    parallelism: Parallelism,
    progress: impl Fn(Event<'_>) + Send + Sync,
) -> Result<Report, Error> {
    run::run(connection, plan, (Options { parallelism, invocation: Some(invocation) }, NO_REPLAN), &progress).await
}

/// Like [`apply_as`], but runs of other manifests do not make it fail.
///
/// It queues behind them. `replan` must compute the plan in the same way as `plan` was computed; it is awaited under the
/// lease if the last run was another manifest's. The report omits steps that are no longer needed.
///
/// # Errors
///
/// As for [`apply`], if another run of this manifest is in progress or has run since the plan was created, and if the new
/// plan has a problem or a step that `plan` does not have.
pub async fn apply_in_turn(
    invocation: &Invocation,
    connection: &Connection,
    (plan, replan): (&Plan, impl Future<Output = Result<Plan, Error>>),
    parallelism: Parallelism,
    progress: impl Fn(Event<'_>) + Send + Sync,
) -> Result<Report, Error> {
    run::run(connection, plan, (Options { parallelism, invocation: Some(invocation) }, Some(replan)), &progress).await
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

impl Parallelism {
    /// Clamps `requests` to the allowed range.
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
