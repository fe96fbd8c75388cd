//! Tests for Protobuf and JSON Schema: maps into their types, and parts that have no Rust type.

use std::fmt::Write as _;

use super::{codes, rendered};
use crate::lint::lint;
use crate::testing::{load_section, render};

/// A topology with one map of orders to values of a schema in another format.
fn map_into(file: &str, mapping: &str) -> String {
    format!(
        "schemas: {{ order: schemas/order.avsc, made: {file} }}\n\
         topics: {{ orders: {{ key: string, value: order }}, made: {{ key: string, value: made }} }}\n\
         producers: {{ checkout: {{ topics: [orders] }} }}\n\
         processors:\n  make:\n    flow:\n\
         \x20     orders: {{ source: orders }}\n\
         \x20     made:\n        from: orders\n        into: made\n        map: {mapping}\n\
         \x20     out: {{ from: made, sink: made }}\n\
         consumers: {{ billing: {{ topics: [made] }} }}\n"
    )
}

#[test]
fn a_map_may_omit_optional_fields_and_fields_with_defaults() {
    for (file, mapping) in [
        ("shop/payout.proto", "{ id: id, cents: 5, voucher: true }"),
        ("shop/payout.proto", "{ id: id, cents: \"amount as i64\", to: None }"),
        ("shop/payout.proto", "Payout::default()"),
        ("shop/customer.proto", "{ id: id }"),
        ("titled.json", "{ text: Some(id.to_owned()) }"),
        ("titled.json", "{}"),
        ("schemas/order.avsc", "{ id: id, customer: id, region: region, amount: amount, created_at: created_at }"),
        ("untitled.json", "panic!()"),
    ] {
        assert_eq!(codes(&map_into(file, mapping)), Vec::<&str>::new(), "{file} {mapping}");
    }
}

#[test]
fn reports_errors_in_maps_into_messages_and_objects() {
    let cases = [
        ("shop/payout.proto", "{ id: id, cent: 5 }"),
        ("shop/payout.proto", "{ cents: 5 }"),
        ("shop/payout.proto", "{ id: id, cents: 5, voucher: true, account: id }"),
        ("shop/payout.proto", "{ id: id, cents: 1.5 }"),
        ("titled.json", "{ text: id }"),
        ("titled.json", "{ note: id }"),
        ("untitled.json", "{ text: id }"),
        ("priced.avsc", "{ id: id }"),
    ];
    let mut output = String::new();
    for (file, mapping) in cases {
        let loaded = load_section(&map_into(file, mapping));
        let mut findings = loaded.diagnostics.clone();
        findings.extend(loaded.topology.iter().flat_map(lint));
        let _ = writeln!(output, "# {file} {mapping}\n{}", render(&loaded.sources, &findings));
    }
    insta::assert_snapshot!(output);
}

#[test]
fn reports_json_schema_parts_without_a_rust_type() {
    insta::assert_snapshot!(rendered(
        "schemas: { click: vague.json }\n\
         topics: { clicks: { value: click } }\n\
         producers: { web: { topics: [clicks] } }\n\
         consumers: { log: { topics: [clicks] } }\n"
    ));
}

#[test]
fn plain_json_is_refused_wherever_a_schema_id_is_needed() {
    let codes = |topic: &str, producer: &str, consumer: &str| {
        codes(&format!(
            "schemas: {{ note: untitled.json }}\n\
             topics: {{ notes: {{ key: string, framing: none, {topic} }} }}\n\
             producers: {{ web: {{ topics: [notes], {producer} }} }}\n\
             consumers: {{ log: {{ topics: [notes], {consumer} }} }}\n"
        ))
    };
    assert_eq!(codes("value: note", "", "command: [cat]"), Vec::<&str>::new());
    assert_eq!(codes("value: note", "language: java", "language: python"), Vec::<&str>::new());
    for (topic, producer, consumer) in
        [("value: string", "", ""), ("value: note, validate: true", "", ""), ("value: note", "outbox: sqlite", "")]
    {
        assert!(codes(topic, producer, consumer).contains(&"topic::needs-framing"), "{topic} {producer} {consumer}");
    }
}

#[test]
fn plain_json_keys_have_one_json_schema_and_no_schema_id_in_any_topic() {
    let is_refused = |plain: &str, other: &str| {
        let section = format!(
            "schemas: {{ id: untitled.json }}\n\
             topics: {{ a: {{ value: string, key_framing: none, {plain} }}, b: {{ value: id, {other} }} }}\n"
        );
        codes(&section).contains(&"topic::needs-framing")
    };
    assert!(!is_refused("key: id", "key: id, key_framing: none"));
    assert!(is_refused("key: id", "key: id"));
    for plain in ["key: string", "key: id, key_version: 1", "key: id, validate: true"] {
        assert!(is_refused(plain, ""), "{plain}");
    }
}
