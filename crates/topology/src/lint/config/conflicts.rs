//! Finds topic settings that are valid alone, but that Kafka rejects together.
//!
//! The findings are only warnings, because other broker implementations have different rules, and because `plan` has
//! the brokers validate the settings.

use std::collections::BTreeMap;

use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{Topic, Topology};
use crate::lint::subject;
use crate::rule::Rule;
use crate::source::Location;

pub(super) const CONFLICT: Rule = Rule {
    code: "topic::conflicting-config",
    severity: Severity::Warning,
    summary: "Two settings of a topic that contradict each other.",
    why: "Kafka rejects tiered storage on a compacted topic, a local retention above the total retention of a tiered topic, and \
          a minimum compaction lag above the maximum.",
    example: "\
topics: { prices: { key: string, value: long, cleanup: compact, config: { remote.storage.enable: true } } }
producers: { catalogue: { topics: [prices] } }
consumers: { shelf: { topics: [prices] } }
",
    fix: "\
topics: { prices: { key: string, value: long, cleanup: compact } }
producers: { catalogue: { topics: [prices] } }
consumers: { shelf: { topics: [prices] } }
",
};

const LOCAL_RETENTION: &str =
    "The local retention is part of the total retention. With tiered storage, Kafka rejects the topic.";

/// A setting, the setting that is its upper bound, and the consequence of exceeding it.
const BOUNDS: [(&str, &str, &str); 3] = [
    ("local.retention.ms", "retention.ms", LOCAL_RETENTION),
    ("local.retention.bytes", "retention.bytes", LOCAL_RETENTION),
    ("min.compaction.lag.ms", "max.compaction.lag.ms", "Kafka rejects the topic."),
];

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Conflict {
    locations: [Location; 2],
    key: &'static str,
    /// The rest of the message, such as "exceeds `retention.ms`".
    what: String,
    why: &'static str,
    help: String,
}

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    let mut groups: BTreeMap<Conflict, Vec<&Topic>> = BTreeMap::new();
    for topic in topology.managed_topics() {
        for conflict in BOUNDS.into_iter().filter_map(|bound| exceeded(topic, bound)).chain(tiered_compaction(topic)) {
            groups.entry(conflict).or_default().push(topic);
        }
    }
    findings.extend(groups.into_iter().map(|(Conflict { locations: [own, other], key, what, why, help }, topics)| {
        CONFLICT
            .finding(format!("`{key}` of {} {what}", subject(&topics)))
            .label(own, "this setting")
            .label(other, "contradicts this one")
            .note(why)
            .help(help)
    }));
}

fn exceeded(topic: &Topic, (key, bound, why): (&'static str, &str, &'static str)) -> Option<Conflict> {
    let (own, other) = (topic.config.get(key)?, topic.config.get(bound)?);
    let (value, limit) = (own.value.trim().parse::<i64>().ok()?, other.value.trim().parse::<i64>().ok()?);
    // -1 means unlimited. A local retention of -2 means the same as the total retention, so it never exceeds it.
    (limit >= 0 && (value > limit || value == -1)).then(|| Conflict {
        locations: [own.location, other.location],
        key,
        what: format!("exceeds `{bound}`"),
        why,
        help: format!("lower `{key}`, or raise `{bound}`"),
    })
}

fn tiered_compaction(topic: &Topic) -> Option<Conflict> {
    let key = "remote.storage.enable";
    let (own, policy) = (topic.config.get(key)?, topic.config.get("cleanup.policy")?);
    (topic.tombstones && own.value.trim().eq_ignore_ascii_case("true")).then(|| Conflict {
        locations: [own.location, policy.location],
        key,
        what: "cannot be combined with compaction".to_owned(),
        why: "Kafka supports tiered storage only with `cleanup: delete`, and rejects the topic.",
        help: format!("set `{key}: false` on the topic"),
    })
}
