//! Tests of overrides, external topics and policies.

use crate::internal::ir::{Date, Topology};
use crate::testing::{chapters, load_section, render};

const SERVICES: &str = "producers: { web: { topics: [a, b] } }\nconsumers: { log: { topics: [a, b] } }\n";

/// The findings on 2026-12-26.
fn findings(text: &str) -> String {
    let loaded = load_section(text);
    render(&loaded.sources, &crate::check::check_on(&loaded, Date::of_unix_time(1_798_243_200)))
}

fn messages(text: &str) -> Vec<String> {
    let found = findings(text);
    found.lines().filter(|line| line.starts_with(['e', 'w'])).map(str::to_owned).collect()
}

#[test]
fn the_most_specific_layer_wins_and_selecting_again_leaves_no_trace() {
    let loaded = load_section(
        "environments:
  local: { cluster: {} }
  prod:
    cluster: {}
    defaults: { topics: { partitions: 20, retention: 2d } }
    topics: { overridden: { partitions: 40, config: { segment.ms: 1h } } }
    services: { log: { instances: 6, principal: \"User:sa-1\" } }
defaults: { topics: { partitions: 10, retention: 1d, cleanup: [compact, delete] } }
topics:
  plain: { value: string }
  own: { value: string, partitions: 30 }
  overridden: { value: string, partitions: 30 }
  theirs: { value: string, external: true }
consumers: { log: { topics: [plain], instances: 2, on_error: { retry_topics: [1m] } } }",
    );
    let values = |topology: &Topology| {
        let topics = topology.topics.iter().map(|topic| {
            let config: Vec<&str> = topic.config.values().map(|value| value.value.as_str()).collect();
            format!("{:?} {}", topic.known_partitions(), config.join(" "))
        });
        let service = &topology.services[0];
        let retry = topology.failure_topics(service)[0].partitions;
        topics.chain([format!("{} {} {retry}", service.instances, topology.principal(service))]).collect::<Vec<_>>()
    };
    let mut topology = loaded.topology.unwrap();
    let written = values(&topology);
    assert_eq!(
        [&written[0], &written[3], &written[4]],
        ["Some(10) 86400000 compact,delete", "None ", "2 User:shop-log 10"]
    );
    topology.select(Some("prod"));
    assert_eq!(
        values(&topology),
        [
            "Some(20) 172800000 compact,delete",
            "Some(30) 172800000 compact,delete",
            "Some(40) 172800000 compact,delete 3600000",
            "None ",
            "6 User:sa-1 20",
        ]
    );
    topology.select(Some("local"));
    assert_eq!(values(&topology), written);
}

#[test]
fn co_partitioning_is_checked_in_each_environment() {
    let found = messages(
        "environments:
  local: { cluster: {} }
  staging: { cluster: {}, topics: { a: { partitions: 4 }, b: { partitions: 4 } } }
  prod: { cluster: {}, topics: { a: { partitions: 48 } } }
topics:
  a: { key: string, value: string }
  b: { key: string, value: string, cleanup: compact }
  c: { key: string, value: string }
producers: { web: { topics: [a, b] } }
processors:
  join:
    flow:
      a: { source: a }
      b: { table: b }
      both: { from: a, join: b, map: event, into: string }
      out: { from: both, sink: c }
consumers: { log: { topics: [c] } }",
    );
    assert_eq!(
        found,
        [
            "error[flow::not-co-partitioned]: topics `b` and `a` must be co-partitioned, but have different partition counts in \
          environment `prod`"
        ]
    );
}

#[test]
fn replicas_are_compared_with_the_brokers_of_their_own_environment() {
    let manifest = |local: u32| {
        format!(
            "environments:
  local: {{ cluster: {{ brokers: 1 }}, defaults: {{ topics: {{ replication_factor: {local} }} }} }}
  prod: {{ cluster: {{ brokers: 3 }} }}
topics: {{ a: {{ value: string }}, b: {{ value: string }} }}\n{SERVICES}"
        )
    };
    assert_eq!(findings(&manifest(1)), "");
    assert_eq!(
        messages(&manifest(2)),
        ["error[topic::too-many-replicas]: topics `a` and `b` have 2 replicas but the cluster of `local` has 1 broker"]
    );
}

#[test]
fn a_finding_of_all_environments_is_reported_once_and_a_topic_allows_those_of_its_overrides() {
    let found = messages(&format!(
        "environments:
  local: {{ cluster: {{}} }}
  prod: {{ cluster: {{}}, topics: {{ b: {{ partitions: 3000 }} }} }}
topics:
  a: {{ value: string, partitions: 2000 }}
  b: {{ value: string, allow: {{ topic::too-many-partitions: measured }} }}\n{SERVICES}"
    ));
    assert_eq!(found, ["warning[topic::too-many-partitions]: topic `a` has 2000 partitions"]);
}

#[test]
fn grants_and_external_topics_count_as_readers_and_writers() {
    let found = findings(
        "topics: { a: { value: string }, b: { value: string }, theirs: { value: string, external: true } }
producers: { web: { topics: [a] } }
consumers: { log: { topics: [b, theirs], instances: 5, downtime: 1d, allow: { service::idle-instances: planned } } }
access: { grants: [{ principal: \"User:fraud\", read: [a], write: [\"b*\"], group: fraud }] }",
    );
    assert!(!found.contains("topic::"), "{found}");
    assert!(found.contains("allow::"), "an unknown partition count leaves no instance idle: {found}");
}

#[test]
fn mistakes_in_overrides_and_foreign_declarations() {
    let topics = "topics: { a: { value: string }, b: { value: string, external: true } }\n";
    let prod =
        |keys: &str| findings(&format!("environments: {{ prod: {{ cluster: {{}}, {keys} }} }}\n{topics}{SERVICES}"));
    let consumer = |keys: &str| {
        findings(&format!(
            "{topics}producers: {{ web: {{ topics: [a] }} }}\nconsumers: {{ log: {{ topics: [a, b], {keys} }} }}"
        ))
    };
    insta::assert_snapshot!(chapters([
        ("unknown topic", prod("topics: { A: { partitions: 2 } }")),
        ("unknown service", prod("services: { lob: { instances: 2 } }")),
        ("schema", prod("topics: { a: { value: long } }")),
        ("compiled", prod("topics: { a: { config: { max.message.bytes: 2MiB } } }")),
        ("of the owner", prod("topics: { b: { retention: 1d } }")),
        ("image", prod("services: { log: { image: log:1 } }")),
        ("shell command", consumer("command: python3 main.py")),
        ("empty command", consumer("command: []")),
        ("both", consumer("command: [cat], external: true, on_error: { retries: 1 }")),
        ("language", consumer("language: elixir")),
    ]));
}

#[test]
fn policies() {
    let policy = |keys: &str, a: &str| {
        findings(&format!(
            "environments: {{ local: {{ cluster: {{}} }}, prod: {{ cluster: {{}}, topics: {{ a: {{ partitions: 48 }} }} }} }}
policies: {{ p: {{ reason: Because., {keys} }} }}
topics: {{ a: {{ key: string, {a} }}, b: {{ value: string, external: true }} }}\n{SERVICES}"
        ))
    };
    let exempt = |until: &str| {
        format!("topics: {{ require: [doc] }}, exemptions: [{{ topic: a, reason: Old., until: {until} }}]")
    };
    let text = "value: string";
    assert_eq!(policy("environments: [prod], topics: { partitions: { min: 48, max: 48 } }", text), "");
    assert!(policy("topics: { matching: x.*, require: [owner] }", text).starts_with("warning[policy::no-match]"));
    let both = "value: string, cleanup: [compact, delete], retention: forever";
    assert!(policy("topics: { with_cleanup: delete, retention: { max: 1d } }", both).contains("violation"));
    assert!(policy("topics: { matching: a }", text).contains("manifest::missing-key"));
    assert!(policy("topics: { config: { min.insync.replica: { min: 2 } } }", text).contains("topic::unknown-config"));
    assert_eq!(
        policy("topics: { with_cleanup: delete, retention: { max: 1d } }", "value: string, cleanup: compact"),
        ""
    );
    assert_eq!(policy(&exempt("2027-01-10"), text), "");
    insta::assert_snapshot!(chapters([
        ("one environment", policy("topics: { partitions: { max: 12 } }", text)),
        ("scoped", policy("environments: [local], severity: warning, topics: { partitions: { min: 2 } }", text)),
        ("whole name", policy("services: { name: \"we|log\" }", text)),
        ("unset", policy("topics: { retention: { max: 30d }, config: { min.insync.replicas: { min: 2 } } }", text)),
        ("forever", policy("topics: { retention: { max: 30d } }", "value: string, retention: forever")),
        ("compacted", policy("topics: { retention: { max: 30d } }", "value: string, cleanup: compact")),
        ("not allowed", policy("topics: { require: [doc] }", "value: string, allow: { policy::violation: please }")),
        ("last day", policy(&exempt("2026-12-26"), text)),
        ("expired", policy(&exempt("2026-12-25"), text)),
        ("no such day", policy(&exempt("2027-02-30"), "value: string, doc: A.")),
        ("not needed", policy(&exempt("2030-01-01"), "value: string, doc: A.")),
        ("pattern", policy("topics: { name: \"a)|(b\" }", text)),
    ]));
}

#[test]
fn a_policy_on_compatibility_skips_the_schemas_of_other_teams() {
    let found = messages(
        "policies: { p: { reason: Because., schemas: { compatibility: [full, full_transitive] } } }
schemas:
  order: { file: schemas/order.avsc, compatibility: backward }
  payment: schemas/payment.avsc
topics: { a: { value: order }, b: { value: payment, external: true } }
producers: { web: { topics: [a] } }
consumers: { log: { topics: [a, b] } }",
    );
    assert_eq!(
        found,
        ["error[policy::violation]: schema `order` has `compatibility: backward`, which violates policy `p`"]
    );
}

#[test]
fn internal_topics_of_an_external_topic_have_their_replicas_checked() {
    let found = messages(
        "environments: { local: { cluster: { brokers: 1 } } }
topics: { a: { value: string, external: true, partitions: 2 } }
consumers: { log: { topics: [a], on_error: { retry_topics: [1m] } } }",
    );
    assert_eq!(
        found,
        [
            "error[topic::too-many-replicas]: topic `shop-log-retry-1m` has 3 replicas but the cluster of `local` has 1 broker"
        ]
    );
}

#[test]
fn an_override_of_traffic_keeps_the_other_keys() {
    let loaded = load_section(
        "environments: { prod: { cluster: {}, topics: { a: { traffic: { rate: 5000/s } } } } }
topics: { a: { value: string, traffic: { rate: 1/s, size: 100kB, readers: 3 } } }",
    );
    let traffic = loaded.topology.unwrap().with_environment(Some("prod")).topics[0].traffic.clone().unwrap();
    assert_eq!((traffic.rate.to_string(), traffic.size, traffic.readers), ("5000".to_owned(), Some(100_000), 3));
}
