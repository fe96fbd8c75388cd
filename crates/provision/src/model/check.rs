//! The result of one check of `doctor`.

use serde::Serialize;

use super::error::Error;

/// The result of one check.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Check {
    /// What was checked, such as `brokers`.
    pub name: &'static str,
    /// The outcome.
    pub status: CheckStatus,
    /// What was found.
    pub detail: String,
    /// What to do, unless the status is [`CheckStatus::Ok`]. It may have several lines.
    pub fix: Option<String>,
}

/// The outcome of a check.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum CheckStatus {
    /// No problem was found.
    Ok,
    /// Some commands may fail, or the check could not be made.
    Warning,
    /// The environment cannot be used.
    Error,
}

impl Check {
    /// A check that found no problem.
    pub fn ok(name: &'static str, detail: impl Into<String>) -> Self {
        Self { name, status: CheckStatus::Ok, detail: detail.into(), fix: None }
    }

    /// A check with the status [`CheckStatus::Warning`].
    pub fn warning(name: &'static str, detail: impl Into<String>, fix: impl Into<String>) -> Self {
        Self { name, status: CheckStatus::Warning, detail: detail.into(), fix: Some(fix.into()) }
    }

    /// A check with the status [`CheckStatus::Error`].
    pub fn error(name: &'static str, detail: impl Into<String>, fix: impl Into<String>) -> Self {
        Self { status: CheckStatus::Error, ..Self::warning(name, detail, fix) }
    }

    pub(crate) fn failed(name: &'static str, error: &Error) -> Self {
        match error {
            Error::Certificates { source, .. } => Self::error(name, format!("{error}: {source}"), error.help()),
            _ => Self::error(name, error.to_string(), error.help()),
        }
    }
}
