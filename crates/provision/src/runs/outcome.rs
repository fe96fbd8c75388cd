//! The outcome of a step.

use serde::{Deserialize, Serialize};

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
