//! Modes, which control the writes that a scope accepts.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::core::error::{ApiError, truncated};
use crate::core::names::Scope;
use crate::core::state::State;

/// A mode, with the same names as in Confluent's registry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Mode {
    /// The registry assigns the ids of new schemas.
    #[serde(rename = "READWRITE")]
    ReadWrite,
    /// Writes are rejected.
    #[serde(rename = "READONLY")]
    ReadOnly,
    /// Writes are rejected in all scopes, regardless of their own modes. Deprecated by Confluent.
    #[serde(rename = "READONLY_OVERRIDE")]
    ReadOnlyOverride,
    /// Requests supply the ids of schemas, and compatibility is not checked.
    #[serde(rename = "IMPORT")]
    Import,
    /// Like `IMPORT`, but for all subjects. Used while this registry mirrors another registry.
    #[serde(rename = "FORWARD")]
    Forward,
}

impl Mode {
    pub(crate) const fn as_str(self) -> &'static str {
        match self {
            Self::ReadWrite => "READWRITE",
            Self::ReadOnly => "READONLY",
            Self::ReadOnlyOverride => "READONLY_OVERRIDE",
            Self::Import => "IMPORT",
            Self::Forward => "FORWARD",
        }
    }

    pub(crate) fn is_read_only(self) -> bool {
        matches!(self, Self::ReadOnly | Self::ReadOnlyOverride)
    }

    /// Whether schemas are stored unchanged, with the ids from the request.
    pub(crate) fn is_import(self) -> bool {
        matches!(self, Self::Import | Self::Forward)
    }

    /// The mode in effect for a scope: a global override, or else the scope's own or inherited mode.
    pub(crate) fn effective(state: &State, scope: &Scope) -> Self {
        let overriding = [Scope::Context(crate::core::names::Context::global()), Scope::Global];
        let is_override = |mode: &Self| matches!(mode, Self::ReadOnlyOverride | Self::Forward);
        if let Some(mode) = overriding.iter().filter_map(|scope| state.mode(scope)).find(is_override) {
            return mode;
        }
        let mut scopes = std::iter::successors(Some(scope.clone()), Scope::parent);
        scopes.find_map(|scope| state.mode(&scope)).unwrap_or(Self::ReadWrite)
    }
}

impl FromStr for Mode {
    type Err = ApiError;

    fn from_str(text: &str) -> Result<Self, ApiError> {
        let all = [Self::ReadWrite, Self::ReadOnly, Self::ReadOnlyOverride, Self::Import, Self::Forward];
        let found = all.into_iter().find(|mode| mode.as_str().eq_ignore_ascii_case(text));
        found.ok_or_else(|| ApiError::InvalidMode(truncated(text)))
    }
}

impl fmt::Display for Mode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}
