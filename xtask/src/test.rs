//! The whole test run: everything that must hold before a change lands. CI runs the same.
//!
//! Most tests on clusters wait, so whatever needs only the CPU runs beside them:
//!
//! ```text
//! format, guard, build ─┬─ suites with servers, one at a time ───────────────┬─ unit tests, oracles
//!                       └─ at low priority: clippy, docs, generated code ────┴─ the live story
//! ```
//!
//! Only one suite that starts servers runs at a time, so they never compete for ports. The live story builds services and
//! therefore waits for the low-priority work, which holds cargo's lock.
//!
//! * [`quick`]: the subset for the edit-test loop.
//! * [`suite`]: builds and lists test binaries; [`runner`]: runs and times them; [`tools`]: what they need installed.

pub(crate) mod quick;
mod suite;
mod runner;
mod tools;

use std::ffi::OsString;
use std::path::PathBuf;
use std::process::Command;
use std::thread;

use crate::guard;
use crate::shell::{self, Priority};
use runner::Runner;
use suite::{Suite, WORKSPACE};
use tools::Missing;

/// What the names of tests contain that give generated code to cargo, for minutes.
const COMPILING: &str = "compile";

/// The suite that builds and runs the examples.
const LIVE: &str = "tests/live";

/// The integration suites that start no server. Any other one is assumed to.
const WITHOUT_SERVERS: [&str; 3] = ["codegen/it", "tests/schemas", "tests/streams"];

/// The variables with which tests try more seeds and kills than fit into CI.
const LONG: [(&str, &str); 3] =
    [("TOPOLOGY_SIMULATION", "0..500"), ("TOPOLOGY_TEST_KILLS", "200"), ("TOPOLOGY_REGISTRY_KILLS", "200")];

/// Runs everything once.
pub(crate) fn run() -> Result<(), String> {
    run_with(Vec::new())
}

/// Runs everything with many seeds and kills, and with a Kubernetes API server. A variable that is already set keeps its value.
pub(crate) fn run_long() -> Result<(), String> {
    let mut variables =
        Vec::from(LONG.map(|(name, value)| (name, std::env::var_os(name).unwrap_or_else(|| value.into()))));
    variables.extend(tools::kubernetes()?.map(|home| ("TOPOLOGY_TEST_KUBERNETES", home.into())));
    run_with(variables)
}

/// Does what precedes the tests. It needs none of the programs that they run, so CI downloads those meanwhile.
pub(crate) fn build() -> Result<(), String> {
    Prepared::new(&Missing::find()).map(drop)
}

/// The test binaries, and the variables that say where the packages of other languages are.
struct Prepared {
    suites: Vec<Suite>,
    packages: Vec<(&'static str, PathBuf)>,
}

impl Prepared {
    fn new(missing: &Missing) -> Result<Self, String> {
        thread::scope(|scope| {
            let packages = scope.spawn(|| missing.fetch_packages());
            shell::step("fmt", shell::cargo().args(["fmt", "--all", "--check"]))?;
            guard::run()?;
            // Clippy checks the benchmark programs, which no test runs.
            let suites = Suite::build("build", &["build", "--tests", "--examples", "--bin", "topology"])?;
            Ok(Self { suites, packages: packages.join().expect("what fails there is an error")? })
        })
    }
}

fn run_with(mut variables: Vec<(&'static str, OsString)>) -> Result<(), String> {
    let missing = Missing::find();
    missing.check()?;
    let Prepared { mut suites, packages } = Prepared::new(&missing)?;
    examples_are_fresh()?;
    suites.retain(|suite| missing.languages.is_empty() || suite.package != "tests");
    variables.extend(packages.into_iter().map(|(name, path)| (name, path.into())));
    let runner = Runner::new(variables, missing.skipped());
    schedule(&runner, &suites);
    let outcome = runner.finish();
    missing.report();
    outcome
}

/// Runs each test exactly once, and the checks that need cargo.
fn schedule(runner: &Runner, suites: &[Suite]) {
    let (live, others): (Vec<&Suite>, Vec<&Suite>) = suites.iter().partition(|suite| suite.name() == LIVE);
    let starts_servers = |suite: &&Suite| suite.target.is_some() && !WITHOUT_SERVERS.contains(&suite.name().as_str());
    let (with_servers, without_servers): (Vec<&Suite>, Vec<&Suite>) = others.iter().copied().partition(starts_servers);
    let test = |suite: &&Suite| runner.test(suite, &["--skip", COMPILING], Priority::Normal);
    thread::scope(|scope| {
        let background = scope.spawn(|| {
            cargo_checks(runner);
            for suite in &others {
                runner.test(suite, &[COMPILING], Priority::Low);
            }
        });
        with_servers.iter().for_each(test);
        scope.spawn(|| without_servers.iter().for_each(test));
        background.join().expect("the runner records failures");
        for suite in &live {
            runner.test(suite, &[], Priority::Normal);
        }
    });
}

fn cargo_checks(runner: &Runner) {
    let cargo = || shell::cargo_at(Priority::Low);
    let clippy = ["clippy", "--all-targets", "--quiet"];
    runner.check("clippy", cargo().args(clippy).args(WORKSPACE).args(["--", "--deny", "warnings"]));
    let docs = ["doc", "--workspace", "--no-deps", "--document-private-items", "--quiet"];
    runner.check("docs", cargo().args(docs).env("RUSTDOCFLAGS", "--deny warnings"));
    runner.check("doc tests", cargo().args(["test", "--doc", "--quiet", "--no-fail-fast"]).args(WORKSPACE));
}

fn examples_are_fresh() -> Result<(), String> {
    let topology = shell::target().join("debug/topology");
    for example in guard::EXAMPLES.into_iter().chain(["fraud"]) {
        let manifest = format!("examples/{example}/topology.yaml");
        for words in [["lint", "--manifest", &manifest, "--quiet"], ["generate", "--check", "--manifest", &manifest]] {
            let name = format!("{} {example}", words[0]);
            shell::step(&name, Command::new(&topology).args(words).current_dir(shell::root()))?;
        }
    }
    Ok(())
}
