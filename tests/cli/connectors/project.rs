//! A manifest with connectors, for a cluster and a Connect cluster that a test runs.

use std::fs;
use std::path::{Path, PathBuf};

use tempfile::TempDir;
use topology_tests::binary::{self, assert_contains};
use topology_tests::project;

/// The first value of the variable `SECRET`. No output may contain it.
pub(super) const SECRET: &str = "hunter2-first";

pub(super) struct Project {
    folder: TempDir,
    head: String,
    /// The value of the variable `SECRET`.
    pub(super) secret: &'static str,
}

impl Project {
    /// `environment` has the keys of the environment besides `cluster`.
    pub(super) fn new(name: &str, servers: &str, environment: &str) -> Self {
        let cluster = format!("{{ provider: external, bootstrap_servers: \"{servers}\" }}");
        let head = format!(
            "topology: {name}\nversion: 1\nenvironments: {{ one: {{ cluster: {cluster}, {environment} }} }}\n\
             defaults: {{ topics: {{ replication_factor: 1 }} }}\n"
        );
        Self { folder: project::manifest(&head), head, secret: SECRET }
    }

    pub(super) fn folder(&self) -> &Path {
        self.folder.path()
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.folder().join(name)
    }

    /// Replaces the sections of the manifest. The variable `HERE` is its directory.
    pub(super) fn declare(&self, sections: &str) {
        fs::write(self.path("topology.yaml"), format!("{}{sections}", self.head)).expect("the directory is writable");
    }

    /// Runs a command, and asserts its exit code, that its output has each of `expected`, and that it has no secret.
    #[track_caller]
    pub(super) fn expect(&self, command: &str, code: i32, expected: &[&str]) -> String {
        let arguments: Vec<&str> = command.split(' ').collect();
        let variables = [("SECRET", self.secret), ("HERE", self.folder().to_str().expect("the path is UTF-8"))];
        let output = binary::run_with(self.folder(), &arguments, &variables).expect_code(code).transcript();
        assert_contains(&output, expected);
        assert!(!output.contains("hunter2"), "{output}");
        output
    }

    /// The command that reverts the newest run.
    pub(super) fn undo(&self) -> String {
        let runs = binary::run(self.folder(), &["runs", "--format", "json"]).expect_code(0).json();
        format!("undo {} --yes", runs["runs"][0]["id"].as_str().expect("runs have ids"))
    }
}
