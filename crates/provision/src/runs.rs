//! The run history that a cluster stores.
//!
//! Each `apply` and `destroy` is a run. A step is recorded before it is sent and after its response, so that a killed
//! run can be detected by the next plan, finished by the next `apply`, or undone. Run records contain no secrets,
//! because plans contain none.
//!
//! * `outcome`: the outcome of a step.
//! * `stored`: the record format.
//! * `lease`: which run may change the cluster; `process`: whether the holder of a lease is alive.

use std::fmt;
use std::hash::{BuildHasher as _, Hasher as _, RandomState};
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::claims::Claim;
use crate::cluster::Cluster;
use crate::connection::Connection;
use crate::error::Error;
use crate::plan::Change;

mod outcome;
pub(crate) mod stored;
pub(crate) mod lease;
mod process;

pub use outcome::Outcome;

#[cfg(test)]
mod tests;

/// A run id: 8 characters from `[0-9a-f]`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct RunId(Box<str>);

/// The purpose of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Purpose {
    /// Applies the manifest.
    Apply,
    /// Deletes the resources that the manifest owns.
    Destroy,
    /// Takes ownership of resources.
    Adopt,
    /// Releases the ownership of resources.
    Release,
    /// Reverts another run.
    Undo,
}

/// The manifest, user and purpose of a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Invocation {
    /// The name of the topology.
    pub manifest: String,
    /// The purpose.
    pub purpose: Purpose,
    /// The run that is undone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undoes: Option<RunId>,
    /// The user who started the run, such as `ana@laptop`.
    pub by: String,
}

#[doc(hidden)]
pub use Invocation as Errand;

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

/// The run history of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Runs {
    /// The runs, the newest first.
    pub runs: Vec<Run>,
    /// The runs that this version cannot read.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unreadable: Vec<Unreadable>,
}

/// A run that this version cannot read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Unreadable {
    /// The run id.
    pub id: RunId,
    /// The reason.
    pub why: String,
    /// What to do, as an imperative sentence.
    pub help: String,
}

/// Reads the run history of a cluster.
///
/// # Errors
///
/// If the cluster cannot be reached, or refuses to return the history.
pub async fn runs(connection: &Connection) -> Result<Runs, Error> {
    Ok(Cluster::connect(connection).await?.run_log().await?.runs())
}

impl Runs {
    /// Finds the run whose id starts with `name`.
    ///
    /// # Errors
    ///
    /// If no run or several runs match, or this version cannot read the run.
    pub fn find(&self, name: &str) -> Result<&Run, Error> {
        let found: Vec<&Run> = self.runs.iter().filter(|run| run.id.as_str().starts_with(name)).collect();
        let unreadable: Vec<&Unreadable> =
            self.unreadable.iter().filter(|run| run.id.as_str().starts_with(name)).collect();
        match (found.as_slice(), unreadable.as_slice()) {
            ([run], []) => Ok(run),
            ([], [Unreadable { id, why, help }]) => {
                Err(Error::UnreadableRun { run: id.clone(), why: why.clone(), help: help.clone() })
            }
            (found, unreadable) => {
                Err(Error::NoSuchRun { name: name.to_owned(), count: found.len() + unreadable.len() })
            }
        }
    }
}

impl Run {
    /// How many of its steps are known to be done.
    pub fn done(&self) -> usize {
        let is_done = |step: &&RunStep| matches!(&step.fate, Fate::Answered { outcome } if outcome.is_done());
        self.steps.iter().filter(is_done).count()
    }
}

impl RunId {
    /// Generates a random run id.
    pub(crate) fn random() -> Self {
        // Each `RandomState` has its own keys, seeded by the operating system.
        let number = RandomState::new().build_hasher().finish();
        Self(format!("{:08x}", number >> 32).into())
    }

    /// The id as a string.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl FromStr for RunId {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let is_name = text.len() == 8 && text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'));
        if is_name { Ok(Self(text.into())) } else { Err("a run id has 8 characters, 0 to 9 and a to f") }
    }
}

impl TryFrom<String> for RunId {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        text.parse()
    }
}

impl From<RunId> for String {
    fn from(id: RunId) -> Self {
        id.0.into()
    }
}

impl fmt::Display for RunId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl Purpose {
    /// The name of the corresponding command.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Apply => "apply",
            Self::Destroy => "destroy",
            Self::Adopt => "adopt",
            Self::Release => "release",
            Self::Undo => "undo",
        }
    }
}

impl Invocation {
    /// The command that repeats this run, without the leading `topology`.
    pub fn again(&self) -> String {
        let undoes = self.undoes.as_ref().map(|run| format!(" {run}")).unwrap_or_default();
        format!("{}{undoes}", self.purpose.as_str())
    }
}

impl fmt::Display for Invocation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "`{}` of `{}` by {}", self.again(), self.manifest, self.by)
    }
}
