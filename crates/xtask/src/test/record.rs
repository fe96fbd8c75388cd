//! Records what a release offers and stores, so that the tests can compare every later build with it.
//!
//! The tests with the option `records` write the fixtures when they run with the release's binary.

use std::fs;
use std::path::{Path, PathBuf};

use super::job::Job;
use super::programs::{self, Needs};
use super::report::Report;
use super::suite::Suite;
use super::tiers::{Modules, Test, Tier};
use super::{Part, plan};
use crate::{features, shell};

/// The directory that has a subdirectory for each release.
const RELEASES: &str = "tests/fixtures/released";

/// Records `commit` as the release `name`. A recording that fails is removed.
pub(crate) fn run(name: &str, commit: &str) -> Result<(), String> {
    let is_allowed = |character: char| character.is_ascii_alphanumeric() || ".-".contains(character);
    if !name.starts_with(|first: char| first.is_ascii_digit()) || !name.chars().all(is_allowed) {
        return Err(format!("`{name}` is not the name of a release; use its version, such as 1.2.0"));
    }
    let release = shell::root().join(RELEASES).join(name);
    if release.exists() {
        return Err(format!(
            "release {name} is already recorded, and a new recording could hide a break\n  \
             help: to record its commit again, delete `{RELEASES}/{name}`"
        ));
    }
    programs::require(Needs::OpenSsl)?;
    let report = Report::start(None)?;
    let source = extract(commit)?;
    let binary = binary(&source)?;
    let mut jobs = tests()?;
    for job in &mut jobs {
        job.command.env("TOPOLOGY_RECORD", name).env("TOPOLOGY_RECORD_SOURCE", &source).env("TOPOLOGY_BIN", &binary);
        // No fixture of an ordinary run or of another recording is reused.
        job.command.env("TOPOLOGY_TEST_RUN", std::process::id().to_string()).env_remove(plan::NO_BUILDS);
    }
    shell::recreate(&release)?;
    super::run_jobs(jobs, report, None).inspect_err(|_| drop(fs::remove_dir_all(&release)))
}

/// Extracts the files of a commit with the current time, so that Cargo reuses nothing of an earlier recording.
fn extract(commit: &str) -> Result<PathBuf, String> {
    let directory = shell::target().join("recorded-release");
    shell::recreate(&directory)?;
    let file = directory.join("source.tar");
    let mut git = shell::command("git");
    // The configuration and the toolchain of this checkout apply instead, so that its compiled dependencies are reused.
    git.args(["archive", "--output"]).arg(&file).args([
        "--end-of-options",
        commit,
        ":!.cargo",
        ":!rust-toolchain.toml",
    ]);
    shell::output(&mut git)?;
    let source = directory.join("source");
    let unpacked = fs::File::open(&file).map(tar::Archive::new).and_then(|mut archive| {
        archive.set_preserve_mtime(false);
        archive.unpack(&source)
    });
    unpacked.map_err(|error| format!("`{}` cannot be extracted: {error}", file.display()))?;
    Ok(source)
}

/// The CLI of the release: `TOPOLOGY_BIN`, or else a build that shares the third-party crates of the tests.
fn binary(source: &Path) -> Result<PathBuf, String> {
    if let Some(given) = std::env::var_os("TOPOLOGY_BIN") {
        return fs::canonicalize(&given).map_err(|error| format!("TOPOLOGY_BIN, `{}`: {error}", given.display()));
    }
    let mut cargo = shell::cargo();
    cargo.args(["build", "--locked", "--package", "topology-cli", "--package", features::PACKAGE]);
    // Cargo hashes the wrapper into file names, so the crates of the release cannot pass for those of this checkout.
    cargo.current_dir(source).env("CARGO_TARGET_DIR", shell::target()).env("RUSTC_WORKSPACE_WRAPPER", "env");
    shell::step("build the release", cargo.env("CARGO_INCREMENTAL", "0"))?;
    let binary = source.with_file_name("topology");
    fs::rename(shell::target().join("debug/topology"), &binary)
        .map_err(|error| format!("`{}` cannot be written: {error}", binary.display()))?;
    Ok(binary)
}

fn tests() -> Result<Vec<Job>, String> {
    let modules = Modules::read()?;
    let names = modules.0.iter().filter(|module| module.has("records")).map(|module| module.suite.as_str());
    let suites = Suite::build(&names.collect())?;
    let tests = modules.assign(&suites)?;
    let mut jobs = Vec::new();
    for tier in Tier::ALL {
        let is_own = |test: &&Test<'_>| test.module.has("records") && test.module.tier == tier;
        jobs.extend(plan::jobs(&Vec::from_iter(tests.iter().filter(is_own).cloned()), tier, Part::WHOLE)?);
    }
    // A recording builds its own fixtures, with the release.
    jobs.retain(|job| !job.is_setup);
    Ok(jobs)
}
