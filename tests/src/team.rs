//! The manifest of one team on a shared cluster, and assertions on the commands that use it.

use std::fs;

use tempfile::TempDir;

use crate::binary::{self, Outcome, assert_contains};
use crate::{poll, project};

/// A manifest in a temporary directory, for an external cluster with one broker.
#[derive(Debug)]
pub struct Team<'a> {
    folder: TempDir,
    name: &'a str,
    servers: &'a str,
    registry: String,
}

impl<'a> Team<'a> {
    /// Creates a manifest with this name and these sections.
    pub fn new(name: &'a str, servers: &'a str, declared: &str) -> Self {
        let team = Self { folder: project::manifest(""), name, servers, registry: "none".to_owned() };
        team.declare(declared);
        team
    }

    /// Like [`Team::new`], with the schema registry at `url`.
    pub fn with_registry(name: &'a str, servers: &'a str, url: &str, declared: &str) -> Self {
        let team = Self { registry: format!("{{ url: \"{url}\" }}"), ..Self::new(name, servers, "") };
        team.declare(declared);
        team
    }

    /// Writes a file beside the manifest.
    pub fn write(&self, file: &str, text: &str) {
        fs::write(self.folder().join(file), text).expect("the temporary directory is writable");
    }

    /// Replaces the sections of the manifest.
    pub fn declare(&self, declared: &str) {
        let Self { name, servers, registry, .. } = self;
        let cluster = format!("{{ provider: external, bootstrap_servers: [\"{servers}\"], brokers: 1 }}");
        let text = format!(
            "topology: {name}\nversion: 1\nenvironments: {{ one: {{ cluster: {cluster}, registry: {registry} }} }}\n\
             defaults: {{ topics: {{ replication_factor: 1 }} }}\n{declared}"
        );
        fs::write(self.folder().join("topology.yaml"), text).expect("the temporary directory is writable");
    }

    /// The directory of the manifest.
    pub fn folder(&self) -> &std::path::Path {
        self.folder.path()
    }

    /// Runs a command, and asserts its exit code and that its output contains each of `expected`.
    #[track_caller]
    pub fn expect(&self, arguments: &[&str], code: i32, expected: &[&str]) {
        let output = self.run(arguments).expect_code(code).transcript();
        assert_contains(&output, expected);
    }

    /// Repeats a command until its output contains `expected`, because brokers lag slightly behind the controller.
    pub fn wait_for(&self, arguments: &[&str], expected: &str) {
        poll::until(expected, 90, || {
            let output = self.run(arguments).transcript();
            if output.contains(expected) { Ok(()) } else { Err(output) }
        });
    }

    fn run(&self, arguments: &[&str]) -> Outcome {
        binary::run_with(self.folder(), arguments, &[("AUDIT_PASSWORD", "of the audit")])
    }
}
