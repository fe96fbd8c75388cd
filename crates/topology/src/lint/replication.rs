//! Checks replication factors against broker counts and `min.insync.replicas`.

use std::collections::BTreeMap;

use super::topics::groups;
use super::{subject, verb};
use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{Cluster, Environment, Topic, Topology};
use crate::rule::Rule;
use crate::source::{Location, Spanned};

const TOO_MANY_REPLICAS: Rule = Rule {
    code: "topic::too-many-replicas",
    severity: Severity::Error,
    summary: "A topic with more replicas than an environment has brokers.",
    why: "Each replica of a partition must be on a different broker, so Kafka refuses to create such a topic.",
    example: "\
environments: { local: { cluster: { provider: kafka, version: \"4.3.1\", brokers: 1 } } }
topics: { clicks: { value: string, replication_factor: 3 } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
",
    fix: "\
environments: { local: { cluster: { provider: kafka, version: \"4.3.1\", brokers: 3 } } }
topics: { clicks: { value: string, replication_factor: 3 } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
",
};

const MIN_ISR_ABOVE_REPLICAS: Rule = Rule {
    code: "topic::min-isr-above-replicas",
    severity: Severity::Warning,
    summary: "A topic whose `min.insync.replicas` exceeds its replication factor.",
    why: "Generated producers use `acks=all`, which requires that many in-sync replicas. With fewer replicas, older \
          brokers reject every write, and Kafka 4 waits for all replicas.",
    example: "\
topics: { clicks: { value: string, replication_factor: 2, config: { min.insync.replicas: 3 } } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
",
    fix: "\
topics: { clicks: { value: string, replication_factor: 3, config: { min.insync.replicas: 2 } } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
",
};

const MIN_ISR_EQUALS_REPLICAS: Rule = Rule {
    code: "topic::min-isr-equals-replicas",
    severity: Severity::Warning,
    summary: "A topic whose `min.insync.replicas` equals its replication factor.",
    why: "Every write needs all replicas, so one broker that is down or restarting blocks all producers of the topic.",
    example: "\
topics: { clicks: { value: string, replication_factor: 3, config: { min.insync.replicas: 3 } } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
",
    fix: "\
topics: { clicks: { value: string, replication_factor: 3, config: { min.insync.replicas: 2 } } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
",
};

const SINGLE_REPLICA: Rule = Rule {
    code: "topic::single-replica",
    severity: Severity::Warning,
    summary: "A topic with one replica in a multi-broker or external cluster.",
    why: "The topic is unavailable while its broker is down, and its records are lost if the broker's disk fails.",
    example: "\
topics: { clicks: { value: string, replication_factor: 1 } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
",
    fix: "\
topics: { clicks: { value: string, replication_factor: 3 } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
",
};

pub(super) const RULES: &[Rule] = &[TOO_MANY_REPLICAS, MIN_ISR_ABOVE_REPLICAS, MIN_ISR_EQUALS_REPLICAS, SINGLE_REPLICA];

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    let internal = internal_topics(topology);
    let all: Vec<&Topic> = topology
        .managed_topics()
        .chain(&internal)
        .filter(|topic| topic.replication_factor.value.count().is_some())
        .collect();
    for (location, topics) in groups(places(&all)) {
        let replicas = topics[0].replication_factor.value.estimate().get();
        findings.extend(too_many(topology, location, replicas, &topics));
        if replicas == 1 {
            findings.extend(single(topology, location, &topics));
        }
    }
    min_isr(&all, findings);
}

/// The internal topics that are derived from an external topic, and so take their replication settings from the
/// defaults. Each is returned as a copy of the external topic with the internal name. Other internal topics need no
/// check, because they have the settings of a managed topic.
fn internal_topics(topology: &Topology) -> Vec<Topic> {
    let mut found = Vec::new();
    for service in &topology.services {
        let topics = || service.reads().chain(service.writes()).map(|topic| &topology[topic.value]);
        let Some(external) = topics().find(|topic| topic.external.is_some()) else { continue };
        let derived = topology.internal_topics(service).into_iter();
        let derived = derived
            .filter(|topic| topic.replication_factor.count() == Some(external.replication_factor.value.estimate()));
        found.extend(derived.map(|topic| Topic { name: topic.name, ..external.clone() }));
    }
    found
}

/// All topics, each with the location that sets its replication factor. Topics with the built-in default share the
/// location of the first such topic.
fn places<'t>(all: &[&'t Topic]) -> impl Iterator<Item = (Location, &'t Topic)> {
    let first = all.iter().find(|topic| is_default(topic)).map(|topic| topic.declared);
    all.iter().map(move |&topic| {
        let shared = first.filter(|_| is_default(topic));
        (shared.unwrap_or(topic.replication_factor.location), topic)
    })
}

fn is_default(topic: &Topic) -> bool {
    topic.replication_factor.location == topic.declared
}

