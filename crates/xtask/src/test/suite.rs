//! Builds test binaries, and lists their tests.
//!
//! Cargo resolves features from the packages that a command selects. Every build but that of [`super::core`] selects
//! [`features::PACKAGE`], which enables the features of the whole workspace, so these builds share their artifacts.

use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::{features, shell, workspace};

/// A test binary.
#[derive(Clone, Debug, Default)]
pub(super) struct Suite {
    /// The suite's name, such as `runtime` for a crate's unit tests, or `tests/end_to_end` for an integration test.
    pub(super) name: String,
    /// The directory of its package, relative to the workspace.
    pub(super) directory: String,
    pub(super) has_unit_tests: bool,
    pub(super) executable: PathBuf,
    /// The test names, in the order in which the harness runs them.
    pub(super) tests: Vec<String>,
    pub(super) ignored: Vec<String>,
}

impl Suite {
    /// Builds every suite, and the programs that tests run. Benchmarks are left to clippy, because no test runs them.
    pub(super) fn build_all() -> Result<Vec<Self>, String> {
        Self::build(&["build", "--workspace", "--tests", "--bin=topology", "--bin=shared-kafka", "--bin=api-guard"])
    }

    /// Like [`Self::compile`], with the features of the whole workspace.
    pub(super) fn build(command: &[&str]) -> Result<Vec<Self>, String> {
        if command.contains(&"--workspace") {
            return Self::compile(command);
        }
        Self::compile(&[command, &["--package", features::PACKAGE]].concat())
    }

    /// Runs a Cargo build command, and returns the test binaries that it produced.
    pub(super) fn compile(command: &[&str]) -> Result<Vec<Self>, String> {
        super::compiler::configure();
        let mut cargo = shell::cargo();
        cargo.args(command).arg("--message-format=json-render-diagnostics");
        let messages = shell::step_with_output("build", &mut cargo)?;
        let mut suites: Vec<Self> = messages.lines().filter_map(Self::of_message).collect();
        suites.sort_by(|one, other| one.name.cmp(&other.name));
        for suite in &mut suites {
            (suite.tests, suite.ignored) = (suite.list(&[])?, suite.list(&["--ignored"])?);
        }
        Ok(suites)
    }

    fn list(&self, arguments: &[&str]) -> Result<Vec<String>, String> {
        let list = shell::output(shell::command(&self.executable).arg("--list").args(arguments))?;
        Ok(list.lines().filter_map(|line| line.strip_suffix(": test")).map(str::to_owned).collect())
    }

    fn of_message(line: &str) -> Option<Self> {
        let message = serde_json::from_str::<Value>(line).ok()?;
        let (target, is_integration) = (&message["target"], message["target"]["kind"][0] == "test");
        let directory = Path::new(message["manifest_path"].as_str()?).parent()?;
        let directory = directory.strip_prefix(shell::root()).unwrap_or(directory).to_string_lossy().into_owned();
        let package = workspace::short_name(&directory);
        let name =
            if is_integration { integration_name(package, target["name"].as_str()?) } else { package.to_owned() };
        let executable = message["executable"].as_str()?.into();
        let suite = Self { name, directory, has_unit_tests: !is_integration, executable, ..Self::default() };
        (is_integration || message["profile"]["test"] == true).then_some(suite)
    }

    #[cfg(test)]
    pub(super) fn of(name: &str, tests: &[&str]) -> Self {
        Self { name: name.to_owned(), tests: tests.iter().map(ToString::to_string).collect(), ..Self::default() }
    }
}

/// The name of an integration suite: `tests/cli` for the target `cli` of the package in `tests`, or in `tests/cli`.
pub(super) fn integration_name(package: &str, target: &str) -> String {
    if Path::new(package).ends_with(target) { package.to_owned() } else { format!("{package}/{target}") }
}
