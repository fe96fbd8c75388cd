//! Tests of the policy rules for values, ACLs and internal topics, and of the retention of internal topics.

use crate::Severity;
use crate::internal::ir::Topology;
use crate::testing::{chapters, load_section, render};

const ENVIRONMENTS: &str = "environments: { local: { cluster: {} }, prod: { cluster: {}, PROD } }\n";
const COUNTER: &str = "topics:
  pii.clicks: { key: string, value: string, retention: 1d }
  counts: { key: string, value: long, retention: 1d }
producers: { web: { topics: [pii.clicks] } }
consumers: { log: { topics: [counts], on_error: { retry_topics: [1h], then: dead_letter } } }
processors:
  counter:
    on_error: { then: dead_letter }
    flow:
      clicks: { source: pii.clicks }
      pages: { from: clicks, key_by: event }
      counted: { from: pages, aggregate: count(), into: long }
      out: { from: counted, sink: counts }\n";

fn manifest(rules: &str, rest: &str) -> String {
    format!("policies: {{ p: {{ reason: Because., {rules} }} }}\n{rest}")
}

fn violations(rules: &str, rest: &str) -> Vec<(Severity, String)> {
    let loaded = load_section(&manifest(rules, rest));
    assert!(loaded.is_whole(), "{}", render(&loaded.sources, &loaded.diagnostics));
    let found = crate::check::check(&loaded).into_iter().filter(|finding| finding.code.starts_with("policy::"));
    found.map(|finding| (finding.severity, finding.message)).collect()
}

fn rendered(text: &str) -> String {
    let loaded = load_section(text);
    render(&loaded.sources, &crate::check::check(&loaded))
}

fn system(topic: &str, consumer: &str) -> String {
    format!(
        "topics: {{ a: {{ key: string, value: string, {topic} }} }}
producers: {{ web: {{ topics: [a] }} }}\nconsumers: {{ log: {{ topics: [a], {consumer} }} }}\n"
    )
}

#[test]
fn restricts_the_values_of_topic_configuration() {
    for (key, rule, allowed, refused) in [
        ("compression.type", "[zstd, lz4]", "lz4", "gzip"),
        ("compression.type", "{ not: [uncompressed] }", "lz4", "uncompressed"),
        ("message.timestamp.type", "{ matching: Create.* }", "CreateTime", "LogAppendTime"),
        ("unclean.leader.election.enable", "false", "False", "true"),
        ("unclean.leader.election.enable", "{ not: true }", "false", "\" TRUE\""),
        ("min.cleanable.dirty.ratio", "{ min: 0.1, max: 0.5 }", "0.5", "0.51"),
        ("segment.ms", "[1h, 1d]", "3600000", "2h"),
        ("retention.bytes", "{ max: 1GiB, optional: false }", "1GiB", "-1"),
        ("retention.ms", "{ not: forever }", "1d", "-1"),
    ] {
        let rules = format!("topics: {{ config: {{ {key}: {rule} }} }}");
        let count = |config: String| violations(&rules, &system(&format!("config: {{ {config} }}"), "")).len();
        let counts = [format!("{key}: {allowed}"), format!("{key}: {refused}"), String::new()].map(count);
        assert_eq!(counts, [0, 1, 1], "{key}: {rule}");
    }
    assert_eq!(violations("topics: { config: { preallocate: { not: true, optional: true } } }", &system("", "")), []);
    let count = |topic| violations("topics: { cleanup: delete }", &system(topic, "")).len();
    assert_eq!(["", "cleanup: delete", "cleanup: [compact, delete]"].map(count), [0, 0, 1]);
}

#[test]
fn a_rule_with_a_mistake_causes_no_violation() {
    for rule in ["{ max: soon }", "{ not: [soon] }", "{ matching: \"(\" }", "{ beyond: 1h }", "{}", "[]"] {
        let found = rendered(&manifest(&format!("topics: {{ config: {{ segment.ms: {rule} }} }}"), &system("", "")));
        assert!(found.starts_with("error[") && !found.contains("policy::violation"), "{rule}: {found}");
    }
}

