//! Finds unused schemas, and topics without producers or consumers.

use std::collections::BTreeSet;

use schema::avro::{NamedKind, Type, TypeId};

use super::topic_users::TopicUsers;
use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{Connector, Operation, SchemaId, Service, TopicId, Topology};
use crate::rule::Rule;
use crate::source::FileId;

const UNUSED_SCHEMA: Rule = Rule {
    code: "schema::unused",
    severity: Severity::Warning,
    summary: "A schema that no topic, no `into` and no other schema uses.",
    why: "The schema is parsed, generated and compiled needlessly. Often a topic still refers to an older schema.",
    example: "schemas: { order: schemas/order.avsc }\n",
    fix: "\
schemas: { order: schemas/order.avsc }
topics: { orders: { key: string, value: order } }
producers: { checkout: { topics: [orders] } }
consumers: { billing: { topics: [orders] } }
",
};

const NO_CONSUMER: Rule = Rule {
    code: "topic::no-consumer",
    severity: Severity::Warning,
    summary: "A topic that is written, but that no consumer or processor reads, unless it is the sink of a processor.",
    why: "Its records are stored, replicated and paid for, but never used. This is fine if another system reads the \
          topic.",
    example: "\
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
",
    fix: "\
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
consumers: { counter: { topics: [clicks] } }
",
};

const NO_PRODUCER: Rule = Rule {
    code: "topic::no-producer",
    severity: Severity::Warning,
    summary: "A topic that is read, but that no producer or processor writes.",
    why: "Its consumers never receive a record. This is fine if another system writes the topic.",
    example: "\
topics: { clicks: { value: string } }
consumers: { counter: { topics: [clicks] } }
",
    fix: "\
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
consumers: { counter: { topics: [clicks] } }
",
};

const UNUSED_TOPIC: Rule = Rule {
    code: "topic::unused",
    severity: Severity::Warning,
    summary: "A topic that no service writes or reads, in a manifest with services.",
    why: "Its partitions use memory and file handles on every replica. Often a service still refers to an older topic.",
    example: "\
topics: { clicks: { value: string }, views: { value: string } }
producers: { web: { topics: [clicks] } }
consumers: { counter: { topics: [clicks] } }
",
    fix: "\
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
consumers: { counter: { topics: [clicks] } }
",
};

pub(super) const RULES: &[Rule] = &[UNUSED_SCHEMA, NO_CONSUMER, NO_PRODUCER, UNUSED_TOPIC];

/// Whether a grant can make a finding with this code disappear.
pub(crate) fn depends_on_grants(code: &str) -> bool {
    [NO_CONSUMER.code, NO_PRODUCER.code, UNUSED_TOPIC.code].contains(&code)
}

pub(super) fn check(topology: &Topology, users: &TopicUsers, findings: &mut Vec<Diagnostic>) {
    unused_schemas(topology, findings);
    unused_topics(topology, users, findings);
}

fn unused_schemas(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    let used = used_schemas(topology);
    // Usage is also tracked by file, because two schemas may name the same file.
    let mut used_sources: BTreeSet<FileId> = used.iter().map(|id| topology[*id].source).collect();
    used_sources.extend(
        reachable(topology, &used)
            .into_iter()
            .filter_map(|id| Some(topology.avro_location(topology.avro.get(id).place)?.file)),
    );
    let mut work: Vec<FileId> = used_sources.iter().copied().collect();
    while let Some(file) = work.pop() {
        let references = topology.files.get(&file).into_iter().flat_map(|file| &file.references);
        work.extend(references.map(|reference| reference.file).filter(|file| used_sources.insert(*file)));
    }
    // The files of a table are written even if its topic declares other types.
    let of_tables: BTreeSet<_> = topology.captured_tables().map(|table| table.name.location).collect();
    for (id, schema) in topology.schemas().filter(|(_, schema)| !of_tables.contains(&schema.declared)) {
        if !used.contains(&id) && !used_sources.contains(&schema.source) {
            findings.push(
                UNUSED_SCHEMA
                    .finding(format!("schema `{}` is not used", schema.name))
                    .label(schema.declared, "no topic and no other schema uses it")
                    .help("remove it, make it the `value` of a topic, or register it with `subject`"),
            );
        }
    }
}

