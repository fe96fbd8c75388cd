//! Tests that each rule fires when it should, with the right message, and not otherwise. `explain` tests the example
//! and the fix of each rule.

mod boundaries;
mod connectors;
mod derived;
mod source_model;
mod environments;
mod expressions;
mod formats;
mod lookups;
mod namespaces;
mod ordering;
mod overrides;
mod partitioners;
mod platforms;
mod policies;
mod tables;
mod ttl;
mod updates;

use std::fmt::Write as _;

use super::lint;
use crate::diagnostic::Diagnostic;
use crate::testing::{chapters, load_section, load_shop, render};

/// The rendered lint findings of a manifest, given without its first two lines.
fn rendered(section: &str) -> String {
    let loaded = load_section(section);
    let topology = loaded.topology.as_ref().expect("the manifest is a mapping");
    let read = render(&loaded.sources, &loaded.diagnostics);
    assert_eq!(read, "", "the manifest has load errors");
    render(&loaded.sources, &lint(topology))
}

fn codes(section: &str) -> Vec<&'static str> {
    found(section).iter().map(|finding| finding.code).collect()
}

fn found(section: &str) -> Vec<Diagnostic> {
    let loaded = load_section(section);
    lint(loaded.topology.as_ref().expect("the manifest is a mapping"))
}

/// A topic `clicks` with these properties, which is written and read.
fn clicks(properties: &str) -> String {
    format!(
        "topics: {{ clicks: {{ value: string, {properties} }} }}\n\
         producers: {{ web: {{ topics: [clicks] }} }}\n\
         consumers: {{ log: {{ topics: [clicks] }} }}\n"
    )
}

/// A topology with one filter over orders.
fn filter(expression: &str) -> String {
    format!(
        "schemas: {{ order: schemas/order.avsc }}\n\
         topics: {{ orders: {{ key: string, value: order }}, large: {{ key: string, value: order }} }}\n\
         producers: {{ checkout: {{ topics: [orders] }} }}\n\
         processors:\n  pick:\n    flow:\n\
         \x20     orders: {{ source: orders }}\n\
         \x20     picked:\n        from: orders\n        filter: '{expression}'\n\
         \x20     out: {{ from: picked, sink: large }}\n\
         consumers: {{ billing: {{ topics: [large] }} }}\n"
    )
}

/// A topology with one map of orders to payments.
fn map(mapping: &str) -> String {
    format!(
        "schemas: {{ order: schemas/order.avsc, payment: schemas/payment.avsc }}\n\
         topics: {{ orders: {{ key: string, value: order }}, payments: {{ key: string, value: payment }} }}\n\
         producers: {{ checkout: {{ topics: [orders] }} }}\n\
         processors:\n  pay:\n    flow:\n\
         \x20     orders: {{ source: orders }}\n\
         \x20     paid:\n        from: orders\n        into: payment\n        map: {mapping}\n\
         \x20     out: {{ from: paid, sink: payments }}\n\
         consumers: {{ billing: {{ topics: [payments] }} }}\n"
    )
}

#[test]
fn the_example_has_no_finding() {
    let loaded = load_shop();
    assert_eq!(render(&loaded.sources, &lint(&loaded.topology.unwrap())), "");
}

#[test]
fn an_empty_topology_has_no_finding() {
    assert_eq!(rendered(""), "");
}

#[test]
fn reports_unused_declarations() {
    insta::assert_snapshot!(rendered(
        "\
schemas: { order: schemas/order.avsc }
topics: { a: { value: string }, b: { value: string }, c: { value: string } }
producers: { web: { topics: [a] } }
consumers: { log: { topics: [b] } }
"
    ));
}

#[test]
fn a_schema_that_only_another_one_uses_is_used() {
    let section = map("{ order_id: id, customer: customer, region: region, amount: amount, paid_at: created_at }")
        .replace("value: order }", "value: payment }")
        .replace("order_id: id", "order_id");
    assert!(!codes(&section).contains(&"schema::unused"), "{:?}", codes(&section));
}