#[test]
fn restricts_the_values_of_services() {
    for (rule, allowed, refused) in [
        ("start: earliest", "", "start: latest"),
        ("guarantee: exactly_once", "guarantee: exactly_once", ""),
        ("on_error: { not: skip }", "", "on_error: { then: skip }"),
        ("group: { matching: shop-.* }", "", "group: mine"),
        ("principal: { matching: \"User:shop-.*\" }", "", "principal: \"User:admin\""),
        ("image: { matching: ours/.* }", "command: [a], image: ours/a", "command: [a], image: theirs/a"),
        ("settings: { pause: { max: 1m } }", "settings: { pause: 30s }", "settings: { pause: 2m }"),
        ("settings: { level: [info] }", "settings: { level: info }", "settings: { level: { type: string } }"),
    ] {
        let count = |keys| violations(&format!("services: {{ {rule} }}"), &system("", keys)).len();
        assert_eq!([allowed, refused].map(count), [0, 1], "{rule}");
    }
    let stateful = |rule: &str| violations(&format!("services: {{ matching: counter, {rule} }}"), COUNTER).len();
    assert_eq!(["guarantee: exactly_once", "store: memory", "store: disk"].map(stateful), [0, 0, 1]);
}

#[test]
fn checks_a_setting_in_each_environment_without_repeating_its_value() {
    let found = |scope: &str, prod: &str| {
        let rest = ENVIRONMENTS.replace("PROD", prod) + &system("", "settings: { level: debug }");
        let found = violations(&format!("{scope} services: {{ settings: {{ level: [info, warn] }} }}"), &rest);
        found.into_iter().map(|(_, message)| message).collect::<Vec<_>>()
    };
    let refused = "consumer `log` has a value of setting `level` that is not allowed, which violates policy `p` in";
    for (start, end) in [("settings: { log: {", "} }"), ("services: { log: { settings: {", "} } }")] {
        let prod = |value: &str| format!("{start} level: \"{value}\" {end}");
        assert_eq!(found("environments: [prod],", &prod("warn")), [""; 0]);
        assert_eq!(found("", &prod("warn")), [format!("{refused} environment `local`")]);
        assert_eq!(found("environments: [prod],", &prod("trace")), [format!("{refused} environment `prod`")]);
        assert!(found("environments: [prod],", &prod("${LEVEL}"))[0].contains("cannot be checked"));
    }
}

#[test]
fn limits_acls() {
    let acl = |keys: &str| format!("acls: [{{ principal: \"User:x\", {keys} }}]");
    let read = acl("allow: read, topic: a");
    let grant = |keys: &str| format!("grants: [{{ principal: \"User:x\", {keys} }}]");
    for (rules, allowed, refused) in [
        ("operation: [read, describe]", read.clone(), grant("write: [a]")),
        ("operation: { not: [delete] }", acl("deny: delete, topic: a"), acl("allow: all, topic: a")),
        ("resource: [topic, group]", read.clone(), acl("allow: [alter, describe], cluster: true")),
        ("pattern: [literal, prefixed]", grant("read: [\"a*\"]"), acl("allow: read, topic: \"*\"")),
        ("pattern: literal", read.clone(), grant("read: [\"a*\"]")),
        ("principal: { not: \"User:guest\" }", read.clone(), read.replace("User:x", "User:*")),
        ("host: { matching: '10\\..*' }", acl("allow: read, topic: a, host: 10.0.0.1"), read.clone()),
        ("matching: pii.data, operation: describe", read.clone(), acl("allow: read, topic: \"p*\"")),
        ("with_operation: [write], principal: \"User:shop-web\"", read.clone(), acl("allow: all, topic: a")),
    ] {
        let rest = system("", "").replace("topics: { a:", "topics: { pii.data: { value: bytes }, a:");
        let found = |more: &str, access: &str| {
            violations(&format!("acls: {{ {rules} }}, {more}"), &format!("{rest}access: {{ {access} }}")).len()
        };
        assert_eq!([found("", &allowed), found("", &refused)], [0, 1], "{rules}");
        let principal = if refused.contains("User:*") { "User:*" } else { "User:x" };
        assert_eq!(found(&format!("exemptions: [{{ principal: \"{principal}\", reason: Ops. }}]"), &refused), 0);
    }
    let readers = "acls: { matching: a, with_operation: [read], principal: \"User:x\" }";
    let found = violations(readers, &(system("", "") + "access: {}"));
    assert!(matches!(&found[..], [(_, only)] if only.contains("User:shop-log may read topic a")), "{found:?}");
}

