//! The whole test run: everything that must hold before a change lands. CI runs the same.
//!
//! Most tests on clusters wait, so whatever needs only the CPU runs beside them:
//!
//! ```text
//! format, guard, build ─┬─ suites with servers, one at a time ─┬─ tests/it ────────────────┬─ tests/live
//!                       │                                      └─ its generated code (low) ┴─ unit tests, oracles
//!                       └─ at low priority: the examples' runtime, doc tests, generated code; then clippy and rustdoc
//! ```
//!
//! The top row determines the total time, and the other work fills the cores that it leaves idle. `tests/live` builds services and
//! therefore waits for the low-priority work that holds cargo's lock. Clippy and rustdoc do not hold it.
//!
//! * [`lints`]: clippy and rustdoc.
//! * [`quick`]: the subset for the edit-test loop.
//! * [`suite`]: builds and lists test binaries; [`runner`]: runs and times them; [`tools`]: what they need installed.

pub(crate) mod quick;
pub(crate) mod lints;
mod suite;
mod runner;
mod tools;

use std::ffi::OsString;
use std::path::PathBuf;
use std::process::Command;
use std::thread;

use crate::guard;
use crate::shell::{self, Priority};
use lints::Lints;
use runner::Runner;
use suite::{Suite, WORKSPACE};
use tools::Missing;

/// What the names of tests contain that give generated code to cargo, for minutes.
const COMPILING: &str = "compile";

/// The suite that builds and runs the examples.
const LIVE: &str = "tests/live";

/// The suite with servers that needs the least CPU. Low-priority tests with deadlines run beside it; JVMs would starve them.
const LIGHT: &str = "tests/it";

/// The examples whose builds of the runtime, each with its own features, most tests with generated code share.
const PREBUILT: [&str; 3] = ["shop", "bank", "parcels"];

/// The name of the second run of the tests of `host` and `launch`, with the implementation that macOS uses.
const PORTABLE_HOST: &str = "portable host";

/// The integration suites that start no server. Any other one is assumed to.
const WITHOUT_SERVERS: [&str; 3] = ["codegen/it", "tests/schemas", "tests/streams"];

/// The suite that runs `topology test` on what it has compiled. At a low priority, busy cores make that exceed its time limit.
const WITH_TIME_LIMIT: &str = "tests/streams";

/// The variables with which tests try more seeds and kills than fit into CI.
const LONG: [(&str, &str); 3] =
    [("TOPOLOGY_SIMULATION", "0..500"), ("TOPOLOGY_TEST_KILLS", "200"), ("TOPOLOGY_REGISTRY_KILLS", "200")];

/// Runs everything once.
pub(crate) fn run() -> Result<(), String> {
    run_with(Vec::new())
}

/// Runs everything with many seeds and kills, a Kubernetes API server and Jaeger. A variable that is already set keeps its value.
pub(crate) fn run_long() -> Result<(), String> {
    let mut variables =
        Vec::from(LONG.map(|(name, value)| (name, std::env::var_os(name).unwrap_or_else(|| value.into()))));
    variables.extend(tools::kubernetes()?.map(|home| ("TOPOLOGY_TEST_KUBERNETES", home.into())));
    variables.extend(tools::jaeger()?.map(|program| ("TOPOLOGY_TEST_JAEGER", program.into())));
    run_with(variables)
}

/// Does what precedes the tests. It needs none of the programs that they run, so CI downloads those meanwhile.
pub(crate) fn build() -> Result<(), String> {
    Prepared::new(&Missing::find()).map(drop)
}

/// Runs only clippy and rustdoc.
pub(crate) fn lint() -> Result<(), String> {
    let runner = Runner::default();
    Lints::plan()?.run(&runner);
    runner.finish()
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
    variables.extend(caches());
    let lints = Lints::plan()?;
    let runner = Runner::new(variables, missing.skipped());
    if !missing.skipped().contains(&PORTABLE_HOST) {
        test_portable_host(&runner, &suites);
    }
    schedule(&runner, &suites, &lints);
    let outcome = runner.finish();
    missing.report();
    outcome
}

/// The variables with which Python and Java compile their libraries once, instead of in every process.
fn caches() -> [(&'static str, OsString); 3] {
    let class_archive = shell::target().join("kafka.jsa");
    // An earlier run may have had another version of Java or Kafka.
    drop(std::fs::remove_file(&class_archive));
    [
        ("PYTHONDONTWRITEBYTECODE", OsString::new()),
        ("PYTHONPYCACHEPREFIX", shell::target().join("python-bytecode").into()),
        ("TOPOLOGY_TEST_CLASS_ARCHIVE", class_archive.into()),
    ]
}

fn test_portable_host(runner: &Runner, suites: &[Suite]) {
    for suite in suites.iter().filter(|suite| ["host", "launch"].contains(&suite.package.as_str())) {
        let mut command = shell::command(&suite.executable, Priority::Normal);
        command.current_dir(shell::root().join(&suite.package)).env("TOPOLOGY_TEST_PORTABLE_HOST", "1");
        runner.check(&format!("{} ({PORTABLE_HOST})", suite.name()), &mut command);
    }
}

/// Runs each test exactly once, and the lints.
fn schedule(runner: &Runner, suites: &[Suite], lints: &Lints) {
    let (live, others): (Vec<&Suite>, Vec<&Suite>) = suites.iter().partition(|suite| suite.name() == LIVE);
    let starts_servers = |suite: &&Suite| suite.target.is_some() && !WITHOUT_SERVERS.contains(&suite.name().as_str());
    let (with_servers, without_servers): (Vec<&Suite>, Vec<&Suite>) = others.into_iter().partition(starts_servers);
    let (light, heavy): (Vec<&Suite>, Vec<&Suite>) = with_servers.iter().partition(|suite| suite.name() == LIGHT);
    let test = |suite: &&Suite| runner.test(suite, &["--skip", COMPILING], Priority::Normal);
    let priority = |suite: &Suite| if suite.name() == WITH_TIME_LIMIT { Priority::Normal } else { Priority::Low };
    let compile = |suite: &&Suite| runner.test(suite, &[COMPILING], priority(suite));
    thread::scope(|scope| {
        let background = scope.spawn(|| {
            cargo_steps(runner);
            without_servers.iter().for_each(compile);
            scope.spawn(|| lints.run(runner));
        });
        heavy.iter().for_each(test);
        let foreground = scope.spawn(|| light.iter().for_each(test));
        background.join().expect("the runner records failures");
        with_servers.iter().for_each(compile);
        foreground.join().expect("the runner records failures");
        scope.spawn(|| without_servers.iter().for_each(test));
        for suite in &live {
            runner.test(suite, &[], Priority::Normal);
        }
    });
}

fn cargo_steps(runner: &Runner) {
    let cargo = || shell::cargo_at(Priority::Low);
    for example in PREBUILT {
        let mut build = cargo();
        build.args(["build", "--quiet", "--package", "topology-runtime", "--manifest-path"]);
        runner.check(&format!("runtime of {example}"), build.arg(format!("examples/{example}/Cargo.toml")));
    }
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
    // Its crates are generated by the benchmark.
    let words = ["lint", "--manifest", "examples/nexmark/topology.yaml", "--quiet"];
    shell::step("lint nexmark", Command::new(&topology).args(words).current_dir(shell::root()))
}
