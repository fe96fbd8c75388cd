//! Tests of prefixes, and of declarations that exist only in some environments.

use crate::internal::access;
use crate::internal::compatibility::{Promise, against};
use crate::testing::load_section;

const SHOP: &str = r#"environments:
  prod: { cluster: { provider: external, bootstrap_servers: kafka:9092 }, registry: { url: "http://registry" } }
  dev:
    cluster: { provider: external, bootstrap_servers: kafka:9092 }
    registry: { url: "http://registry" }
    prefix: dev.
    topics: { theirs: { prefixed: true } }
schemas: { order: schemas/order.avsc }
topics:
  orders: { key: string, value: order, subject_name_strategy: record, was: sales }
  audit: { value: string, environments: [prod] }
  rates: { value: string, external: true }
  theirs: { value: string, external: true }
producers:
  web: { topics: [orders], outbox: sqlite }
  auditor: { topics: [audit], environments: [prod] }
consumers: { log: { topics: [orders, rates, theirs], produces: [theirs], group: logs, guarantee: exactly_once, on_error: { then: dead_letter } } }
access:
  grants: [{ principal: "User:bi", read: [audit, "ord*"], group: "bi-*" }]
  acls:
    - { principal: "User:ops", allow: [describe], topic: [rates, orders, __topology_claims] }
"#;

fn messages(text: &str) -> Vec<String> {
    let found = crate::check::check_on(&load_section(text), None).into_iter();
    let own = found.filter(|found| {
        ["environment::", "name::", "reference::", "manifest::"].iter().any(|it| found.code.starts_with(it))
    });
    own.map(|found| found.message).collect()
}

#[test]
fn every_acl_is_within_the_prefix_and_selecting_again_leaves_no_trace() {
    assert_eq!(messages(SHOP), [""; 0]);
    let mut topology = load_section(&SHOP.replace("[rates, orders, __", "[\"*\", rates, orders, __")).topology.unwrap();
    let declared = access::declared(&topology);
    topology.select(Some("dev"));
    let mut names: Vec<String> = access::declared(&topology).into_iter().map(|it| it.acl.right.name).collect();
    names.sort();
    names.dedup();
    assert_eq!(
        names.join(" "),
        "__topology_claims dev. dev.bi- dev.logs dev.logs- dev.logs-dead-letters dev.logs-retry dev.ord dev.orders \
         dev.shop-web.outbox dev.theirs rates"
    );
    assert_eq!(topology.topics[0].was.as_ref().unwrap().value.as_str(), "dev.sales");
    assert!(topology.subjects().iter().all(|subject| subject.name.starts_with("dev.")));
    let variables: Vec<String> = topology.prefix_variables().into_iter().map(|(_, value)| value).collect();
    assert_eq!(variables, ["dev.", "rates"]);
    assert_eq!(
        ["sales", "rates", "other"].map(|name| topology.topic_on_cluster(name)),
        ["dev.sales", "rates", "other"]
    );
    assert_eq!(topology.group_on_cluster("shop-web.outbox"), "dev.shop-web.outbox");
    let own = ["orders", "dev.orders", "rates", "other"].map(|name| topology.own_topic_for(name));
    assert_eq!(own, [Some("dev.orders".to_owned()), None, None, None]);
    assert_eq!(["logs", "dev.logs"].map(|id| topology.own_group_for(id)), [Some("dev.logs".to_owned()), None]);
    topology.select(Some("prod"));
    assert_eq!(access::declared(&topology), declared);
}

#[test]
fn a_revision_is_compared_by_its_declared_names() {
    let text = SHOP.replace(" subject_name_strategy: record,", "");
    let [old, new] = [text.clone(), text.replace("schemas/order.avsc", "setting.avsc")]
        .map(|text| load_section(&text).topology.unwrap());
    let found = |name| against(&new.with_environment(Some(name)), &old, Promise::default(), &mut |file| file).len();
    assert!(found("dev") > 0 && found("dev") == found("prod"));
}

