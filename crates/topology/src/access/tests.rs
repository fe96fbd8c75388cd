//! Tests of the ACLs that services need, and of ACL matching.

use std::fmt::Write as _;

use super::{Operation, Pattern, Resource, Right, needs};
use crate::testing::{findings, load_section, load_shop, section_findings};

/// Formats the needed ACLs of a manifest, one per line, with the source text that causes each.
fn format_acls(loaded: &crate::internal::load::Loaded) -> String {
    let topology = loaded.topology.as_ref().expect("the manifest is a mapping");
    let mut text = String::new();
    for need in needs(topology) {
        let (line, place) = (loaded.sources.line_column(need.place).line, loaded.sources.slice(need.place));
        let _ = writeln!(text, "{} {} — {} ({line}: {place})", need.principal, need.right, need.reason);
    }
    text
}

#[test]
fn derives_the_acls_of_the_shop() {
    insta::assert_snapshot!(format_acls(&load_shop()));
}

#[test]
fn derives_acls_for_outboxes_aggregates_and_transactions() {
    insta::assert_snapshot!(format_acls(&load_section(
        "\
topics:
  commands: { key: string, value: long }
  events:   { key: string, value: long, retention: forever }
  notes:    { key: string, value: string }
  copies:   { key: string, value: string }
producers:
  teller: { topics: [commands], principal: \"User:desk\" }
  writer: { topics: [notes, copies], outbox: sqlite, was: scribe }
aggregates:
  account: { commands: commands, events: events, state: long, functions: account.rs }
consumers:
  copier: { topics: [notes], produces: [copies], guarantee: exactly_once, group: copying }
  silent: { topics: [events], guarantee: exactly_once }
access:
  grants: [{ principal: \"User:audit\", read: [events, \"not*\"], write: [notes], group: \"audit-*\" }]
"
    )));
}

#[test]
fn malformed_principals_are_reported() {
    let grants = ["User:*", "analytics", "User:", "User:a\\\"b", "User:a\\nb"]
        .map(|who| format!("  - {{ principal: \"{who}\", read: [clicks] }}\n"));
    let text = format!("topics: {{ clicks: {{ value: string }} }}\naccess:\n  grants:\n{}", grants.concat());
    insta::assert_snapshot!(section_findings(&text));
}

#[test]
fn grants_name_their_resources() {
    insta::assert_snapshot!(section_findings(
        "\
topics: { clicks: { value: string } }
access:
  grants:
    - { principal: \"User:a\", read: [click] }
    - { principal: \"User:a\" }
    - { read: [clicks] }
    - User:a
"
    ));
    assert_eq!(findings("topology: shop\nversion: 1\naccess: {}\n"), "");
}

#[test]
fn malformed_users_quotas_and_patterns_are_reported() {
    insta::assert_snapshot!(section_findings(
        "\
topics: { eu-clicks: { value: string } }
access:
  grants:
    - { principal: \"User:a\", read: [\"*\", \"*-clicks\", \"eu-*\", \"us-*\"], group: \"a*b\" }
  users:
    \"a\\\"b\": { password: \"${A}\" }
    \"a\\nb\": { password: \"${A}\" }
    \"*\": { password: \"${A}\" }
    desk: { password: hunter2 }
    till: hunter2
    bank: { password: \"${A}\", password_file: a, iterations: 4095, mechanism: plain, revision: 0 }
    safe: {}
    safe: { password: \"${B}\" }
  quotas:
    - { user: a, consumer_byte_rate: 10 }
    - { consumer_byte_rate: 10MiB }
    - { client_id: a }
    - { user: \"*\", request_percentage: 0 }
    - { user: b, producer_byte_rate: 1MiB }
    - { user: b, consumer_byte_rate: 1MiB }
"
    ));
}

#[test]
fn read_implies_describe_and_a_prefix_matches_its_names() {
    let right = |operation, name: &str| Right::of(Resource::Topic, name, operation);
    let prefixed = |operation, name| Right { pattern: Pattern::Prefixed, ..right(operation, name) };
    let read = right(Operation::Read, "orders");
    assert!(read.allows(&right(Operation::Describe, "orders")));
    assert!(!read.allows(&right(Operation::Write, "orders")));
    assert!(!right(Operation::Describe, "orders").allows(&read));
    assert!(right(Operation::All, "*").allows(&read));
    assert!(prefixed(Operation::Read, "ord").allows(&read));
    assert!(!read.allows(&prefixed(Operation::Read, "orders")));
    assert!(!Right::of(Resource::Group, "orders", Operation::Read).allows(&read));
    // A denial implies no other operation.
    assert!(!read.denies(&right(Operation::Describe, "orders")));
    assert!(read.denies(&prefixed(Operation::Read, "ord")));
}
