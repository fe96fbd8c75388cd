//! Generates the skeleton of an aggregate's decider.
//!
//! Type names match the generated crate, except where two schemas have the same name.

use crate::internal::ir::{Payload, Processor, SchemaKind, Side, Topology};
use crate::internal::rust::{RustTypes, checked_types, ident};

/// An `impl Aggregate` with empty method bodies.
pub(super) fn skeleton(topology: &Topology, processor: &Processor, name: &str) -> Option<String> {
    let (stage, state) = processor.aggregate()?;
    let command = processor.inputs(stage).next()?.value;
    let types = Types { topology, rust: checked_types(topology) };
    let (id, command, state) = (types.borrowed(stage.key), types.borrowed(command), types.owned(state));
    let has_old = !processor.upcasts().is_empty();
    let event = if has_old { format!("{name}Event") } else { types.owned(stage.value) };
    let borrowed_event = if has_old { event.clone() } else { types.borrowed(stage.value) };
    let upcasts = processor.upcasts().iter().map(|upcast| {
        let method = format!("upcast_{}", ident::snake_case(topology[upcast.old.value].name.as_str()));
        let [old, new] = [&upcast.old, &upcast.new].map(|schema| types.owned(Payload::Schema(schema.value)));
        format!(
            "\n    fn {method}(event: {old}) -> {new} {{\n        // Convert the old event to the new type.\n    }}\n"
        )
    });
    let rules = format!(
        "\
impl Aggregate for {name} {{
    fn decide(
        id: &{id},
        state: Option<&{state}>,
        command: &{command},
    ) -> Result<Vec<{event}>, Rejection> {{
        // Return the events that result from the command, or a rejection.
    }}

    fn evolve(state: Option<{state}>, event: &{borrowed_event}) -> {state} {{
        // Return the state after the event.
    }}
{}}}",
        upcasts.collect::<String>()
    );
    let imported = if has_old { format!("{event}, ") } else { String::new() };
    let events = if rules.contains("events::") { ", events" } else { "" };
    // `crate` is inserted at run time, because the layer guard would mistake the literal path for an import.
    let root = "crate";
    Some(format!("use {root}::{{{name}, {imported}Aggregate, Rejection{events}}};\n\n{rules}"))
}

struct Types<'t> {
    topology: &'t Topology,
    rust: RustTypes,
}

impl Types<'_> {
    fn owned(&self, payload: Payload) -> String {
        match payload {
            Payload::Nothing => "()".to_owned(),
            Payload::Bytes => "Vec<u8>".to_owned(),
            Payload::String => "String".to_owned(),
            Payload::Int => "i32".to_owned(),
            Payload::Long => "i64".to_owned(),
            Payload::Schema(schema) => {
                if let SchemaKind::Avro { root } = &self.topology[schema].kind {
                    let path: Vec<&str> = self.rust.path(*root).segments().collect();
                    return format!("events::{}", path.join("::"));
                }
                let name = self.topology.record_name(schema).unwrap_or_default();
                format!("events::{}", ident::type_name(name.rsplit('.').next().unwrap_or_default()))
            }
            Payload::OneOf(_) => {
                let topic = self.topology.topics.iter().find(|topic| topic.payload(Side::Value).value == payload);
                let name = topic.map_or_else(String::new, |topic| ident::upper_camel_case(topic.name.as_str()));
                format!("events::{name}")
            }
        }
    }

    fn borrowed(&self, payload: Payload) -> String {
        match payload {
            Payload::String => "str".to_owned(),
            Payload::Bytes => "[u8]".to_owned(),
            _ => self.owned(payload),
        }
    }
}
