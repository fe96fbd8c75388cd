//! Checks the services that use a topic with `partitioner: crc32` together with topics that murmur2 partitions.

use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{Operation, Partitioner, Payload, Processor, Service, Topic, Topology};
use crate::rule::Rule;
use crate::source::Location;

macro_rules! join_with_crc32 {
    ($clicks:literal) => {
        concat!(
            "topics:\n",
            "  clicks: { key: string, value: string, partitioner: crc32 }\n",
            "  names: { key: string, value: string, cleanup: compact }\n",
            "  greetings: { key: string, value: string }\n",
            "producers: { web: { topics: [clicks, names] } }\n",
            "consumers: { log: { topics: [greetings] } }\n",
            "processors:\n  greet:\n    flow:\n",
            $clicks,
            "      names: { table: names }\n",
            "      named: { from: clicks, join: names, into: string, map: other }\n",
            "      out: { from: named, sink: greetings }\n"
        )
    };
}

const MIXED_PARTITIONERS: Rule = Rule {
    code: "flow::mixed-partitioners",
    severity: Severity::Error,
    summary: "A topic with `partitioner: crc32` whose keys must meet those of a topic that murmur2 partitions.",
    why: "A task sees one partition of each of its inputs, so equal keys meet only if one hash has placed them. \
          Repartition topics, foreign-key joins and aggregates always use murmur2.",
    example: join_with_crc32!("      clicks: { source: clicks }\n"),
    fix: join_with_crc32!("      all: { source: clicks }\n      clicks: { from: all, key_by: key }\n"),
};

macro_rules! command_with_two_topics {
    ($views:literal) => {
        concat!(
            "topics:\n  clicks: { key: string, value: string, partitioner: crc32 }\n",
            $views,
            "producers: { web: { topics: [clicks, views], command: [node, web.js] } }\n",
            "consumers: { log: { topics: [clicks, views] } }\n"
        )
    };
}

const ONE_PARTITIONER: Rule = Rule {
    code: "service::mixed-partitioners",
    severity: Severity::Warning,
    summary: "A service with `command` that writes topics with different partitioners.",
    why: "`TOPOLOGY_PRODUCER_CONFIG` has one partitioner, murmur2. A program that used it for all topics would move the \
          keys of the others to other partitions.",
    example: command_with_two_topics!("  views: { key: string, value: string }\n"),
    fix: command_with_two_topics!("  views: { key: string, value: string, partitioner: crc32 }\n"),
};

pub(super) const RULES: &[Rule] = &[MIXED_PARTITIONERS, ONE_PARTITIONER];

/// The partitioners that have placed the records of a stage.
#[derive(Clone, Copy, Default)]
struct Placement<'t> {
    /// One of the topics that have `partitioner: crc32`.
    crc32: Option<&'t Topic>,
    has_murmur2: bool,
}

impl<'t> Placement<'t> {
    const MURMUR2: Self = Self { crc32: None, has_murmur2: true };

    fn of(topic: &'t Topic) -> Self {
        match topic.partitioner() {
            Partitioner::Murmur2 => Self::MURMUR2,
            Partitioner::Crc32 => Self { crc32: Some(topic), has_murmur2: false },
        }
    }

    fn and(self, other: Self) -> Self {
        Self { crc32: self.crc32.or(other.crc32), has_murmur2: self.has_murmur2 || other.has_murmur2 }
    }
}

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    findings.extend(topology.services.iter().filter_map(|service| command(topology, service)));
    for (service, processor) in topology.processors() {
        if service.is_aggregate() {
            findings.extend(aggregate(topology, service));
        } else {
            flow(topology, processor, findings);
        }
    }
}

fn command(topology: &Topology, service: &Service) -> Option<Diagnostic> {
    service.command().filter(|_| !service.has_generated_code())?;
    let written = service.writes_with_dead_letters().map(|id| &topology[id.value]);
    let keyed = written.filter(|topic| topic.key.value != Payload::Nothing);
    let placement = keyed.map(Placement::of).fold(Placement::default(), Placement::and);
    let topic = placement.crc32.filter(|_| placement.has_murmur2)?;
    Some(
        ONE_PARTITIONER
            .finding(format!("the producer settings of `{}` do not fit topic `{}`", service.name, topic.name))
            .label(service.declared, "it writes topics with murmur2 and with CRC32")
            .help(
                "write the CRC32 topics with a second producer that has `partitioner=consistent_random`, and \
                 `allow` this code",
            ),
    )
}

fn aggregate(topology: &Topology, service: &Service) -> Option<Diagnostic> {
    let mut topics = service.reads().chain(service.writes());
    let topic = topics.find_map(|topic| Placement::of(&topology[topic.value]).crc32)?;
    let message = format!("aggregate `{}` cannot use topic `{}`", service.name, topic.name);
    Some(
        finding(message, (service.declared, "an aggregate is in the murmur2 partition of its key"), topic)
            .help("give the aggregate a topic without `partitioner`, and copy the records with a processor"),
    )
}

fn flow(topology: &Topology, processor: &Processor, findings: &mut Vec<Diagnostic>) {
    let mut placements: Vec<Placement<'_>> = Vec::with_capacity(processor.flow.len());
    for (stage, is_repartitioned) in processor.flow.iter().zip(processor.with_new_keys()) {
        let inputs = stage.inputs.iter().map(|input| placements[input.value.0]);
        let mut placement = match stage.operation.source() {
            _ if is_repartitioned => Placement::MURMUR2,
            _ if matches!(stage.operation, Operation::Global { .. }) => Placement::default(),
            Some(topic) => Placement::of(&topology[topic.value]),
            None => inputs.fold(Placement::default(), Placement::and),
        };
        let meets_murmur2 = stage.operation.refers() || (stage.operation.needs_keys() && placement.has_murmur2);
        if let Some(topic) = placement.crc32.take_if(|_| meets_murmur2) {
            let message = format!("stage `{}` needs topic `{}` to be partitioned by murmur2", stage.name, topic.name);
            findings.push(
                finding(message, (stage.declared, "its other input is partitioned by murmur2"), topic)
                    .note("Records with the same key would be processed by different tasks.")
                    .help(
                        "repartition the topic with a stage `key_by: key`; in place of `table`, write `source`, \
                         `key_by: key` and `to_table`",
                    ),
            );
        }
        placements.push(placement);
    }
}

fn finding(message: String, (location, label): (Location, &str), topic: &Topic) -> Diagnostic {
    let declared = topic.partitioner.as_ref().map_or(topic.declared, |partitioner| partitioner.location);
    MIXED_PARTITIONERS
        .finding(message)
        .label(location, label.to_owned())
        .label(declared, "the keys are hashed with CRC32")
}
