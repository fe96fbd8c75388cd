//! Checks the names, partition counts and cleanup policies of topics.

use std::collections::BTreeMap;

use super::{subject, verb};
use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{Payload, Topic, Topology};
use crate::rule::Rule;
use crate::source::Location;

const NAME_COLLISION: Rule = Rule {
    code: "topic::name-collision",
    severity: Severity::Error,
    summary: "Two topics whose names differ only in `.` and `_`.",
    why: "Kafka replaces `.` with `_` in metric names, so the two names collide and Kafka refuses to create the \
          second topic.",
    example: "\
topics: { shop.orders: { value: string }, shop_orders: { value: string } }
producers: { web: { topics: [shop.orders, shop_orders] } }
consumers: { log: { topics: [shop.orders, shop_orders] } }
",
    fix: "\
topics: { shop.orders: { value: string }, shop.baskets: { value: string } }
producers: { web: { topics: [shop.orders, shop.baskets] } }
consumers: { log: { topics: [shop.orders, shop.baskets] } }
",
};

const INTERNAL_NAME: Rule = Rule {
    code: "topic::internal-name",
    severity: Severity::Error,
    summary: "A topic with the name of an internal topic of Kafka or the schema registry.",
    why: "Kafka stores offsets, transaction state and share-group state in these topics, and the registry stores its \
          schemas. Any other record in them breaks the component that reads them.",
    example: "\
topics: { _schemas: { value: string } }
producers: { web: { topics: [_schemas] } }
consumers: { log: { topics: [_schemas] } }
",
    fix: "\
topics: { designs: { value: string } }
producers: { web: { topics: [designs] } }
consumers: { log: { topics: [designs] } }
",
};

const TOO_MANY_PARTITIONS: Rule = Rule {
    code: "topic::too-many-partitions",
    severity: Severity::Warning,
    summary: "A topic with more than 1000 partitions.",
    why: "Each partition uses file handles and memory on every replica, and prolongs leader election when a broker \
          stops. The partition count can be increased later, but never decreased.",
    example: "\
topics: { clicks: { value: string, partitions: 5000 } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
",
    fix: "\
topics: { clicks: { value: string, partitions: 50 } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
",
};

const COMPACTED_WITHOUT_KEY: Rule = Rule {
    code: "topic::compacted-without-key",
    severity: Severity::Error,
    summary: "A compacted topic without keys.",
    why: "Compaction retains the last record of each key, so Kafka rejects records without a key on a compacted topic.",
    example: "\
topics: { customers: { value: string, cleanup: compact } }
producers: { web: { topics: [customers] } }
consumers: { log: { topics: [customers] } }
",
    fix: "\
topics: { customers: { key: string, value: string, cleanup: compact } }
producers: { web: { topics: [customers] } }
consumers: { log: { topics: [customers] } }
",
};

const UNUSED_RETENTION: Rule = Rule {
    code: "topic::unused-retention",
    severity: Severity::Warning,
    summary: "A retention on a topic whose cleanup policy does not include `delete`.",
    why: "With `cleanup: compact`, the last record of each key is retained forever; `retention.ms` and \
          `retention.bytes` apply only with `delete`. Data that is supposed to expire does not.",
    example: "\
topics: { customers: { key: string, value: string, cleanup: compact, retention: 7d } }
producers: { web: { topics: [customers] } }
consumers: { log: { topics: [customers] } }
",
    fix: "\
topics: { customers: { key: string, value: string, cleanup: [compact, delete], retention: 7d } }
producers: { web: { topics: [customers] } }
consumers: { log: { topics: [customers] } }
",
};

const UNCLEAN_ELECTION: Rule = Rule {
    code: "topic::unclean-election",
    severity: Severity::Warning,
    summary: "A topic that allows an out-of-sync replica to become leader.",
    why: "With `unclean.leader.election.enable`, a partition stays available when all in-sync replicas are down, but \
          every acknowledged record that the new leader lacks is lost.",
    example: "\
topics: { clicks: { value: string, config: { unclean.leader.election.enable: true } } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
",
    fix: "\
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
",
};

pub(super) const RULES: &[Rule] =
    &[NAME_COLLISION, INTERNAL_NAME, TOO_MANY_PARTITIONS, COMPACTED_WITHOUT_KEY, UNUSED_RETENTION, UNCLEAN_ELECTION];

const INTERNAL: [&str; 5] =
    ["__consumer_offsets", "__transaction_state", "__share_group_state", "__cluster_metadata", "_schemas"];
const MANY_PARTITIONS: u32 = 1000;

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    name_collisions(topology, findings);
    for topic in topology.existing_topics() {
        findings.extend(internal_name(topic));
        findings.extend(compacted_without_key(topic));
        findings.extend(unused_retention(topology, topic));
    }
    too_many_partitions(topology, findings);
    unclean_election(topology, findings);
}

