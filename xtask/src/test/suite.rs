//! Builds the test binaries of the workspace, and lists them.
//!
//! Every build selects the whole workspace with the same features and at least one test target. Cargo resolves features from that
//! selection, so any other one, such as `--package`, compiles librdkafka and most crates again.

use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::shell;

/// The selection of packages and features. `tls` is tested only here, where librdkafka has TLS for the binary anyway.
pub(super) const WORKSPACE: [&str; 3] = ["--workspace", "--features", "topology-tests/tls"];

/// A test binary.
#[derive(Clone, Debug)]
pub(super) struct Suite {
    /// The directory of its package in the workspace, such as `runtime`.
    pub(super) package: String,
    /// The name of its integration test target; none for unit tests.
    pub(super) target: Option<String>,
    pub(super) executable: PathBuf,
}

impl Suite {
    /// Runs a cargo command that builds, and returns the test binaries among its artifacts.
    pub(super) fn build(step: &str, command: &[&str]) -> Result<Vec<Self>, String> {
        let mut cargo = shell::cargo();
        cargo.args(command).args(WORKSPACE).arg("--message-format=json-render-diagnostics");
        let messages = shell::step_with_output(step, &mut cargo)?;
        let mut suites: Vec<Self> = messages.lines().filter_map(Self::of_message).collect();
        suites.sort_by_key(Self::name);
        Ok(suites)
    }

    /// `runtime` for unit tests, `tests/live` for an integration test target.
    pub(super) fn name(&self) -> String {
        self.target.as_ref().map_or_else(|| self.package.clone(), |target| format!("{}/{target}", self.package))
    }

    fn of_message(line: &str) -> Option<Self> {
        let message = serde_json::from_str::<Value>(line).ok()?;
        let (target, is_integration) = (&message["target"], message["target"]["kind"][0] == "test");
        let package = Path::new(message["manifest_path"].as_str()?).parent()?;
        let package = package.strip_prefix(shell::root()).unwrap_or(package);
        let suite = Self {
            package: package.to_string_lossy().into_owned(),
            target: target["name"].as_str().filter(|_| is_integration).map(str::to_owned),
            executable: message["executable"].as_str()?.into(),
        };
        (is_integration || message["profile"]["test"] == true).then_some(suite)
    }
}
