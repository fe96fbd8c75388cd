//! The edit-test loop: builds and runs only the tests of one crate, or of one suite.

use std::time::Duration;

use super::part::Part;
use super::report::Report;
use super::suite::{Suite, integration_name};
use super::tiers::{Rules, Test, Tier};
use super::{compiler, plan, programs};
use crate::workspace::{self, Package};

/// The time budget for rebuilding and testing one crate after an edit.
const BUDGET: Duration = Duration::from_mins(1);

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
        is_selected && test.tier <= Tier::Extended && test.values("lock").all(|lock| lock != plan::CARGO)
    };
    run_suites(&names, only.map(|_| BUDGET), &[], is_quick)
}

/// Runs the tests of a suite whose names contain one of the filters. Each test gets the environment of its own tier.
pub(crate) fn only(suite: &str, filters: &[&str]) -> Result<(), String> {
    let is_selected = |test: &Test<'_>| filters.is_empty() || filters.iter().any(|filter| test.name.contains(filter));
    run_suites(&[suite], None, filters, is_selected)
}

/// Builds the named suites and runs the selected tests. Fails unless each of the `filters` matches a selected test.
fn run_suites(
    names: &[&str],
    budget: Option<Duration>,
    filters: &[&str],
    is_selected: impl Fn(&Test<'_>) -> bool,
) -> Result<(), String> {
    let (rules, packages) = (Rules::read()?, workspace::packages()?);
    let commands: Vec<Vec<&str>> = names.iter().map(|name| build_command(&packages, name)).collect::<Result<_, _>>()?;
    programs::require(Tier::Extended)?;
    compiler::enable_incremental()?;
    let report = Report::start(budget)?;
    let mut suites = Vec::new();
    for command in &commands {
        suites.extend(Suite::build(command)?);
    }
    let mut tests = rules.assign(&suites)?;
    tests.retain(is_selected);
    if let Some(filter) = filters.iter().find(|filter| !tests.iter().any(|test| test.name.contains(**filter))) {
        return Err(format!("no test of {} has `{filter}` in its name; a filter has no wildcards", names.join(" or ")));
    }
    let highest = tests.iter().map(|test| test.tier).max().ok_or("no test matches")?;
    programs::require(highest)?;
    let mut jobs = Vec::new();
    for tier in [Tier::Default, Tier::Extended, Tier::Lint, Tier::Interop, Tier::Soak] {
        let own: Vec<Test<'_>> = tests.iter().filter(|test| test.tier == tier).cloned().collect();
        jobs.extend(plan::jobs(&own, tier, Part::WHOLE)?);
    }
    super::run_jobs(jobs, report)
}

/// The Cargo arguments that build one suite without building the crates that depend on its package.
fn build_command<'a>(packages: &'a [Package], suite: &'a str) -> Result<Vec<&'a str>, String> {
    for package in packages {
        if let Some(target) = package.unit_tests().filter(|_| package.short_name() == suite) {
            return Ok([&["test", "--no-run", "--package", &package.name], &target[..]].concat());
        }
        let is_suite = |target: &&str| integration_name(package.short_name(), target) == suite;
        if let Some(target) = package.integration_tests().find(is_suite) {
            let programs =
                ["--package=topology-cli", "--bin=topology", "--package=topology-tests", "--bin=shared-kafka"];
            let programs = if suite.starts_with("tests/") { &programs[..] } else { &[] };
            return Ok([&["build", "--package", &package.name, "--test", target], programs].concat());
        }
    }
    let suites = packages.iter().flat_map(|package| {
        let integration = package.integration_tests().map(|target| integration_name(package.short_name(), target));
        package.unit_tests().map(|_| package.short_name().to_owned()).into_iter().chain(integration)
    });
    Err(format!("there is no suite `{suite}`; there are {}", suites.collect::<Vec<_>>().join(", ")))
}
