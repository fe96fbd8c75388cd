//! The edit-test loop: unit tests, snapshots and a few simulation seeds, without a JVM and without compiling generated code.

use std::sync::{Mutex, PoisonError};
use std::thread;

use super::COMPILING;
use super::runner::Runner;
use super::suite::Suite;
use crate::shell::{self, Priority};

/// The seeds of each simulation, unless `TOPOLOGY_SIMULATION` names others.
const SEEDS: &str = "0..2";

/// The integration suites with snapshots: the crate that each one tests, its name, and the harness arguments that select them.
const SNAPSHOTS: [(&str, &str, &[&str]); 2] = [
    ("codegen", "codegen/it", &[]),
    ("cli", "tests/it", &["cost::", "formats::", "generate::", "lint::", "progress::", "schema::", "state::"]),
];

/// Runs the quick tests of one crate, named by its directory or its package, or of all.
pub(crate) fn run(only: Option<&str>) -> Result<(), String> {
    let only = only.map(|name| name.trim_end_matches('/')).map(|name| name.strip_prefix("topology-").unwrap_or(name));
    if let Some(name) = only.filter(|name| !shell::root().join(name).join("Cargo.toml").exists() || *name == "benches")
    {
        return Err(format!("`{name}` is no crate with unit tests; name its directory, such as `runtime` or `cli`"));
    }
    let is_wanted = |name: &str| only.is_none_or(|only| only == name);
    let mut units = vec!["test", "--no-run", "--lib"];
    units.extend(is_wanted("cli").then_some(["--bin", "topology"]).into_iter().flatten());
    units.extend(is_wanted("xtask").then_some(["--bin", "xtask"]).into_iter().flatten());
    let units = Suite::build("build unit tests", &units)?;
    let units = units.into_iter().filter(|suite| is_wanted(&suite.package)).map(|suite| (suite, Vec::new()));
    let mut jobs: Vec<(Suite, Vec<&str>)> = Vec::new();
    if SNAPSHOTS.iter().any(|(name, ..)| is_wanted(name)) {
        for suite in Suite::build("build snapshot tests", &["build", "--bin", "topology", "--test", "it"])? {
            let snapshots = SNAPSHOTS.iter().find(|(name, of, _)| is_wanted(name) && *of == suite.name());
            jobs.extend(snapshots.map(|(.., filter)| (suite, [*filter, &["--skip", COMPILING]].concat())));
        }
    }
    let seeds = std::env::var_os("TOPOLOGY_SIMULATION").unwrap_or_else(|| SEEDS.into());
    let runner = Runner::new(vec![("TOPOLOGY_SIMULATION", seeds)], Vec::new());
    // Two suites at a time, because many tests wait for timeouts.
    let jobs = Mutex::new(jobs.into_iter().chain(units));
    let next = || jobs.lock().unwrap_or_else(PoisonError::into_inner).next();
    let work = || std::iter::from_fn(next).for_each(|(suite, filter)| runner.test(&suite, &filter, Priority::Normal));
    thread::scope(|scope| {
        scope.spawn(work);
        work();
    });
    runner.finish()
}
