//! Builds the services of a fixture.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use topology_tests::binary::{self, Outcome};
use topology_tests::project;

/// Builds the project in `folder`, copies these executables into it, and returns it.
///
/// The next build of a project with the same package names replaces or deletes the executables in the target directory.
pub(crate) fn build(folder: PathBuf, services: &[&str]) -> PathBuf {
    let _lock = project::build_lock();
    run(&folder, &["build"]).expect_code(0);
    for service in services {
        fs::copy(artifacts().join("debug").join(service), folder.join(service)).expect("the executable was built");
    }
    folder
}

/// Runs a command that may build the project in `folder`.
pub(crate) fn run(folder: &Path, arguments: &[&str]) -> Outcome {
    let (artifacts, shared) = (artifacts().display().to_string(), binary::target());
    let python = project::virtual_environment().display().to_string();
    let variables = [
        ("CARGO_TARGET_DIR", artifacts.as_str()),
        ("CARGO_BUILD_BUILD_DIR", &shared),
        ("TOPOLOGY_VENV", &python),
        ("MAVEN_OPTS", project::JVM_OPTIONS),
    ];
    binary::run_with(folder, arguments, &variables)
}

/// A command that may build the Rust project in `folder`, for a test that does not wait for it.
pub(crate) fn command(folder: &Path) -> Command {
    let mut command = binary::command();
    command.current_dir(folder).env("CARGO_TARGET_DIR", artifacts()).env("CARGO_BUILD_BUILD_DIR", binary::target());
    command
}

/// A separate target directory, because the examples run concurrently and have services with the same names.
fn artifacts() -> PathBuf {
    Path::new(&binary::target()).join("service-fixtures")
}
