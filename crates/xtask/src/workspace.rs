//! The packages of the workspace and their targets, as cargo describes them.

use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::shell;

#[derive(Debug)]
pub(crate) struct Package {
    pub(crate) name: String,
    /// Relative to the workspace.
    pub(crate) directory: String,
    targets: Vec<Value>,
}

pub(crate) fn packages() -> Result<Vec<Package>, String> {
    let arguments = ["metadata", "--no-deps", "--format-version", "1"];
    let metadata = shell::output(shell::cargo().args(arguments))?;
    let metadata: Value = serde_json::from_str(&metadata).map_err(|error| format!("cargo metadata: {error}"))?;
    Ok(metadata["packages"]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(|package| Package::parse(package, &shell::root()))
        .collect())
}

/// The name of a package directory in suite names and on the command line: `crates/launch` is `launch`.
pub(crate) fn short_name(directory: &str) -> &str {
    directory.strip_prefix("crates/").unwrap_or(directory)
}

impl Package {
    fn parse(package: &Value, checkout: &Path) -> Option<Self> {
        let directory = Path::new(package["manifest_path"].as_str()?).parent()?.strip_prefix(checkout).ok()?;
        let (name, targets) = (package["name"].as_str()?.to_owned(), package["targets"].as_array()?.clone());
        Some(Self { name, directory: directory.to_str()?.to_owned(), targets })
    }

    pub(crate) fn short_name(&self) -> &str {
        short_name(&self.directory)
    }

    pub(crate) fn has_library(&self) -> bool {
        self.of_kind("lib").next().is_some()
    }

    /// The Cargo option that selects the target with the package's unit tests.
    pub(crate) fn unit_tests(&self) -> Option<String> {
        let target = self.of_kind("lib").chain(self.of_kind("bin")).find(|target| target["test"] == true)?;
        Some(if target["kind"][0] == "lib" {
            "--lib".to_owned()
        } else {
            format!("--bin={}", target["name"].as_str()?)
        })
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