#[test]
fn reports_missing_topics_and_unusable_prefixes() {
    let long = "x".repeat(247);
    for (old, new, expected) in [
        ("prefix: dev.", "prefix: dev", "prefix `dev` does not end with a separator, as `dev.` does"),
        ("prefix: dev.", "prefix: __dev.", "prefix `__dev.` does not start with a letter or a digit"),
        ("string, environments: [prod]", "string, environments: [prd]", "environment `prd` is not declared"),
        (
            "[audit], environments: [prod]",
            "[audit]",
            "producer `auditor` uses topic `audit`, which does not exist in environment `dev`",
        ),
        (
            "topics:\n  orders",
            &format!("topics:\n  {long}: {{ value: string }}\n  orders"),
            "has 251 characters; 249 are allowed",
        ),
        (
            "outbox: sqlite",
            "external: true",
            "the subjects of topic `orders` cannot have the prefix of environment `dev`",
        ),
        ("[orders], outbox", "[orders, rates], outbox", "writes to the external topic `rates` without its prefix"),
        ("\"bi-*\"", "\"d*\"", "an ACL of environment `prod` also matches group `dev.logs` of `dev`"),
    ] {
        let found = messages(&SHOP.replace(old, new));
        assert!(matches!(&found[..], [one] if one.ends_with(expected)), "{new}: {found:?}");
    }
}

#[test]
fn rules_and_policies_skip_what_an_environment_lacks() {
    let text = r#"environments:
  dev: { cluster: {}, prefix: dev. }
  prod:
    cluster: { provider: external, bootstrap_servers: kafka:9092 }
    topics: { a: { partitions: 8 } }
schemas: { order: schemas/order.avsc }
topics:
  a: { key: string, value: string, retention: 2d }
  b: { key: string, value: string, cleanup: compact, environments: [dev] }
  c: { key: string, value: string, environments: [dev] }
  d: { value: order, environments: [dev] }
processors:
  joiner:
    environments: [dev]
    principal: "User:me"
    on_error: { then: dead_letter }
    flow:
      left: { source: a }
      right: { table: b }
      both: { from: left, join: right, into: string, map: other }
      out: { from: both, sink: c }
access: { grants: [{ principal: "User:me", write: [b] }] }
policies:
  strict:
    reason: Production is strict.
    environments: [prod]
    topics: { retention: { max: 3d }, internal: true }
    acls: { principal: { not: "User:me" } }
"#;
    let errors = |text: &str| -> Vec<&str> {
        let found = crate::check::check(&load_section(text)).into_iter();
        found.filter(|found| found.severity == crate::Severity::Error).map(|found| found.code).collect()
    };
    assert_eq!(errors(text), [""; 0]);
    let everywhere = errors(&text.replace("environments: [dev]", "environments: [dev, prod]"));
    for code in ["registry::missing", "flow::not-co-partitioned", "policy::violation"] {
        assert!(everywhere.contains(&code), "{code}: {everywhere:?}");
    }
}

const TWO_PREFIXES: &str = "environments:
  dev:
    cluster: { provider: external, bootstrap_servers: kafka:9092 }
    prefix: dev.
    topics: { mine: { prefixed: false } }
  prod: { cluster: { provider: external, bootstrap_servers: [kafka:9092] }, prefix: prod. }
topics:
  orders: { value: string, retention: 9d }
  mine: { value: string, environments: [dev] }
";

#[test]
fn a_topic_without_the_prefix_does_not_name_one_of_another_environment() {
    assert_eq!(messages(TWO_PREFIXES), [""; 0]);
    for (old, new, verb) in [("mine", "prod.orders", "manages"), ("[dev]", "[dev], was: prod.orders", "copies")] {
        let text = TWO_PREFIXES.replace(old, new);
        assert_eq!(messages(&text), [format!("environment `dev` {verb} topic `prod.orders` of environment `prod`")]);
        assert_eq!(messages(&text.replace("[kafka:9092]", "[other:9092]")), [""; 0]);
        assert_eq!(messages(&text.replace("prefixed: false", "prefixed: true")), [""; 0]);
    }
}
