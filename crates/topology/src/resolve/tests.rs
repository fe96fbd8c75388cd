//! Tests of resolution, with a snapshot of each kind of finding.

mod environments;
mod packages;
mod services;
mod topics;

use std::time::Duration;

use super::unit::{self, UnitError};
use crate::internal::ir::Topology;
use crate::testing::{chapters, codes, findings, load_manifest, load_section, render, repeat, section_findings};

/// The topology of a manifest without findings.
fn topology(section: &str) -> Topology {
    let loaded = load_section(section);
    assert_eq!(render(&loaded.sources, &loaded.diagnostics), "");
    loaded.topology.expect("a manifest without findings is a topology")
}

fn snapshot(texts: &[(&str, &str)]) -> String {
    chapters(texts.iter().map(|(title, text)| (*title, section_findings(text))))
}

const ORDERS: &str = "schemas: { order: schemas/order.avsc, payment: schemas/payment.avsc }\n\
                      topics:\n  orders: { key: string, value: order }\n  payments: { key: string, value: payment }\n";

#[test]
fn a_misplaced_variable_is_one_finding() {
    let cluster = |rest: &str| format!("environments: {{ e: {{ cluster: {{ provider: external, {rest} }} }} }}\n");
    let topic = |rest: &str| format!("topics: {{ a: {{ value: string, {rest} }} }}\n");
    for section in [
        cluster("bootstrap_servers: [b:1], brokers: \"${N}\""),
        cluster(
            "bootstrap_servers: [b:1], security: { protocol: sasl_ssl, mechanism: oauthbearer, token: { command: [\"${C}\"] } }",
        ),
        cluster("bootstrap_servers: [b:1], security: { protocol: \"${P}\" }"),
        "environments: { e: { cluster: { provider: kafka, version: \"${V}\" } } }\n".to_owned(),
        "runtime: { path: \"${HOME}/topology\" }\n".to_owned(),
        "schemas: { a: \"${DIR}/order.avsc\" }\n".to_owned(),
        topic("retention: \"${R}\""),
        topic("config: { segment.ms: \"${S}\" }"),
        topic("config: { cleanup.policy: [compact, \"${S}\"] }"),
        "topics: { a: { value: string } }\nconsumers: { c: { topics: [a], on_error: { backoff: \"${B}\" } } }\n"
            .to_owned(),
    ] {
        let found: Vec<_> = codes(&load_section(&section)).into_iter().collect();
        assert_eq!(found, [("manifest::misplaced-variable", 1)], "{section}");
    }
}

#[test]
fn prose_and_expressions_may_have_dollars_and_braces() {
    let doc = "topics: { a: { value: string, doc: \"filled by ${JOB}\" }, b: { value: string } }\n";
    let flow = "processors: { p: { flow: { in: { source: a }, some: { from: in, filter: 'format!(\"${}\", 1) == event' }, out: { from: some, sink: b } } } }\n";
    topology(&format!("{doc}{flow}"));
}

#[test]
fn a_broken_declaration_is_one_finding() {
    let loaded = load_section(
        "schemas: { order: missing.avsc }\ntopics: { orders: { value: order } }\n\
         producers: { p: { topics: [orders] } }\nprocessors: { q: { flow: { a: { source: orders }, b: { from: a, sink: orders } } } }\n",
    );
    assert_eq!(codes(&loaded).into_iter().collect::<Vec<_>>(), [("schema::file-not-found", 1)]);
}

#[test]
fn a_broken_section_is_one_finding() {
    let loaded = load_section("topics: [orders]\nproducers: { p: { topics: [orders] } }\n");
    assert_eq!(codes(&loaded).into_iter().collect::<Vec<_>>(), [("manifest::wrong-type", 1)]);
}

#[test]
fn control_characters_of_names_are_escaped() {
    let text = section_findings("topics: { \"a\\e[31m\\nb\": { value: string } }\n");
    assert!(text.starts_with("error[name::rule]: topic `a\\u{1b}[31m\\nb` has the character"), "{text}");
}

#[test]
fn nothing_is_reported_as_missing_after_a_syntax_error() {
    let loaded = load_manifest("topology: shop\nproducers:\n  p: { topics: [orders], instances: 0 }\ntopics: {\n");
    assert_eq!(codes(&loaded).into_iter().collect::<Vec<_>>(), [("manifest::out-of-range", 1), ("yaml::syntax", 1)]);
}

#[test]
fn suggestions_for_ten_thousand_wrong_names_are_fast() {
    let topics = repeat(0..10_000, |topic| format!("  topic-{topic}: {{ value: string }}\n"));
    let names = repeat(0..10_000, |topic| format!("      - topik-{topic}\n"));
    let text = format!("topics:\n{topics}producers:\n  p:\n    topics:\n{names}");
    assert_eq!(codes(&load_section(&text))["reference::unresolved"], 10_000);
}

