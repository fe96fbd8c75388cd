//! The whole test run: everything that must hold before a change lands.
//!
//! The order puts what fails fastest first. CI runs the same command with `CI=true`, under which a missing tool is a
//! failure; elsewhere it leaves out the tests that need it, and says so at the end.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::thread;

use crate::{guard, shell};

/// Programs that single tests run: each with a question that it answers, and what the names of its tests hold.
const CLIENTS: [(&str, &str, &[&str]); 5] = [
    ("kcat", "-V", &["kcat"]),
    ("npm", "--version", &["nodes_registry_clients", "in_a_browser"]),
    ("initdb", "--version", &["in_postgres"]),
    ("systemd-analyze", "--version", &["systemd_finds"]),
    ("chromium", "--version", &["in_a_browser"]),
];

/// What is tested only where librdkafka is built with TLS, as it is for the whole workspace.
const WITH_TLS: [&str; 2] = ["--features", "topology-tests/tls"];

/// What the names of tests hold that give generated code to cargo, for minutes. Most others wait for clusters meanwhile.
const COMPILING: &str = "compile";

pub(crate) fn run() -> Result<(), String> {
    let missing = missing_tools();
    if !missing.is_empty() && is_ci() {
        return Err(format!("CI must have {}", missing.join(", ")));
    }
    let lacking: Vec<_> = CLIENTS.iter().filter(|(program, question, _)| !is_there(program, question)).collect();
    if let Some((program, ..)) = lacking.first().filter(|_| is_ci()) {
        return Err(format!("CI must have {program}"));
    }
    let has_npm = lacking.iter().all(|(program, ..)| *program != "npm");
    let packages = thread::scope(|scope| {
        // They are fetched while others compile.
        let packages = scope.spawn(|| packages(missing.is_empty(), has_npm));
        static_checks()?;
        shell::step("build", shell::cargo().args(["build", "--workspace", "--all-targets"]).args(WITH_TLS))?;
        examples_are_fresh()?;
        packages.join().expect("what fails there is an error")
    })?;
    let tests = |mut cargo: Command| {
        cargo.args(["test", "--workspace", "--quiet", "--no-fail-fast"]);
        cargo.args(if missing.is_empty() { WITH_TLS } else { ["--exclude", "topology-tests"] });
        cargo.envs(packages.iter().map(|(name, folder)| (name, folder))).arg("--");
        cargo.args(lacking.iter().flat_map(|(_, _, tests)| *tests).flat_map(|tests| ["--skip", tests]));
        cargo
    };
    let (mut waiting, mut compiling) = (tests(shell::cargo()), tests(shell::patient_cargo()));
    shell::steps(("test", waiting.args(["--skip", COMPILING])), ("test what compiles", compiling.arg(COMPILING)))?;
    if !missing.is_empty() {
        eprintln!("\nLEFT OUT: the tests on a real cluster, because this machine lacks {}", missing.join(", "));
    }
    for (program, ..) in lacking {
        eprintln!("\nLEFT OUT: the tests with {program}, because this machine lacks it");
    }
    Ok(())
}

fn static_checks() -> Result<(), String> {
    shell::step("fmt", shell::cargo().args(["fmt", "--all", "--check"]))?;
    guard::run()?;
    let clippy = ["clippy", "--workspace", "--all-targets", "--quiet"];
    shell::step("clippy", shell::cargo().args(clippy).args(WITH_TLS).args(["--", "--deny", "warnings"]))?;
    let docs = ["doc", "--workspace", "--no-deps", "--document-private-items", "--quiet"];
    shell::step("docs", shell::cargo().args(docs).env("RUSTDOCFLAGS", "--deny warnings"))
}

fn examples_are_fresh() -> Result<(), String> {
    let topology = shell::target().join("debug/topology");
    for example in guard::EXAMPLES {
        let manifest = format!("examples/{example}/topology.yaml");
        for words in [["lint", "--manifest", &manifest, "--quiet"], ["generate", "--check", "--manifest", &manifest]] {
            let name = format!("{} {example}", words[0]);
            shell::step(&name, Command::new(&topology).args(words).current_dir(shell::root()))?;
        }
    }
    Ok(())
}

/// What other languages need for the tests, each with the variable that says where it is.
fn packages(has_python: bool, has_npm: bool) -> Result<Vec<(&'static str, PathBuf)>, String> {
    let python = has_python.then(|| Ok(("TOPOLOGY_TEST_PYTHON", python()?)));
    let node = has_npm.then(|| Ok(("TOPOLOGY_TEST_NODE", node()?)));
    python.into_iter().chain(node).collect()
}

/// A virtual environment with `confluent-kafka`, made once and kept in the target directory.
fn python() -> Result<PathBuf, String> {
    let home = shell::target().join("python");
    let python = home.join("bin/python");
    let requirements = Path::new("tests/python/requirements.txt");
    if !python.exists() {
        shell::step("python venv", Command::new("python3").args(["-m", "venv"]).arg(&home))?;
    }
    let install = ["-m", "pip", "install", "--quiet", "--no-compile", "--requirement"];
    shell::step("python packages", Command::new(&python).args(install).arg(requirements).current_dir(shell::root()))?;
    Ok(python)
}

/// The packages of the programs for Node, kept in the target directory.
fn node() -> Result<PathBuf, String> {
    let home = shell::target().join("node");
    let failed = |error: std::io::Error| format!("`{}` cannot be written: {error}", home.display());
    std::fs::create_dir_all(&home).map_err(failed)?;
    for name in ["package.json", "package-lock.json"] {
        std::fs::copy(shell::root().join("tests/node").join(name), home.join(name)).map_err(failed)?;
    }
    let install = ["ci", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel", "error"];
    shell::step("node packages", Command::new("npm").args(install).current_dir(&home))?;
    Ok(home)
}

fn missing_tools() -> Vec<&'static str> {
    let tools = [("java", "-version", "Java 17"), ("mvn", "--version", "Maven"), ("python3", "--version", "Python 3")];
    tools.iter().filter(|(program, question, _)| !is_there(program, question)).map(|(_, _, name)| *name).collect()
}

/// Whether a program answers a question.
fn is_there(program: &str, question: &str) -> bool {
    let mut command = Command::new(program);
    command.arg(question).stdout(Stdio::null()).stderr(Stdio::null());
    command.status().is_ok_and(|status| status.success())
}

fn is_ci() -> bool {
    std::env::var("CI").is_ok_and(|value| value == "true")
}
