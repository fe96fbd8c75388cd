//! Finds topics whose keys or values change from a primitive format to another format, or change their framing.
//!
//! Neither the brokers nor the registry record these, so only a comparison with an earlier revision can reveal the change.

use std::collections::BTreeMap;

use schema::internal::CollectMap as _;

use crate::diagnostic::Diagnostic;
use crate::internal::ir::{Payload, Side, Topic, Topology};
use crate::rule::PRIMITIVE_CHANGED;

pub(super) fn changes(new: &Topology, old: &Topology) -> Vec<Diagnostic> {
    let earlier: BTreeMap<_, &Topic> = old.topics.iter().map(|topic| (&topic.name, topic)).collect_map();
    let finding = |(topic, side): (&Topic, Side)| {
        // A renamed topic is compared too, because `was` copies the records without converting them.
        let previous = earlier.get(&topic.name).or_else(|| earlier.get(&topic.was.as_ref()?.value))?;
        let (before, now) = (previous.payload(side).value, topic.payload(side));
        if is_table_json(old, previous, side) && is_table_json(new, topic, side) {
            return None;
        }
        let is_double = |topic: &Topic| side == Side::Value && topic.has_double_values;
        let is_reframed =
            previous.is_unframed(side) != topic.is_unframed(side) || is_double(previous) != is_double(topic);
        let format: &str = match before {
            Payload::Schema(_) if is_double(previous) && is_reframed => "double",
            Payload::String => "string",
            Payload::Int => "int",
            Payload::Long => "long",
            Payload::Schema(_) | Payload::OneOf(_) if previous.is_unframed(side) && is_reframed => {
                &format!("{}: none", side.framing_key())
            }
            Payload::Schema(_) | Payload::OneOf(_) if is_reframed => &format!("{}: confluent", side.framing_key()),
            Payload::Nothing | Payload::Bytes | Payload::Schema(_) | Payload::OneOf(_) => return None,
        };
        let message = format!("the {} format of topic `{}` has changed", side.as_str(), topic.name);
        ((now.value != before || is_reframed) && now.value != Payload::Bytes).then(|| {
            Diagnostic::error(PRIMITIVE_CHANGED, message)
                .label(now.location, format!("this was `{format}`"))
                .note("Existing records keep the old format. Consumers fail to decode them, or decode wrong values.")
                .help(
                    "write the new format to a new topic; if this one is empty in every environment, `allow` this code",
                )
        })
    };
    new.managed_topics().flat_map(|topic| [(topic, Side::Key), (topic, Side::Value)]).filter_map(finding).collect()
}

/// Whether one side of a topic is the JSON of a table, whose bytes are the same with and without schema files.
fn is_table_json(topology: &Topology, topic: &Topic, side: Side) -> bool {
    (topic.payload(side).value == Payload::String || topic.is_unframed(side))
        && topology.captured_tables().any(|table| topology[table.topic].name == topic.name)
}