#[test]
fn reports_topic_errors() {
    insta::assert_snapshot!(rendered(
        "\
topics:
  a.b: { value: string }
  a_b: { value: string }
  __consumer_offsets: { value: string }
  wide: { value: string, partitions: 1001 }
  state: { value: string, cleanup: compact, retention: 1d }
  risky: { key: string, value: string, config: { unclean.leader.election.enable: true } }
producers: { web: { topics: [a.b, a_b, __consumer_offsets, wide, state, risky] } }
consumers: { log: { topics: [a.b, a_b, __consumer_offsets, wide, state, risky] } }
"
    ));
}

#[test]
fn reports_replication_errors() {
    insta::assert_snapshot!(rendered(
        "\
environments:
  small: { cluster: { provider: kafka, version: \"4.3.1\", brokers: 1 } }
  large: { cluster: { provider: kafka, version: \"4.3.1\", brokers: 3 } }
  other: { cluster: { provider: external, bootstrap_servers: [\"b:9092\"], brokers: 2 } }
defaults: { topics: { config: { min.insync.replicas: 2 } } }
topics:
  three: { value: string, replication_factor: 3 }
  two: { value: string, replication_factor: 2 }
  one: { value: string, replication_factor: 1 }
producers: { web: { topics: [three, two, one] } }
consumers: { log: { topics: [three, two, one] } }
"
    ));
}

#[test]
fn the_default_replication_factor_is_labelled_as_a_default() {
    insta::assert_snapshot!(rendered(
        "\
environments: { local: { cluster: { provider: kafka, version: \"4.3.1\", brokers: 1 } } }
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
"
    ));
}

#[test]
fn topics_with_one_cause_are_one_finding() {
    let section = "\
environments: { local: { cluster: { provider: kafka, version: \"4.3.1\", brokers: 1 } } }
defaults: { topics: { replication_factor: 3, config: { retention.byte: 7 } } }
topics: { a: { value: string }, b: { value: string }, c: { value: string }, d: { value: string } }
producers: { web: { topics: [a, b, c, d] } }
consumers: { log: { topics: [a, b, c, d] } }
";
    insta::assert_snapshot!(rendered(section));
}

#[test]
fn reports_config_errors() {
    insta::assert_snapshot!(rendered(&clicks(
        "config: { log.retention.ms: 1d, segment.bytes: 1KiB, min.cleanable.dirty.ratio: 1.5, cleanup.policy: [compress], \
         preallocate: maybe, compression.gzip.level: 0, flush.messages: many, foo: 1, \
         leader.replication.throttled.replicas: a, max.message.bytes: 3GiB, message.timestamp.type: createtime }"
    )));
}

#[test]
fn valid_settings_have_no_finding() {
    assert_eq!(
        rendered(&clicks(
            "config: { retention.ms: 7d, segment.bytes: 16MiB, min.cleanable.dirty.ratio: 0.2, cleanup.policy: \"delete\", \
             preallocate: true, compression.type: zstd, leader.replication.throttled.replicas: \"0:1,1:2\", retention.bytes: -1 }"
        )),
        ""
    );
}

#[test]
fn vendor_settings_are_not_validated() {
    let settings = clicks("config: { confluent.value.schema.validation: true }");
    assert_eq!(codes(&settings), ["topic::unknown-config"]);
    let external = "environments: { prod: { cluster: { provider: external, bootstrap_servers: [\"b:9092\"] } } }\n";
    assert_eq!(codes(&(external.to_owned() + &settings)), Vec::<&str>::new());
}

#[test]
fn partitions_of_all_topics_count_towards_active_instances() {
    let with = |instances: u32| {
        codes(&format!(
            "topics: {{ clicks: {{ value: string, partitions: 3 }}, views: {{ value: string, partitions: 2 }} }}\n\
             producers: {{ web: {{ topics: [clicks, views] }} }}\n\
             consumers: {{ log: {{ topics: [clicks, views], instances: {instances} }} }}\n"
        ))
    };
    assert_eq!((with(5), with(6)), (vec![], vec!["service::idle-instances"]));
}

#[test]
fn a_global_table_does_not_count_towards_active_instances() {
    let text = "\
topics:
  clicks: { key: string, value: string, partitions: 1 }
  pages: { key: string, value: string, partitions: 6, cleanup: compact }
  named: { key: string, value: string }
producers: { web: { topics: [clicks, pages] } }
processors:
  name:
    instances: 2
    flow:
      clicks: { source: clicks }
      pages: { global: pages }
      both: { from: clicks, join: pages, into: string, map: other }
      out: { from: both, sink: named }
consumers: { log: { topics: [named] } }
";
    assert_eq!(codes(text), ["service::idle-instances"]);
}

#[test]
fn reports_service_errors() {
    insta::assert_snapshot!(rendered(
        "\
topics: { clicks: { value: string, partitions: 2, retention: 10s }, views: { value: string, partitions: 1, retention: 1w } }
producers: { web: { topics: [clicks, views] } }
consumers:
  idle: { topics: [views], instances: 3 }
  slow: { topics: [clicks], instances: 2 }
  thief: { topics: [views], group: shop-idle }
"
    ));
}

#[test]
fn reports_cycles() {
    insta::assert_snapshot!(rendered(
        "\
topics: { a: { value: string }, b: { value: string }, c: { value: string } }
producers: { web: { topics: [a] } }
processors:
  first: { flow: { in: { source: a }, out: { from: in, sink: b } } }
  second: { flow: { in: { source: b }, out: { from: in, sink: c } } }
  third: { flow: { in: { source: c }, back: { from: in, sink: a } } }
  self: { flow: { in: { source: c }, back: { from: in, sink: c } } }
"
    ));
}

#[test]
fn a_long_chain_of_processors_is_not_a_cycle() {
    let mut section = String::from("topics:\n");
    for index in 0..2000 {
        let _ = writeln!(section, "  t{index}: {{ value: string }}");
    }
    section += "producers: { web: { topics: [t0] } }\nconsumers: { log: { topics: [t1999] } }\nprocessors:\n";
    for index in 0..1999 {
        let next = index + 1;
        let _ = writeln!(
            section,
            "  p{index}: {{ flow: {{ in: {{ source: t{index} }}, out: {{ from: in, sink: t{next} }} }} }}"
        );
    }
    assert_eq!(codes(&section), Vec::<&str>::new());
}

#[test]
fn reports_stage_errors() {
    insta::assert_snapshot!(rendered(
        "\
schemas: { order: schemas/order.avsc, payment: schemas/payment.avsc }
topics:
  orders: { key: string, value: order }
  payments: { key: string, value: payment }
  numbered: { key: long, value: order }
producers: { web: { topics: [orders] } }
processors:
  wrong:
    flow:
      in: { source: orders }
      spare: { from: in, filter: \"amount > 0.0\" }
      values: { from: in, sink: payments }
      keys: { from: in, sink: numbered }
  silent: { flow: { in: { source: orders } } }
consumers: { log: { topics: [payments, numbered] } }
"
    ));
}

#[test]
fn the_output_of_a_peek_may_be_unused() {
    let section = filter("amount > 0.0");
    let seen = |operation: &str| {
        section.replace("      out:", &format!("      seen: {{ from: picked, {operation} }}\n      out:"))
    };
    assert_eq!(codes(&seen("filter: amount < 9.0")), ["flow::unused-stage"]);
    assert_eq!(codes(&seen("peek: tracing::info!(amount)")), [""; 0]);
    assert_eq!(codes(&seen("peek: amuont")), ["expression::unknown-name"]);
}

#[test]
fn reports_else_errors() {
    insta::assert_snapshot!(rendered(
        "\
topics: { totals: { value: long }, others: { value: long } }
producers: { web: { topics: [totals] } }
processors:
  sort:
    flow:
      totals: { source: totals }
      large: { from: totals, filter: event > 1000 }
      rest: { else: large }
      no-filter: { else: totals }
      twice: { else: rest }
      together: { merge: [rest, no-filter, twice] }
      out: { from: together, sink: others }
consumers: { log: { topics: [others] } }
"
    ));
}

#[test]
fn reports_fold_errors() {
    insta::assert_snapshot!(rendered(
        "\
topics:
  totals: { key: string, value: long }
  prices: { key: string, value: long, cleanup: compact }
  sums: { key: string, value: long }
producers: { web: { topics: [totals, prices] } }
processors:
  add-up:
    flow:
      totals: { source: totals }
      visits: { from: totals, window: { session: 1m }, into: long, aggregate: \"fold(event, remove = before - event)\" }
      named: { from: totals, window: { session: 1m }, into: long, aggregate: \"fold(event, merge = before + event)\" }
      prices: { table: prices }
      by-digit: { from: prices, key_by: event % 10 }
      digits: { from: by-digit, into: long, aggregate: \"fold(event, merge = before + other)\" }
      typed: { from: by-digit, into: long, aggregate: \"fold(event, remove = before > event)\" }
      all: { merge: [visits, named, digits, typed] }
      out: { from: all, sink: sums }
consumers: { log: { topics: [sums] } }
"
    ));
}

#[test]
fn reports_environment_errors() {
    insta::assert_snapshot!(rendered(
        "\
environments:
  old: { cluster: { provider: kafka, version: \"3.2.0\" } }
  ancient: { cluster: { provider: kafka, version: \"2.8.0\", coordination: zookeeper } }
  future: { cluster: { provider: kafka, version: \"5.0.0\" } }
  pair: { cluster: { provider: kafka, version: \"4.3.1\", brokers: 2 } }
  bare:
    cluster:
      provider: external
      bootstrap_servers: [\"b1:9092\"]
      security: { protocol: sasl_plaintext, mechanism: plain, username: shop, password: hunter2 }
  open:
    cluster: { provider: external, bootstrap_servers: [\"b1:9092\"] }
    registry: { url: \"http://registry.example.com\", username: \"${USER}\", password: \"${PASSWORD}\" }
schemas: { order: schemas/order.avsc }
topics: { orders: { key: string, value: order, replication_factor: 2 } }
producers: { checkout: { topics: [orders] } }
consumers: { billing: { topics: [orders] } }
"
    ));
}

#[test]
fn findings_are_deterministic_and_in_source_order() {
    let section = filter("amout > 0 && status == \"x\"") + "defaults: { topics: { replication_factor: 9 } }\n";
    let first = found(&section);
    let places: Vec<_> = first.iter().map(|finding| finding.labels[0].location).collect();
    assert!(places.is_sorted());
    assert_eq!(found(&section), first);
}

#[test]
fn ten_thousand_topics_with_one_cause_are_one_finding() {
    let mut section = String::from("defaults: { topics: { replication_factor: 9, config: { foo: 1 } } }\ntopics:\n");
    let names: Vec<String> = (0..10_000).map(|index| format!("topic-{index}")).collect();
    for name in &names {
        let _ = writeln!(section, "  {name}: {{ value: string }}");
    }
    let list = names.join(", ");
    let _ =
        writeln!(section, "producers: {{ web: {{ topics: [{list}] }} }}\nconsumers: {{ log: {{ topics: [{list}] }} }}");
    assert_eq!(codes(&section), ["topic::too-many-replicas", "topic::unknown-config"]);
}

#[test]
fn reports_rename_errors() {
    let consumers = |consumers: &str| {
        rendered(&format!(
            "topics: {{ a: {{ value: string }} }}\nproducers: {{ web: {{ topics: [a] }} }}\nconsumers:\n{consumers}"
        ))
    };
    insta::assert_snapshot!(chapters([
        ("one that is still there", consumers("  log: { topics: [a] }\n  archive: { topics: [a], was: log }\n")),
        ("two that were one", consumers("  log: { topics: [a], was: old }\n  archive: { topics: [a], was: old }\n")),
        ("an exchange", consumers("  log: { topics: [a], was: archive }\n  archive: { topics: [a], was: log }\n")),
        ("itself", consumers("  log: { topics: [a], was: log }\n")),
        (
            "one group by two ways",
            consumers("  log: { topics: [a], was: old }\n  archive: { topics: [a], group: shop-old }\n")
        ),
    ]));
}

#[test]
fn a_default_retention_is_not_unused_because_one_topic_is_compacted() {
    let is_unused = |defaults: &str, own: &str| {
        let text = format!("defaults: {{ topics: {{ {defaults} }} }}\n{}", clicks(&format!("key: string, {own}")));
        codes(&text).contains(&"topic::unused-retention")
    };
    assert!(!is_unused("retention: 30d", "cleanup: compact"));
    assert!(is_unused("retention: 30d", "cleanup: compact, retention: 1d"));
    assert!(is_unused("retention: 30d, cleanup: compact", ""));
}
