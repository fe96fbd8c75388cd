//! The story of what manifests make on a cluster that they share: it is imported, handed over and destroyed. It holds on
//! every cluster with an authorizer, the embedded one and Apache Kafka.

use std::fs;

use tempfile::TempDir;

use crate::binary::{self, Outcome};
use crate::{poll, project};

/// A topic and a right that two manifests declare, and what only the first has.
const LEDGER: &str = "topics: { ledger: { value: string, retention: 1d } }\n";
const GRANT: &str = "access: { grants: [{ principal: \"User:audit\", read: [ledger] }] }\n";
const CLIENTS: &str = "access:\n  grants: [{ principal: \"User:audit\", read: [ledger] }]\n  \
                       users: { audit: { password: \"${AUDIT_PASSWORD}\" } }\n  \
                       quotas: [{ user: audit, consumer_byte_rate: 1MiB }]\n";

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

/// Lets two manifests share a cluster at which everybody may do everything.
///
/// # Panics
///
/// If something is not as it should be.
pub fn come_and_go(servers: &str) {
    let books = Team::new("books", servers, &format!("{LEDGER}{CLIENTS}"));
    books.says(&["apply", "--yes"], 0, &["4 of 4 steps done"]);
    books.comes_to_say(&["drift"], "No drift: 4 of 4");
    books.says(
        &["access", "why", "User:audit"],
        0,
        &["read topic ledger", "allowed", "declared in the manifest (line 7)"],
    );
    books.says(&["import", "found"], 0, &["the plan is empty"]);
    let found = fs::read_to_string(books.folder().join("found/topology.yaml")).expect("it was imported");
    assert!(["ledger", "retention: 1d", "User:audit", "1MiB"].iter().all(|text| found.contains(text)), "{found}");

    // Another manifest changes the topic only while it is nobody's.
    let audit = Team::new("audit", servers, &LEDGER.replace("1d", "2d"));
    audit.says(&["apply", "--yes"], 1, &["topic `ledger` is owned by manifest `books`"]);
    books.says(&["release", "ledger", "--yes"], 0, &["books -> (none)"]);
    audit.says(&["apply", "--yes"], 0, &["not owned by this manifest", "ledger"]);
    books.says(&["adopt", "--yes"], 0, &["(none) -> books"]);
    books.says(&["apply", "--yes"], 0, &["172800000 -> 86400000"]);

    // What both declare outlives the manifest that created it.
    audit.declare(&format!("{LEDGER}{GRANT}"));
    audit.says(&["apply", "--yes"], 0, &["No changes"]);
    let said = ["~ topic ledger", "- user audit", "- quota of user audit", "books -> audit"];
    books.says(&["destroy", "--yes"], 0, &said);
    audit.says(&["drift", "--detailed-exitcode"], 0, &["No drift: 2 of 2"]);
    audit.says(&["destroy", "--yes"], 0, &["- topic ledger", "- User:audit may read topic ledger"]);
    books.comes_to_say(&["plan"], "4 to add");
}
