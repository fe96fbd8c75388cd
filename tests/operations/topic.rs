//! Tests `topic tail` and `topic produce`.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::process::Stdio;

use rustix::process::{Pid, Signal, kill_process};
use serde_json::json;
use topology_tests::binary::{self, assert_contains};

use crate::project::{TestProject, feed};

#[test]
fn records_of_every_format_are_written_and_read_as_json() {
    let project = TestProject::start();
    let order = r#"{"id": "o1", "amount": 12.5, "lines": [{"sku": "x"}]}"#;
    let args = ["topic", "produce", "orders", "--key", "o1", "--header", "trace=t1", "--partition", "1", order];
    insta::assert_snapshot!("produced", project.transcript(&args));
    project.run(&["topic", "produce", "refunds", "--key", "7", r#"{"order": "o1", "cents": 1250}"#]).expect_code(0);
    project.run(&["topic", "produce", "visits", r#"{"page": "/", "seconds": 3}"#]).expect_code(0);
    project.run(&["topic", "produce", "notes", "--key", "a", "to be kept"]).expect_code(0);
    project.run(&["topic", "produce", "notes", "--key", "b", "--tombstone"]).expect_code(0);

    let tail = |topic: &str| project.transcript(&["topic", "tail", topic, "--until-end"]);
    insta::assert_snapshot!("tailed", ["orders", "refunds", "visits", "notes"].map(tail).join("\n"));
    let orders = project.lines(&["topic", "tail", "orders", "--until-end"]);
    assert_eq!(orders[0]["value"], json!({ "id": "o1", "amount": 12.5, "lines": [{ "sku": "x", "count": 1 }] }));
    assert_eq!(orders[0]["headers"], json!({ "trace": "t1" }));
}

#[test]
fn invalid_values_are_reported_with_their_location_and_nothing_is_written() {
    let project = TestProject::start();
    let wrong = [
        ("orders", r#"{"id": "o1", "amount": 1, "lines": [{"sku": "x", "count": "two"}]}"#),
        ("orders", r#"{"id": "o1", "amuont": 1}"#),
        ("refunds", r#"{"order": "o1", "cents": "many"}"#),
        ("visits", r#"{"page": "/", "seconds": -3}"#),
        ("orders", "{"),
        ("ordres", "{}"),
    ];
    let transcripts = wrong.map(|(topic, value)| project.transcript(&["topic", "produce", topic, value]));
    insta::assert_snapshot!("refused", transcripts.join("\n"));

    let two = "{\"id\": \"o1\", \"amount\": 1}\n\n{\"id\": \"o2\"}\n";
    let outcome = project.feed(&["topic", "produce", "orders"], two).expect_code(1);
    assert!(outcome.stderr.contains("line 3 of stdin") && outcome.stderr.contains("`amount`"), "{}", outcome.stderr);
    assert!(project.lines(&["topic", "tail", "orders", "--until-end"]).is_empty());
}

#[test]
fn poison_records_are_marked_and_do_not_stop_the_tail() {
    let project = TestProject::start();
    // Without a manifest and a registry, the input is written as raw bytes.
    let no_project = tempfile::tempdir().expect("a temporary directory");
    let raw =
        ["topic", "produce", "orders", "--key", "o0", "--partition", "0", "--bootstrap-servers", &project.servers];
    let outcome = feed(no_project.path(), &raw, &[], "no frame\n\0\0\0\u{3}\u{7}unknown\n");
    outcome.expect_code(0);
    let good = r#"{"id": "o1", "amount": 1}"#;
    project.run(&["topic", "produce", "orders", "--partition", "0", "--key", "o1", good]).expect_code(0);
    insta::assert_snapshot!("poison", project.transcript(&["topic", "tail", "orders", "--until-end"]));
    let records = project.lines(&["topic", "tail", "orders", "--until-end"]);
    assert_eq!(records[0]["unreadable"]["value"]["bytes"], "bm8gZnJhbWU=");
    assert_eq!(records[2]["value"]["id"], "o1");
}

#[test]
fn a_tail_respects_its_start_limit_and_filter() {
    let project = TestProject::start();
    let produced = project.run(&["topic", "produce", "orders", "--sample", "40", "--partition", "1"]).expect_code(0);
    assert_eq!(produced.stdout.lines().last(), Some("orders:1:39"));
    let offsets = |args: &[&str]| -> Vec<i64> {
        let records = project.lines(&[&["topic", "tail", "orders", "--until-end"], args].concat());
        records.iter().filter_map(|record| record["offset"].as_i64()).collect()
    };
    assert_eq!(offsets(&["--from", "-3"]), [37, 38, 39]);
    assert_eq!(offsets(&["--from", "38"]), [38, 39]);
    assert!(offsets(&["--from", "38", "--partition", "0"]).is_empty());
    assert_eq!(offsets(&["--limit", "2"]), [0, 1]);
    assert_eq!(offsets(&["--from", "1h"]).len(), 40);
    assert!(offsets(&["--from", "2099-01-01"]).is_empty());
    assert_eq!(offsets(&["--filter", "offset > 10 && offset <= 12 && value.amount >= 0"]), [11, 12]);
    let filtered = |filter| project.run(&["topic", "tail", "orders", "--until-end", "--filter", filter]);
    let (none, misspelled) = (filtered("headers.x == 'a'").expect_code(0), filtered("value.amuont > 1").expect_code(2));
    assert_contains(&none.stderr, &["no record matches the filter (40 records read); no record has `headers.x`"]);
    assert_contains(&misspelled.stderr, &["the schema has no field `value.amuont`; did you mean `amount`?"]);
    insta::assert_snapshot!(
        "tail_usage",
        [
            vec!["topic", "tail", "ordres"],
            vec!["topic", "tail", "orders", "--partition", "7"],
            vec!["topic", "tail", "orders", "--from", "soon"],
            vec!["topic", "tail", "orders", "--filter", "amount > 10"],
        ]
        .map(|args| project.transcript(&args))
        .join("\n")
    );
}

#[test]
fn a_tail_follows_until_it_is_interrupted() {
    let project = TestProject::start();
    let mut command = binary::command();
    command.args(["topic", "tail", "notes"]).current_dir(project.path()).envs(project.variables());
    let mut tail = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the binary starts");
    let mut stderr = BufReader::new(tail.stderr.take().expect("stderr is piped")).lines();
    let following = stderr.next().and_then(Result::ok).expect("the tail prints its banner");
    assert!(following.contains("Following"), "{following}");
    project.run(&["topic", "produce", "notes", "--key", "a", "news"]).expect_code(0);
    let mut lines = BufReader::new(tail.stdout.take().expect("stdout is piped")).lines();
    let line = lines.next().and_then(Result::ok).expect("the record arrives");
    assert!(line.starts_with("notes:0:0") && line.ends_with("  a  news"), "{line}");
    kill_process(Pid::from_child(&tail), Signal::INT).expect("the process is running");
    assert_eq!(tail.wait().expect("the process exits").code(), Some(0));
}

#[test]
fn a_tail_follows_partitions_that_are_added_later() {
    let project = TestProject::start();
    let mut command = binary::command();
    command.args(["topic", "tail", "orders", "--limit", "2"]).current_dir(project.path()).envs(project.variables());
    let mut tail = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the binary starts");
    let mut stderr = BufReader::new(tail.stderr.take().expect("stderr is piped")).lines();
    assert!(stderr.next().and_then(Result::ok).expect("the tail prints its banner").contains("2 partitions"));
    let manifest = project.path().join("topology.yaml");
    let text = fs::read_to_string(&manifest).expect("the manifest exists");
    fs::write(manifest, text.replace("partitions: 2", "partitions: 4")).expect("the directory is writable");
    project.run(&["apply", "--yes"]).expect_code(0);
    // The first record arrives before the tail discovers its partition.
    project.run(&["topic", "produce", "orders", "--partition", "3", "--sample", "2"]).expect_code(0);
    let lines = BufReader::new(tail.stdout.take().expect("stdout is piped")).lines();
    let record_ids: Vec<String> = lines.map_while(Result::ok).map(|line| line.chars().take(10).collect()).collect();
    assert_eq!(record_ids, ["orders:3:0", "orders:3:1"]);
    assert_eq!(tail.wait().expect("the process exits").code(), Some(0));
}

#[test]
fn records_are_copied_with_their_keys_headers_and_timestamps() {
    let project = TestProject::start();
    let args = ["topic", "produce", "notes", "--key", "a", "--header", "trace=t1", "--timestamp", "2026-03-01", "text"];
    project.run(&args).expect_code(0);
    let tail = ["topic", "tail", "notes", "--until-end", "--format", "json"];
    let printed = project.run(&tail).expect_code(0).stdout;
    project.feed(&["topic", "produce", "notes", "--records"], &printed).expect_code(0);
    let notes = project.lines(&["topic", "tail", "notes", "--until-end"]);
    let without_offset = |index: usize| {
        let mut note = notes[index].clone();
        note["offset"].take();
        note
    };
    assert_eq!(without_offset(0), without_offset(1));
    assert_eq!(notes[0]["timestamp"], "2026-03-01T00:00:00.000Z");
}

#[test]
fn an_unreachable_registry_stops_the_tail_with_an_error() {
    let project = TestProject::start();
    project.run(&["topic", "produce", "orders", "--sample", "1"]).expect_code(0);
    let elsewhere = ["topic", "tail", "orders", "--until-end", "--registry-url", "http://127.0.0.1:1"];
    let outcome = project.run(&elsewhere).expect_code(3);
    assert!(outcome.stderr.contains("http://127.0.0.1:1 did not return schema"), "{}", outcome.transcript());
}

#[test]
fn a_record_that_the_broker_rejects_is_reported_with_help() {
    let project = TestProject::start();
    let no_project = tempfile::tempdir().expect("a temporary directory");
    let raw = ["topic", "produce", "visits", "no frame", "--bootstrap-servers", &project.servers];
    insta::assert_snapshot!("refused_by_broker", binary::run(no_project.path(), &raw).transcript());
}

#[test]
fn input_may_have_a_byte_order_mark_and_integers_may_have_a_zero_fraction() {
    let project = TestProject::start();
    project.feed(&["topic", "produce", "notes", "--key", "a"], "\u{feff}hello\r\n").expect_code(0);
    assert_eq!(project.lines(&["topic", "tail", "notes", "--until-end"])[0]["value"], "hello");
    let order = "\u{feff}{\"id\": \"o1\", \"amount\": 1, \"lines\": [{\"sku\": \"tea\", \"count\": 2.0}]}\n";
    project.feed(&["topic", "produce", "orders", "--key", "o1"], order).expect_code(0);
    assert_eq!(project.lines(&["topic", "tail", "orders", "--until-end"])[0]["value"]["lines"][0]["count"], 2);
    project.feed(&["topic", "produce", "orders", "--key", "o1"], &order.replace("2.0", "2.5")).expect_code(1);
}

#[test]
fn types_with_the_same_fields_are_distinguished_and_survive_a_copy() {
    let project = TestProject::start();
    for name in ["Reserved", "Released"] {
        let schema = json!({ "type": "record", "name": name, "namespace": "shop", "fields": [{ "name": "seat", "type": "int" }] });
        fs::write(project.path().join(format!("schemas/{name}.avsc")), schema.to_string())
            .expect("the file is writable");
    }
    project.redeclare(&[
        ("schemas: { ", "schemas: { reserved: schemas/Reserved.avsc, released: schemas/Released.avsc, "),
        ("topics:\n", "topics:\n  seats: { value: [reserved, released], subject_name_strategy: topic_record }\n"),
    ]);
    project.run(&["topic", "produce", "seats", "--partition", "0", r#"{"Released": {"seat": 7}}"#]).expect_code(0);
    let tail = ["topic", "tail", "seats", "--until-end"];
    assert!(project.run(&tail).expect_code(0).stdout.contains(r#"Released {"seat":7}"#));
    project.feed(&["topic", "produce", "seats", "--records"], &project.lines(&tail)[0].to_string()).expect_code(0);
    let types: Vec<_> = project.lines(&tail).iter().map(|record| record["value_type"].clone()).collect();
    assert_eq!(types, ["Released", "Released"]);
}