#[test]
fn a_rule_for_acls_covers_the_copies_of_the_topics_that_it_matches() {
    let rules = "acls: { matching: pii.*, with_operation: [write], principal: \"User:shop-web\" }";
    let count = |topic: &str| {
        let access = format!("access: {{ acls: [{{ principal: \"User:x\", allow: write, topic: \"{topic}\" }}] }}");
        violations(rules, &format!("{COUNTER}{access}")).len()
    };
    let topics = ["shop-counter-dead-letters", "shop-counter-counted-changelog", "shop-c*", "shop-log-dead-letters"];
    assert_eq!(topics.map(count), [1, 1, 1, 0]);
}

#[test]
fn covers_the_internal_topics_that_hold_copies_of_selected_topics() {
    let topics = |rules: &str, rest: &str| {
        let found = violations(rules, &format!("{COUNTER}{rest}")).into_iter();
        let found = found.map(|(severity, text)| format!("{severity:?} {}", text.split('`').nth(1).unwrap()));
        found.collect::<Vec<_>>().join(", ").replace("shop-counter-", "")
    };
    let pii = |keys: &str| format!("topics: {{ matching: pii.*, retention: {{ max: 3d }}, {keys} }}");
    assert_eq!(topics(&pii(""), ""), "Warning retry, Warning dead-letters, Warning counted-changelog");
    assert_eq!(topics(&pii("internal: false"), ""), "");
    assert_eq!(topics(&pii("internal: [repartition]"), ""), "Error pages-repartition");
    let short = "defaults: { internal_topics: { dead_letter: { retention: 3d }, repartition: { retention: 2d } } }";
    assert_eq!(topics(&pii("internal: true"), short), "Error counted-changelog");
    assert_eq!(topics(&pii("internal: true, with_cleanup: delete"), short), "");
    assert_eq!(topics(&(pii("internal: true") + ", exemptions: [{ service: counter, reason: Old. }]"), ""), "");
    let replicas = "topics: { matching: .*-changelog, internal: true, replication_factor: { min: 4 } }";
    assert_eq!(topics(replicas, ""), "Error counted-changelog");
}

#[test]
fn the_most_specific_retention_of_an_internal_topic_wins() {
    let days = |days: u32| format!("internal_topics: {{ dead_letter: {{ retention: {days}d }} }}");
    let loaded = load_section(&format!(
        "defaults: {{ {} }}
environments:
  local: {{ cluster: {{}} }}
  qa: {{ cluster: {{}}, defaults: {{ {} }} }}
  prod: {{ cluster: {{}}, services: {{ own: {{ {} }} }} }}
topics: {{ a: {{ value: string }} }}
consumers:
  plain: {{ topics: [a], on_error: {{ then: dead_letter }} }}
  own: {{ topics: [a], on_error: {{ then: dead_letter }}, {} }}",
        days(1),
        days(2),
        days(40),
        days(3)
    ));
    let retention = |topology: &Topology| -> Vec<u64> {
        let topics = topology.services.iter().flat_map(|service| topology.failure_topics(service));
        topics.map(|topic| topic.config["retention.ms"].parse::<u64>().unwrap() / 86_400_000).collect()
    };
    let topology = loaded.topology.unwrap();
    let found = ["local", "qa", "prod"].map(|name| retention(&topology.with_environment(Some(name))));
    assert_eq!(found, [[1, 1, 3, 3], [2, 2, 3, 3], [1, 1, 7, 40]]);
    let gib_per_hour = [("shop-own-dead-letters".to_owned(), f64::from(1 << 30) / 3600.0)];
    let stored = topology.cost_load().measured(&gib_per_hour.into()).stored();
    assert!((stored - 72.0).abs() < 0.001, "{stored}");
}

