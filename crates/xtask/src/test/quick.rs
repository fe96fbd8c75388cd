//! The edit-test loop: builds and runs only the tests of one crate, or of one suite.

use std::collections::BTreeSet;

use super::part::Part;
use super::programs::{self, Needs};
use super::report::Report;
use super::suite::Suite;
use super::tiers::{Modules, Test, Tier};
use super::{compiler, plan};
use crate::workspace::{self, Package};

/// The integration suites with snapshot tests: the crate under test, the suite, and the tests' name prefixes.
const SNAPSHOTS: [(&str, &str, &[&str]); 2] = [
    ("codegen", "codegen/it", &[""]),
    (
        "cli",
        "tests/cli",
        &["abandoned_offsets::", "cost::", "formats::", "generate::", "lint::", "schema::", "state::"],
    ),
];

/// Runs the unit and snapshot tests of all crates, or `only` of the crate with this directory or package name.
pub(crate) fn run(only: Option<&str>) -> Result<(), String> {
    let mut packages = workspace::packages()?;
    packages.retain(|package| package.unit_tests().is_some());
    let directories: Vec<&str> = packages.iter().map(Package::short_name).collect();
    let name = only.map(|name| workspace::short_name(name.trim_end_matches('/')));
    let is_named = |package: &&Package| name.is_none_or(|name| package.short_name() == name || package.name == name);
    let mut names: Vec<&str> = packages.iter().filter(is_named).map(Package::short_name).collect();
    if let (Some(name), true) = (name, names.is_empty()) {
        return Err(format!("there is no crate `{name}` with unit tests; there are {}", directories.join(", ")));
    }
    let snapshots: Vec<_> = SNAPSHOTS.iter().filter(|(tested, ..)| names.contains(tested)).collect();
    names.extend(snapshots.iter().map(|(_, suite, _)| suite));
    let is_quick = |test: &Test<'_>| {
        let prefixes = snapshots.iter().find(|(_, suite, _)| *suite == test.suite.name).map(|(.., prefixes)| prefixes);
        let is_selected = prefixes.is_none_or(|prefixes| prefixes.iter().any(|prefix| test.name.starts_with(prefix)));
        is_selected && Needs::of(test.module) <= Needs::OpenSsl && !test.module.runs_cargo()
    };
    run_suites(&names, &[], is_quick)
}

/// Runs the tests of a suite whose names contain one of the filters. Each test gets the environment of its own tier.
pub(crate) fn only(suite: &str, filters: &[&str]) -> Result<(), String> {
    super::suite::require(suite)?;
    let is_selected = |test: &Test<'_>| filters.is_empty() || filters.iter().any(|filter| test.name.contains(filter));
    run_suites(&[suite], filters, is_selected)
}

/// Builds the named suites and runs the selected tests. Fails unless each of the `filters` matches a selected test.
fn run_suites(names: &[&str], filters: &[&str], is_selected: impl Fn(&Test<'_>) -> bool) -> Result<(), String> {
    let modules = Modules::read()?;
    compiler::enable_incremental()?;
    // The first call fixes the value, which must describe the sources of the build.
    super::sources::fingerprint()?;
    let report = Report::start(None)?;
    let suites = Suite::build(&BTreeSet::from_iter(names.iter().copied()))?;
    let mut tests = modules.assign(&suites)?;
    tests.retain(is_selected);
    if let Some(filter) = filters.iter().find(|filter| !tests.iter().any(|test| test.name.contains(**filter))) {
        return Err(format!("no test of {} has `{filter}` in its name; a filter has no wildcards", names.join(" or ")));
    }
    programs::require(tests.iter().map(|test| Needs::of(test.module)).max().ok_or("no test matches")?)?;
    let mut jobs = Vec::new();
    for tier in Tier::ALL {
        let own: Vec<Test<'_>> = tests.iter().filter(|test| test.module.tier == tier).cloned().collect();
        jobs.extend(plan::jobs(&own, tier, Part::WHOLE)?);
    }
    // Tiers can have prerequisites in common.
    let mut names = BTreeSet::new();
    jobs.retain(|job| names.insert(job.name.clone()));
    super::run_jobs(jobs, report, None)
}
