//! Checks services: instance counts, consumer groups, guarantees and error handling.

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;

use super::{MAX_NAME_LENGTH, renames};
use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{Consumer, Guarantee, OnError, Reading, Service, ServiceKind, Topic, TopicId, Topology};
use crate::name::GroupId;
use crate::rule::Rule;

const IDLE_INSTANCES: Rule = Rule {
    code: "service::idle-instances",
    severity: Severity::Warning,
    summary: "A consumer or processor with more instances than its topics have partitions.",
    why: "Kafka assigns each partition to one instance of a consumer group. Additional instances stay idle until \
          another instance stops.",
    example: "\
topics: { clicks: { value: string, partitions: 2 } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks], instances: 3 } }
",
    fix: "\
topics: { clicks: { value: string, partitions: 6 } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks], instances: 3 } }
",
};

const SHARED_GROUP: Rule = Rule {
    code: "service::shared-group",
    severity: Severity::Error,
    summary: "Two services with the same consumer group.",
    why: "Kafka divides the partitions among all members of a group, so each service would receive only some of the \
          records.",
    example: "\
topics: { clicks: { value: string, partitions: 2 } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks], group: readers }, count: { topics: [clicks], group: readers } }
",
    fix: "\
topics: { clicks: { value: string, partitions: 2 } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] }, count: { topics: [clicks] } }
",
};

const SHORT_RETENTION: Rule = Rule {
    code: "service::retries-outlast-retention",
    severity: Severity::Warning,
    summary: "A service that can retry one record for longer than the retention of its topic.",
    why: "Retries block the partition. Later records that exceed the retention in the meantime are deleted before \
          they are consumed.",
    example: "\
topics: { clicks: { value: string, retention: 1m } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks], on_error: { retries: 10, backoff: 30s..60s, then: skip } } }
",
    fix: "\
topics: { clicks: { value: string, retention: 1d } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks], on_error: { retries: 10, backoff: 30s..60s, then: skip } } }
",
};

const FAILURE_TOPIC: Rule = Rule {
    code: "service::failure-topic",
    severity: Severity::Error,
    summary: "A retry or dead-letter topic whose name is taken or too long.",
    why: "A service with `retry_topics` or `then: dead_letter` has internal topics that are named after its group: \
          `<group>-retry`, `<group>-retry-10m`, `<group>-dead-letters`. No other topic can have these names, and a \
          topic name has at most 249 characters.",
    example: "\
topics: { clicks: { value: string }, log-dead-letters: { value: string } }
producers: { web: { topics: [clicks, log-dead-letters] } }
consumers: { reader: { topics: [clicks, log-dead-letters], group: log, on_error: { then: dead_letter } } }
",
    fix: "\
topics: { clicks: { value: string }, refused: { value: string } }
producers: { web: { topics: [clicks, refused] } }
consumers: { reader: { topics: [clicks, refused], group: log, on_error: { then: dead_letter } } }
",
};

const EXACTLY_ONCE: Rule = Rule {
    code: "service::exactly-once",
    severity: Severity::Error,
    summary: "A consumer that cannot provide `exactly_once`.",
    why: "`exactly_once` commits the offset of a record and the handler's output to `produces` in one transaction, in \
          partition order. A handler without output topics has nothing to commit with the offset, and its external \
          side effects can still happen twice. With `concurrency`, records complete out of order.",
    example: "\
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks], guarantee: exactly_once } }
",
    fix: "\
topics: { clicks: { value: string }, seen: { value: string } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks], produces: [seen], guarantee: exactly_once }, count: { topics: [seen] } }
",
};

const DOWNTIME: Rule = Rule {
    code: "service::downtime-outlasts-retention",
    severity: Severity::Warning,
    summary: "A service whose `downtime` exceeds the retention of records or tombstones in one of its topics.",
    why: "Records written while a service is down must still exist when it restarts. A topic without explicit \
          retention is assumed to have Kafka's defaults: one week for records, and one day for the tombstones of a \
          compacted topic.",
    example: "\
topics: { clicks: { value: string, retention: 1d } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks], downtime: 3d } }
",
    fix: "\
topics: { clicks: { value: string, retention: 4d } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks], downtime: 3d } }
",
};

const UNNAMED_TYPES: Rule = Rule {
    code: "service::unnamed-types",
    severity: Severity::Error,
    summary: "A consumer with `unknown_types: ignore`, none of whose topics names the type of a record.",
    why: "A record is ignored only if it is certain to have another type. That takes a schema id under the subject \
          name strategy `record` or `topic_record`, a Protobuf message with a schema id, or a header that the topic \
          declares for each schema. Any other record could be a corrupt one of a declared type.",
    example: "\
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks], unknown_types: ignore } }
",
    fix: "\
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
",
};

pub(super) const RULES: &[Rule] =
    &[IDLE_INSTANCES, SHARED_GROUP, SHORT_RETENTION, DOWNTIME, FAILURE_TOPIC, EXACTLY_ONCE, UNNAMED_TYPES];

