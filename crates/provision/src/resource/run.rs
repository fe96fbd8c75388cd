//! A recorded run, with its steps and their outcomes.
//!
//! Run records contain no secrets, because plans contain none.

use serde::{Deserialize, Serialize};

use super::change::Change;
use super::ownership::Claim;
use crate::model::run::{Invocation, Outcome, RunId};

/// A recorded run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Run {
    /// The run id.
    pub id: RunId,
    /// The manifest, user and purpose of the run.
    #[serde(flatten)]
    pub errand: Invocation,
    /// The start time, in epoch milliseconds.
    pub began: i64,
    /// The end time, in epoch milliseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ended: Option<i64>,
    /// Its state.
    pub state: RunState,
    /// The next run, if this run was interrupted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub followed_by: Option<RunId>,
    /// The base URL of the registry that it has changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub registry: Option<String>,
    /// Its steps, in the order of the plan.
    pub steps: Vec<RunStep>,
}

/// The state of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RunState {
    /// The run is in progress.
    UnderWay,
    /// The run stopped before it finished.
    Interrupted,
    /// The run finished, whether or not its steps succeeded.
    Ended,
}

/// A step of a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunStep {
    /// Its [`id`](crate::plan::Step::id).
    pub id: String,
    /// Why the step was needed.
    pub reason: String,
    /// The change, with the state before and after it.
    #[serde(flatten)]
    pub change: Change,
    /// The previous owner of the resource, if the step changes its ownership record.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owner: Option<Owner>,
    /// Its status.
    #[serde(flatten)]
    pub fate: Fate,
}

/// The owner of a resource.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[expect(clippy::large_enum_variant, reason = "nearly every resource has an owner")]
pub enum Owner {
    /// No manifest owns the resource.
    Nobody,
    /// A manifest owns the resource.
    Manifest(Claim),
}

/// The status of a recorded step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "fate", rename_all = "snake_case")]
pub enum Fate {
    /// It has not been sent.
    Planned,
    /// It has been sent, and its outcome is unknown.
    Sent,
    /// It has an outcome.
    Answered {
        /// The outcome.
        #[serde(flatten)]
        outcome: Outcome,
    },
}

impl Run {
    /// How many of its steps are known to be done.
    pub fn done(&self) -> usize {
        let is_done = |step: &&RunStep| matches!(&step.fate, Fate::Answered { outcome } if outcome.is_done());
        self.steps.iter().filter(is_done).count()
    }
}

impl RunStep {
    /// Whether the step may have taken effect: it was sent, and not skipped.
    pub(crate) fn may_have_changed(&self) -> bool {
        // Ownership changes are never marked as sent. They are always compared with the current records.
        !matches!(&self.fate, Fate::Answered { outcome: Outcome::NotAttempted { .. } })
            && (self.fate != Fate::Planned || self.change.is_ownership_only())
    }
}
