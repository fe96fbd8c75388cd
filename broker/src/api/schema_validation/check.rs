//! Extracts the schema id of a record, and checks that it is registered for the topic.
//!
//! Serializers prefix the payload with the magic byte 0 and a four-byte big-endian id. Newer ones can use the header
//! `__key_schema_id` or `__value_schema_id` instead, with either byte 0 and the id, or byte 1 and the schema's GUID.

use uuid::Uuid;

use super::Schemas;
use crate::protocol::records::validate::RecordValidator;
use crate::protocol::records::walk::{self, RecordView};
use crate::storage::config::subject_strategy::{Part, Strategy};

/// Validates the schema ids in the records of one topic.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SchemaValidator<'a> {
    pub(crate) topic: &'a str,
    /// `None` if keys are not validated.
    pub(crate) key: Option<Strategy>,
    /// `None` if values are not validated.
    pub(crate) value: Option<Strategy>,
    pub(crate) schemas: &'a Schemas,
}

/// How a record identifies its schema.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SchemaRef {
    Id(i32),
    Guid(Uuid),
}

impl RecordValidator for SchemaValidator<'_> {
    /// Null keys and values have no schema and are always valid, so tombstones are accepted.
    fn record_error(&self, record: &RecordView<'_>) -> Option<String> {
        let parts = [(Part::Key, self.key, record.key), (Part::Value, self.value, record.value)];
        parts.into_iter().find_map(|(part, strategy, bytes)| self.check_part(part, strategy?, bytes?, record))
    }
}

impl SchemaValidator<'_> {
    fn check_part(&self, part: Part, strategy: Strategy, bytes: &[u8], record: &RecordView<'_>) -> Option<String> {
        let (topic, name) = (self.topic, part.name());
        let Some(schema) = in_headers(part, record).or_else(|| in_prefix(bytes)) else {
            return Some(format!(
                "The {name} has no schema id, but topic '{topic}' requires one: it must begin with the magic byte 0 \
                 and a 4-byte schema id, as Schema Registry serializers write it. It begins with {}",
                leading_bytes(bytes)
            ));
        };
        let (id, text) = match schema {
            SchemaRef::Id(id) => (Some(id), format!("id {id}")),
            SchemaRef::Guid(guid) => (self.schemas.id_of(guid), format!("GUID {guid}")),
        };
        let subjects = id.map_or(&[][..], |id| self.schemas.subjects_of(id));
        if subjects.iter().any(|subject| strategy.accepts(topic, part, subject)) {
            return None;
        }
        let expected = strategy.describe(topic, part);
        Some(match subjects {
            [] if !self.schemas.has_registry() => {
                format!("The {name} has the schema {text}, but no schema registry stores its schemas in this cluster")
            }
            [] => format!("The {name} has the schema {text}, which is not registered; expected a schema of {expected}"),
            [first, ..] => {
                format!("The {name} has the schema {text} of subject '{first}'; expected a schema of {expected}")
            }
        })
    }
}

fn in_prefix(bytes: &[u8]) -> Option<SchemaRef> {
    let (&[0, a, b, c, d], _) = bytes.split_first_chunk::<5>()? else { return None };
    Some(SchemaRef::Id(i32::from_be_bytes([a, b, c, d])))
}

fn in_headers(part: Part, record: &RecordView<'_>) -> Option<SchemaRef> {
    let expected: &[u8] = match part {
        Part::Key => b"__key_schema_id",
        Part::Value => b"__value_schema_id",
    };
    let mut rest = record.headers;
    for _ in 0..record.header_count {
        let (name, value) = walk::header(&mut rest).ok()?;
        if name == expected {
            return match value?.split_first()? {
                (0, id) => Some(SchemaRef::Id(i32::from_be_bytes(id.try_into().ok()?))),
                (1, guid) => Uuid::from_slice(guid).ok().map(SchemaRef::Guid),
                _ => None,
            };
        }
    }
    None
}

fn leading_bytes(bytes: &[u8]) -> String {
    if bytes.is_empty() {
        return "nothing: it is empty".to_owned();
    }
    let front: Vec<String> = bytes.iter().take(5).map(|byte| format!("{byte:02x}")).collect();
    front.join(" ")
}