fn name_collisions(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    let mut first = BTreeMap::new();
    for topic in &topology.topics {
        let other: &&Topic = first.entry(topic.name.as_str().replace('.', "_")).or_insert(topic);
        if other.declared != topic.declared {
            findings.push(
                NAME_COLLISION
                    .finding(format!("topics `{}` and `{}` collide in Kafka's metric names", other.name, topic.name))
                    .label(topic.declared, "Kafka refuses to create this topic")
                    .label(other.declared, "it collides with this topic")
                    .note("Kafka replaces `.` with `_` in metric names.")
                    .help("use either `.` or `_` in the names of all topics"),
            );
        }
    }
}

/// Whether this is the name of an internal topic of Kafka or of a schema registry.
pub(crate) fn is_internal(name: &str) -> bool {
    INTERNAL.contains(&name)
}

fn internal_name(topic: &Topic) -> Option<Diagnostic> {
    let owner = if topic.name.as_str() == "_schemas" { "the schema registry" } else { "Kafka" };
    is_internal(topic.name.as_str()).then(|| {
        INTERNAL_NAME
            .finding(format!("topic `{}` has the name of an internal topic of {owner}", topic.name))
            .label(topic.declared, "this name")
            .note("Any other record in that topic breaks the component that reads it.")
            .help("choose another name")
    })
}

fn compacted_without_key(topic: &Topic) -> Option<Diagnostic> {
    let (problem, location, label, remedy) = match topic.null_keys {
        _ if !topic.tombstones => return None,
        _ if topic.key.value == Payload::Nothing => ("has no key", topic.key.location, "no key", "add `key: string`"),
        Some(location) => ("allows null keys", location, "this setting", "remove `null_keys`"),
        None => return None,
    };
    let finding = COMPACTED_WITHOUT_KEY
        .finding(format!("topic `{}` is compacted but {problem}", topic.name))
        .label(location, label);
    let finding = match topic.config.get("cleanup.policy") {
        Some(policy) => finding.label(policy.location, "compaction is enabled here"),
        None => finding,
    };
    Some(
        finding
            .note("Compaction retains the last record of each key, so Kafka rejects a record without a key.")
            .help(format!("{remedy}, or remove the compaction")),
    )
}

fn unused_retention(topology: &Topology, topic: &Topic) -> Option<Diagnostic> {
    let policy = topic.config.get("cleanup.policy")?;
    if policy.value.split(',').any(|word| word.trim() == "delete") {
        return None;
    }
    let is_default = |location: Location| {
        let of_environments = topology.environments.iter().map(|environment| &environment.overrides.defaults);
        let all = of_environments.chain([&topology.layers.defaults]);
        all.flat_map(|defaults| defaults.config.values()).any(|value| value.location == location)
    };
    // If the topic itself selects compaction, a default retention is meant for the other topics and is not reported.
    let limits = ["retention.ms", "retention.bytes"].into_iter().filter_map(|key| topic.config.get(key));
    let limits = limits.filter(|limit| !is_default(limit.location) || is_default(policy.location));
    let retention = limits.min_by_key(|limit| limit.value == "-1")?;
    Some(
        UNUSED_RETENTION
            .finding(format!("retention of topic `{}` has no effect", topic.name))
            .label(retention.location, "never applied")
            .label(policy.location, "this policy never deletes by age or size")
            .note("With `compact` alone, the last record of each key is retained forever.")
            .help("write `cleanup: [compact, delete]`, or remove the retention"),
    )
}

fn too_many_partitions(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    let many = topology.managed_topics().filter(|topic| topic.partitions.value.get() > MANY_PARTITIONS);
    for topics in grouped(many.map(|topic| (topic.partitions.location, topic))) {
        let partitions = &topics[0].partitions;
        findings.push(
            TOO_MANY_PARTITIONS
                .finding(format!("{} {} {partitions} partitions", subject(&topics), verb(&topics, "has", "have")))
                .label(partitions.location, "set here")
                .note(
                    "Each partition uses memory and file handles on every replica, and the count can never be \
                     decreased.",
                )
                .help("use a small multiple of the number of consumer instances"),
        );
    }
}

fn unclean_election(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    let unclean = topology.existing_topics().filter_map(|topic| {
        let setting = topic.config.get("unclean.leader.election.enable")?;
        setting.value.eq_ignore_ascii_case("true").then_some((setting.location, topic))
    });
    for (location, topics) in groups(unclean) {
        findings.push(
            UNCLEAN_ELECTION
                .finding(format!("{} may lose acknowledged records", subject(&topics)))
                .label(location, "an out-of-sync replica may become leader")
                .help("remove the setting, unless availability matters more than durability"),
        );
    }
}

/// Groups topics by the location that sets a property they share.
pub(super) fn groups<'t>(topics: impl Iterator<Item = (Location, &'t Topic)>) -> BTreeMap<Location, Vec<&'t Topic>> {
    let mut groups: BTreeMap<Location, Vec<&Topic>> = BTreeMap::new();
    for (location, topic) in topics {
        groups.entry(location).or_default().push(topic);
    }
    groups
}

fn grouped<'t>(topics: impl Iterator<Item = (Location, &'t Topic)>) -> impl Iterator<Item = Vec<&'t Topic>> {
    groups(topics).into_values()
}
