//! Checks the output that scripts depend on: the fields of every `--format json`, and exit codes.

use std::fs;

use topology_tests::binary;
use topology_tests::json_fields::JsonSurface;
use topology_tests::project::{self, copy};
use topology_tests::released::{self, assert_still_present, fixture};

use super::servers::{start_cluster, start_registry};

/// Two schemas that differ in a way that breaks readers.
const SCHEMAS: [(&str, &str); 2] = [
    ("old.avsc", r#"{"type":"record","name":"Order","fields":[{"name":"id","type":"string"}]}"#),
    ("new.avsc", r#"{"type":"record","name":"Order","fields":[{"name":"number","type":"string"}]}"#),
];

const PACKAGED: &str = "topology: shop\nversion: 1\npackage: { version: 1.0.0, rust: { registry: acme } }\n\
                        topics: { orders: { key: string, value: string } }\n";
/// These need a database or a Connect worker with a source, which a recording does not have.
const UNRECORDED: [&str; 3] = ["connectors schemas ", "connectors set-offsets ", "connectors snapshot "];

#[test]
fn every_released_field_and_exit_code_still_exists() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let (project, broken) = (folder.path().join("depot"), folder.path().join("broken"));
    copy(&fixture("0.1.0-alpha/project"), &project);
    fs::create_dir(&broken).expect("the directory is writable");
    fs::write(broken.join("topology.yaml"), "topology: shop\nversion: 1\ntopics: { orders: {} }\n")
        .expect("the file is writable");
    for (name, text) in SCHEMAS {
        fs::write(folder.path().join(name), text).expect("the directory is writable");
    }
    let packaged = project::manifest(PACKAGED);
    let data = folder.path().join("cluster");
    let cluster = start_cluster(&data);
    let registry = start_registry(&cluster, "_schemas");
    let data = data.to_string_lossy();
    let live = ["--bootstrap-servers", &cluster.servers, "--registry-url", &registry.url];

    let on_cluster = ["cluster", "fault", "--data", &data];
    binary::run(folder.path(), &[&on_cluster[..], &["delay", "1ms", "--api", "Heartbeat"]].concat()).expect_code(0);

    let mut fields = JsonSurface::default();
    fields.run(&broken, "lint", &["lint"]);
    fields.run(&project, "lint", &["lint"]);
    fields.run(folder.path(), "schema check", &["schema", "check", "old.avsc", "new.avsc"]);
    fields.run(folder.path(), "schema diff", &["schema", "diff", "old.avsc", "new.avsc"]);
    fields.run(folder.path(), "schema fingerprint", &["schema", "fingerprint", "old.avsc"]);
    fields.run(packaged.path(), "package", &["package", "--language", "rust"]);
    fields.run(&project, "status of nothing", &["status"]);
    fields.run(&project, "plan", &[&["plan", "--detailed-exitcode"], &live[..]].concat());
    fields.run(&project, "apply", &[&["apply", "--yes"], &live[..]].concat());
    fields.run(&project, "plan of nothing", &[&["plan", "--detailed-exitcode"], &live[..]].concat());
    binary::run(folder.path(), &["registry", "export", "--registry-url", &registry.url, "backup"]).expect_code(0);
    let empty = start_registry(&cluster, "_copies");
    fields.run(
        folder.path(),
        "registry import",
        &["registry", "import", "--registry-url", &empty.url, "--yes", "backup"],
    );
    fields.run(folder.path(), "cluster fault list", &[&on_cluster[..], &["list"]].concat());
    fields.run(folder.path(), "cluster status", &["cluster", "status", "--data", &data]);
    assert_still_present("documents.txt", &fields.0);
}

#[test]
fn every_released_command_with_json_output_has_recorded_fields() {
    if released::is_recording() {
        return;
    }
    let lists = ["documents.txt", "operations.txt", "provisioning.txt", "processors.txt", "tests.txt"];
    let fields: Vec<String> = lists.into_iter().flat_map(released::lines).collect();
    let surface = released::lines("surface.txt");
    let mut commands: Vec<&str> = surface.iter().filter_map(|line| line.strip_suffix("--format=json")).collect();
    commands.retain(|command| !UNRECORDED.contains(command) && !fields.iter().any(|field| field.starts_with(command)));
    assert!(
        commands.is_empty(),
        "run {commands:?} in a test that writes one of {lists:?}, and record the release again"
    );
}