struct Reader<'t> {
    service: &'t Service,
    reading: &'t Reading,
    topics: Vec<&'t Topic>,
}

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    let readers = topology.services().filter_map(|(id, service)| {
        let topics = service.reads().map(|topic| &topology[topic.value]).collect();
        Some((id, Reader { service, reading: service.reading()?, topics }))
    });
    let topics: BTreeMap<&str, &Topic> = topology.topics.iter().map(|topic| (topic.name.as_str(), topic)).collect_map();
    let mut groups: BTreeMap<&GroupId, &Service> = BTreeMap::new();
    for (id, reader) in readers {
        if topology.has_service(id) {
            findings.extend(idle_instances(topology, &reader));
            findings.extend(short_retention(&reader));
            let read: BTreeSet<TopicId> = reader.service.reads_as_group().map(|topic| topic.value).collect();
            findings.extend(read.into_iter().filter_map(|topic| missed_while_down(&reader, &topology[topic])));
        }
        findings.extend(unnamed_types(topology, &reader));
        if reader.service.is_broadcast() {
            continue;
        }
        // The remaining checks also apply to services that this environment does not have. Environments may share a
        // cluster, so names must be unique across them.
        findings.extend(taken_names(&topics, &reader));
        findings.extend(long_group(&reader));
        findings.extend(exactly_once(reader.service));
        match groups.get(&reader.reading.group) {
            // If the two services share the group through `was`, `renames` reports them.
            Some(first) if renames::are_linked(first, reader.service) => {}
            Some(first) => findings.push(shared_group(first, &reader)),
            None => {
                groups.insert(&reader.reading.group, reader.service);
            }
        }
    }
}

fn idle_instances(topology: &Topology, reader: &Reader<'_>) -> Option<Diagnostic> {
    let widest = reader.topics.iter().max_by_key(|topic| topic.partitions.value)?;
    let (instances, max) = (reader.service.instances.get(), topology.most_instances(reader.service));
    if instances <= max {
        return None;
    }
    let (idle, partitions) = (instances - max, widest.partitions.value.get());
    let noun = if partitions == 1 { "partition" } else { "partitions" };
    Some(
        IDLE_INSTANCES
            .finding(format!(
                "{idle} of the {instances} instances of {} `{}` would be idle",
                reader.service.noun(),
                reader.service.name
            ))
            .label(reader.service.instances_location, format!("{instances} instances"))
            .label(widest.partitions.location, format!("topic `{}` has {partitions} {noun}", widest.name))
            .note("Kafka assigns each partition to one instance of a consumer group.")
            .help(format!("write `instances: {max}`, or give the topic more partitions")),
    )
}

fn unnamed_types(topology: &Topology, reader: &Reader<'_>) -> Option<Diagnostic> {
    let ServiceKind::Consumer(consumer) = &reader.service.kind else { return None };
    let (location, first) = (consumer.ignores_unknown_types?, reader.topics.first()?);
    reader.topics.iter().all(|topic| topology.type_source(topic).is_none()).then(|| {
        UNNAMED_TYPES
            .finding(format!("consumer `{}` cannot tell the types of its records apart", reader.service.name))
            .label(location, "no record would be ignored")
            .label(first.declared, "this topic does not name the type of a value")
            .note("Without a name, a record of another type looks like a corrupt record of a declared type.")
            .help(
                "give the topic the `subject_name_strategy` of its producers, `record` or `topic_record`, or declare \
                 its type header as `headers: { NAME: { SCHEMA: VALUE } }`, and among several such headers only that \
                 one with `type` in its name; otherwise remove `unknown_types`",
            )
    })
}

fn shared_group(first: &Service, reader: &Reader<'_>) -> Diagnostic {
    let second = reader.service;
    SHARED_GROUP
        .finding(format!(
            "{} `{}` and {} `{}` share the group `{}`",
            first.noun(),
            first.name,
            second.noun(),
            second.name,
            reader.reading.group
        ))
        .label(second.declared, "this service joins the same group")
        .label(first.declared, "as this service")
        .note(
            "Kafka divides the partitions among the members of a group, so neither service would receive all records.",
        )
        .help("remove `group` or `was` from one of the services; by default each service has its own group")
}

/// Reports declared topics that have the name of one of the service's retry or dead-letter topics.
fn taken_names(topics: &BTreeMap<&str, &Topic>, reader: &Reader<'_>) -> Vec<Diagnostic> {
    let names = reader.service.internal_failure_names();
    let taken = names.iter().filter_map(|(name, _)| topics.get(name.as_str()).copied());
    let finding = |topic: &Topic| {
        FAILURE_TOPIC
            .finding(format!(
                "topic `{}` has the name of a retry or dead-letter topic of {} `{}`",
                topic.name,
                reader.service.noun(),
                reader.service.name
            ))
            .label(topic.declared, "this topic")
            .label(reader.service.declared, "this service creates a topic with the same name")
            .help(
                "remove the topic, and set its retention under `internal_topics` of the service; if it is another \
                 topic, rename it or give the service another `group`",
            )
    };
    taken.map(finding).collect()
}

