//! What only the other crates of this workspace use. It may change in any release.

pub mod open_files;

use std::path::PathBuf;

/// The user's cache directory: `XDG_CACHE_HOME` if it is an absolute path, or else `~/.cache`.
pub fn user_cache() -> Option<PathBuf> {
    let configured = std::env::var_os("XDG_CACHE_HOME").map(PathBuf::from).filter(|path| path.is_absolute());
    configured.or_else(|| Some(std::env::home_dir()?.join(".cache")))
}
