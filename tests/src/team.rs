//! The manifest of one team on a shared cluster, and assertions on the commands that use it.

use std::fs;

use tempfile::TempDir;

use crate::binary::{self, Outcome};
use crate::{poll, project};

/// A manifest of one broker's cluster.
#[derive(Debug)]
pub struct Team<'a> {
    folder: TempDir,
    name: &'a str,
    servers: &'a str,
}

impl<'a> Team<'a> {
    /// A manifest of this name that declares these sections.
    pub fn new(name: &'a str, servers: &'a str, declared: &str) -> Self {
        let team = Self { folder: project::manifest(""), name, servers };
        team.declare(declared);
        team
    }

    /// Declares these sections and no others.
    ///
    /// # Panics
    ///
    /// If the manifest cannot be written.
    pub fn declare(&self, declared: &str) {
        let Self { name, servers, .. } = self;
        let cluster = format!("{{ provider: external, bootstrap_servers: [\"{servers}\"], brokers: 1 }}");
        let text = format!(
            "topology: {name}\nversion: 1\nenvironments: {{ one: {{ cluster: {cluster}, registry: none }} }}\n\
             defaults: {{ topics: {{ replication_factor: 1 }} }}\n{declared}"
        );
        fs::write(self.folder().join("topology.yaml"), text).expect("a temporary folder is writable");
    }

    /// Where it is.
    pub fn folder(&self) -> &std::path::Path {
        self.folder.path()
    }

    /// Runs it, and asserts that it ends with this code and says all of this.
    ///
    /// # Panics
    ///
    /// If it does not.
    #[track_caller]
    pub fn says(&self, words: &[&str], code: i32, expected: &[&str]) {
        let said = self.run(words).expect_code(code).transcript();
        for text in expected {
            assert!(said.contains(text), "{text:?} is missing: {said}");
        }
    }

    /// The same for what brokers learn a moment after the controller.
    pub fn comes_to_say(&self, words: &[&str], expected: &str) {
        poll::until(expected, 20, || {
            let said = self.run(words).transcript();
            if said.contains(expected) { Ok(()) } else { Err(said) }
        });
    }

    fn run(&self, words: &[&str]) -> Outcome {
        binary::run_with(self.folder(), words, &[("AUDIT_PASSWORD", "of the audit")])
    }
}
