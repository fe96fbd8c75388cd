//! The risks of a step, and the records that it can delete.

use serde::{Deserialize, Serialize};

/// Something that can go wrong because of a step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Risk {
    pub(crate) kind: RiskKind,
    /// The sentences that the plan shows; empty if another risk of the step covers this one.
    pub(crate) text: String,
}

impl Risk {
    pub(crate) fn data_loss(cause: String, scope: Scope, text: impl Into<String>) -> Self {
        Self { kind: RiskKind::DataLoss { cause, scope }, text: text.into() }
    }

    pub(crate) fn lockout(cause: String, text: impl Into<String>) -> Self {
        Self { kind: RiskKind::Lockout { cause }, text: text.into() }
    }

    pub(crate) fn disruption(text: impl Into<String>) -> Self {
        Self { kind: RiskKind::Disruption, text: text.into() }
    }
}

/// The kind of damage. A `cause` identifies the risk, so it contains no figure that changes with traffic.
///
/// Saved plans store causes and `apply` compares them as strings, so a released cause must never be reworded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum RiskKind {
    /// Records or committed offsets can be deleted.
    DataLoss { cause: String, scope: Scope },
    /// The cluster can refuse a client that it serves now.
    Lockout { cause: String },
    /// Anything else. It is shown, and never stops a step.
    Disruption,
}

/// Which records of a topic a step can delete, from the narrowest to the widest.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Scope {
    /// No records that offsets can count.
    #[default]
    Unmeasured,
    /// The records that are older than this many milliseconds.
    OlderThan(i64),
    /// Any record, depending on sizes or keys.
    Any,
    /// All records.
    Topic,
}

/// The records in the [`Scope`] of a step at one moment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Measurement {
    /// The time at which record ages are taken, in epoch milliseconds.
    pub(crate) at: i64,
    pub(crate) records: u64,
    /// The sum of the end offsets, which reveals writes even while retention keeps the record count constant.
    pub(crate) written: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) topic_id: Option<String>,
}
