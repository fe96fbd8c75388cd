//! Chooses the compiler settings of a test run. A variable that the user has set overrides them.
//!
//! Incremental compilation makes a first build slower and doubles its disk space, which pays off only if edits follow.
//! But Cargo compiles the workspace again when the setting changes. So it is off until the first `test quick` or
//! `test only` in a target directory, and on from then.

use std::path::{Path, PathBuf};

use crate::shell;

/// Makes rustc's allocator, jemalloc, ask for huge pages and keep them. That saves about 8 % of its CPU time.
const HUGE_PAGES: &str = "thp:always,metadata_thp:always,dirty_decay_ms:-1,narenas:2";

/// Notes that this target directory is used for editing.
pub(super) fn enable_incremental() -> Result<(), String> {
    shell::write(&marker(), "")
}

/// Sets the variables for every program that this run starts.
pub(super) fn configure() {
    shell::set_default("CARGO_INCREMENTAL", if marker().exists() { "1" } else { "0" });
    let policy = shell::read(Path::new("/sys/kernel/mm/transparent_hugepage/enabled"));
    if cfg!(target_arch = "x86_64") && policy.is_ok_and(|policy| policy.contains("[madvise]")) {
        shell::set_default("MALLOC_CONF", HUGE_PAGES);
    }
}

fn marker() -> PathBuf {
    shell::target().join("incremental-tests")
}
