//! Finds topics that lose partitions or records since an earlier revision: through a lower partition count, a shorter
//! retention, or a new name without `was`.
//!
//! The effective values are compared in each environment. Topics are paired by their names on the cluster, but findings
//! use the declared names.

mod internal;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use schema::internal::CollectMap as _;

use super::environments::{Evidence, pairs};
use crate::allowance::remove_allowed;
use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{Environment, Payload, Topic, TopicId, Topology, format_duration};
use crate::lint::{merged, subject};
use crate::name::{ServiceName, TopicName};
use crate::rule::{FEWER_PARTITIONS, Rule};
use crate::source::Location;

/// The code for a retention or cleanup policy that deletes records sooner.
pub const SHORTER_RETENTION: &str = "topic::shorter-retention";

/// The code for a new topic that replaces a removed one.
pub const RENAMED_WITHOUT_WAS: &str = "topic::renamed-without-was";

const FEWER: Rule = Rule {
    code: FEWER_PARTITIONS,
    severity: Severity::Error,
    summary: "A topic with fewer partitions than in an earlier revision.",
    why: "Kafka cannot remove partitions, so `plan` and `apply` would refuse the whole manifest.",
    example: "",
    fix: "",
};

const SHORTER: Rule = Rule {
    code: SHORTER_RETENTION,
    severity: Severity::Warning,
    summary: "A topic whose retention or cleanup policy deletes records that it retained in an earlier revision.",
    why: "The brokers delete those records soon after `apply`, even if they are unread, and they cannot be recovered.",
    example: "",
    fix: "",
};

const RENAMED: Rule = Rule {
    code: RENAMED_WITHOUT_WAS,
    severity: Severity::Warning,
    summary: "A new topic that appears to be a removed topic under another name.",
    why: "Without `was`, the new topic starts empty. The records and the committed offsets stay in the old topic, which no \
          service reads any more.",
    example: "",
    fix: "",
};

pub(crate) const RULES: &[Rule] = &[FEWER, SHORTER, RENAMED, super::encoding::RULE];

/// Kafka's default for `retention.ms`.
const DEFAULT_RETENTION_MS: u64 = 7 * 86_400_000;

/// A reduction of a topic's partitions or retention. Topics that inherit the same reduction from a default are reported
/// together.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Reduction {
    location: Location,
    /// The property that changes, such as "partition count".
    what: &'static str,
    /// The rest of the message, such as "is reduced from 4 to 2".
    how: String,
    help: String,
}

pub(super) fn changes(new: &Topology, old: &Topology) -> Vec<Diagnostic> {
    let [new, old] = [new, old].map(|topology| topology.with_untyped_topics.as_deref().unwrap_or(topology));
    let found = compared_environments(new, old).into_iter().map(|(now, before)| {
        let (new, old) =
            (new.with_environment(Some(now.name.as_str())), old.with_environment(Some(before.name.as_str())));
        let mut found = [reductions(&new, &old), internal::reductions(&new, &old)].concat();
        found.extend(super::encoding::changes(&new, &old));
        // Renames are not reported after a change of prefix, because `was` cannot name a topic with another prefix.
        if new.prefix() == old.prefix() {
            found.extend(renames(new.as_declared(), old.as_declared()));
        }
        found.extend(super::namespace::changes((&*new, now), (&*old, before)));
        (vec![&now.name], found)
    });
    let found = merged(new, found);
    // If the manifest has errors, apply the `allow` entries here. The caller's topology omits the topics with
    // unresolved types, so it cannot link the overrides of such a topic to the topic's declaration.
    if new.damage.is_empty() { found } else { remove_allowed(new, found, |_| false) }
}

/// Pairs each environment with the earlier environment of the same name, or else with a removed one that had the same
/// cluster.
fn compared_environments<'t>(new: &'t Topology, old: &'t Topology) -> Vec<(&'t Environment, &'t Environment)> {
    if !new.damage.has_broken_environment && !old.damage.has_broken_environment {
        return pairs(new, old, Evidence::Cluster);
    }
    // Invalid environments are omitted, and the implicit `local` environment may replace them. Pair by name only, and
    // skip the implicit `local`.
    pairs(new, old, Evidence::Name).into_iter().filter(|(now, _)| now.declared != new.name.location).collect()
}

