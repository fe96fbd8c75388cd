//! Checks connectors for mistakes that a worker accepts: it reports such a connector as running.
//!
//! * [`source_topics`]: whether a source declares the topics that it needs.
//! * [`helper_records`]: whether its heartbeats survive its transformations.
//! * [`change_events`]: whether Debezium's keys and values are those that a topic declares.
//! * [`converters`]: whether a converter fits the type of a topic.
//! * [`schema_content`]: whether a sink's converter is given every property.
//! * [`short_form`]: whether `tables` and `table` have what they need.
//! * [`slots`]: whether two sources share a replication slot or a publication.

mod source_topics;
mod helper_records;
mod change_events;
mod converters;
mod schema_content;
mod short_form;
pub(super) mod slots;

use std::collections::BTreeMap;

use regex_lite::Regex;
use schema::internal::CollectMap as _;

use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{
    ConnectProvider, Connector, ConnectorKind, Guarantee, Plugin, Processor, Service, ServiceKind, TopicId, Topology,
};
use crate::name::GroupId;
use crate::rule::Rule;
use crate::source::Location;

/// The end of a help for a source in the long form.
const SHORT_FORM: &str = "or use the short form, with `database` and `tables`";

const NO_WORKERS: Rule = Rule {
    code: "connector::no-workers",
    severity: Severity::Error,
    summary: "A connector in an environment that has no Connect cluster.",
    why: "`up` starts a worker only for a local cluster, so nothing would run the connector.",
    example: "\
environments: { prod: { cluster: { provider: external, bootstrap_servers: \"kafka:9092\" } } }
topics: { lines: { value: string, external: true } }
connectors: { archive: { class: FileStreamSink, reads: [lines] } }
",
    fix: "\
environments:
  prod:
    cluster: { provider: external, bootstrap_servers: \"kafka:9092\" }
    connect: { url: \"https://connect.example.com\" }
topics: { lines: { value: string, external: true } }
connectors: { archive: { class: FileStreamSink, reads: [lines] } }
",
};

const UNDECLARED_TOPIC: Rule = Rule {
    code: "connector::undeclared-topic",
    severity: Severity::Error,
    summary: "A connector whose configuration names other topics than its `writes` or `reads`.",
    why: "Such a topic gets no ACLs and is not created. A source that cannot write to a topic waits for it forever, \
          while the worker reports it as running.",
    example: "\
topics: { lines: { value: string, external: true } }
connectors: { tail: { class: FileStreamSource, writes: [lines], config: { file: in.txt, topic: line } } }
",
    fix: "\
topics: { lines: { value: string, external: true } }
connectors: { tail: { class: FileStreamSource, writes: [lines], config: { file: in.txt, topic: lines } } }
",
};

const SHARED_GROUP: Rule = Rule {
    code: "connector::shared-group",
    severity: Severity::Error,
    summary: "A sink that has the consumer group of a service or of another sink.",
    why: "Kafka divides the partitions among the members of a group, so neither would receive all records.",
    example: "\
topics: { lines: { value: string, external: true } }
consumers: { log: { topics: [lines] } }
connectors: { archive: { class: FileStreamSink, reads: [lines], group: shop-log } }
",
    fix: "\
topics: { lines: { value: string, external: true } }
consumers: { log: { topics: [lines] } }
connectors: { archive: { class: FileStreamSink, reads: [lines] } }
",
};

const ABORTED_RECORDS: Rule = Rule {
    code: "connector::aborted-records",
    severity: Severity::Error,
    summary: "A sink that reads a topic which is written in transactions, and does not set its isolation level.",
    why: "By default a sink also reads the records of aborted transactions, which are duplicates or were rolled back.",
    example: "\
topics: { clicks: { value: string, external: true }, bills: { value: string } }
consumers: { billing: { topics: [clicks], produces: [bills], guarantee: exactly_once } }
connectors: { archive: { class: FileStreamSink, reads: [bills] } }
",
    fix: "\
topics: { clicks: { value: string, external: true }, bills: { value: string } }
consumers: { billing: { topics: [clicks], produces: [bills], guarantee: exactly_once } }
connectors:
  archive: { class: FileStreamSink, reads: [bills], config: { consumer.override.isolation.level: read_committed } }
",
};

const DROPPED_RECORDS: Rule = Rule {
    code: "connector::dropped-records",
    severity: Severity::Warning,
    summary: "A connector that tolerates all errors, and has no dead-letter topic.",
    why: "It drops each record that it cannot convert or transform, and keeps running.",
    example: "\
topics: { lines: { value: string, external: true } }
connectors: { archive: { class: FileStreamSink, reads: [lines], config: { errors.tolerance: all } } }
",
    fix: "\
topics: { lines: { value: string, external: true }, failed: { value: bytes, external: true } }
connectors: { archive: { class: FileStreamSink, reads: [lines], dead_letters: failed, config: { errors.tolerance: all } } }
",
};

const PLUGIN_VERSIONS: Rule = Rule {
    code: "connector::plugin-versions",
    severity: Severity::Error,
    summary: "Two versions of one plugin.",
    why: "All connectors share the workers, which use the newest version of a class.",
    example: "\
topics: { lines: { value: string, external: true } }
connectors:
  one: { class: FileStreamSink, reads: [lines], plugins: \"org.apache.kafka:connect-file:4.3.1\" }
  two: { class: FileStreamSink, reads: [lines], plugins: \"org.apache.kafka:connect-file:3.9.1\" }
",
    fix: "\
topics: { lines: { value: string, external: true } }
connectors:
  one: { class: FileStreamSink, reads: [lines], plugins: \"org.apache.kafka:connect-file:4.3.1\" }
  two: { class: FileStreamSink, reads: [lines], plugins: \"org.apache.kafka:connect-file:4.3.1\" }
",
};

pub(super) const RULES: &[Rule] = &[
    NO_WORKERS,
    UNDECLARED_TOPIC,
    source_topics::IMPLIED_TOPIC,
    source_topics::HELPER_TOPIC,
    helper_records::HELPER_RECORDS,
    change_events::RECORD_SHAPE,
    change_events::TOAST_PLACEHOLDER,
    slots::SHARED_SLOT,
    slots::SHARED_PUBLICATION,
    SHARED_GROUP,
    ABORTED_RECORDS,
    DROPPED_RECORDS,
    PLUGIN_VERSIONS,
    converters::MISMATCH,
    converters::NULL_REPLACED,
    converters::NULL_MAY_BE_REPLACED,
    schema_content::LOST_PROPERTY,
    short_form::NO_COLUMNS,
    short_form::CLIENT_LOGIN,
    short_form::SHARED_TOPIC,
];

/// Checks the connectors in the current environments. `view` is `topology` with their prefix still declared.
pub(super) fn check(topology: &Topology, view: &Topology, findings: &mut Vec<Diagnostic>) {
    let Some(first) = topology.existing_connectors().next() else { return };
    for (_, environment) in topology.current_environments() {
        if matches!(environment.connect.provider, ConnectProvider::Absent) {
            findings.push(
                NO_WORKERS
                    .finding(format!("environment `{}` has connectors, but no Connect cluster", environment.name))
                    .label(environment.declared, "`connect` is missing here")
                    .label(first.declared, "this connector needs one")
                    .help("add `connect: { url: \"https://HOST\" }`, or limit the connectors with `environments`"),
            );
        }
    }
    let has_prefix = view.current_environments().any(|(_, it)| it.overrides.namespace.prefix.is_some());
    let transactional = transactional_topics(topology);
    for connector in topology.existing_connectors().filter(|it| !topology.damage.covers(it.declared)) {
        findings.extend(short_form::client_login(topology, connector));
        if let Some(error) = short_form::error(topology, connector) {
            findings.push(error);
            continue;
        }
        match connector.kind {
            ConnectorKind::Source => {
                let model = view.source_model(connector);
                source_topics::check(view, connector, &model, findings);
                change_events::check(view, connector, &model, findings);
            }
            ConnectorKind::Sink => {
                findings.extend(undeclared_inputs(topology, connector, has_prefix));
                findings.extend(aborted_records(topology, connector, &transactional));
            }
        }
        findings.extend(dropped_records(connector));
        converters::check(view, connector, findings);
    }
    slots::check(topology, findings);
    short_form::shared_topics(topology, findings);
    shared_groups(topology, findings);
    plugin_versions(topology, findings);
}

/// The location of a value of a connector's `config`, or else that of the connector.
fn setting_location(connector: &Connector, key: &str) -> Location {
    connector.config.get(key).map_or(connector.declared, |entry| entry.value.location)
}

/// Checks that a `topics.regex` matches exactly those topics of the manifest that the sink declares.
fn undeclared_inputs(topology: &Topology, sink: &Connector, has_prefix: bool) -> Option<Diagnostic> {
    let entry = &sink.config.get("topics.regex")?.value;
    let finding = |what: String, help: &str| {
        let message = format!("`topics.regex` of connector `{}` {what}", sink.name);
        UNDECLARED_TOPIC.finding(message).label(entry.location, "this selects its topics").help(help)
    };
    if has_prefix {
        return Some(finding(
            "would ignore the prefix".to_owned(),
            "remove it; the sink then reads the topics of `reads`",
        ));
    }
    // Java has syntax that this crate lacks, and a variable has no value yet.
    let regex = Regex::new(&format!("^(?:{})$", entry.value.written())).ok().filter(|_| entry.value.is_literal())?;
    topology.topics().find_map(|(id, topic)| {
        let what = match (regex.is_match(topic.name.as_str()), sink.reads().any(|read| read.value == id)) {
            (true, false) => format!("matches topic `{}`, which is not in its `reads`", topic.name),
            (false, true) => format!("does not match topic `{}` of its `reads`", topic.name),
            _ => return None,
        };
        Some(finding(what, "correct one of the two, or remove `topics.regex`"))
    })
}

/// The topics that are written in transactions, each with the location of one such writer.
fn transactional_topics(topology: &Topology) -> BTreeMap<TopicId, Location> {
    let is_transactional = |service: &&Service| {
        matches!(&service.kind, ServiceKind::Producer(producer) if producer.outbox.is_some())
            || service.processor().is_some_and(Processor::has_state)
            || service.reading().is_some_and(|reading| reading.guarantee == Guarantee::ExactlyOnce)
    };
    let has_sources = topology.has_transactional_sources();
    let sources = topology.existing_connectors().filter(|it| has_sources && it.kind == ConnectorKind::Source);
    let written = topology.services.iter().filter(is_transactional).flat_map(Service::writes);
    written.chain(sources.flat_map(Connector::writes)).map(|topic| (topic.value, topic.location)).collect_map()
}

fn aborted_records(topology: &Topology, sink: &Connector, written: &BTreeMap<TopicId, Location>) -> Option<Diagnostic> {
    const KEY: &str = "consumer.override.isolation.level";
    if sink.setting(KEY).or_else(|| topology.worker_property("consumer.isolation.level")).is_some() {
        return None;
    }
    let (read, writer) = sink.reads().find_map(|topic| Some((topic, written.get(&topic.value)?)))?;
    Some(
        ABORTED_RECORDS
            .finding(format!(
                "connector `{}` would read aborted records of topic `{}`",
                sink.name, topology[read.value].name
            ))
            .label(read.location, "read with Kafka's default, `read_uncommitted`")
            .label(*writer, "written in transactions")
            .help(format!("add `{KEY}: read_committed` to its `config`, or `read_uncommitted` if that is intended")),
    )
}

fn dropped_records(connector: &Connector) -> Option<Diagnostic> {
    let tolerance = &connector.config.get("errors.tolerance")?.value;
    let help = match connector.kind {
        ConnectorKind::Source => "remove it; a source cannot have a dead-letter topic",
        ConnectorKind::Sink => "name a topic for them under `dead_letters`",
    };
    (tolerance.value.written().eq_ignore_ascii_case("all") && connector.dead_letters.is_none()).then(|| {
        DROPPED_RECORDS
            .finding(format!("connector `{}` drops the records that fail", connector.name))
            .label(tolerance.location, "this skips them")
            .help(help)
    })
}

fn shared_groups(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    let services = topology.services.iter().filter_map(|service| Some((service.group()?.clone(), service.declared)));
    let mut groups: BTreeMap<GroupId, Location> = services.collect_map();
    for sink in topology.existing_connectors() {
        let Some(group) = sink.consumer_group() else { continue };
        let Some(other) = groups.insert(group.clone(), sink.declared) else { continue };
        findings.push(
            SHARED_GROUP
                .finding(format!("connector `{}` shares the group `{group}`", sink.name))
                .label(sink.group.as_ref().map_or(sink.declared, |group| group.location), "this joins the same group")
                .label(other, "as this")
                .help("remove `group` from one of the two"),
        );
    }
}

fn plugin_versions(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    let mut versions: BTreeMap<(&str, &str), (&str, Location)> = BTreeMap::new();
    for plugin in topology.existing_connectors().flat_map(|connector| &connector.plugins) {
        let Plugin::Maven(maven) = &plugin.value else { continue };
        let name = (maven.group.as_str(), maven.artifact.as_str());
        let (version, place) = *versions.entry(name).or_insert((maven.version.as_str(), plugin.location));
        if version != maven.version {
            findings.push(
                PLUGIN_VERSIONS
                    .finding(format!("plugin `{}` has the versions {version} and {}", maven.artifact, maven.version))
                    .label(plugin.location, "this version")
                    .label(place, "differs from this one")
                    .help("use one version for all connectors"),
            );
        }
    }
}
