//! Decides whether a test run compiles incrementally.
//!
//! Incremental compilation makes a first build slower and doubles its disk space, which pays off only if edits follow.
//! But Cargo compiles the workspace again when the setting changes. So it is off until the first `test quick` or
//! `test only` in a target directory, and on from then. `CARGO_INCREMENTAL` overrides both.

use std::path::PathBuf;

use crate::shell;

/// Notes that this target directory is used for editing.
pub(super) fn enable() -> Result<(), String> {
    shell::write(&marker(), "")
}

/// Turns incremental compilation off for every program that this run starts, unless it has been enabled.
pub(super) fn disable_unless_editing() {
    if !marker().exists() {
        shell::set_default("CARGO_INCREMENTAL", "0");
    }
}

fn marker() -> PathBuf {
    shell::target().join("incremental-tests")
}
