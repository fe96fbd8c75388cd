//! Runs `up` on the directory `.topology` of each release, and checks the fields of `status`. The project compiles nothing.

use std::fs;
use std::path::Path;

use topology_tests::binary::assert_contains;
use topology_tests::json_fields::JsonSurface;
use topology_tests::up::Up;
use topology_tests::{binary, project, released};

use crate::folder::write;

const MANIFEST: &str = r"topology: shop
version: 2
environments: { local: { cluster: { provider: embedded, brokers: 1 } } }
schemas: { order: order.avsc }
topics: { orders: { key: string, value: order, partitions: 1, replication_factor: 1, retention: forever } }
consumers: { billing: { topics: [orders], command: [sleep, '3600'] } }
";
const ORDER: &str = r#"{"type":"record","name":"Order","fields":[{"name":"id","type":"string"}]}"#;

#[test]
fn up_continues_with_the_local_state_of_a_release() {
    released::sample("local.tar.gz", record, |folder| {
        let tail = while_up(folder, "topic tail orders --from earliest --until-end --format json");
        assert_eq!(tail.json()["value"]["id"], "o-1");
    });
}

/// `left.tar.gz` has `.topology` and `generated` of the project beside it, whose services have exchanged one order.
#[test]
fn up_continues_with_the_local_state_of_the_first_release() {
    if released::is_recording() {
        return;
    }
    let folder = tempfile::tempdir().expect("a temporary directory");
    let folder = folder.path();
    project::copy(&released::fixture("0.1.0-alpha/project"), folder);
    released::unpack(&released::fixture("0.1.0-alpha/left.tar.gz"), folder);
    binary::run(folder, &["generate"]).expect_code(0);
    // Without services, `up` compiles nothing.
    let manifest = fs::read_to_string(folder.join("topology.yaml")).expect("the project has a manifest");
    write(folder, "topology.yaml", manifest.split_once("producers:").expect("the manifest has producers").0);
    let mut up = Up::start(folder, &[]);
    up.wait_for("Ctrl-C stops", 0, 120);
    assert_contains(&up.text(), &["topics and schemas, which already match the manifest"]);
    // The retention of the record has ended, so the broker may delete it at any time.
    let orders = binary::run(folder, &["topic", "describe", "orders", "--format", "json"]).expect_code(0).json();
    assert_eq!(orders["partitions"][0]["end_offset"], 1, "{orders}");
    up.stop();
}

fn record(folder: &Path) {
    write(folder, "topology.yaml", MANIFEST);
    write(folder, "order.avsc", ORDER);
    while_up(folder, r#"topic produce orders --key o-1 {"id":"o-1"}"#);
    fs::remove_dir_all(folder.join(".topology/local/logs")).expect("the directory is writable");
}

/// Starts the project, runs a command, and checks or records the fields of `status`.
fn while_up(folder: &Path, command: &str) -> binary::Outcome {
    let run = |command: &str| binary::run(folder, &command.split(' ').collect::<Vec<_>>()).expect_code(0);
    let mut up = Up::start(folder, &[]);
    up.wait_for("Ctrl-C stops", 0, 120);
    let outcome = run(command);
    run("offsets reset billing --to earliest --restart");
    released::assert_eventually_present("local.txt", || {
        let mut fields = JsonSurface::default();
        fields.run(folder, "status", &["status"]);
        fields.0
    });
    up.stop();
    outcome
}
