//! Runs `up` on the directory `.topology` of each release, and checks the fields of `status`. The project compiles nothing.

use std::fs;
use std::path::Path;

use topology_tests::json_fields::JsonSurface;
use topology_tests::up::Up;
use topology_tests::{binary, released};

use crate::folder::write;

const MANIFEST: &str = r"topology: shop
version: 1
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
