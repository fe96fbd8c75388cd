//! Checks topics with `framing: none`, whose values have no schema id.

use schema::Format;

use crate::diagnostic::{Diagnostic, Severity};
use crate::ir::{Payload, Service, ServiceKind, Topic, Topology};
use crate::rule::Rule;
use crate::source::Location;

const NEEDS_FRAMING: Rule = Rule {
    code: "topic::needs-framing",
    severity: Severity::Error,
    summary: "`framing: none` on a topic whose values are not those of one JSON Schema, or whose users need schema ids.",
    why: "Only JSON can be read without the writer's schema, and only the schema id tells several schemas apart. \
          Broker-side validation, aggregates and outboxes need the id too.",
    example: "\
schemas: { order: schemas/order.avsc }
topics: { orders: { key: string, value: order, framing: none } }
producers: { checkout: { topics: [orders] } }
consumers: { billing: { topics: [orders] } }
",
    fix: "\
schemas: { note: untitled.json }
topics: { notes: { key: string, value: note, framing: none } }
producers: { web: { topics: [notes] } }
consumers: { log: { topics: [notes] } }
",
};

pub(super) const RULES: &[Rule] = &[NEEDS_FRAMING];

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    findings.extend(topology.topics.iter().filter_map(|topic| declaration(topology, topic)));
    for service in &topology.services {
        let Some(what) = needs_schema_ids(service) else { continue };
        for used in service.reads().chain(service.writes()) {
            let topic = &topology[used.value];
            let Some(framing) = topic.unframed else { continue };
            let message = format!("{} `{}` cannot use topic `{}`", service.noun(), service.name, topic.name);
            findings.push(
                finding(message, (used.location, &format!("{what} needs schema ids")), framing)
                    .help("give the service a topic with framing, and copy the records with a processor"),
            );
        }
    }
}

fn declaration(topology: &Topology, topic: &Topic) -> Option<Diagnostic> {
    let (framing, name) = (topic.unframed?, &topic.name);
    if !matches!(topic.value.value, Payload::Schema(schema) if topology[schema].format() == Format::Json) {
        let message = format!("`framing: none` does not apply to the values of topic `{name}`");
        return Some(
            finding(message, (topic.value.location, "not a single JSON Schema"), framing)
                .help("remove `framing`, or describe the values with one JSON Schema"),
        );
    }
    let message = format!("brokers cannot validate the values of topic `{name}`");
    Some(finding(message, (topic.validate?, "this checks schema ids"), framing).help("remove `validate` or `framing`"))
}

/// The reason why a service reads or writes only values with a schema id.
fn needs_schema_ids(service: &Service) -> Option<&'static str> {
    match &service.kind {
        ServiceKind::Producer(producer) if producer.outbox.is_some() => Some("an outbox"),
        _ => service.is_aggregate().then_some("an aggregate"),
    }
}

fn finding(message: String, (location, label): (Location, &str), framing: Location) -> Diagnostic {
    NEEDS_FRAMING.finding(message).label(location, label.to_owned()).label(framing, "the values have no schema id")
}
