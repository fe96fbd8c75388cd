//! Builds the suites of the core on top of the build of `cargo demo`, without TLS.
//!
//! Cargo reuses a crate only if its features are the same, so these suites must enable none that the demo lacks.

use std::collections::BTreeSet;

use super::suite::Suite;
use crate::shell;

/// The suites that have tests in the core, with their packages.
const SUITES: [(&str, &str); 3] =
    [("codec", "topology-codec"), ("tests/cli", "topology-cli-tests"), ("topology", "topology")];

/// The options of the alias `topology` in `.cargo/config.toml`.
const DEMO: [&str; 5] = ["--no-default-features", "--features", "topology-cli/demo", "--config", ".cargo/demo.toml"];

/// The variable that makes the core use the build of the other tiers.
const FULL_BUILD: &str = "TOPOLOGY_TEST_FULL_BUILD";

pub(super) fn shares_demo_build() -> bool {
    std::env::var_os(FULL_BUILD).is_none()
}

pub(super) fn build() -> Result<Vec<Suite>, String> {
    // As in the demo, also in a target directory that is used for editing.
    shell::set_default("CARGO_INCREMENTAL", "0");
    Suite::compile(&[&["build"], &DEMO[..]].concat())?;
    Suite::compile(&[&["test", "--no-run", "--lib", "--test", "cli"], &DEMO[..], &packages()].concat())
}

/// Returns a message for each reason why the suites cannot reuse the build of the demo.
pub(crate) fn violations() -> Result<Vec<String>, String> {
    let (demo, tests) = (crates(&["--edges", "normal,build"])?, crates(&packages())?);
    let help = "help: add their features to `demo` in cli/Cargo.toml";
    let message = |line: &String| format!("the core tests need other features than the demo's `{line}`\n  {help}");
    let mut violations: Vec<String> = demo.difference(&tests).map(message).collect();
    let alias = format!("topology = \"run {} --\"", DEMO.join(" "));
    if !shell::read(&shell::root().join(".cargo/config.toml"))?.contains(&alias) {
        violations.push(format!("the core tests expect the alias `{alias}` in .cargo/config.toml"));
    }
    Ok(violations)
}

fn packages() -> Vec<&'static str> {
    let names = SUITES.iter().map(|(_, package)| *package).chain(["topology-cli"]);
    names.flat_map(|name| ["--package", name]).collect()
}

/// The name, version and features of each crate that a selection compiles.
fn crates(selection: &[&str]) -> Result<BTreeSet<String>, String> {
    let format = ["--prefix", "none", "--format", "{p} [{f}]"];
    let tree = shell::output(shell::cargo().arg("tree").args(DEMO).args(selection).args(format))?;
    Ok(tree.lines().map(|line| line.trim_end_matches(" (*)").to_owned()).collect())
}
