//! Locates the state that belongs to the user and not to a project.

use std::path::PathBuf;

/// `topology` in `$XDG_STATE_HOME` or in `~/.local/state`; `None` if the user has no home directory.
pub(crate) fn directory() -> Option<PathBuf> {
    let state = std::env::var_os("XDG_STATE_HOME").map(PathBuf::from).filter(|path| path.is_absolute());
    Some(state.or_else(|| Some(std::env::home_dir()?.join(".local/state")))?.join("topology"))
}