fn reductions(new: &Topology, old: &Topology) -> Vec<Diagnostic> {
    let earlier: BTreeMap<&TopicName, &Topic> =
        old.topics().map(|(id, topic)| (&topic.name, &old.as_declared()[id])).collect_map();
    let mut found: BTreeMap<Reduction, (&Rule, Vec<&Topic>)> = BTreeMap::new();
    for (id, Topic { name, was, .. }) in new.topics().filter(|(_, topic)| topic.external.is_none()) {
        let Some(before) = earlier.get(name).or_else(|| earlier.get(&was.as_ref()?.value)) else { continue };
        let now = &new.as_declared()[id];
        let is_intact = |keys: &[&str]| new.damage.is_intact(now, keys) && old.damage.is_intact(before, keys);
        let mut add = |rule, reduction| found.entry(reduction).or_insert((rule, Vec::new())).1.push(now);
        if let Some(reduction) = fewer_partitions(now, before).filter(|_| is_intact(&["partitions", "external"])) {
            add(&FEWER, reduction);
        }
        if before.external.is_none() && is_intact(&["retention", "cleanup", "config", "external"]) {
            for reduction in shorter_retention(now, before) {
                add(&SHORTER, reduction);
            }
        }
    }
    let finding = |(Reduction { location, what, how, help }, (rule, topics)): (Reduction, (&Rule, Vec<&Topic>))| {
        let is_default = topics.iter().any(|topic| topic.declared == location);
        rule.finding(format!("the {what} of {} {how}", subject(&topics)))
            .label(location, if is_default { "this topic has the default" } else { "this value applies now" })
            .note(rule.why)
            .help(help)
    };
    found.into_iter().map(finding).collect()
}

fn fewer_partitions(now: &Topic, before: &Topic) -> Option<Reduction> {
    let (count, earlier) = (now.partitions.value, before.partitions.value);
    (count < earlier).then(|| Reduction {
        location: now.partitions.location,
        what: "partition count",
        how: format!("is reduced from {earlier} to {count}"),
        help: format!(
            "write `partitions: {earlier}`, or move the services to a new topic; if the earlier count was never applied, add \
             `allow: {{ {FEWER_PARTITIONS}: REASON }}`"
        ),
    })
}

fn shorter_retention(now: &Topic, before: &Topic) -> Vec<Reduction> {
    let location = |key: &str| now.config.get(key).map_or(now.declared, |value| value.location);
    let reduction = |location, what, how| Reduction { location, what, how, help: revert_or_allow() };
    let mut found = Vec::new();
    for (key, what) in [("retention.ms", "retention"), ("retention.bytes", "size limit (`retention.bytes`)")] {
        let Some((limit, earlier)) = limit(now, key).zip(limit(before, key)).filter(|(now, before)| now < before)
        else {
            continue;
        };
        let how = format!("is reduced from {} to {}", described(before, key, earlier), described(now, key, limit));
        let cause = if deletes(before) || !now.config.contains_key("cleanup.policy") { key } else { "cleanup.policy" };
        found.push(reduction(location(cause), what, how));
    }
    if now.tombstones && !before.tombstones {
        let how = "gains compaction, which deletes the older records of each key".to_owned();
        found.push(reduction(location("cleanup.policy"), "cleanup policy", how));
    }
    found
}

fn revert_or_allow() -> String {
    format!("revert the change; if no consumer needs those records, add `allow: {{ {SHORTER_RETENTION}: REASON }}`")
}

fn deletes(topic: &Topic) -> bool {
    topic.config.get("cleanup.policy").is_none_or(|policy| policy.value.contains("delete"))
}

/// The effective value of the retention setting `key`: `u64::MAX` if it is unlimited, and `None` if Kafka rejects the
/// value.
fn limit(topic: &Topic, key: &str) -> Option<u64> {
    match topic.config.get(key) {
        _ if !deletes(topic) => Some(u64::MAX),
        Some(value) => {
            let number = value.value.trim().parse::<i64>().ok()?;
            Some(u64::try_from(number).ok().filter(|_| number != i64::MAX).unwrap_or(u64::MAX))
        }
        None if key == "retention.ms" => Some(DEFAULT_RETENTION_MS),
        None => Some(u64::MAX),
    }
}

fn described(topic: &Topic, key: &str, limit: u64) -> String {
    match limit {
        u64::MAX => "unlimited".to_owned(),
        bytes if key == "retention.bytes" => format!("{bytes} bytes"),
        millis if topic.config.contains_key(key) => format_duration(Duration::from_millis(millis)),
        _ => "the broker's default (7d in Kafka)".to_owned(),
    }
}

/// A managed topic that only one of the two revisions has.
struct Candidate<'t> {
    topic: &'t Topic,
    /// The primitive formats, or the record names, of its keys and values.
    types: [Vec<String>; 2],
    has_schema: bool,
    /// The services that read (`true`) or write (`false`) the topic. A renamed service has the name in its `was`.
    users: BTreeSet<(bool, &'t ServiceName)>,
}

