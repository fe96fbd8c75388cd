//! The packages of the workspace and their targets, as cargo describes them.

use std::path::{Path, PathBuf};

use serde_json::{Map, Value};

use crate::shell;

#[derive(Debug)]
pub(crate) struct Package {
    pub(crate) name: String,
    /// Relative to the workspace.
    pub(crate) directory: String,
    /// Its features, and `A enables B` for each that enables another of them.
    pub(crate) features: Vec<String>,
    targets: Vec<Value>,
}

pub(crate) fn packages() -> Result<Vec<Package>, String> {
    packages_of(&shell::root())
}

/// The packages of any checkout of this repository.
pub(crate) fn packages_of(checkout: &Path) -> Result<Vec<Package>, String> {
    let arguments = ["metadata", "--no-deps", "--format-version", "1"];
    let metadata = shell::output(shell::cargo().args(arguments).current_dir(checkout))?;
    let metadata: Value = serde_json::from_str(&metadata).map_err(|error| format!("cargo metadata: {error}"))?;
    Ok(metadata["packages"]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(|package| Package::parse(package, checkout))
        .collect())
}

/// The name of a package directory in suite names and on the command line: `crates/launch` is `launch`.
pub(crate) fn short_name(directory: &str) -> &str {
    directory.strip_prefix("crates/").unwrap_or(directory)
}

fn features(table: &Map<String, Value>) -> Vec<String> {
    let implications = table.iter().flat_map(|(name, enabled)| {
        let enabled = enabled.as_array().into_iter().flatten().filter_map(Value::as_str);
        enabled.filter(|other| table.contains_key(*other)).map(move |other| format!("{name} enables {other}"))
    });
    table.keys().cloned().chain(implications).collect()
}

impl Package {
    fn parse(package: &Value, checkout: &Path) -> Option<Self> {
        let directory = Path::new(package["manifest_path"].as_str()?).parent()?.strip_prefix(checkout).ok()?;
        let (name, targets) = (package["name"].as_str()?.to_owned(), package["targets"].as_array()?.clone());
        let features = features(package["features"].as_object()?);
        Some(Self { name, directory: directory.to_str()?.to_owned(), features, targets })
    }

    pub(crate) fn short_name(&self) -> &str {
        short_name(&self.directory)
    }

    pub(crate) fn has_library(&self) -> bool {
        self.of_kind("lib").next().is_some()
    }

    /// The root file of its library, unless that serves only the tests and benchmarks.
    pub(crate) fn public_library(&self) -> Option<PathBuf> {
        let is_public = !["tests", "crates/benches"].iter().any(|own| Path::new(&self.directory).starts_with(own));
        self.of_kind("lib").next().filter(|_| is_public)?["src_path"].as_str().map(PathBuf::from)
    }

    /// The Cargo arguments that select the target containing the package's unit tests.
    pub(crate) fn unit_tests(&self) -> Option<Vec<&str>> {
        let target = self.of_kind("lib").chain(self.of_kind("bin")).find(|target| target["test"] == true)?;
        Some(if target["kind"][0] == "lib" { vec!["--lib"] } else { vec!["--bin", target["name"].as_str()?] })
    }

    /// The names of its integration test targets.
    pub(crate) fn integration_tests(&self) -> impl Iterator<Item = &str> {
        self.of_kind("test").filter_map(|target| target["name"].as_str())
    }

    /// The root files of the targets that have documentation.
    pub(crate) fn documented(&self) -> impl Iterator<Item = PathBuf> {
        let targets = self.targets.iter().filter(|target| target["doc"] == true);
        targets.filter_map(|target| target["src_path"].as_str()).map(PathBuf::from)
    }

    fn of_kind(&self, kind: &'static str) -> impl Iterator<Item = &Value> {
        self.targets.iter().filter(move |target| target["kind"][0] == kind)
    }
}
