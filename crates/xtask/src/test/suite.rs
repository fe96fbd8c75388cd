//! Builds test binaries, and lists their tests.
//!
//! Cargo resolves features from the packages that a command selects. Every build but that of [`super::core`] selects
//! [`features::PACKAGE`], which enables the features of the whole workspace, so these builds share their artifacts.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use serde_json::Value;

use super::programs::{self, Needs};
use crate::workspace::{self, Package};
use crate::{features, shell};

/// The Cargo arguments for the programs that the suites in `tests` run.
const PROGRAMS: [&str; 4] =
    ["--package=topology-cli", "--bin=topology", "--package=topology-tests", "--bin=shared-kafka"];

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
    /// Builds the suites with these names and the programs that they run, with the features of the whole workspace.
    pub(super) fn build(names: &BTreeSet<&str>) -> Result<Vec<Self>, String> {
        let packages = workspace::packages()?;
        let targets = targets(&packages);
        programs::require(Needs::OpenSsl)?;
        // Cargo applies `--lib` and `--test` to every selected package, so each kind of target has its own command.
        let mut commands: BTreeMap<&str, BTreeSet<String>> = BTreeMap::new();
        for (name, Target { package, kind, option }) in targets.iter().filter(|(name, _)| names.contains(&***name)) {
            let arguments = commands.entry(kind).or_default();
            arguments.extend([format!("--package={package}"), option.clone()]);
            if name.starts_with("tests/") {
                arguments.extend(PROGRAMS.map(str::to_owned));
            }
        }
        let mut suites = Vec::new();
        for (kind, arguments) in commands {
            let mut command: Vec<&str> = kind.split(' ').chain(arguments.iter().map(String::as_str)).collect();
            command.extend(["--package", features::PACKAGE]);
            suites.extend(Self::compile(&command)?);
        }
        suites.retain(|suite| names.contains(&*suite.name));
        Ok(suites)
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

/// How Cargo builds a suite.
pub(super) struct Target<'a> {
    package: &'a str,
    /// The Cargo command.
    kind: &'static str,
    option: String,
}

/// Fails unless a suite has this name.
pub(super) fn require(name: &str) -> Result<(), String> {
    let names: Vec<String> = targets(&workspace::packages()?).into_keys().collect();
    if names.iter().any(|known| known == name) {
        return Ok(());
    }
    Err(format!("there is no suite `{name}`; there are {}", names.join(", ")))
}

/// Every suite of the workspace, by name.
pub(super) fn targets(packages: &[Package]) -> BTreeMap<String, Target<'_>> {
    let mut targets = BTreeMap::new();
    for package in packages {
        let target = |kind, option| Target { package: &package.name, kind, option };
        if let Some(option) = package.unit_tests() {
            targets.insert(package.short_name().to_owned(), target("test --no-run", option));
        }
        for name in package.integration_tests() {
            targets.insert(integration_name(package.short_name(), name), target("build", format!("--test={name}")));
        }
    }
    targets
}

/// The name of an integration suite: `tests/cli` for the target `cli` of the package in `tests`, or in `tests/cli`.
fn integration_name(package: &str, target: &str) -> String {
    if Path::new(package).ends_with(target) { package.to_owned() } else { format!("{package}/{target}") }
}
