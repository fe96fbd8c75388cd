//! Finds the Protobuf keys that Python and Java would encode differently from Rust, and so write to other partitions.

use std::collections::BTreeSet;

use schema::Document;
use schema::protobuf::{Cardinality, FieldDescriptor, Kind};

use crate::diagnostic::Diagnostic;
use crate::internal::ir::{SchemaId, SchemaKind, Side, Topology};

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    for service in &topology.services {
        let Some(language) = service.package_language() else { continue };
        for written in service.writes() {
            let topic = &topology[written.value];
            let schemas = topology.schemas_of(topic.payload(Side::Key).value);
            let Some(field) = schemas.into_iter().find_map(|id| ambiguous_map(topology, id)) else { continue };
            let message = format!("the keys of topic `{}` cannot be written in {language}", topic.name);
            findings.push(
                Diagnostic::error("service::unsupported-in-language", message)
                    .label(service.declared, format!("this service writes keys with the map `{}`", field.full_name()))
                    .note(
                        "Its values have required fields, or are an enum that does not begin with 0. Libraries encode \
                         such a map differently, so equal keys would be in different partitions.",
                    )
                    .help("use a key without that map; or write this service in Rust"),
            );
        }
    }
}

/// A map whose default value is not empty. Rust omits that value from an entry, and other libraries do not.
fn ambiguous_map(topology: &Topology, id: SchemaId) -> Option<FieldDescriptor> {
    let schema = &topology[id];
    let (SchemaKind::Protobuf { message, .. }, Document::Protobuf(document)) = (&schema.kind, &*schema.document) else {
        return None;
    };
    let mut unvisited = vec![document.file().parent_pool().get_message_by_name(message)?];
    let mut seen = BTreeSet::new();
    while let Some(message) = unvisited.pop() {
        for field in message.fields() {
            let Kind::Message(inner) = field.kind() else { continue };
            if field.is_map() && has_nonzero_default(&inner.map_entry_value_field().kind()) {
                return Some(field);
            }
            if seen.insert(inner.full_name().to_owned()) {
                unvisited.push(inner);
            }
        }
    }
    None
}

fn has_nonzero_default(kind: &Kind) -> bool {
    match kind {
        Kind::Enum(declared) => declared.default_value().number() != 0,
        Kind::Message(message) => message.fields().any(|field| field.cardinality() == Cardinality::Required),
        _ => false,
    }
}