fn long_group(reader: &Reader<'_>) -> Option<Diagnostic> {
    let group = reader.reading.group.as_str();
    let longest = reader.reading.failure_suffixes().map(|suffix| group.len() + suffix.len()).max()?;
    (longest > MAX_NAME_LENGTH).then(|| {
        FAILURE_TOPIC
            .finding(format!("the group name of {} `{}` is too long", reader.service.noun(), reader.service.name))
            .label(
                reader.service.declared,
                format!("a retry or dead-letter topic name would have {longest} characters"),
            )
            .note(format!("A topic name has at most {MAX_NAME_LENGTH} characters."))
            .help("write a shorter `group`")
    })
}

fn exactly_once(service: &Service) -> Option<Diagnostic> {
    let ServiceKind::Consumer(consumer) = &service.kind else { return None };
    let finding = |what: &str, help: &str| {
        let message = format!("consumer `{}` cannot process records exactly once: {what}", service.name);
        EXACTLY_ONCE.finding(message).label(service.declared, "this consumer").help(help)
    };
    match consumer {
        _ if consumer.reading.guarantee == Guarantee::AtLeastOnce => None,
        Consumer { concurrency: Some(_), .. } => {
            Some(finding("`concurrency` completes records out of order", "remove `concurrency` or `guarantee`"))
        }
        _ if consumer.produces.is_empty() => Some(finding(
            "it produces to no topic",
            "list its output topics under `produces`, or remove `guarantee` and make the handler idempotent",
        )),
        _ => None,
    }
}

/// The longest time between the first and the last attempt for one record.
fn longest_retry_ms(on_error: &OnError) -> u128 {
    let (mut pause, longest) = (on_error.backoff_min.as_millis(), on_error.backoff_max.as_millis());
    let mut total = 0;
    for retry in 0..on_error.retries {
        if pause >= longest || pause == 0 {
            return total + u128::from(on_error.retries - retry) * pause.min(longest);
        }
        total += pause;
        pause *= 2;
    }
    total
}

fn missed_while_down(reader: &Reader<'_>, topic: &Topic) -> Option<Diagnostic> {
    const DAY_MS: u128 = 86_400_000;
    // The retention of an external topic is unknown.
    let downtime = reader.reading.downtime.as_ref().filter(|_| topic.external.is_none())?;
    let deletes = topic.config.get("cleanup.policy").is_none_or(|policy| policy.value.contains("delete"));
    let limits = [
        deletes.then_some(("records", "retention.ms", "a `retention`", 7 * DAY_MS, "a week")),
        topic.tombstones.then_some((
            "tombstones",
            "delete.retention.ms",
            "a `delete.retention.ms` in `config`",
            DAY_MS,
            "a day",
        )),
    ];
    limits.into_iter().flatten().find_map(|(what, name, key, default_ms, default)| {
        // An unlimited retention is -1, which does not parse as unsigned and so gives no finding.
        let (retention_ms, place, label) = match topic.config.get(name) {
            Some(setting) => (setting.value.parse().ok()?, setting.location, format!("the retention of {what}")),
            None => (
                default_ms,
                topic.declared,
                format!("{what} are retained for {default}, unless the cluster has another default"),
            ),
        };
        let (noun, service) = (reader.service.noun(), &reader.service.name);
        (retention_ms < downtime.value.as_millis()).then(|| {
            DOWNTIME
                .finding(format!(
                    "{noun} `{service}` may be down for longer than topic `{}` retains {what}",
                    topic.name
                ))
                .label(downtime.location, "the longest expected downtime")
                .label(place, label)
                .note(format!("After such an outage, the service would miss the {what} that have expired."))
                .help(format!("give the topic {key} at least as long as the downtime"))
        })
    })
}

fn short_retention(reader: &Reader<'_>) -> Option<Diagnostic> {
    let longest_retry_ms = longest_retry_ms(&reader.reading.on_error);
    let (topic, setting) = reader.topics.iter().find_map(|topic| {
        let setting = topic.config.get("retention.ms")?;
        let retention: u128 = setting.value.parse().ok()?;
        (!topic.tombstones && retention < longest_retry_ms).then_some((topic, setting))
    })?;
    let seconds = longest_retry_ms / 1000;
    Some(
        SHORT_RETENTION
            .finding(format!(
                "{} `{}` can retry one record for longer than topic `{}` retains records",
                reader.service.noun(),
                reader.service.name,
                topic.name
            ))
            .label(reader.service.declared, format!("its retries take up to {seconds} s"))
            .label(setting.location, "the retention")
            .note("Records that exceed the retention in the meantime are deleted before they are consumed.")
            .help("shorten the retries, or increase the retention"),
    )
}