/// Reports new topics that appear to replace removed topics. A new topic is paired with the removed topic that has the
/// same types and the most services in common, or else with a removed topic that shares a reader.
fn renames(new: &Topology, old: &Topology) -> Vec<Diagnostic> {
    if [new, old].iter().any(|it| it.damage.is_total || !it.damage.truncated.is_empty()) {
        return Vec::new();
    }
    let earlier: BTreeSet<&str> = old.topics.iter().map(|topic| topic.name.as_str()).collect();
    let was = new.topics.iter().filter_map(|topic| Some(topic.was.as_ref()?.value.as_str()));
    let mut continued: BTreeSet<&str> = new.topics.iter().map(|topic| topic.name.as_str()).chain(was).collect();
    continued.extend(new.damage.omitted_topics.iter().map(String::as_str));
    let is_new = |topic: &Topic| {
        let is_known =
            |name: &TopicName| earlier.contains(name.as_str()) || old.damage.omitted_topics.contains(name.as_str());
        !is_known(&topic.name)
            && !topic.was.as_ref().is_some_and(|was| is_known(&was.value))
            && new.damage.is_intact(topic, &["was", "external"])
    };
    let mut removed = candidates(old, |topic| !continued.contains(topic.name.as_str()));
    let (mut found, mut unpaired) = (Vec::new(), Vec::new());
    for added in candidates(new, is_new) {
        let scores = removed.iter().enumerate().filter_map(|(index, old)| Some((index, added.resemblance(old)?)));
        // Of equally similar candidates, the first is chosen, so that topics renamed together pair up in order.
        if let Some((index, _)) = scores.rev().max_by_key(|(_, score)| *score) {
            found.push(renamed(added.topic, &removed.remove(index).topic.name));
        } else {
            unpaired.push(added);
        }
    }
    for added in unpaired {
        let predecessor = removed.iter().find(|old| added.shares_reader(old));
        found.extend(predecessor.map(|old| replaced(added.topic, &old.topic.name)));
    }
    found
}

fn candidates(topology: &Topology, is_chosen: impl Fn(&Topic) -> bool) -> Vec<Candidate<'_>> {
    let types = |payload: Payload| {
        let name = |id| topology.record_name(id).unwrap_or_else(|| topology[id].name.to_string());
        let names = topology.schemas_of(payload).into_iter().map(name);
        names.chain(payload.primitive_name().map(str::to_owned)).collect()
    };
    let is_comparable = |topic: &Topic| topic.external.is_none() && topology.damage.is_intact(topic, &["key", "value"]);
    let chosen = topology.topics().filter(|(_, topic)| is_comparable(topic) && is_chosen(topic));
    let mut found: BTreeMap<TopicId, Candidate<'_>> = BTreeMap::new();
    for (id, topic) in chosen {
        let has_schema = !topology.schemas_of(topic.value.value).is_empty();
        let types = [topic.key.value, topic.value.value].map(types);
        found.insert(id, Candidate { topic, types, has_schema, users: BTreeSet::new() });
    }
    for service in &topology.services {
        let name = service.was.as_ref().map_or(&service.name, |was| &was.value);
        for (reads, topic) in service.reads().map(|it| (true, it)).chain(service.writes().map(|it| (false, it))) {
            found.entry(topic.value).and_modify(|candidate| candidate.users.extend([(reads, name)]));
        }
    }
    found.into_values().collect()
}

impl Candidate<'_> {
    /// The number of services that use both topics, or `None` if this topic is not a likely rename of `old`. The types
    /// must match. Topics without a value schema must also share a service, unless both are unused.
    fn resemblance(&self, old: &Candidate<'_>) -> Option<usize> {
        if self.types != old.types {
            return None;
        }
        let common = self.users.intersection(&old.users).count();
        (common > 0 || self.has_schema || (self.users.is_empty() && old.users.is_empty())).then_some(common)
    }

    fn shares_reader(&self, old: &Candidate<'_>) -> bool {
        self.users.intersection(&old.users).any(|(reads, _)| *reads)
    }
}

fn renamed(topic: &Topic, old: &TopicName) -> Diagnostic {
    RENAMED
        .finding(format!("topic `{}` appears to be `{old}`, renamed without `was`", topic.name))
        .label(topic.declared, format!("this topic is new, and `{old}` is removed"))
        .note(RENAMED.why)
        .help(format!(
            "write `was: {old}` to copy the records and offsets; if the topic should start empty, add `allow: {{ {RENAMED_WITHOUT_WAS}: REASON }}`"
        ))
}

/// The finding for a replacement with different types. It does not suggest `was`, which copies records without
/// converting them.
fn replaced(topic: &Topic, old: &TopicName) -> Diagnostic {
    RENAMED
        .finding(format!("topic `{}` appears to replace `{old}`, which has different key or value types", topic.name))
        .label(topic.declared, format!("this topic is new, and `{old}` is removed"))
        .note("The new topic starts empty, and its consumers never get the unread records of the old one.")
        .help(format!(
            "keep `{old}` and its consumer until the consumer has no lag; then add `allow: {{ {RENAMED_WITHOUT_WAS}: \
             REASON }}`"
        ))
}

#[cfg(test)]
mod tests;
