//! Runs the tests, by tier. `CONTRIBUTING.md` lists the tiers.
//!
//! Each test runs in its own process. That gives its wall and CPU time, lets tests of different binaries run
//! concurrently, and allows leaked processes to be killed.
//!
//! * [`suite`] builds and lists the test binaries, and [`tiers`] gives their modules a tier. [`compiler`] decides how
//!   they are compiled, and [`mod@core`] builds only those of the core.
//! * [`programs`] checks the prerequisites, [`install`] fetches packages, and [`kafka`] runs shared clusters.
//! * [`plan`] creates the jobs of the tests of a [`part`]. [`lints`] creates those of checks, from [`units`].
//! * [`progress`] skips the jobs that have passed with the same [`sources`].
//! * [`pool`] schedules the jobs by the machine's [`load`], and [`job`] runs one.
//! * [`report`] prints the results, and compares their [`times`] with the committed ones.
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
mod sources;
mod progress;
mod load;
mod pool;
mod job;
mod times;
mod report;
pub(crate) mod quick;
pub(crate) mod record;

use std::collections::BTreeSet;

use crate::supervisor::{self, Priority};
use crate::{features, guard, shell, workspace};
use job::{Expected, Job};
pub(crate) use part::Part;
use plan::Variant;
use progress::Progress;
use report::Report;
use suite::Suite;
use tiers::{Module, Modules, Tier};
use times::Times;

/// Runs a part of a tier: the modules of these subjects, or all its modules and checks if there is no subject.
pub(crate) fn run(tier: Tier, subjects: &[&str], part: Part) -> Result<(), String> {
    let modules = Modules::read()?;
    subjects.iter().try_for_each(|name| modules.require_subject(name))?;
    let is_selected = |module: &Module| {
        Variant::of(module, tier).next().is_some() && (subjects.is_empty() || subjects.contains(&&*module.subject))
    };
    let names: BTreeSet<&str> = modules.0.iter().filter(|it| is_selected(it)).map(|it| it.suite.as_str()).collect();
    if names.is_empty() {
        return Err(format!("the tier {tier} has no test of {}", subjects.join(" or ")));
    }
    programs::require(tier.into())?;
    check_suites()?;
    // Taken before the build, so that an edit during the run makes the results outdated.
    let sources = sources::fingerprint()?;
    let is_whole = subjects.is_empty() && part == Part::WHOLE;
    let mut report = Report::start(is_whole.then_some(tier))?;
    if tier == Tier::Core {
        shell::step("fmt", shell::cargo().args(["fmt", "--all", "--check"]))?;
        guard::check_sources()?;
    }
    let is_demo_build = tier == Tier::Core && core::shares_demo_build();
    let suites = report.build(|| if is_demo_build { core::build() } else { Suite::build(&names) })?;
    if let Some(name) = names.iter().find(|name| suites.iter().all(|suite| suite.name != **name)) {
        return Err(format!("the tier {tier} does not build the suite `{name}`; add it to `SUITES` in test/core.rs"));
    }
    let mut tests = modules.assign(&suites)?;
    tests.retain(|test| is_selected(test.module));
    let mut jobs = plan::jobs(&tests, tier, part)?;
    if subjects.is_empty() && part.has_checks() {
        jobs.extend(checks(tier)?);
    }
    let file = job::log_directory().join(format!("passed-{tier}.txt"));
    let progress = (tier >= Tier::Full).then(|| Progress::resume(file, sources, &mut jobs));
    run_jobs(jobs, report, progress)
}

/// The jobs of a tier that are no tests.
fn checks(tier: Tier) -> Result<Vec<Job>, String> {
    Ok(match tier {
        Tier::Core => example_checks().collect(),
        Tier::Ci => lints::clippy()?,
        Tier::Full => lints::rustdoc()?.into_iter().chain([doc_tests()?]).collect(),
        Tier::Soak => vec![macos_check()],
    })
}

/// Builds all tests, and checks that each belongs to a tier.
pub(crate) fn check_tiers() -> Result<(), String> {
    check_suites()?;
    let modules = Modules::read()?;
    let names = modules.0.iter().map(|module| module.suite.as_str()).collect();
    modules.assign(&Suite::build(&names)?).map(drop)
}

/// Checks that `tests/tiers.txt` lists the suites of the workspace, without building them.
fn check_suites() -> Result<(), String> {
    Modules::read()?.check_suites(&suite::targets(&workspace::packages()?).into_keys().collect())
}

fn run_jobs(mut jobs: Vec<Job>, mut report: Report, mut progress: Option<Progress>) -> Result<(), String> {
    // The jobs of an exclusive lock run one after another, and a long job that starts late prolongs the run.
    let times = Times::committed();
    jobs.sort_by_cached_key(|job| (pool::is_light(job), std::cmp::Reverse(times.wall(&job.name))));
    let (mut remaining, mut saved) = (jobs.len(), Ok(()));
    eprintln!("\n== {remaining} jobs");
    pool::run(jobs, |name, outcome| {
        remaining -= 1;
        if let Some(progress) = progress.as_mut().filter(|_| outcome.has_succeeded && outcome.failure.is_none()) {
            saved = progress.pass(name);
        }
        report.add(name, outcome, remaining);
    });
    report.finish().and(saved)?;
    progress.map_or(Ok(()), Progress::complete)
}

/// Checks that the examples pass `lint`, and that their generated code is up to date.
fn example_checks() -> impl Iterator<Item = Job> {
    let generated = guard::EXAMPLES.into_iter();
    // The generated code of `nexmark` is not committed, and that of `fraud` only in part.
    let lint = generated.clone().chain(["fraud", "nexmark"]).map(|example| (example, ["lint", "--quiet"]));
    lint.chain(generated.map(|example| (example, ["generate", "--check"]))).map(|(example, args)| {
        let mut command = supervisor::command(Priority::Normal, shell::target().join("debug/topology"));
        command.args(args).args(["--manifest", &format!("examples/{example}/topology.yaml")]);
        Job::new(format!("{} {example}", args[0]), Tier::Core, command, Expected::Success)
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
    let mut command = supervisor::command(Priority::Normal, shell::cargo().get_program());
    command.args(["test", "--doc", "--no-fail-fast", "--package", features::PACKAGE]);
    for package in workspace::packages()?.iter().filter(|package| package.has_library()) {
        if files.lines().any(|file| file.starts_with(&format!("{}/src/", package.directory))) {
            command.args(["--package", &package.name]);
        }
    }
    let mut job = Job::new("doc tests", Tier::Full, command, Expected::Success);
    job.locks.insert(pool::CPU.to_owned());
    Ok(job)
}
