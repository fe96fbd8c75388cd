//! Reads configurations and modes.

use crate::core::config::Config;
use crate::core::error::ApiError;
use crate::core::mode::Mode;
use crate::core::names::Scope;
use crate::core::response::ModeResponse;
use crate::core::state::State;

/// The response for a scope that has no setting of its own.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Fallback {
    /// An error.
    #[default]
    None,
    /// The inherited setting (`defaultToGlobal=true`).
    Effective,
}

/// `GET /config` and `GET /config/{subject}`
pub(crate) fn config(state: &State, scope: &Scope, fallback: Fallback) -> Result<Config, ApiError> {
    if fallback == Fallback::Effective || *scope == Scope::Global {
        return Ok(Config::effective(state, scope));
    }
    let own = state.config(scope).cloned();
    own.ok_or_else(|| ApiError::NoSubjectCompatibility(scope.to_string()))
}

/// `GET /mode` and `GET /mode/{subject}`
pub(crate) fn mode(state: &State, scope: &Scope, fallback: Fallback) -> Result<ModeResponse, ApiError> {
    let mode = match fallback {
        Fallback::None if *scope != Scope::Global => {
            state.mode(scope).ok_or_else(|| ApiError::NoSubjectMode(scope.to_string()))?
        }
        _ => Mode::effective(state, scope),
    };
    Ok(ModeResponse { mode: Some(mode) })
}
