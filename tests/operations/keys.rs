//! Tests the risk of keys and values that change their encoding, and `key_version`, which avoids it.

use std::fs;

use serde_json::Value;
use topology_tests::project::edit;

use crate::project::TestProject;

const KEY: &str = r#"{"id": "tea", "amount": 1}"#;
const MOVES: &str = "Keys of topic `notes` get other bytes";

impl TestProject {
    /// A project whose topic `notes` has this key and no records.
    fn with_key(key: &str) -> Self {
        let project = Self::start();
        project.redeclare(&[("notes:   { key: string", &format!("notes:   {{ key: {key}"))]);
        project
    }

    fn replace_in(&self, file: &str, old: &str, new: &str) {
        edit(&self.path().join(file), old, new);
    }

    fn add_doc(&self) {
        self.replace_in("schemas/order.avsc", r#""namespace""#, r#""doc": "One.", "namespace""#);
    }

    fn write_note(&self, key: &str) {
        self.run(&["topic", "produce", "notes", "--key", key, "green"]).expect_code(0);
    }

    /// Asserts the exit code of `plan`, and that its output has this text.
    #[track_caller]
    fn expect_plan(&self, code: i32, expected: &str) {
        let plan = self.run(&["plan"]).expect_code(code).stdout;
        assert!(plan.contains(expected), "{plan}");
    }

    #[track_caller]
    fn expect_no_risk(&self) {
        let plan = self.run(&["plan"]).expect_code(0).stdout;
        assert!(!plan.contains("risk"), "{plan}");
    }
}

#[test]
fn the_risk_of_a_new_key_version_names_the_version_that_avoids_it() {
    let project = TestProject::with_key("order");
    project.add_doc();
    project.expect_no_risk();
    project.redeclare(&[]);
    project.write_note(KEY);

    project.replace_in("schemas/order.avsc", "One.", "Two.");
    project.expect_plan(0, "set `key_version: 2`");
    project.replace_in("topology.yaml", "key: order", "key: order, key_version: 2");
    let applied = project.run(&["apply", "--yes"]).expect_code(0).stdout;
    assert!(!applied.contains("notes-key") && !applied.contains("risk"), "{applied}");

    project.replace_in("topology.yaml", "key_version: 2", "key_version: 7");
    project.expect_plan(1, "This one has 1, 2.");
    project.replace_in("topology.yaml", "brokers: 1 }", "brokers: 1 }, topics: { notes: { key_version: 1 } }");
    project.expect_plan(0, "set `key_version: 2`");
    project.write_note(KEY);
    project.expect_no_risk();

    project.replace_in("topology.yaml", "key_version: 1 }", "key_version: 2 }");
    project.expect_plan(0, "The sampled keys are mixed: 1 with schema id");
    project.expect_plan(0, "(`key_version: 2`)");
    project.replace_in("topology.yaml", "key_version: 2 }", "key_version: 1 }");

    project.replace_in("schemas/order.avsc", r#""int""#, r#""long""#);
    project.expect_plan(1, "encodes keys differently from version 1");
    let refused = project.run(&["topic", "produce", "notes", "--key", KEY, "green"]).expect_code(1).stderr;
    assert!(refused.contains("differently"), "{refused}");
}

#[test]
fn a_return_to_an_earlier_key_version_is_a_risk_also_in_an_undo() {
    let project = TestProject::with_key("order");
    project.add_doc();
    project.redeclare(&[]);
    project.write_note(KEY);
    project.replace_in("schemas/order.avsc", r#""doc": "One.", "#, "");
    let comment = project.run(&["plan", "--format", "markdown"]).expect_code(0).stdout;
    assert!(comment.contains(&format!("irreversible steps (1)\n\n- {MOVES}")), "{comment}");
    let plan = project.run(&["plan", "--format", "json"]).expect_code(0).json();
    let is_risk = |notice: &Value| notice["kind"] == "encoding_changes" && notice["side"] == "key";
    assert!(plan["notices"].as_array().is_some_and(|notices| notices.iter().any(is_risk)), "{plan}");
    let run = plan["after_run"].as_str().expect("the cluster has runs");
    let undone = project.run(&["undo", run, "--yes"]).expect_code(0).stdout;
    assert!(undone.contains(MOVES), "{undone}");
    project.replace_in("topology.yaml", "key: order", "key: order, allow: { topic::encoding-changed: intended }");
    project.expect_no_risk();
}

#[test]
fn another_format_is_a_risk_until_the_newest_record_has_it() {
    let project = TestProject::start();
    project.write_note("8 digits");
    for (old, new, key) in [("string", "long", "7"), ("long", "order", KEY), ("order", "string", "tea")] {
        let [old, new] = [old, new].map(|format| format!("notes:   {{ key: {format}"));
        project.replace_in("topology.yaml", &old, &new);
        let applied = project.run(&["apply", "--yes"]).expect_code(0).stdout;
        assert!(applied.contains(MOVES) && !applied.contains("key_version"), "{applied}");
        project.write_note(key);
    }
    project.run(&["topic", "produce", "visits", r#"{"page": "home"}"#]).expect_code(0);
    project.expect_no_risk();
    project.replace_in("topology.yaml", "validate: true", "framing: none");
    project.expect_plan(0, "Values of topic `visits` change their format");
}

#[test]
fn a_plain_json_key_has_the_bytes_of_kafka_connect_in_every_version_of_its_schema() {
    let project = TestProject::start();
    project.write_note("Struct{page=a}");
    project.replace_in("topology.yaml", "notes:   { key: string", "notes:   { key: visit, key_framing: none");
    project.expect_plan(0, MOVES);
    project.redeclare(&[]);
    project.write_note(r#"{"seconds": 1.0, "page": "ü\u001f😀\\u00ff\n"}"#);
    let key = |format: &str| {
        let tail = ["topic", "tail", "notes", "--from", "earliest", "--until-end", "--key-deserializer", format];
        project.lines(&tail)[1]["key"].clone()
    };
    assert_eq!(key("text"), r#"{"page":"ü\u001F\uD83D\uDE00\\u00ff\n","seconds":1}"#);
    assert_eq!(key("auto")["seconds"], 1);
    project.replace_in("schemas/visit.json", r#""title""#, r#""description": "A visit.", "title""#);
    project.expect_no_risk();
}

#[test]
fn a_new_registry_serves_any_key_version_while_the_encoding_is_the_same() {
    let cases = [
        ("refund", "proto", r#"{"order": "o1"}"#, ("}\n", "}\nmessage Other {}\n"), ("int64", "int32")),
        (
            "visit",
            "json",
            r#"{"page": "a"}"#,
            (r#""title""#, r#""description": "A, b.", "title""#),
            ("integer", "number"),
        ),
    ];
    for (schema, extension, key, harmless, harmful) in cases {
        let project = TestProject::with_key(&format!("{schema}, key_version: 3"));
        let file = format!("schemas/{schema}.{extension}");
        project.replace_in(&file, harmless.0, harmless.1);
        project.write_note(key);
        project.expect_no_risk();
        project.replace_in(&file, harmful.0, harmful.1);
        project.expect_plan(1, "encodes keys differently");
    }
}

#[test]
fn another_subject_with_the_same_id_is_no_risk_but_another_message_is() {
    let project = TestProject::with_key("refund");
    project.replace_in("schemas/refund.proto", "}\n", "}\nmessage Other {}\n");
    project.redeclare(&[("schemas/refund.proto", "{ file: schemas/refund.proto, message: shop.Refund }")]);
    project.write_note(r#"{"order": "o1"}"#);
    project.replace_in("topology.yaml", "key: refund", "key: refund, subject_name_strategy: { key: topic_record }");
    project.expect_no_risk();
    project.replace_in("topology.yaml", "shop.Refund", "shop.Other");
    project.expect_plan(0, "another Protobuf message");
}

#[test]
fn a_key_for_an_external_topic_gets_the_latest_version_unless_it_is_pinned() {
    let project = TestProject::with_key("order");
    project.add_doc();
    project.redeclare(&[]);
    project.replace_in("schemas/order.avsc", r#""doc": "One.", "#, "");
    let write_as_guest = |settings: &str| {
        let manifest = format!(
            "topology: guest\nversion: 1\nschemas: {{ order: schemas/order.avsc }}\n\
             topics: {{ notes: {{ external: true, value: string, {settings} }} }}\n"
        );
        fs::write(project.path().join("guest.yaml"), manifest).expect("the directory is writable");
        project.run(&["--manifest", "guest.yaml", "topic", "produce", "notes", "--key", KEY, "green"]).expect_code(0);
    };
    // The owner now declares version 1, so its plan shows which version the newest key has.
    write_as_guest("key: order");
    project.expect_plan(0, "set `key_version: 2`");
    write_as_guest("key: order, key_version: 1");
    project.expect_no_risk();
}

const JOINS: &str = "\
processors:
  pair:
    flow:
      notes:   { table: notes }
      orders:  { source: orders }
      refunds: { source: refunds }
      keyed:   { from: refunds, key_by: { id: key.to_string(), amount: 0.0 }, into: order }
      noted:   { from: orders, join: notes, into: string, map: other }
      paid:    { from: keyed, join: notes, into: string, map: other }
      all:     { merge: [noted, paid] }
      seen:    { from: all, peek: event }
consumers:
";

#[test]
fn joined_topics_keep_one_schema_id() {
    let project = TestProject::with_key("order, key_version: 1, partitions: 2");
    project.redeclare(&[("consumers:\n", JOINS), ("orders:  { key: string", "orders:  { key: order")]);
    project.add_doc();
    project.expect_plan(1, "topics `notes` and `orders` are not co-partitioned");
    project.replace_in("topology.yaml", "orders:  { key: order", "orders:  { key: order, key_version: 1");
    let plan = project.run(&["plan"]).expect_code(0).stdout;
    assert!(!plan.contains("will not find its state"), "{plan}");
    project.run(&["generate"]).expect_code(0);
    let sources = fs::read_dir(project.path().join("generated/pair/src")).expect("the crate is generated");
    let code: String = sources.filter_map(|entry| fs::read_to_string(entry.ok()?.path()).ok()).collect();
    let code: String = code.split_whitespace().collect();
    assert!(code.contains(r#".with_key_source("notes","notes-key").with_key_version(1)"#), "{code}");
}
