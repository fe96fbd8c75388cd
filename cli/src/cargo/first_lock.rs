//! Gives a project without `Cargo.lock` the versions of third-party crates with which this release was tested.
//!
//! All new projects then use the same versions, and can [reuse](super::dependency_cache) each other's builds.

use std::path::Path;

use worktree::Files;

const CARGO_LOCK: &str = "Cargo.lock";

/// Cargo removes the packages that the project does not use, and adds those that are missing.
const TESTED_VERSIONS: &str = include_str!("../../../Cargo.lock");

/// A lock file that was written for a build. Dropping this removes the file, unless Cargo has adapted it.
#[derive(Debug)]
pub(super) struct FirstLock<'a>(Files<'a>);

impl<'a> FirstLock<'a> {
    /// Returns `None` if the workspace in `root` has a lock file, or if none can be written, which Cargo then reports.
    pub(super) fn write(root: &'a Path) -> Option<Self> {
        if root.join(CARGO_LOCK).exists() {
            return None;
        }
        let files = Files::of(root);
        files.replace(CARGO_LOCK, TESTED_VERSIONS).ok().map(|()| Self(files))
    }
}

impl Drop for FirstLock<'_> {
    fn drop(&mut self) {
        if self.0.read_text(CARGO_LOCK).is_ok_and(|text| text == TESTED_VERSIONS) {
            drop(self.0.remove_file(CARGO_LOCK));
        }
    }
}
