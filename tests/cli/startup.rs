//! Tests the checks that `up` makes before it builds, and how it runs services that have a `command`.

use topology_tests::up::Up;
use topology_tests::{binary, project};

use crate::folder::{folder, write};

const HEAD: &str = "topology: desk
version: 1
environments: { local: { cluster: { provider: embedded, brokers: 1, ephemeral: true } } }
defaults: { topics: { replication_factor: 1 } }
";

#[test]
fn missing_and_malformed_settings_are_rejected_before_anything_is_written() {
    let folder = project::manifest(&format!(
        "{HEAD}topics: {{ notes: {{ value: string }} }}
consumers: {{ log: {{ topics: [notes], settings: {{ limit: {{ type: int }}, key: {{ type: secret }}, pause: 1s }} }} }}\n"
    ));
    let up = |variables: &[(&str, &str)]| {
        binary::run_with(folder.path(), &["up", "--any-port"], &[variables, &[("CARGO", "false")]].concat())
    };
    let output = up(&[("TOPOLOGY_SETTING_KEY", ""), ("TOPOLOGY_SETTING_PAUSE", "soon")]).expect_code(2).stderr;
    for problem in ["`limit` of `log` has no value", "`key` of `log` has no value", "`pause` of `log` is not of type"] {
        assert!(output.contains(problem), "{output}");
    }
    assert!(!folder.path().join("generated").exists() && !folder.path().join(".topology").exists());
    let output = up(&[("TOPOLOGY_SETTING_LIMIT", "5"), ("TOPOLOGY_SETTING_KEY_FILE", "key")]).expect_code(1).stderr;
    assert!(output.contains("could not be built"), "{output}");
}

#[test]
fn a_command_is_restarted_for_its_own_schemas_and_has_no_dead_letter_queue() {
    let manifest = format!(
        "{HEAD}schemas: {{ note: note.avsc }}
topics: {{ notes: {{ value: note }}, others: {{ value: string }} }}
consumers:
  reader: {{ topics: [notes], command: [sleep, '600'] }}
  other: {{ topics: [others], command: [sleep, '600'] }}\n"
    );
    let schema = |fields: &str| format!(r#"{{"type": "record", "name": "Note", "fields": [{fields}]}}"#);
    let folder = folder(&[("topology.yaml", &manifest), ("note.avsc", &schema(""))]);
    let run = |args: &[&str]| binary::run(folder.path(), args);
    let up = || run(&["up", "--detach", "--wait", "--any-port"]);
    let first = up();
    write(folder.path(), "note.avsc", &schema(r#"{"name": "text", "type": "string", "default": ""}"#));
    let (second, dlq, down) = (up(), run(&["dlq", "list", "reader"]), run(&["down", "--purge"]));
    first.expect_code(0);
    let output = second.expect_code(0).stderr;
    assert!(output.contains("Restarted reader\n"), "{output}");
    let output = dlq.expect_code(2).stderr;
    assert!(output.contains("has no dead-letter queue") && output.contains("on_error"), "{output}");
    assert!(!down.expect_code(0).stderr.contains("preserved"));
}

#[test]
fn the_error_of_a_crash_loop_is_shown_once() {
    let manifest = format!(
        "{HEAD}topics: {{ notes: {{ value: string }} }}\nconsumers: {{ reader: {{ topics: [notes], command: [sh, fail.sh] }} }}\n"
    );
    let folder = folder(&[("topology.yaml", &manifest), ("fail.sh", "echo no such table; exit 1\n")]);
    let up = binary::run(folder.path(), &["up", "--detach", "--wait", "--any-port"]);
    binary::run(folder.path(), &["down"]).expect_code(0);
    let output = up.expect_code(3).stderr;
    assert_eq!(output.matches("no such table").count(), 1, "{output}");
}

#[test]
fn the_foreground_shows_the_error_of_a_crash_loop_once() {
    let reader = "{ topics: [notes], command: [sh, fail.sh], ready: /ready }";
    let manifest = format!("{HEAD}topics: {{ notes: {{ value: string }} }}\nconsumers: {{ reader: {reader} }}\n");
    let folder = folder(&[("topology.yaml", &manifest), ("fail.sh", "echo $$ no such table; exit 1\n")]);
    let mut up = Up::start(folder.path(), &[]);
    up.wait_for("reader is in a crash loop", 0, 120);
    up.wait_for("not every service is ready", 0, 120);
    up.stop();
    assert_eq!(up.text().matches("no such table").count(), 1, "{}", up.text());
}