#[test]
fn durations_and_sizes_have_units() {
    assert_eq!(unit::duration("7d"), Ok(Duration::from_hours(168)));
    assert_eq!(unit::duration("1h30m"), Ok(Duration::from_mins(90)));
    assert_eq!(unit::duration("1h 30m"), Ok(Duration::from_mins(90)));
    assert_eq!(unit::duration("200ms"), Ok(Duration::from_millis(200)));
    assert_eq!(unit::duration("2w"), Ok(Duration::from_hours(336)));
    assert_eq!(unit::bytes("10MiB"), Ok(10 << 20));
    assert_eq!(unit::bytes("1kB"), Ok(1000));
    assert_eq!(unit::duration(""), Err(UnitError::NoNumber));
    assert_eq!(unit::duration("-1d"), Err(UnitError::NoNumber));
    assert_eq!(unit::duration("7"), Err(UnitError::NoUnit));
    assert_eq!(unit::duration("1.5 hours"), Ok(Duration::from_mins(90)));
    assert_eq!(unit::duration("1.5ms"), Err(UnitError::Fraction("milliseconds")));
    assert_eq!(unit::bytes("1.5MB"), Ok(1_500_000));
    assert_eq!(unit::bytes("1.1KiB"), Err(UnitError::Fraction("bytes")));
    assert_eq!(unit::rate("1.5/s"), Ok(1.5));
    assert_eq!(unit::timestamp("1970-01-01T01:00:01+0100"), Some(1000));
    assert_eq!(unit::duration("7 months"), Err(UnitError::UnknownUnit("months".to_owned())));
    assert_eq!(unit::duration("99999999999999999999d"), Err(UnitError::TooLarge));
    assert_eq!(unit::duration("9999999999999999d"), Err(UnitError::TooLarge));
    assert_eq!(unit::bytes("9999999TiB"), Err(UnitError::TooLarge));
}

#[test]
fn snapshots_of_the_manifest() {
    let texts = [
        ("missing name and version", "topics: {}\n"),
        ("wrong version", "topology: shop\nversion: 0\n"),
        ("later version", "topology: shop\nversion: 3\nnews: {}\n"),
    ];
    let out = chapters(texts.map(|(title, text)| (title, findings(text))));
    let out = out
        + &snapshot(&[
            ("unknown key", "topcis: {}\nfrobnicate: 1\n"),
            ("later version", "console: {}\ntopics: { a: { value: string, tiered: { local: 1d } } }\n"),
            (
                "wrong types",
                "topics:\n  a: 12\n  b: { value: [string], partitions: \"12\", config: yes, doc: }\n  c: { value: string, partitions: many }\n",
            ),
            ("runtime", "runtime: { path: }\n"),
            ("runtime of another kind", "runtime: published\n"),
        ]);
    insta::assert_snapshot!(out);
}

#[test]
fn snapshots_of_names_and_references() {
    let out = snapshot(&[
        (
            "rules",
            "topics: { \"a b\": { value: string }, \"..\": { value: string } }\nproducers: { Big: { topics: [x] } }\n",
        ),
        ("long topic name", &format!("topics: {{ {}: {{ value: string }} }}\n", "x".repeat(250))),
        (
            "taken by another service",
            "topics: { a: { value: string } }\nproducers: { s: { topics: [a] } }\nconsumers: { s: { topics: [a] } }\n",
        ),
        (
            "reserved",
            "schemas: { string: schemas/order.avsc }\ntopics: { a: { value: string } }\nproducers: { events: { topics: [a] } }\n",
        ),
        ("near", "topics: { orders: { value: strin } }\nproducers: { p: { topics: [ordres] } }\n"),
        ("near a declaration", "topics: { orders: { value: string } }\nproducers: { p: { topics: [ordres] } }\n"),
        (
            "far",
            "topics: { orders: { value: string }, payments: { value: string } }\nproducers: { p: { topics: [zebra] } }\n",
        ),
        ("nothing declared", "producers: { p: { topics: [zebra] } }\n"),
    ]);
    insta::assert_snapshot!(out);
}

#[test]
fn booleans_and_whole_numbers_may_be_written_as_other_tools_print_them() {
    let topology = topology(
        "topics:\n  a: { value: bytes, protected: TRUE, partitions: 2.0, config: { retention.ms: 2.592e+09, min.insync.replicas: 2.0 } }\n",
    );
    let topic = &topology.topics[0];
    let config: Vec<String> = topic.config.iter().map(|(key, value)| format!("{key}={value}")).collect();
    assert_eq!(config, ["retention.ms=2592000000", "min.insync.replicas=2"]);
    assert_eq!(topic.partitions.value.get(), 2);
    assert_eq!(["2.5", "1e16", "inf", "2"].map(unit::whole), [None, None, None, None]);
}
