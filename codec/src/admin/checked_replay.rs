//! The fields by which a replay reports its losses. Earlier releases ignore them.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{Operation, ReplayMessage, ReplayOutput, ReplayRequest};

/// A [`ReplayRequest`] with all its fields.
#[derive(Debug, Serialize, Deserialize)]
pub struct CheckedRequest {
    /// The fields that every release has.
    #[serde(flatten)]
    pub request: ReplayRequest,
    /// Whether the user confirms the reported losses, so that the swap must not cause others.
    #[serde(default)]
    pub confirms_losses: bool,
    /// Whether records that fail are skipped, regardless of `on_error`.
    #[serde(default)]
    pub skip_failed: bool,
    /// Limits the replay to some stores.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backfill: Option<BackfillRequest>,
}

/// The stores that a backfill rewrites.
#[derive(Debug, Serialize, Deserialize)]
pub struct BackfillRequest {
    /// Their changelogs, each with the fields to rewrite. No fields means the whole store.
    pub changelogs: BTreeMap<String, BTreeSet<String>>,
    /// The sources whose records also reach a store or a topic that is not rewritten.
    pub shared_sources: BTreeSet<String>,
}

impl Operation for CheckedRequest {
    const VARIABLE: &'static str = ReplayRequest::VARIABLE;
    type Output = ReplayOutput;
}

/// A [`ReplayMessage`] with the effects of a swap, which are known after the comparison.
#[derive(Debug, Serialize, Deserialize)]
pub struct CheckedMessage {
    /// The fields that every release has.
    #[serde(flatten)]
    pub message: ReplayMessage,
    /// The results that would be lost, repeated or wrong. They need a confirmation.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub losses: Vec<String>,
    /// The losses that the comparison can neither confirm nor rule out. They need no confirmation.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub risks: Vec<String>,
    /// The effects of the replaced rows on other processors.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub downstream: Vec<String>,
    /// Whether the stores of a backfill already have the definitions of this build. `None` if this is a full replay.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub is_deployed: Option<bool>,
}
