//! Consumers with `unknown_types: ignore`: which records they ignore, and which still fail.

use rdkafka::Message as _;
use rdkafka::message::{Header, OwnedHeaders};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use serde_json::{Value, json};

use super::broadcasts::jobs;
use super::metrics;
use super::subject::Subject;
use super::system::{System, TIMEOUT, wait_equal, wait_ready, wait_unready};
use crate::admin;

const ID_HEADER: &str = "__value_schema_id";
/// The Avro encoding of a record with one string.
const ADA: &[u8] = b"\x06ada";
const JSON: &[u8] = br#"{"id":"1"}"#;

/// A topic, a key, a value and a header. The key begins with what happens to the record.
type Case<'a> = (&'a str, &'a [u8], Vec<u8>, Option<(&'a str, &'a [u8])>);

pub(super) fn unknown_types_are_ignored_and_failures_are_not(subject: Subject) {
    let cluster = admin::cluster();
    let system = System::on(&cluster, subject, "picky");
    let [profile, promotion] = ["people.Profile", "people.Promotion"].map(|name| avro(&system, name, "string", &[]));
    let titled = |title: Value| register(&system, "JSON", &json!({ "title": title, "type": "object" }).to_string());
    let proto = |text: &str| register(&system, "PROTOBUF", &format!("syntax = \"proto3\"; {text}"));
    let reordered = proto("package net; message Echo {} message Ping { string id = 1; }");
    let framed = |frame: &[u8], body: &[u8]| [frame, body].concat();
    let typed = |text: &'static str| Some(("type", text.as_bytes()));
    let cases: Vec<Case<'_>> = vec![
        ("staff", b"got avro", framed(&profile, ADA), None),
        ("staff", b"ignored", framed(&promotion, ADA), None),
        ("staff", b"ignored \xff", framed(&promotion, ADA), None),
        ("staff", b"ignored", ADA.to_vec(), Some((ID_HEADER, &promotion))),
        ("staff", b"got copied header", framed(&profile, ADA), Some((ID_HEADER, &promotion))),
        ("staff", b"dead copied header", framed(&profile, b"\x7f"), Some((ID_HEADER, &promotion))),
        ("staff", b"dead truncated", framed(&profile, b"\x06a"), None),
        ("staff", b"dead unframed", ADA.to_vec(), None),
        ("staff", b"dead incompatible", framed(&avro(&system, "people.Profile", "int", &[]), b"\x02"), None),
        ("staff", b"dead moved", framed(&avro(&system, "hr.Profile", "string", &[]), ADA), None),
        ("staff", b"dead old name", framed(&avro(&system, "people.Farewell", "string", &[]), ADA), None),
        ("staff", b"dead new name", framed(&avro(&system, "people.Card", "string", &["Profile"]), ADA), None),
        ("staff", b"dead unnamed", framed(&register(&system, "AVRO", r#""string""#), ADA), None),
        ("staff", b"dead format", framed(&titled("Other".into()), JSON), None),
        ("tickets", b"got json", framed(&titled("Opened".into()), JSON), None),
        ("tickets", b"ignored", framed(&titled("Closed".into()), JSON), None),
        ("tickets", b"dead json", framed(&titled("Opened".into()), b"{"), None),
        ("pings", b"got protobuf", framed(&reordered, b"\x02\x02"), None),
        ("pings", b"ignored", framed(&reordered, b"\0"), None),
        ("pings", b"dead index", framed(&reordered, b"\x02\x08"), None),
        ("pings", b"dead protobuf", framed(&reordered, b"\x02\x02\x0a\x09"), None),
        ("pings", b"dead package", framed(&proto("package web; message Ping {}"), b"\0"), None),
        ("doors", b"got header", JSON.to_vec(), typed("close")),
        ("doors", b"ignored", b"any".to_vec(), typed("lock")),
        ("doors", b"dead body", b"{".to_vec(), typed("open")),
        ("doors", b"dead empty header", JSON.to_vec(), typed("")),
        ("doors", b"dead no header", JSON.to_vec(), None),
        ("gates", b"got only type", JSON.to_vec(), typed("open")),
        ("gates", b"ignored", JSON.to_vec(), typed("close")),
    ];
    write(&system, &cases);
    let picky = system.start(&[]);
    for (topic, ignored) in [("staff", 3), ("tickets", 1), ("pings", 1), ("doors", 1), ("gates", 1)] {
        let count = cases.iter().filter(|case| case.0 == topic).count().try_into().expect("the count fits");
        wait_equal(&picky, &format!("the offset of {topic}"), &count, || system.committed(topic, 0).0);
        metrics::wait_for(&picky, &format!("topology_records_ignored_total{{topic=\"{topic}\"}} {ignored}"));
        metrics::wait_for(&picky, &format!("topology_records_consumed_total{{topic=\"{topic}\"}} {count}"));
    }
    let sorted = |keys: Vec<&[u8]>, prefix: &str| {
        let keys = keys.into_iter().map(|key| String::from_utf8_lossy(key).into_owned());
        let mut keys: Vec<String> = keys.filter(|key| key.starts_with(prefix)).collect();
        keys.sort();
        keys
    };
    let expected = |prefix| sorted(cases.iter().map(|case| case.1).collect(), prefix);
    assert_eq!(jobs(&picky), expected("got"));
    let letters = admin::committed_messages(&system, "contract-picky-dead-letters");
    assert_eq!(sorted(letters.iter().filter_map(|letter| letter.key()).collect(), ""), expected("dead"));
    metrics::wait_for(&picky, "topology_records_failed_total{topic=\"gates\"} 0");
    let log = picky.stop();
    assert_eq!(log.matches("ignoring the records of the undeclared type `people.Promotion`").count(), 1, "{log}");
}

pub(super) fn unknown_types_leave_a_batch_whole_and_wait_for_the_registry(subject: Subject) {
    let cluster = admin::cluster();
    let mut system = System::on(&cluster, subject, "sifter");
    let [profile, promotion, transfer] = ["people.Profile", "people.Promotion", "people.Transfer"]
        .map(|name| [&avro(&system, name, "string", &[])[..], ADA].concat());
    let ignored = |count: u32| format!("topology_records_ignored_total{{topic=\"staff\"}} {count}");
    system.write("staff", 0, &[("a", &profile), ("b", &promotion), ("c", &profile), ("d", &promotion)]);
    let sifter = system.start(&[]);
    wait_ready(&sifter);
    metrics::wait_for(&sifter, &ignored(2));
    system.write("staff", 0, &[("e", &promotion), ("f", &promotion)]);
    metrics::wait_for(&sifter, &ignored(4));
    assert_eq!(jobs(&sifter), ["a,c"]);

    // A batch with a poison record is processed one record at a time. The registry has no id 999.
    system.write("staff", 0, &[("g", &promotion), ("h", &vec![0, 0, 0, 3, 231]), ("i", &profile)]);
    sifter.wait_for("got i", 1);
    metrics::wait_for(&sifter, &ignored(5));
    metrics::wait_for(&sifter, "topology_records_skipped_total{topic=\"staff\"} 1");

    system.registry.process.kill();
    system.write("staff", 0, &[("j", &transfer)]);
    wait_unready(&sifter, "waiting for the registry");
    metrics::wait_for(&sifter, &ignored(5));
    system.registry.restart();
    metrics::wait_for(&sifter, &ignored(6));
    sifter.stop();
}

/// Registers a record with the one field `name`, and returns its frame.
fn avro(system: &System, name: &str, kind: &str, aliases: &[&str]) -> Vec<u8> {
    let fields = [json!({ "name": "name", "type": kind })];
    let schema = json!({ "type": "record", "name": name, "aliases": aliases, "fields": fields });
    register(system, "AVRO", &schema.to_string())
}

/// Registers a schema under a subject of its own, and returns the zero byte and the id that precede its values.
fn register(system: &System, kind: &str, schema: &str) -> Vec<u8> {
    let path = format!("/subjects/other-{}/versions", fastrand::u64(..));
    let response = system.registry.send("POST", &path, Some(&json!({ "schemaType": kind, "schema": schema })));
    response["id"].as_u64().expect("the id is a number").to_be_bytes()[3..].to_vec()
}

fn write(system: &System, cases: &[Case<'_>]) {
    let writer: BaseProducer = admin::client(system, &[]);
    for (topic, key, value, header) in cases {
        let headers = header
            .iter()
            .fold(OwnedHeaders::new(), |all, (key, value)| all.insert(Header { key, value: Some(*value) }));
        writer.send(BaseRecord::to(topic).key(*key).payload(value).headers(headers)).expect("the queue has room");
    }
    writer.flush(TIMEOUT).expect("the records are written");
}
