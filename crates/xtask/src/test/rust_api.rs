//! Creates the jobs that record or check the public API of the libraries: rustdoc for each, and then `api-guard`.

use std::fs;
use std::path::{Path, PathBuf};

use super::job::{Expected, Job};
use super::pool;
use super::tiers::Tier;
use super::units::Units;
use crate::shell;
use crate::supervisor::{self, Priority};
use crate::workspace::Package;

/// The directory that has a subdirectory for each release.
pub(super) const RELEASES: &str = "tests/fixtures/released";

/// The jobs that compare the libraries with every release.
pub(super) fn check(units: &Units, packages: &[Package]) -> Result<Vec<Job>, String> {
    let entries = fs::read_dir(shell::root().join(RELEASES));
    let releases = entries.and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect());
    let releases: Vec<PathBuf> = releases.map_err(|error| format!("`{RELEASES}` cannot be listed: {error}"))?;
    jobs(units, packages, "check", &releases)
}

/// The jobs that write the API of the libraries into the directory of a release.
pub(super) fn record(units: &Units, packages: &[Package], release: &Path) -> Result<Vec<Job>, String> {
    jobs(units, packages, "record", &[release.to_owned()])
}

fn jobs(units: &Units, packages: &[Package], task: &str, releases: &[PathBuf]) -> Result<Vec<Job>, String> {
    let input = shell::target().join("rust-api");
    shell::recreate(&input)?;
    let mut jobs = Vec::new();
    for package in packages {
        let Some(root) = package.public_library() else { continue };
        let unit = units.of_root(&root)?;
        shell::write(&input.join(unit.crate_name()).with_extension("features"), &package.features.join("\n"))?;
        jobs.push(units.rustdoc(unit, &input, &[]));
    }
    let mut command = supervisor::command(Priority::Idle, shell::target().join("debug/api-guard"));
    command.arg(task).arg(input).args(releases);
    let mut guard = Job::new("Rust API", Tier::Lint, command, Expected::Success);
    guard.after.extend(jobs.iter().map(|job| job.name.clone()));
    guard.locks.insert(pool::IDLE.to_owned());
    jobs.push(guard);
    Ok(jobs)
}
