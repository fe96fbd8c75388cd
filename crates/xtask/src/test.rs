//! Runs the tests, by tier. `CONTRIBUTING.md` lists the tiers.
//!
//! Each test runs in its own process. That gives its wall and CPU time, lets tests of different binaries run
//! concurrently, and allows leaked processes to be killed.
//!
//! * [`suite`] builds and lists the test binaries, and [`tiers`] assigns their tests to tiers. [`compiler`]
//!   decides how they are compiled, and [`mod@core`] builds only those of the default tier.
//! * [`programs`] checks a tier's prerequisites, [`install`] fetches packages, and [`kafka`] runs shared clusters.
//! * [`plan`] creates the jobs of the tests of a [`part`]. [`lints`] and [`rust_api`] create those of checks, from
//!   [`units`].
//! * [`pool`] schedules the jobs by the machine's [`load`], [`job`] runs one, and [`report`] prints the results.
//! * [`quick`] runs a subset, for the edit-test loop. [`record`] runs the tests that record a release.

mod compiler;
mod suite;
pub(crate) mod core;
pub(crate) mod tiers;
pub(crate) mod programs;
pub(crate) mod install;
mod kafka;
mod part;
mod plan;
pub(crate) mod units;
mod lints;
mod rust_api;
mod load;
mod pool;
mod job;
mod report;
pub(crate) mod quick;
pub(crate) mod record;

use std::collections::BTreeSet;
use std::sync::LazyLock;
use std::time::SystemTime;

use crate::supervisor::{self, Priority};
use crate::{features, guard, shell, workspace};
use job::{Expected, Job};
pub(crate) use part::Part;
use report::Report;
use suite::Suite;
use tiers::{Rules, Tier};

/// Runs a part of the named tiers in one pool, or of the default tier if `names` is empty.
pub(crate) fn run(names: &[&str], part: Part) -> Result<(), String> {
    let mut tiers = names.iter().map(|name| tier(name)).collect::<Result<BTreeSet<Tier>, _>>()?;
    tiers.extend(names.is_empty().then_some(Tier::Default));
    programs::require(tiers.last().copied().unwrap_or_default())?;
    let rules = Rules::read()?;
    let report = Report::start(tiers.iter().map(|tier| tier.budget()).sum())?;
    if tiers.contains(&Tier::Default) {
        shell::step("fmt", shell::cargo().args(["fmt", "--all", "--check"]))?;
        guard::check_sources()?;
    }
    let is_core = tiers.last() == Some(&Tier::Default) && core::shares_demo_build();
    let suites = if is_core { core::build()? } else { build_all(&rules)? };
    let tests = rules.assign(&suites)?;
    let mut jobs = Vec::new();
    for tier in tiers {
        match tier {
            _ if !part.has_checks() => {}
            Tier::Default => jobs.extend(example_checks()),
            Tier::Extended => jobs.push(doc_tests()?),
            Tier::Lint => jobs.extend(lints::jobs()?),
            Tier::Soak => jobs.push(macos_check()),
            Tier::Interop => {}
        }
        jobs.extend(plan::jobs(&tests, tier, part)?);
    }
    run_jobs(jobs, report)
}

/// Builds the tests, and checks that each belongs to exactly one tier.
pub(crate) fn check_tiers() -> Result<(), String> {
    let rules = Rules::read()?;
    rules.assign(&build_all(&rules)?).map(drop)
}

/// Builds every suite, and checks that each rule matches one of their tests.
fn build_all(rules: &Rules) -> Result<Vec<Suite>, String> {
    programs::require(Tier::Extended)?;
    let suites = Suite::build_all()?;
    rules.check_patterns(&suites)?;
    Ok(suites)
}

/// Parses a tier name from the command line.
pub(crate) fn tier(name: &str) -> Result<Tier, String> {
    Tier::parse(name)
        .ok_or_else(|| format!("there is no test tier `{name}`; there are default, extended, lint, interop and soak"))
}

fn run_jobs(mut jobs: Vec<Job>, mut report: Report) -> Result<(), String> {
    plan::sort(&mut jobs);
    let mut remaining = jobs.len();
    eprintln!("\n== {remaining} jobs");
    pool::run(jobs, |name, outcome| {
        remaining -= 1;
        report.add(name, outcome, remaining);
    });
    report.finish()
}

/// A string that differs between runs.
fn run_id() -> &'static str {
    static ID: LazyLock<String> =
        LazyLock::new(|| format!("{:?}", SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default()));
    &ID
}

/// Checks that the examples pass `lint`, and that their generated code is up to date.
fn example_checks() -> impl Iterator<Item = Job> {
    let generated = guard::EXAMPLES.into_iter();
    // The generated code of `nexmark` is not committed, and that of `fraud` only in part.
    let lint = generated.clone().chain(["fraud", "nexmark"]).map(|example| (example, ["lint", "--quiet"]));
    lint.chain(generated.map(|example| (example, ["generate", "--check"]))).map(|(example, args)| {
        let mut command = supervisor::command(Priority::Low, shell::target().join("debug/topology"));
        command.args(args).args(["--manifest", &format!("examples/{example}/topology.yaml")]);
        Job::new(format!("{} {example}", args[0]), Tier::Default, command, Expected::Success)
    })
}

/// The job that type-checks the workspace for macOS.
fn macos_check() -> Job {
    let mut command = supervisor::command(Priority::Idle, shell::this_program());
    command.arg("macos");
    let mut job = Job::new("macos", Tier::Soak, command, Expected::Success);
    job.locks.insert(pool::IDLE.to_owned());
    job
}

/// The job for the doc tests. It selects only libraries with a code block, because rustdoc parses each crate again.
fn doc_tests() -> Result<Job, String> {
    let search = [
        "grep",
        "--untracked",
        "--files-with-matches",
        "-E",
        "^[[:space:]]*//[/!].*(```|~~~)|doc = include_str",
        "*.rs",
    ];
    let files = shell::output(shell::command("git").args(search))?;
    let mut command = supervisor::command(Priority::Low, shell::cargo().get_program());
    command.args(["test", "--doc", "--no-fail-fast", "--package", features::PACKAGE]);
    for package in workspace::packages()?.iter().filter(|package| package.has_library()) {
        if files.lines().any(|file| file.starts_with(&format!("{}/src/", package.directory))) {
            command.args(["--package", &package.name]);
        }
    }
    let mut job = Job::new("doc tests", Tier::Extended, command, Expected::Success);
    job.locks.insert(pool::CPU.to_owned());
    Ok(job)
}
