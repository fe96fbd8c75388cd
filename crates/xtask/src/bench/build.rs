//! Builds the programs that benchmarks run, and returns their paths.

use std::path::PathBuf;

use crate::shell;

/// The variable that names a `topology` binary, both for `cargo xtask bench` and for the drivers.
pub(super) const CLI_VARIABLE: &str = "TOPOLOGY_BIN";

/// The packages that every driver build selects, so that shared dependencies get one feature set and compile once.
/// Cargo still compiles only the dependencies of the package with the requested binary.
const DRIVER_PACKAGES: [&str; 4] =
    ["topology-bench", "topology-bench-codec", "topology-bench-schema", "topology-bench-services"];

/// The CLI to measure: the binary that [`CLI_VARIABLE`] names, or else a release build.
pub(super) fn measured_cli() -> Result<PathBuf, String> {
    if let Some(path) = given_cli()? {
        println!("\nmeasuring {}", path.display());
        return Ok(path);
    }
    shell::step("build the release CLI", shell::cargo().args(["build", "--release", "--package", "topology-cli"]))?;
    Ok(shell::target().join("release/topology"))
}

/// The absolute path of the binary that [`CLI_VARIABLE`] names, if it is set.
pub(super) fn given_cli() -> Result<Option<PathBuf>, String> {
    let Some(given) = std::env::var_os(CLI_VARIABLE) else { return Ok(None) };
    match std::path::absolute(&given) {
        Ok(path) if path.is_file() => Ok(Some(path)),
        _ => Err(format!(
            "{CLI_VARIABLE} is `{}`, which is not a file\n  help: set it to the path of a `topology` binary, or unset it",
            given.display()
        )),
    }
}

/// Builds a debug CLI for generating code and creating topics. It shares its features and artifacts with the tests.
pub(super) fn debug_cli() -> Result<PathBuf, String> {
    let args = ["build", "--package", "topology-cli", "--package", "topology-test-features", "--bin", "topology"];
    shell::step("build the debug CLI", shell::cargo().args(args))?;
    Ok(shell::target().join("debug/topology"))
}

/// Builds the driver of a benchmark, fully optimised.
pub(super) fn driver(name: &str) -> Result<PathBuf, String> {
    let mut cargo = shell::cargo();
    cargo.args(["build", "--profile", "driver", "--bin", name]);
    if name == "services" {
        cargo.args(["--bin", "embedded-cluster"]);
    }
    for package in DRIVER_PACKAGES {
        cargo.args(["--package", package]);
    }
    shell::step(&format!("build the driver of {name}"), &mut cargo)?;
    Ok(shell::target().join("driver").join(name))
}