/// The number of brokers and the location that sets it; `None` for an external cluster without `brokers`.
fn brokers(environment: &Environment) -> Option<(u32, Location)> {
    let brokers = match &environment.cluster {
        Cluster::Embedded(cluster) => &cluster.brokers,
        Cluster::Kafka(cluster) => &cluster.brokers,
        Cluster::External(cluster) => cluster.brokers.as_ref()?,
    };
    Some((brokers.value.get(), brokers.location))
}

fn too_many(topology: &Topology, location: Location, replicas: u32, topics: &[&Topic]) -> Option<Diagnostic> {
    let mut short = topology.current_environments().filter_map(|(_, environment)| {
        let (count, place) = brokers(environment)?;
        (count < replicas).then_some((environment, count, place))
    });
    let (environment, count, place) = short.next()?;
    let noun = if count == 1 { "broker" } else { "brokers" };
    let message = format!(
        "{} {} {replicas} replicas but the cluster of `{}` has {count} {noun}",
        subject(topics),
        verb(topics, "has", "have"),
        environment.name
    );
    let finding = TOO_MANY_REPLICAS
        .finding(message)
        .label(location, origin(topics[0]))
        .label(place, format!("{count} {noun} here"));
    let finding = short.fold(finding, |finding, (environment, count, place)| {
        finding.label(place, format!("and {count} here, in `{}`", environment.name))
    });
    let mut fewer = format!("replication_factor: {count}");
    if (topics.len() > 1 || topics[0].external.is_some()) && is_default(topics[0]) {
        fewer = format!("defaults: {{ topics: {{ {fewer} }} }}");
    }
    Some(
        finding
            .note("Kafka refuses to create a topic whose replication factor exceeds the number of live brokers.")
            .help(format!("write `{fewer}`, or give the cluster {replicas} brokers")),
    )
}

/// The label for the location that sets a topic's replication factor. For the default, that location is the topic's
/// name.
fn origin(topic: &Topic) -> String {
    let replicas = topic.replication_factor.value.estimate().get();
    let noun = if replicas == 1 { "replica" } else { "replicas" };
    let reason = if is_default(topic) { "by default" } else { "set here" };
    format!("{replicas} {noun} {reason}")
}

fn single(topology: &Topology, location: Location, topics: &[&Topic]) -> Option<Diagnostic> {
    let (_, environment) = topology.current_environments().find(|(_, environment)| {
        match (brokers(environment), &environment.cluster) {
            (Some((count, _)), _) => count > 1,
            (None, cluster) => matches!(cluster, Cluster::External(_)),
        }
    })?;
    Some(
        SINGLE_REPLICA
            .finding(format!("{} {} one replica", subject(topics), verb(topics, "has", "have")))
            .label(location, "the replication factor is 1")
            .label(environment.declared, "this cluster can hold more replicas")
            .note("The topic is unavailable while the broker with its only replica is down.")
            .help("write `replication_factor: 3`"),
    )
}

fn min_isr(all: &[&Topic], findings: &mut Vec<Diagnostic>) {
    let mut groups: BTreeMap<(Location, Location), Vec<&Topic>> = BTreeMap::new();
    for (place, topic) in places(all) {
        if let Some(setting) = topic.config.get("min.insync.replicas") {
            groups.entry((setting.location, place)).or_default().push(topic);
        }
    }
    findings.extend(groups.values().filter_map(|topics| min_isr_finding(topics)));
}

fn min_isr_finding(topics: &[&Topic]) -> Option<Diagnostic> {
    let first = topics.first()?;
    let Spanned { value, location } = first.config.get("min.insync.replicas")?;
    let minimum: u32 = value.parse().ok()?;
    let replicas = first.replication_factor.value.estimate().get();
    let finding = if minimum > replicas {
        MIN_ISR_ABOVE_REPLICAS
            .finding(format!(
                "a write to {} needs {minimum} in-sync replicas, but there {} only {replicas}",
                subject(topics),
                if replicas == 1 { "is" } else { "are" }
            ))
            .label(*location, "the minimum number of in-sync replicas")
            .label(first.replication_factor.location, origin(first))
            .note("Older brokers reject every write with `acks=all`; Kafka 4 waits for all replicas.")
            .help(format!("write `min.insync.replicas: {}`", replicas.saturating_sub(1).max(1)))
    } else if minimum == replicas && replicas > 1 {
        MIN_ISR_EQUALS_REPLICAS
            .finding(format!("a single broker outage blocks all writes to {}", subject(topics)))
            .label(*location, format!("writes need {minimum} in-sync replicas"))
            .label(first.replication_factor.location, "equal to the replication factor")
            .note("Every restart and every upgrade takes a broker down briefly.")
            .help(format!("write `min.insync.replicas: {}`", minimum - 1))
    } else {
        return None;
    };
    Some(finding)
}
