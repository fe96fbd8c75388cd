//! Checks the constant headers of topics.

use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{ConstantHeader, HeaderValue, Topic, TopicId, Topology};
use crate::rule::Rule;

const INVALID_HEADER: Rule = Rule {
    code: "topic::invalid-header",
    severity: Severity::Error,
    summary: "A constant header that services cannot write on every value of its topic.",
    why: "Other clients rely on the header, so each schema of the topic needs a value for it. Services and serializers \
          set some headers themselves, and so does the client that sends commands to an aggregate.",
    example: "\
schemas: { order: schemas/order.avsc }
topics: { orders: { key: string, value: order, headers: { ce_type: { orders: order.placed } } } }
producers: { checkout: { topics: [orders] } }
consumers: { billing: { topics: [orders] } }
",
    fix: "\
schemas: { order: schemas/order.avsc }
topics: { orders: { key: string, value: order, headers: { ce_type: { order: order.placed } } } }
producers: { checkout: { topics: [orders] } }
consumers: { billing: { topics: [orders] } }
",
};

pub(super) const RULES: &[Rule] = &[INVALID_HEADER];

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    for (id, topic) in topology.topics() {
        for header in &topic.headers {
            let Some((problem, help)) = problem(topology, (id, topic), header) else { continue };
            let message = format!("header `{}` of topic `{}` {problem}", header.name.value, topic.name);
            findings.push(INVALID_HEADER.finding(message).label(header.name.location, "this header").help(help));
        }
    }
}

/// What is wrong with a header, and the remedy.
fn problem(topology: &Topology, (id, topic): (TopicId, &Topic), header: &ConstantHeader) -> Option<(String, String)> {
    let name = header.name.value.as_str();
    if name.starts_with("topology-") || matches!(name, "__key_schema_id" | "__value_schema_id") {
        return Some(("has a reserved name".to_owned(), "choose another name".to_owned()));
    }
    let mut aggregates = topology.services.iter().filter(|service| service.is_aggregate());
    if aggregates.any(|service| service.reads().any(|read| read.value == id)) {
        return Some(("cannot be set on the commands of an aggregate".to_owned(), "remove it".to_owned()));
    }
    other_schemas(topology, topic, header)
}

/// Whether a header of a topic has values for other schemas than the topic.
pub(super) fn has_mistake(topology: &Topology, topic: &Topic) -> bool {
    topic.headers.iter().any(|header| other_schemas(topology, topic, header).is_some())
}

fn other_schemas(topology: &Topology, topic: &Topic, header: &ConstantHeader) -> Option<(String, String)> {
    let (name, HeaderValue::BySchema(texts)) = (&header.name.value, &header.value) else { return None };
    let schemas: Vec<&str> =
        topology.schemas_of(topic.value.value).into_iter().map(|id| topology[id].name.as_str()).collect();
    let help = match schemas.as_slice() {
        [] => format!("write one value: `{name}: VALUE`"),
        schemas => format!("write `{name}: {{ {}: VALUE }}`", schemas.join(": VALUE, ")),
    };
    if let Some((other, _)) = texts.iter().find(|(schema, _)| !schemas.contains(&schema.value.as_str())) {
        return Some((format!("names `{}`, which is not a schema of its values", other.value), help));
    }
    let missing = schemas.iter().find(|schema| texts.iter().all(|(named, _)| named.value != **schema))?;
    Some((format!("has no value for schema `{missing}`"), help))
}
