//! Builds the services of a fixture.

use std::fs;
use std::path::{Path, PathBuf};

use topology_tests::{binary, project};

/// Builds the project in `folder`, copies these executables into it, and returns it.
///
/// The next build of a project with the same package names replaces or deletes the executables in the target directory.
pub(crate) fn build(folder: PathBuf, services: &[&str]) -> PathBuf {
    let (target, _lock) = (binary::target(), project::build_lock());
    binary::run_with(&folder, &["build"], &[("CARGO_TARGET_DIR", &target)]).expect_code(0);
    for service in services {
        fs::copy(Path::new(&target).join("debug").join(service), folder.join(service)).expect("it was built");
    }
    folder
}
