//! What programs read: the fields of every `--format json`, and exit codes.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use serde_json::Value;
use topology_tests::project::copy;
use topology_tests::{binary, json_fields};

use super::servers::{start_cluster, start_registry};
use super::{assert_kept, evidence};

/// Two schemas that differ in a way that breaks readers.
const SCHEMAS: [(&str, &str); 2] = [
    ("old.avsc", r#"{"type":"record","name":"Order","fields":[{"name":"id","type":"string"}]}"#),
    ("new.avsc", r#"{"type":"record","name":"Order","fields":[{"name":"number","type":"string"}]}"#),
];

#[test]
fn every_released_field_and_exit_code_is_still_there() {
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    let (project, broken) = (folder.path().join("depot"), folder.path().join("broken"));
    copy(&evidence("project"), &project);
    fs::create_dir(&broken).expect("the folder is writable");
    fs::write(broken.join("topology.yaml"), "topology: shop\nversion: 1\ntopics: { orders: {} }\n")
        .expect("it is writable");
    for (name, text) in SCHEMAS {
        fs::write(folder.path().join(name), text).expect("the folder is writable");
    }
    let data = folder.path().join("cluster");
    let cluster = start_cluster(&data);
    let registry = start_registry(&cluster, "_schemas");
    let data = data.to_string_lossy();
    let live = ["--bootstrap-servers", &cluster.servers, "--registry-url", &registry.url];

    let on_cluster = ["cluster", "fault", "--data", &data];
    binary::run(folder.path(), &[&on_cluster[..], &["delay", "1ms", "--api", "Heartbeat"]].concat()).expect_code(0);

    let mut told = Told::default();
    told.run(&broken, "lint", &["lint"]);
    told.run(&project, "lint", &["lint"]);
    told.run(folder.path(), "schema check", &["schema", "check", "old.avsc", "new.avsc"]);
    told.run(folder.path(), "schema diff", &["schema", "diff", "old.avsc", "new.avsc"]);
    told.run(folder.path(), "schema fingerprint", &["schema", "fingerprint", "old.avsc"]);
    told.run(&project, "status of nothing", &["status"]);
    told.run(&project, "plan", &[&["plan", "--detailed-exitcode"], &live[..]].concat());
    told.run(&project, "apply", &[&["apply", "--yes"], &live[..]].concat());
    told.run(&project, "plan of nothing", &[&["plan", "--detailed-exitcode"], &live[..]].concat());
    binary::run(folder.path(), &["registry", "export", "--registry-url", &registry.url, "backup"]).expect_code(0);
    let empty = start_registry(&cluster, "_copies");
    told.run(
        folder.path(),
        "registry import",
        &["registry", "import", "--registry-url", &empty.url, "--yes", "backup"],
    );
    told.run(folder.path(), "cluster fault list", &[&on_cluster[..], &["list"]].concat());
    told.run(folder.path(), "cluster status", &["cluster", "status", "--data", &data]);
    assert_kept("documents.txt", &told.0);
}

/// What documents had, a line for each field and exit code.
#[derive(Default)]
pub(super) struct Told(pub(super) BTreeSet<String>);

impl Told {
    /// Runs a command with `--format json`, which prints one document or one per line.
    pub(super) fn run(&mut self, folder: &Path, name: &str, words: &[&str]) {
        let outcome = binary::run(folder, &[words, &["--format", "json"]].concat());
        assert!(!outcome.stdout.is_empty(), "{name}: {}", outcome.transcript());
        for document in serde_json::Deserializer::from_str(&outcome.stdout).into_iter() {
            self.read(name, &document.unwrap_or_else(|error| panic!("{name}: {error}: {}", outcome.transcript())));
        }
        self.0.insert(format!("{name} can end with {}", outcome.code));
    }

    /// Adds every field below a value with its type; null could be of any.
    pub(super) fn read(&mut self, place: &str, value: &Value) {
        json_fields::collect(place, value, &mut self.0);
    }
}
