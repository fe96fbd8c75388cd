//! Builds single services of a generated project, with the project's own release profile.
//!
//! `topology build` would build every service, although a job runs only one.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use topology_tests::binary::{repository, target};

/// Builds these services of the project in `directory`, whose code must be generated already.
///
/// # Panics
///
/// If the build fails.
pub fn build(directory: &Path, services: &[&str]) {
    // The project has no lock file in the repository, and the versions must not change between runs.
    fs::copy(repository().join("examples/shop/Cargo.lock"), directory.join("Cargo.lock"))
        .expect("the project directory is writable");
    let mut cargo = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    // Cargo unifies features over the selected packages. With `--package`, the runtime would be compiled again for a
    // stateless service.
    cargo.args(["build", "--release", "--workspace"]).args(services.iter().flat_map(|&service| ["--bin", service]));
    configure(&mut cargo, directory);
    let status = cargo.status().expect("cargo starts");
    assert!(status.success(), "the build of {services:?} failed ({status})");
}

/// Sets the directories and variables of a command that builds the project in `directory`.
pub fn configure(command: &mut Command, directory: &Path) {
    // `cargo run` sets these for xtask. Some build scripts watch them, and would run again when they differ.
    for (name, _) in std::env::vars_os() {
        if ["CARGO_PKG_", "CARGO_MANIFEST_"].iter().any(|prefix| name.to_string_lossy().starts_with(prefix)) {
            command.env_remove(name);
        }
    }
    command.current_dir(directory).env("CARGO_TARGET_DIR", target());
}

/// The executable that [`build`] creates for a service.
pub fn executable(service: &str) -> PathBuf {
    Path::new(&target()).join("release").join(service)
}
