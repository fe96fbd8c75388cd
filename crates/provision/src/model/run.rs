//! The identity of a run, and the outcome of its steps.

use std::fmt;
use std::hash::{BuildHasher as _, Hasher as _, RandomState};
use std::str::FromStr;

use serde::{Deserialize, Serialize};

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

/// The outcome of a step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "outcome", rename_all = "snake_case")]
pub enum Outcome {
    /// The step was executed, or its change was already in place.
    Done {
        /// Additional information, such as the id that a schema got.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        note: Option<String>,
    },
    /// The step was rejected, or its outcome is unknown.
    Failed {
        /// The reason.
        why: String,
        /// What to do, as an imperative sentence.
        help: String,
    },
    /// The step was not attempted.
    NotAttempted {
        /// The reason.
        why: String,
    },
}

impl Outcome {
    /// Whether the step is done.
    pub fn is_done(&self) -> bool {
        matches!(self, Self::Done { .. })
    }
}

impl RunId {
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

impl fmt::Display for RunId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl From<RunId> for String {
    fn from(id: RunId) -> Self {
        id.0.into()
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
        let undoes = self.undoes.as_ref().map_or_default(|run| format!(" {run}"));
        format!("{}{undoes}", self.purpose.as_str())
    }
}

impl fmt::Display for Invocation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "`{}` of `{}` by {}", self.again(), self.manifest, self.by)
    }
}
