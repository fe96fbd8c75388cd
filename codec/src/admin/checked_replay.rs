//! The fields by which a replay reports its losses. Earlier releases ignore them.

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
    /// The effects of the replaced rows on other processors.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub downstream: Vec<String>,
}
