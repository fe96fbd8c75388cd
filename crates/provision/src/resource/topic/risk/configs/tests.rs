//! Tests that each risk of a config change is reported exactly when it applies.

use std::collections::BTreeMap;

use super::ConfigTransition;
use crate::model::config::Override;
use crate::resource::topic::model::ObservedTopic;

const DEFAULTS: [(&str, &str); 7] = [
    ("retention.ms", "604800000"),
    ("retention.bytes", "-1"),
    ("cleanup.policy", "delete"),
    ("min.insync.replicas", "2"),
    ("max.message.bytes", "1048588"),
    ("message.timestamp.type", "CreateTime"),
    ("unclean.leader.election.enable", "false"),
];

/// The risks of changing an override from `before` to `after`, on a topic that also has the overrides `others`.
fn risks_of(key: &str, before: Option<&str>, after: Option<&str>, others: &[(&str, &str)]) -> String {
    let texts = |entries: &[(&str, &str)]| -> BTreeMap<String, String> {
        entries.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect()
    };
    let mut topic =
        ObservedTopic { partitions: 1, replication_factor: 3, config: texts(others), ..ObservedTopic::default() };
    topic.defaults = texts(&DEFAULTS).into();
    if let Some(before) = before {
        topic.config.insert(key.to_owned(), before.to_owned());
    }
    let [before, after] = [before, after].map(|value| value.map(str::to_owned));
    let changed = BTreeMap::from([(key.to_owned(), Override { before, after, default: None })]);
    let risks = ConfigTransition { topic: &topic, changed: &changed }.risks();
    risks.into_iter().map(|risk| risk.text).collect::<Vec<_>>().join("\n")
}

#[test]
fn an_equal_or_looser_value_has_no_risk() {
    let day = "86400000";
    for (key, before, after, others) in [
        ("retention.ms", None, Some("2592000000"), &[][..]),
        ("retention.ms", Some("3600000"), None, &[]),
        ("retention.ms", None, Some("-1"), &[]),
        ("retention.ms", None, Some(day), &[("cleanup.policy", "compact")]),
        ("retention.bytes", Some("1000"), None, &[]),
        ("cleanup.policy", None, Some("delete"), &[]),
        ("cleanup.policy", Some("compact,delete"), Some("compact"), &[]),
        ("cleanup.policy", Some("compact"), Some("compact,delete"), &[("retention.ms", "-1")]),
        ("max.message.bytes", None, Some("8000000"), &[]),
        ("min.insync.replicas", None, Some("1"), &[]),
        ("min.insync.replicas", Some("3"), Some("4"), &[]),
        ("message.timestamp.type", None, Some("createtime"), &[]),
        ("unclean.leader.election.enable", Some("true"), None, &[]),
        ("segment.ms", None, Some("1"), &[]),
    ] {
        assert_eq!(risks_of(key, before, after, others), "", "{key}: {before:?} -> {after:?} with {others:?}");
    }
}

#[test]
fn a_stricter_value_is_a_risk() {
    for (key, before, after, others, expected) in [
        ("retention.ms", None, Some("86400000"), &[][..], "Records beyond the new `retention.ms` are deleted"),
        ("retention.ms", Some("-1"), None, &[], "Records beyond the new `retention.ms` are deleted"),
        ("retention.bytes", None, Some("1000"), &[], "Records beyond the new `retention.bytes` are deleted"),
        ("cleanup.policy", None, Some("compact"), &[], "Older records of a key are deleted"),
        ("cleanup.policy", Some("compact"), None, &[], "Records beyond `retention.ms` are deleted from then on"),
        ("max.message.bytes", Some("8000000"), None, &[], "Larger batches are rejected"),
        ("min.insync.replicas", Some("1"), None, &[], "fail while fewer than 2 of the 3 replicas"),
        ("message.timestamp.type", None, Some("LogAppendTime"), &[], "Records get the broker's append time"),
        ("unclean.leader.election.enable", None, Some("true"), &[], "are lost when an out-of-sync replica"),
    ] {
        let risks = risks_of(key, before, after, others);
        assert!(risks.contains(expected), "{key}: {before:?} -> {after:?}: {risks:?}");
    }
}