/// The schemas that topics and stages name, and those with a subject of their own.
fn used_schemas(topology: &Topology) -> BTreeSet<SchemaId> {
    let payloads = topology.topics.iter().flat_map(|topic| [topic.key.value, topic.value.value]);
    let stages = topology.processors().flat_map(|(_, processor)| &processor.flow);
    let made = stages.flat_map(|stage| match &stage.operation {
        Operation::Map { into, .. } | Operation::FlatMap { into, .. } | Operation::KeyBy { into, .. } => {
            vec![into.value]
        }
        Operation::Aggregate(aggregate) => vec![aggregate.into.value],
        Operation::Enrich(enrich, _) => vec![enrich.into.value],
        Operation::Join(join) => vec![join.into.value],
        Operation::Process { keeps, into, .. } => vec![keeps.value, into.value],
        Operation::Decide { state, .. } => vec![state.value],
        _ => Vec::new(),
    });
    let registered = topology.schemas().map(|(id, _)| id).filter(|id| topology.declared_subject(*id).is_some());
    payloads.chain(made).flat_map(|payload| topology.schemas_of(payload)).chain(registered).collect()
}

/// Every type that is reachable from the roots of these schemas.
fn reachable(topology: &Topology, schemas: &BTreeSet<SchemaId>) -> BTreeSet<TypeId> {
    let mut work: Vec<TypeId> = schemas.iter().filter_map(|id| topology[*id].avro_root()).collect();
    let mut seen = BTreeSet::new();
    while let Some(id) = work.pop() {
        if !seen.insert(id) {
            continue;
        }
        if let NamedKind::Record(fields) = &topology.avro.get(id).kind {
            for field in fields {
                named_types(&field.schema, &mut work);
            }
        }
    }
    seen
}

fn named_types(schema: &Type, found: &mut Vec<TypeId>) {
    match schema {
        Type::Named(id) => found.push(*id),
        Type::Array(inner) | Type::Map(inner) => named_types(inner, found),
        Type::Union(branches) => branches.iter().for_each(|branch| named_types(branch, found)),
        _ => {}
    }
}

fn unused_topics(topology: &Topology, users: &TopicUsers, findings: &mut Vec<Diagnostic>) {
    let written: BTreeSet<TopicId> = topology.grants().flat_map(|grant| topology.granted(&grant.write)).collect();
    let read: BTreeSet<TopicId> = topology.grants().flat_map(|grant| topology.granted(&grant.read)).collect();
    let dead_letters = || topology.services.iter().filter_map(Service::dead_letters);
    let sourced: BTreeSet<TopicId> =
        topology.connectors.iter().flat_map(Connector::writes).chain(dead_letters()).map(|it| it.value).collect();
    // A dead-letter topic is read by an operator, and a helper topic needs no consumer.
    let sunk = topology.connectors.iter().flat_map(|connector| connector.reads().chain(&connector.dead_letters));
    let sunk = sunk.chain(dead_letters()).map(|topic| topic.value);
    let sunk: BTreeSet<TopicId> = sunk.chain(topology.all_source_helpers()).collect();
    for (id, topic) in topology.topics() {
        let name = &topic.name;
        // An external topic needs only a reader or a writer here, because its owner provides the other.
        let used = (users.is_written(id) || sourced.contains(&id), users.is_read(id) || sunk.contains(&id));
        let sides = [used.0 || written.contains(&id), used.1 || read.contains(&id)];
        if sides == [true, true] || (topic.external.is_some() && sides.contains(&true)) {
            continue;
        }
        let finding = match used {
            (true, true) => continue,
            (true, false) => NO_CONSUMER
                .finding(format!("topic `{name}` has no consumer"))
                .label(topic.declared, "written, but never read")
                .help("add a consumer that reads it, with `external: true` if it runs elsewhere"),
            (false, true) => NO_PRODUCER
                .finding(format!("topic `{name}` has no producer"))
                .label(topic.declared, "read, but never written")
                .note("Its consumers never receive a record.")
                .help("add a producer that writes it, or write `external: true` if the topic is another team's"),
            (false, false) => UNUSED_TOPIC
                .finding(format!("topic `{name}` is not used"))
                .label(topic.declared, "no service writes or reads it")
                .help("remove the topic, or add it to a producer and a consumer"),
        };
        findings.push(finding);
    }
}
