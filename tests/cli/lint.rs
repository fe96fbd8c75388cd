//! Snapshots the diagnostics that `lint` prints, with one snapshot for each kind of mistake.

use std::fs;

use topology_tests::{binary, project};

use crate::transcript;

const HEAD: &str = "topology: shop\nversion: 1\nschemas:\n  order: { file: order.avsc }\n";

const ORDER: &str = r#"{"type": "record", "name": "Order", "namespace": "shop", "fields": [
  {"name": "id", "type": "string"},
  {"name": "status", "type": {"type": "enum", "name": "Status", "symbols": ["NEW", "PAID"]}},
  {"name": "amount", "type": "double"}
]}
"#;

/// The transcript of `lint` on [`HEAD`] followed by `rest`, in a project that has the order schema.
fn lint(rest: &str) -> String {
    let folder = project::manifest(&format!("{HEAD}{rest}"));
    fs::write(folder.path().join("order.avsc"), ORDER).expect("the directory is writable");
    transcript(folder.path(), &["lint"])
}

#[test]
fn the_example_has_no_findings() {
    let shop = binary::repository().join("examples/shop");
    let outcome = binary::run(&shop, &["lint"]).expect_code(0);
    assert_eq!(outcome.stderr.trim(), "no findings");
}

#[test]
fn unsupported_platform_features_are_reported_where_they_are_used() {
    insta::assert_snapshot!(lint(
        "environments:
  prod:
    profile: msk-serverless
    cluster: { provider: external, bootstrap_servers: [b1.example.com:9098] }
    registry: { url: https://registry.example.com }
topics: { orders: { key: string, value: order, config: { segment.ms: 1h, max.message.bytes: 10MiB } } }
producers: { web: { topics: [orders] } }
consumers: { billing: { topics: [orders] } }
access: {}
"
    ));
}

#[test]
fn every_mistake_of_a_manifest_is_found_in_one_run() {
    insta::assert_snapshot!(lint(
        "topics:
  orders: { key: string, value: ordr, partitions: many }
  orders: { value: order }
  payments: { value: order, partition: 3, replication_factor: 5 }
consumers:
  billing: { topics: [order] }
colour: red
"
    ));
}

#[test]
fn a_redundant_snapshot_key_on_an_aggregate_is_reported_but_accepted() {
    let folder = project::manifest(
        "topology: bank
version: 1
topics:
  commands: { key: string, value: long }
  events: { key: string, value: long, retention: forever }
producers: { teller: { topics: [commands] } }
aggregates:
  account:
    commands: commands
    events: events
    state: long
    snapshot: { every: 100 }
    functions: account.rs
consumers: { audit: { topics: [events] } }
",
    );
    let rules = "impl crate::Aggregate for crate::Account {}";
    fs::write(folder.path().join("account.rs"), rules).expect("the directory is writable");
    let stderr = binary::run(folder.path(), &["lint"]).expect_code(0).stderr;
    for part in ["manifest::needless-key", "aggregate `account` does not need `snapshot`", "topology.yaml:12:5"] {
        assert!(stderr.contains(part), "{stderr}");
    }
}

#[test]
fn a_misspelt_stage_operation_is_reported_once() {
    insta::assert_snapshot!(lint(
        "topics:
  orders: { key: string, value: order }
  paid: { key: string, value: order }
producers:
  checkout: { topics: [orders] }
processors:
  revenue:
    flow:
      orders: { sorce: orders }
      out: { from: orders, sink: paid }
consumers:
  billing: { topics: [paid] }
"
    ));
}

#[test]
fn an_excessive_default_replication_factor_is_reported_once() {
    insta::assert_snapshot!(lint(
        "environments:
  local: { cluster: { provider: embedded, brokers: 1 } }
topics:
  orders: { key: string, value: order }
  paid: { key: string, value: order }
  sent: { key: string, value: order }
producers:
  checkout: { topics: [orders, paid, sent] }
consumers:
  billing: { topics: [orders, paid, sent] }
"
    ));
}

#[test]
fn settings_that_share_a_variable_are_reported_at_their_line() {
    insta::assert_snapshot!(lint(
        "topics:
  orders: { key: string, value: order }
producers:
  checkout: { topics: [orders] }
consumers:
  billing:
    topics: [orders]
    settings:
      key_file: /etc/key
      key: { type: secret }
"
    ));
}

#[test]
fn an_undeclared_topic_gets_a_suggestion() {
    insta::assert_snapshot!(lint(
        "topics:
  orders: { key: string, value: order }
producers:
  checkout: { topics: [orders] }
consumers:
  billing: { topics: [oders] }
"
    ));
}

#[test]
fn a_yaml_syntax_error_is_reported_at_its_location() {
    insta::assert_snapshot!(lint(
        "topics:\n  orders: { key: string, value: order\nconsumers:\n  billing: { topics: [orders] }\n"
    ));
}

#[test]
fn a_syntax_error_in_an_expression_is_reported_at_its_span() {
    insta::assert_snapshot!(lint(&processor("status == == Status::Paid")));
}

#[test]
fn an_unknown_field_in_an_expression_gets_a_suggestion() {
    insta::assert_snapshot!(lint(&processor("amonut > 1.0")));
}

#[test]
fn a_filter_that_is_not_a_bool_is_found_before_rustc_runs() {
    insta::assert_snapshot!(lint(&processor("amount")));
}

#[test]
fn replication_beyond_the_broker_count_is_reported() {
    insta::assert_snapshot!(lint(
        "environments:
  small: { cluster: { provider: kafka, version: \"4.3.1\", brokers: 1 } }
topics:
  orders: { key: string, value: order, replication_factor: 3, config: { min.insync.replicas: 4, retention.ms: soon, retentoin.bytes: 1 } }
producers:
  checkout: { topics: [orders] }
consumers:
  billing: { topics: [orders] }
"
    ));
}

#[test]
fn a_cycle_of_processors_is_reported() {
    insta::assert_snapshot!(lint(
        "topics:
  a: { key: string, value: order }
  b: { key: string, value: order }
processors:
  forth: { flow: { in: { source: a }, out: { from: in, sink: b } } }
  back:  { flow: { in: { source: b }, out: { from: in, sink: a } } }
"
    ));
}

fn processor(filter: &str) -> String {
    format!(
        "topics:
  orders: {{ key: string, value: order }}
  paid: {{ key: string, value: order }}
producers:
  checkout: {{ topics: [orders] }}
consumers:
  billing: {{ topics: [paid] }}
processors:
  revenue:
    flow:
      orders: {{ source: orders }}
      paid: {{ from: orders, filter: \"{filter}\" }}
      out: {{ from: paid, sink: paid }}
"
    )
}

#[test]
fn test_values_that_cannot_be_encoded_are_reported_at_their_locations() {
    insta::assert_snapshot!(lint(
        "topics:
  orders: { key: string, value: order }
  paid:   { key: string, value: order }
producers: { checkout: { topics: [orders] } }
processors:
  pick:
    flow:
      orders: { source: orders }
      some:   { from: orders, filter: status == Status::Paid }
      paid:   { from: some, sink: paid }
    tests:
      what is paid is picked:
        given:
          - { in: orders, key: o1, value: { id: 1, status: PAID, amount: 5 } }
          - { in: orders, key: o2, value: { id: o2, status: PAYD, amount: 5 } }
          - { in: orders, key: o3, value: { id: o3, status: NEW } }
        expect:
          paid: [{ key: o1, value: { amont: 5 } }]
consumers: { billing: { topics: [paid] } }
"
    ));
}

#[test]
fn invalid_cogroups_are_reported() {
    insta::assert_snapshot!(lint(
        "topics:
  orders: { key: string, value: order }
  refunds: { key: string, value: long }
  numbered: { key: long, value: long }
  prices: { key: string, value: long, cleanup: compact }
producers: { checkout: { topics: [orders, refunds, numbered, prices] } }
processors:
  books:
    flow:
      orders: { source: orders }
      paid-back: { source: refunds }
      numbered: { source: numbered }
      prices: { table: prices }
      nameless: { cogroup: [orders, paid-back], aggregate: count(), into: long }
      misspelt: { cogroup: [orders, paid-back], aggregate: paid_bak.sum(event), into: long }
      twice: { from: orders, cogroup: [orders, paid-back], aggregate: orders.cout(), into: long }
      rows: { cogroup: [orders, prices], aggregate: orders.count(), into: long }
      keys: { cogroup: [orders, numbered], aggregate: orders.count(), into: long }
      empty:
        cogroup: [orders, paid-back]
        into: order
        aggregate: { id: key, status: orders.last(status), amount: paid_back.sum(amount) }
"
    ));
}

#[test]
fn invalid_sink_routing_is_reported() {
    insta::assert_snapshot!(lint(
        "topics:
  orders: { key: string, value: order }
  small: { key: string, value: order }
  large: { key: string, value: order, cleanup: compact }
  counts: { key: string, value: long }
producers: { checkout: { topics: [orders] } }
processors:
  sort:
    flow:
      orders: { source: orders }
      unchosen: { from: orders, sink: [small, large] }
      alone: { from: orders, sink: small, choose: id }
      misfit: { from: orders, sink: [small, counts], choose: 'if amount < 9.0 { \"small\" } else { \"count\" }' }
      placed: { from: orders, sink: [small, large], choose: id, partition: id.len() }
consumers: { billing: { topics: [small, large, counts] } }
"
    ));
}

#[test]
fn a_retention_shorter_than_the_downtime_of_a_consumer_is_reported() {
    insta::assert_snapshot!(lint(
        "topics:
  orders: { key: string, value: order, retention: 2d }
  open: { key: string, value: order, cleanup: compact }
  usual: { key: string, value: order }
  kept: { key: string, value: order, retention: forever }
producers: { checkout: { topics: [orders, open, usual, kept] } }
consumers: { billing: { topics: [orders, open, usual, kept], downtime: 3d } }
"
    ));
}
