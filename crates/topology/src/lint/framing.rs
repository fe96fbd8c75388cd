//! Checks topics with `framing: none` or `key_framing: none`, whose values or keys have no schema id.

use schema::Format;

use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{Payload, Service, ServiceKind, Side, Topic, Topology};
use crate::rule::Rule;
use crate::source::Location;

const NEEDS_FRAMING: Rule = Rule {
    code: "topic::needs-framing",
    severity: Severity::Error,
    summary: "Keys or values without framing whose schema, or whose users, need schema ids.",
    why: "Avro cannot be read without the writer's schema, and only a schema id or, for JSON, a header tells \
          several schemas apart. Plain keys must be JSON. \
          Broker-side validation, aggregates and outboxes need the id too. A key schema has one framing in all \
          topics, because the id decides the partition.",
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

const SIDES: [Side; 2] = [Side::Value, Side::Key];

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    for topic in &topology.topics {
        findings.extend(SIDES.into_iter().filter_map(|side| declaration(topology, topic, side)));
        findings.extend(mixed_keys(topology, topic));
    }
    for service in &topology.services {
        let Some(what) = needs_schema_ids(service) else { continue };
        for used in service.reads().chain(service.writes()) {
            let topic = &topology[used.value];
            let unframed = |side| Some((side, topic.unframed(side)?));
            let Some(framing) = SIDES.into_iter().find_map(unframed) else { continue };
            let message = format!("{} `{}` cannot use topic `{}`", service.noun(), service.name, topic.name);
            findings.push(
                finding(message, (used.location, &format!("{what} needs schema ids")), framing)
                    .help("give the service a topic with framing, and copy the records with a processor"),
            );
        }
    }
}

fn declaration(topology: &Topology, topic: &Topic, side: Side) -> Option<Diagnostic> {
    let framing = (side, topic.unframed(side)?);
    let name = &topic.name;
    let setting = side.framing_key();
    let noun = side.as_str();
    let payload = topic.payload(side);
    let schemas = topology.schemas_of(payload.value);
    let has_several = side == Side::Value
        && matches!(payload.value, Payload::OneOf(_))
        && schemas.iter().all(|id| is_json(topology, Payload::Schema(*id)));
    if has_several && topology.type_header(topic).is_none() && !super::headers::has_mistake(topology, topic) {
        let texts: Vec<String> = schemas.iter().map(|id| format!("{0}: {0}", topology[*id].name)).collect();
        let message = format!("nothing tells the types of the values of topic `{name}` apart");
        let help =
            format!("add a header with a value for each schema: `headers: {{ type: {{ {} }} }}`", texts.join(", "));
        return Some(finding(message, (payload.location, "several schemas"), framing).help(help));
    }
    let is_binary = side == Side::Value && (topology.plain_message(topic).is_some() || topic.has_double_values);
    if !is_json(topology, payload.value) && !has_several && !is_binary {
        let schema = if side == Side::Key { "JSON Schema" } else { "JSON Schema or Protobuf message" };
        let message = format!("`{setting}: none` does not apply to the {noun}s of topic `{name}`");
        return Some(
            finding(message, (payload.location, &format!("not a single {schema}")), framing)
                .help(format!("remove `{setting}`, or describe the {noun}s with one {schema}")),
        );
    }
    if side == Side::Key && topology.has_key_version_anywhere(topic) {
        let message = format!("`key_version` does not apply to the keys of topic `{name}`");
        return Some(finding(message, (topic.declared, "it pins a schema id"), framing).help("remove `key_version`"));
    }
    let message = format!("brokers cannot validate the {noun}s of topic `{name}`");
    let help = format!("remove `validate` or `{setting}`");
    Some(finding(message, (topic.validate?, "this checks schema ids"), framing).help(help))
}

/// Reports a topic that adds a schema id to keys which are plain JSON in another topic.
fn mixed_keys(topology: &Topology, topic: &Topic) -> Option<Diagnostic> {
    if topic.is_unframed(Side::Key) {
        return None;
    }
    let keys = topology.schemas_of(topic.key.value).into_iter().map(Payload::Schema);
    let plain = keys.filter(|key| is_json(topology, *key)).find_map(|key| topology.topic_with_plain_key(key))?;
    let framing = (Side::Key, plain.unframed(Side::Key)?);
    let message = format!("topics `{}` and `{}` have one key schema, but different framings", topic.name, plain.name);
    Some(
        finding(message, (topic.key.location, "these keys start with a schema id"), framing)
            .note("Equal keys would be in different partitions, where a join does not find them.")
            .help(format!("add `key_framing: none` to topic `{}`, or give it its own schema file", topic.name)),
    )
}

fn is_json(topology: &Topology, payload: Payload) -> bool {
    matches!(payload, Payload::Schema(schema) if topology[schema].format() == Format::Json)
}

/// The reason why a service reads or writes only records with schema ids.
fn needs_schema_ids(service: &Service) -> Option<&'static str> {
    match &service.kind {
        ServiceKind::Producer(producer) if producer.outbox.is_some() => Some("an outbox"),
        _ => service.is_aggregate().then_some("an aggregate"),
    }
}

fn finding(message: String, (location, label): (Location, &str), (side, framing): (Side, Location)) -> Diagnostic {
    let finding = NEEDS_FRAMING.finding(message).label(location, label.to_owned());
    finding.label(framing, format!("the {}s have no schema id", side.as_str()))
}
