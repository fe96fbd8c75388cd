//! Flows that were changed: what is said of the state that they have.

use topology_tests::binary;

use crate::folder::{committed, folder, write};
use crate::transcript;

const AGAINST: [&str; 3] = ["lint", "--against", "HEAD"];

const MANIFEST: &str = "\
topology: shop
version: 1
schemas: { user: user.avsc }
topics:
  sales: { key: string, value: long }
  users: { key: string, value: user, cleanup: compact }
producers: { web: { topics: [sales, users] } }
processors:
  report:
    flow:
      users: { table: users }
      sales: { source: sales }
      totals: { from: sales, aggregate: sum(event), into: long }
      orders: { from: sales, aggregate: count(), into: long }
";

const USER: &str = r#"{"type": "record", "name": "User", "fields": [{"name": "name", "type": "string"}]}"#;

#[test]
fn a_stage_is_told_what_becomes_of_its_state() {
    let project = folder(&[("topology.yaml", MANIFEST), ("user.avsc", USER)]);
    committed(project.path());
    write(
        project.path(),
        "topology.yaml",
        &MANIFEST.replace("sum(event)", "sum(event * 2)").replace("orders:", "count:"),
    );
    write(project.path(), "user.avsc", &USER.replace("}]", r#"}, {"name": "age", "type": "int", "default": 0}]"#));
    insta::assert_snapshot!(transcript(project.path(), &AGAINST));
}

#[test]
fn a_stage_that_says_what_it_was_and_keeps_the_same_has_no_finding() {
    let project = folder(&[("topology.yaml", MANIFEST), ("user.avsc", USER)]);
    committed(project.path());
    let changed = MANIFEST.replace("sum(event)", "sum( event )").replace("orders: {", "count: { was: orders,");
    write(project.path(), "topology.yaml", &changed);
    let said = binary::run(project.path(), &AGAINST).expect_code(0).stderr;
    assert!(!said.contains("flow::state"), "{said}");
}

#[test]
fn other_partitions_are_refused_under_an_aggregate_and_told_under_a_stage_whose_keys_move() {
    const BANK: &str = "\
topology: bank
version: 1
topics:
  commands: { key: string, value: long, partitions: 3 }
  events: { key: string, value: long, partitions: 3, retention: forever }
producers: { teller: { topics: [commands] } }
aggregates:
  account: { commands: commands, events: events, state: long, functions: account.rs }
processors:
  report:
    flow:
      events: { source: events }
      totals: { from: events, aggregate: sum(event), into: long }
      by-amount: { from: events, key_by: event, into: long }
      counts: { from: by-amount, aggregate: count(), into: long }
";
    let project = folder(&[("topology.yaml", BANK), ("account.rs", "impl crate::Aggregate for crate::Account {}")]);
    committed(project.path());
    write(project.path(), "topology.yaml", &BANK.replace("partitions: 3", "partitions: 6"));
    insta::assert_snapshot!(transcript(project.path(), &AGAINST));
}
