//! The built-in type `double`, whose values are those of Kafka's `DoubleSerializer`.
//!
//! It is the Avro schema `"double"`, so generated code, flows and state stores need no further type. Only a declared
//! topic encodes it differently: big endian, and without a schema id. A declared schema named `double` takes precedence.

use schema::Format;

use super::draft::Draft;
use super::file::Files;
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::internal::ir::{DOUBLE_SCHEMA_PATH, Payload, Schema, Topic};
use crate::resolve::section::Section;
use crate::source::{Location, Spanned};
use crate::syntax::Kind;

pub(super) const NAME: &str = "double";

/// The first place where a topic has this type.
pub(in crate::resolve) fn first_use(topics: &Section<'_>) -> Option<Location> {
    topics.entries.iter().find_map(|topic| {
        let Kind::Mapping(entries) = topic.value.kind() else { return None };
        let found = entries.iter().find(|(key, value)| ["key", "value"].contains(&key.text()) && value.text() == NAME);
        found.map(|(_, value)| value.location())
    })
}

pub(super) fn draft(used: Location, files: &mut Files<'_, '_>) -> Draft<'static> {
    let source = files.project.sources.add(DOUBLE_SCHEMA_PATH, "\"double\"");
    let name = NAME.parse().expect("it is a valid name");
    Draft::new(
        (Spanned::new(NAME, used), name),
        Spanned::new(DOUBLE_SCHEMA_PATH.to_owned(), used),
        source,
        Format::Avro,
    )
}

fn is_double(payload: Payload, schemas: &[Schema]) -> bool {
    matches!(payload, Payload::Schema(id) if schemas[id.index()].file.value == DOUBLE_SCHEMA_PATH)
}

/// Gives a topic with such values their encoding, and reports such keys.
pub(in crate::resolve) fn apply(topic: &mut Topic, schemas: &[Schema], findings: &mut Findings) {
    if is_double(topic.value.value, schemas) {
        (topic.has_double_values, topic.unframed) = (true, Some(topic.value.location));
    }
    if is_double(topic.key.value, schemas) {
        findings.push(
            Diagnostic::error("manifest::wrong-type", format!("the keys of topic `{}` cannot be `double`", topic.name))
                .label(topic.key.location, "only values have this type")
                .note("Keys are compared by their bytes, which can differ for equal floating-point numbers.")
                .help("write `key: bytes`"),
        );
    }
}
