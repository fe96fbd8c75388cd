//! Edits the connectors of a running `up`.

use std::fs;

use topology_tests::binary::{self, assert_contains};
use topology_tests::connect::Connect;
use topology_tests::project;
use topology_tests::up::Up;

const HEAD: &str = "topology: desk\nversion: 1\ntopics: { notes: { key: string, value: string } }\n";

fn manifest(connector: &str) -> String {
    let config = "{ topic: notes, file: notes.txt }";
    format!(
        "{HEAD}connectors:\n  {connector}: {{ class: FileStreamSource, plugins: file.jar, writes: [notes], config: {config} }}\n"
    )
}

#[test]
fn a_rename_must_be_accepted_and_the_last_connector_is_deleted() {
    let folder = project::manifest(&manifest("old"));
    fs::copy(Connect::file_plugin_jar(), folder.path().join("file.jar")).unwrap();
    fs::write(folder.path().join("notes.txt"), "one\n").unwrap();
    let variables = [("TOPOLOGY_ANY_PORT", "1"), ("TOPOLOGY_NO_CONSOLE", "1")];
    let mut up = Up::start_with(folder.path(), &[], &variables);
    up.wait_for("in another terminal shows more", 0, 300);
    assert!(!folder.path().join("generated").exists());
    let run = |arguments: &[&str], code| {
        binary::run_with(folder.path(), arguments, &variables).expect_code(code).transcript()
    };

    fs::write(folder.path().join("topology.yaml"), manifest("new")).unwrap();
    assert_contains(&run(&["up"], 1), &["reads its source again", "--accept-reread new"]);
    let expected = ["If it replaces connector `old`", "connector/old/delete", "connector/new/create"];
    assert_contains(&run(&["up", "--accept-reread", "new"], 0), &expected);

    fs::write(folder.path().join("topology.yaml"), HEAD).unwrap();
    assert_contains(&run(&["up"], 0), &["Its offsets stay", "connector/new/delete"]);
    let status = binary::run(folder.path(), &["status", "--format", "json"]).json();
    assert!(status["endpoints"]["connect"].is_null(), "{status:#}");
    up.stop();
}
