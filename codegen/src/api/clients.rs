//! The items of topics, producers and consumers.

use std::collections::BTreeSet;

use topology::internal::ir::{Payload, SchemaId, Service, ServiceKind, Side, Topic, Topology};

use super::definitions::{Types, union};
use super::surface::{Ecosystem, PACKAGE, Surface};
use crate::internal::languages::description::{Root, plain_json};

pub(super) fn add(surface: &mut Surface, topology: &Topology, types: &Types<'_>) {
    if types.ecosystem == Ecosystem::Java && topology.package().java.as_ref().is_some_and(|java| java.spring_boot) {
        surface.add(PACKAGE, "annotation `EnableTopology`".to_owned(), "");
    }
    let mut used = BTreeSet::new();
    for service in types.ecosystem.services(topology) {
        let broadcast = service.reads().filter(|_| service.is_broadcast());
        used.extend(service.reads_as_group().chain(broadcast).chain(service.writes()).map(|topic| topic.value));
        add_service(surface, topology, service);
    }
    for (id, topic) in topology.topics() {
        // Rust has the topics in the crates of their services, and only the enums of their schemas beside the types.
        let is_bound = types.ecosystem != Ecosystem::Rust || used.contains(&id);
        let item = format!("topic `{}`", topic.name);
        for side in [Side::Key, Side::Value] {
            if is_bound || matches!(topic.payload(side).value, Payload::OneOf(_)) {
                let null = match side {
                    Side::Key if is_bound && topic.has_null_keys() => " or null",
                    Side::Value if is_bound && topic.tombstones => " or tombstone",
                    _ => "",
                };
                let shape = payload(topology, topic, side, types) + null;
                surface.add(PACKAGE, item.clone(), "");
                surface.add(&item, format!("the {} of {item}", side.as_str()), &shape);
            }
        }
    }
}

fn payload(topology: &Topology, topic: &Topic, side: Side, types: &Types<'_>) -> String {
    let existing = |id: SchemaId| match types.ecosystem {
        Ecosystem::Rust => topology.rust_types()?.get(&id).filter(|_| topic.payload(side).value == Payload::Schema(id)),
        Ecosystem::Python => topology.python_class(id),
        Ecosystem::Java => topology.package().java.as_ref()?.classes.get(&id),
    };
    let type_name = |id: SchemaId| {
        if let Some(class) = existing(id) {
            return Some(format!("class {}", class.value));
        }
        let schema = types.description.schemas.iter().find(|it| it.name == topology[id].name.as_str())?;
        Some(match schema.root {
            Root::Definition(id) => types.names[id].clone(),
            Root::Message { file, full_name } => {
                format!(
                    "message {}",
                    types.description.proto_files[file].message_name(full_name, schema.contract.indexes)
                )
            }
        })
    };
    let is_text = side == Side::Value && topic.is_unframed(side) && !plain_json::is_typed(topology, topic);
    match topic.payload(side).value {
        Payload::Schema(_) if is_text && types.ecosystem != Ecosystem::Rust => "string".to_owned(),
        typed @ (Payload::Schema(_) | Payload::OneOf(_)) => {
            union(topology.schemas_of(typed).into_iter().filter_map(type_name))
        }
        Payload::Nothing => "none".to_owned(),
        primitive => format!("{primitive:?}").to_lowercase(),
    }
}

fn add_service(surface: &mut Surface, topology: &Topology, service: &Service) {
    let item = format!("service `{}`", service.name);
    let kind = match &service.kind {
        ServiceKind::Producer(producer) => match producer.outbox {
            Some(database) => format!("producer with outbox: {database:?}").to_lowercase(),
            None => "producer".to_owned(),
        },
        ServiceKind::Consumer(consumer) => {
            let input = if consumer.batch.is_some() { "messages" } else { "message" };
            let parameters = format!("({input}{})", if consumer.produces.is_empty() { "" } else { ", output" });
            for topic in &consumer.topics {
                let handler = format!("the handler for `{}` of {item}", topology[topic.value].name);
                surface.add(&item, handler, &parameters).obligation = Some("must be implemented");
            }
            "consumer".to_owned()
        }
        ServiceKind::Processor(_) => return,
    };
    for topic in service.writes() {
        surface.add(&item, format!("the send method for `{}` of {item}", topology[topic.value].name), "");
    }
    for setting in &service.settings {
        let name = format!("setting `{}` of {item}", setting.name);
        surface.add(&item, name, setting.kind.as_str()).obligation = setting.default.is_none().then_some("must be set");
    }
    surface.add(PACKAGE, item, &kind);
}
