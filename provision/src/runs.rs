//! What has been done to a cluster, as the cluster itself remembers it.
//!
//! Each `apply` and `destroy` is a run. A step of it is written down before it is sent and after it was answered, so that a run
//! that was killed is found by the next plan, finished by the next `apply`, or undone.
//! Nothing here is a secret: a run has the changes of its plan, and plans have none.
//!
//! * `outcome`: what came of a step.
//! * `stored`: the records that a run consists of.
//! * `lease`: which run may change the cluster now; `process`: whether the one that had that still lives.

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

/// The name of a run: 8 characters from `[0-9a-f]`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct RunId(Box<str>);

/// What a run is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Purpose {
    /// Makes the cluster as the manifest has it.
    Apply,
    /// Deletes what the manifest has made.
    Destroy,
    /// Makes things the manifest's own.
    Adopt,
    /// Makes what the manifest has made nobody's.
    Release,
    /// Returns what another run has changed.
    Undo,
}

/// On whose behalf a plan is carried out, and what for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Errand {
    /// The name of the topology.
    pub manifest: String,
    /// What for.
    pub purpose: Purpose,
    /// The run that is undone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undoes: Option<RunId>,
    /// Who does it, such as `ana@laptop`.
    pub by: String,
}

/// A run as the cluster remembers it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Run {
    /// Its name.
    pub id: RunId,
    /// On whose behalf, and what for.
    #[serde(flatten)]
    pub errand: Errand,
    /// When it began, in milliseconds since 1970.
    pub began: i64,
    /// When it ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ended: Option<i64>,
    /// How it is.
    pub state: RunState,
    /// The run that came after it, where it was interrupted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub followed_by: Option<RunId>,
    /// The base URL of the registry that it has changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub registry: Option<String>,
    /// Its steps, in the order of the plan.
    pub steps: Vec<RunStep>,
}

/// How a run is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RunState {
    /// It goes on.
    UnderWay,
    /// It has stopped before its end.
    Interrupted,
    /// It has come to its end, whatever became of its steps.
    Ended,
}

/// A step of a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunStep {
    /// Its [`id`](crate::plan::Step::id).
    pub id: String,
    /// Why it was needed: a phrase.
    pub reason: String,
    /// What it does, with the state before and after it.
    #[serde(flatten)]
    pub change: Change,
    /// Whose the thing was before, if the step changes what the cluster remembers of that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owner: Option<Owner>,
    /// What has become of it.
    #[serde(flatten)]
    pub fate: Fate,
}

/// Whose something is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Owner {
    /// No manifest has made it.
    Nobody,
    /// A manifest has.
    Manifest(Claim),
}

/// What has become of a step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "fate", rename_all = "snake_case")]
pub enum Fate {
    /// It has not been sent.
    Planned,
    /// It has been sent, and nobody knows what came of it.
    Sent,
    /// It has an outcome.
    Answered {
        /// Which.
        #[serde(flatten)]
        outcome: Outcome,
    },
}

/// All runs that a cluster remembers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Runs {
    /// The runs, the newest first.
    pub runs: Vec<Run>,
    /// Those that this version cannot read.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unreadable: Vec<Unreadable>,
}

/// A run that this version cannot read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Unreadable {
    /// Its name.
    pub id: RunId,
    /// Why: a phrase.
    pub why: String,
    /// What to do: an imperative sentence.
    pub help: String,
}

/// What the cluster remembers of runs.
///
/// # Errors
///
/// If it cannot be reached, or does not tell.
pub async fn runs(connection: &Connection) -> Result<Runs, Error> {
    Ok(Cluster::connect(connection).await?.book().await?.runs())
}

impl Runs {
    /// The run whose name begins like this.
    ///
    /// # Errors
    ///
    /// If there is none, more than one, or one that this version cannot read.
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
    /// A name that no other run has.
    pub(crate) fn random() -> Self {
        // Each state has keys of its own, from the system's source of chance.
        let number = RandomState::new().build_hasher().finish();
        Self(format!("{:08x}", number >> 32).into())
    }

    /// The name as text.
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
    /// The command that is for this.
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

impl Errand {
    /// The command that does the same again, without `topology`.
    pub fn again(&self) -> String {
        let undoes = self.undoes.as_ref().map(|run| format!(" {run}")).unwrap_or_default();
        format!("{}{undoes}", self.purpose.as_str())
    }
}

impl fmt::Display for Errand {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "`{}` of `{}` by {}", self.again(), self.manifest, self.by)
    }
}