#[test]
fn reports_violations_and_malformed_policies() {
    let policy = |rules: &str, topic: &str, consumer: &str| rendered(&manifest(rules, &system(topic, consumer)));
    let dead_letters = "on_error: { then: dead_letter }";
    let prod = |keys: &str| ENVIRONMENTS.replace("PROD", keys);
    let unprotected = prod("topics: { a: { protected: false } }") + &system("protected: true", "");
    let overridden = prod("topics: { shop-log-dead-letters: { retention: 1d } }") + &system("", dead_letters);
    let wildcard = system("", "") + "access: { acls: [{ principal: \"User:x\", allow: read, topic: \"*\" }] }";
    insta::assert_snapshot!(chapters([
        (
            "value",
            policy("topics: { config: { compression.type: [zstd, lz4] } }", "config: { compression.type: gzip }", "")
        ),
        ("protected", rendered(&manifest("topics: { require: [protected] }", &unprotected))),
        ("ACL", rendered(&manifest("acls: { pattern: [literal, prefixed] }", &wildcard))),
        ("dead letters", policy("topics: { retention: { max: 10d } }", "retention: 1d", dead_letters)),
        ("not a range", policy("topics: { partitions: true }", "", "")),
        (
            "misspelt values",
            policy("topics: { config: { compression.type: zip } }, services: { start: erliest }", "", "")
        ),
        ("misspelt setting", policy("services: { settings: { levl: info } }", "", "")),
        ("protected service", policy("services: { require: [protected] }", "", "")),
        ("override of an internal topic", rendered(&overridden)),
        ("changelog", rendered(&system("", "internal_topics: { changelog: { retention: 1d }, retry: 1d }"))),
    ]));
}

#[test]
fn the_policy_of_an_environment_covers_a_topic_that_another_shares_with_it() {
    let text = "environments:
  dev:
    cluster: { provider: external, bootstrap_servers: kafka:9092 }
    prefix: dev.
    topics: { a: { prefixed: false, retention: 1h } }
  prod: { cluster: { provider: external, bootstrap_servers: [kafka:9092] } }
topics: { a: { value: string, retention: 9d } }
";
    let found = |text: &str| violations("environments: [prod], topics: { retention: { min: 7d } }", text);
    let message = "topic `a` has `retention: 1h`, which violates policy `p` in environment `prod`";
    let expected = [(Severity::Error, message.to_owned())];
    assert_eq!(found(text), expected);
    assert_eq!(found(&text.replace(", retention: 1h", "").replace("9d", "1h")), expected);
    let protected = text.replace("[kafka:9092] }", "[kafka:9092] }, topics: { a: { protected: true } }");
    assert_eq!(violations("environments: [prod], topics: { require: [protected] }", &protected), []);
    for (old, new) in [
        ("prefixed: false", "prefixed: true"),
        ("[kafka:9092]", "[other:9092]"),
        ("[kafka:9092] }", "[kafka:9092] }, prefix: prod."),
        ("9d", "9d, environments: [dev]"),
        ("    prefix: dev.\n", ""),
    ] {
        assert_eq!(found(&text.replace(old, new)), [], "{old}: {new}");
    }
}
