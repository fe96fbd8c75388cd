//! The Git revision of a run, and how it relates to the one that was applied last.
//!
//! This crate never runs Git. The caller compares the commits, and stores the result in the target of the plan.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::error::Error;

/// The number of digits with which messages name a commit.
const SHORT_LENGTH: usize = 10;

/// The full hash of a commit. It is read from the cluster and passed to Git, so it can be nothing else.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct CommitId(String);

/// The checkout from which a manifest is applied.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Revision {
    /// Its `HEAD`.
    pub commit: CommitId,
    /// Whether the project has uncommitted edits.
    #[serde(default)]
    pub modified: bool,
}

/// How a checkout relates to the last applied commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Relation {
    /// It has all changes of that commit, or no commit has been applied.
    Contains,
    /// It is an ancestor of that commit.
    Ancestor,
    /// Each has commits that the other lacks.
    Diverged,
    /// The clone is complete, and lacks that commit.
    Missing,
    /// The clone has too little history to tell.
    Shallow,
    /// The manifest is not in a commit, or Git cannot be run.
    Unversioned,
}

/// The comparison of a checkout with the last applied commit of its manifest and environment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ancestry {
    /// The last applied commit.
    pub last: Option<CommitId>,
    /// How the checkout relates to it.
    pub relation: Relation,
    /// Why the plan may revert changes of that commit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub risk: Option<String>,
    /// Whether the user has accepted the risk.
    #[serde(skip)]
    pub is_superseded: bool,
}

impl Ancestry {
    /// The comparison, with the risk that follows from it.
    pub fn new(last: Option<CommitId>, relation: Relation) -> Self {
        let risk = last.as_ref().and_then(|last| relation.risk(last));
        Self { last, relation, risk, is_superseded: false }
    }

    /// Fails if there is a risk that the user has not accepted.
    pub fn require_current(&self) -> Result<(), Error> {
        self.refuse_risk(true)
    }

    pub(crate) fn refuse_risk(&self, is_strict: bool) -> Result<(), Error> {
        let (Some(risk), Some(last), false) = (&self.risk, &self.last, self.is_superseded) else { return Ok(()) };
        let remedy = match self.relation {
            Relation::Ancestor | Relation::Contains => "apply the newest commit",
            Relation::Diverged => "merge that commit",
            Relation::Missing => "run `git pull`, unless that commit was squashed, rebased or never pushed",
            Relation::Shallow => "run `git fetch --unshallow`, or check out with `fetch-depth: 0`",
            Relation::Unversioned => "apply from a checkout in which `git status` works",
        };
        let help = format!("{remedy}; to replace the applied commit deliberately, add `--supersede {last}`");
        Err(Error::Revision { risk: risk.clone(), help, is_strict })
    }
}

impl Relation {
    fn risk(self, last: &CommitId) -> Option<String> {
        let applied = format!("commit {last}, which was applied last");
        let finding = match self {
            Self::Contains => return None,
            Self::Ancestor => format!("This checkout is an ancestor of the newer {applied}"),
            Self::Diverged => format!("This checkout has diverged from {applied}"),
            Self::Missing => format!("This clone lacks {applied}: that is a newer commit, or from another history"),
            Self::Shallow => format!("This clone is shallow, so it cannot be compared with {applied}"),
            Self::Unversioned => format!("Git has no commit of this manifest to compare with {applied}"),
        };
        Some(format!("{finding}. Applying can revert the changes of that commit."))
    }
}

impl CommitId {
    /// All digits of the hash.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl TryFrom<String> for CommitId {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let is_hash = matches!(text.len(), 40 | 64) && text.bytes().all(|byte| byte.is_ascii_hexdigit());
        if is_hash { Ok(Self(text)) } else { Err("a commit hash has 40 or 64 hexadecimal digits") }
    }
}

impl fmt::Display for CommitId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0[..SHORT_LENGTH])
    }
}

impl fmt::Display for Revision {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.commit, if self.modified { "-dirty" } else { "" })
    }
}
