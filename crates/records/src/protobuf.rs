//! Converts between Protobuf messages and JSON, with schemas that are known only at run time.
//!
//! The JSON follows the Protobuf JSON mapping, with the field names of the schema, integers as numbers, and default
//! values included. `canonical` has the encoding of keys.

mod canonical;

use std::collections::{BTreeSet, HashMap};

use prost_reflect::{DynamicMessage, FieldDescriptor, Kind, MessageDescriptor, SerializeOptions};
use schema::protobuf::Document;
use serde_json::{Map, Value};
use serde_path_to_error::{Path, Segment};

use crate::sample::Rng;
use crate::validation::{ValidationError, describe_value};

/// The maximum number of message indexes, which is the nesting depth of a message type.
const MAX_INDEXES: i64 = 100;

/// A decoded message.
#[derive(Debug)]
pub(crate) struct Message {
    pub(crate) json: Value,
    /// The fields that the schema lacks, and the JSON therefore too. Each is a path that ends with a field number.
    pub(crate) unknown_fields: BTreeSet<String>,
    /// Those fields in the wire format.
    pub(crate) unknown_bytes: Vec<u8>,
}

impl Message {
    fn collect_unknown(&mut self, message: &DynamicMessage, path: &mut Vec<String>) {
        for field in message.unknown_fields() {
            self.unknown_fields
                .insert(path.iter().map(|name| format!("{name}.")).chain([field.number().to_string()]).collect());
            field.encode(&mut self.unknown_bytes);
        }
        for (field, value) in message.fields().filter(|(field, _)| matches!(field.kind(), Kind::Message(_))) {
            path.push(field.name().to_owned());
            let items = value.as_list().unwrap_or(std::slice::from_ref(value));
            let entries = value.as_map().into_iter().flat_map(HashMap::values);
            for inner in items.iter().chain(entries).filter_map(prost_reflect::Value::as_message) {
                self.collect_unknown(inner, path);
            }
            path.pop();
        }
    }
}

/// Decodes a payload, which starts with the message indexes.
pub(crate) fn read(document: &Document, payload: &[u8]) -> Result<Message, ValidationError> {
    let mut cursor = codec::Cursor::new(payload);
    let indexes = indexes(&mut cursor)?;
    let message = message(document, &indexes).ok_or_else(|| {
        ValidationError::new(format!("the schema has no message at the record's message indexes {indexes:?}"))
    })?;
    let decoded =
        DynamicMessage::decode(message, cursor.rest()).map_err(|error| ValidationError::new(error.to_string()))?;
    let options =
        SerializeOptions::new().stringify_64_bit_integers(false).use_proto_field_name(true).skip_default_fields(false);
    let json = decoded
        .serialize_with_options(serde_json::value::Serializer, &options)
        .map_err(|error| ValidationError::new(error.to_string()))?;
    let mut message = Message { json, unknown_fields: BTreeSet::new(), unknown_bytes: Vec::new() };
    message.collect_unknown(&decoded, &mut Vec::new());
    Ok(message)
}

/// The message type that a payload names in its message indexes.
pub(crate) fn message_of(document: &Document, payload: &[u8]) -> Option<MessageDescriptor> {
    let indexes = indexes(&mut codec::Cursor::new(payload)).ok()?;
    message(document, &indexes)
}

/// The full name of the message that a payload starts with; `None` in other formats than Protobuf.
pub fn message_name(document: &schema::Document, payload: &[u8]) -> Option<String> {
    let schema::Document::Protobuf(document) = document else { return None };
    Some(message_of(document, payload)?.full_name().to_owned())
}

/// Encodes a JSON value as the message indexes and the message.
pub(crate) fn write(document: &Document, message: &str, value: &Value) -> Result<(Vec<u8>, Vec<u8>), ValidationError> {
    let (indexes, message) = parse(document, message, value)?;
    Ok((indexes, prost_reflect::prost::Message::encode_to_vec(&message)))
}

/// Encodes a key as the message indexes, followed by the bytes that generated types write.
pub(crate) fn write_key(document: &Document, message: &str, value: &Value) -> Result<Vec<u8>, ValidationError> {
    let (indexes, message) = parse(document, message, value)?;
    Ok([indexes, canonical::encode(&message)?].concat())
}

/// Converts a JSON value to the encoded message indexes and the message.
fn parse(document: &Document, message: &str, value: &Value) -> Result<(Vec<u8>, DynamicMessage), ValidationError> {
    let (descriptor, indexes) = find_message(document, message)?;
    let mut strict = value.clone();
    normalize_timestamps(&descriptor, &mut strict);
    let mut track = serde_path_to_error::Track::new();
    let tracked = serde_path_to_error::Deserializer::new(&strict, &mut track);
    let parsed = DynamicMessage::deserialize(descriptor, tracked);
    let parsed = parsed.map_err(|error| mismatch(&track.path(), value, &error))?;
    let mut prefix = Vec::new();
    write_indexes(&indexes, &mut prefix);
    Ok((prefix, parsed))
}

/// Rewrites the timestamps in a message, or in a list of them, in the only notation that the JSON mapping accepts.
fn normalize_timestamps(message: &MessageDescriptor, value: &mut Value) {
    match value {
        Value::String(text) if message.full_name() == "google.protobuf.Timestamp" => {
            *text = crate::timestamp::rfc_3339(text);
        }
        Value::Array(items) => items.iter_mut().for_each(|item| normalize_timestamps(message, item)),
        Value::Object(fields) => {
            for (name, value) in fields {
                let field = if message.is_map_entry() {
                    Some(message.map_entry_value_field())
                } else {
                    message.get_field_by_name(name).or_else(|| message.get_field_by_json_name(name))
                };
                if let Some(Kind::Message(inner)) = field.map(|field| field.kind()) {
                    normalize_timestamps(&inner, value);
                }
            }
        }
        _ => {}
    }
}

/// Builds the error for a failed conversion, with its path and the value at that path.
fn mismatch(path: &Path, value: &Value, error: &serde_json::Error) -> ValidationError {
    let found = path.iter().try_fold(value, |value, segment| match segment {
        Segment::Map { key } => value.get(key),
        Segment::Seq { index } => value.get(index),
        _ => None,
    });
    let place = if path.iter().next().is_none() { String::new() } else { path.to_string() };
    ValidationError::at(place, format!("{error}; found {}", describe_value(found.unwrap_or(value))))
}

pub(crate) fn sample(document: &Document, message: &str, rng: &mut Rng) -> Result<Value, ValidationError> {
    find_message(document, message).map(|(descriptor, _)| sample_message(&descriptor, rng, 0))
}

/// The encoded message indexes of a message.
pub(crate) fn indexes_of(document: &Document, message: &str) -> Vec<u8> {
    let mut bytes = Vec::new();
    write_indexes(&document.message_indexes(message).unwrap_or_default(), &mut bytes);
    bytes
}

fn find_message(document: &Document, message: &str) -> Result<(MessageDescriptor, Vec<i32>), ValidationError> {
    let descriptor = document.file().parent_pool().get_message_by_name(message);
    let found = descriptor.zip(document.message_indexes(message));
    found.ok_or_else(|| ValidationError::new(format!("the schema has no message `{message}`")))
}

fn indexes(cursor: &mut codec::Cursor<'_>) -> Result<Vec<usize>, ValidationError> {
    let unreadable =
        |error: codec::DecodeError| ValidationError::new(format!("cannot read the message indexes: {error}"));
    let count = cursor.long().map_err(unreadable)?;
    if !(0..=MAX_INDEXES).contains(&count) {
        return Err(ValidationError::new(format!("the record has an out-of-range number of message indexes: {count}")));
    }
    // As an optimization, the wire format encodes the indexes `[0]` as a single zero.
    if count == 0 {
        return Ok(vec![0]);
    }
    (0..count)
        .map(|_| cursor.long().map(|index| usize::try_from(index).unwrap_or(usize::MAX)).map_err(unreadable))
        .collect()
}

fn write_indexes(indexes: &[i32], out: &mut Vec<u8>) {
    if indexes == [0] {
        return out.push(0);
    }
    codec::encode::index(indexes.len(), out);
    for index in indexes {
        codec::encode::int(*index, out);
    }
}

/// Finds the message type with these indexes, which start at the outermost message.
fn message(document: &Document, indexes: &[usize]) -> Option<MessageDescriptor> {
    let (first, inner) = indexes.split_first()?;
    let outermost = document.file().messages().nth(*first)?;
    inner.iter().try_fold(outermost, |outer, index| {
        outer.child_messages().filter(|message| !message.is_map_entry()).nth(*index)
    })
}

/// The maximum nesting depth of sample messages.
const MAX_DEPTH: usize = 4;

fn sample_message(message: &MessageDescriptor, rng: &mut Rng, depth: usize) -> Value {
    let mut members = Map::new();
    for field in message.fields() {
        // Only one field of a `oneof` may be set, so use the first.
        let is_omitted = field.containing_oneof().is_some_and(|oneof| oneof.fields().next() != Some(field.clone()));
        let is_too_deep = depth >= MAX_DEPTH && matches!(field.kind(), Kind::Message(_));
        if !is_omitted && !is_too_deep {
            members.insert(field.name().to_owned(), sample_field(&field, rng, depth));
        }
    }
    Value::Object(members)
}

fn sample_field(field: &FieldDescriptor, rng: &mut Rng, depth: usize) -> Value {
    let name = field.name();
    let kind = field.kind();
    if let (true, Kind::Message(entry)) = (field.is_map(), &kind) {
        let value = entry.map_entry_value_field();
        return Value::Object(Map::from_iter([("1".to_owned(), sample_value(name, &value.kind(), rng, depth))]));
    }
    if field.is_list() {
        return (0..rng.count()).map(|_| sample_value(name, &kind, rng, depth)).collect();
    }
    sample_value(name, &kind, rng, depth)
}

fn sample_value(name: &str, kind: &Kind, rng: &mut Rng, depth: usize) -> Value {
    match kind {
        Kind::Double | Kind::Float => rng.amount().into(),
        Kind::Bool => rng.flag().into(),
        Kind::String => rng.text(name).into(),
        Kind::Bytes => rng.bytes(8).into(),
        Kind::Int64 | Kind::Uint64 | Kind::Sint64 | Kind::Fixed64 | Kind::Sfixed64 => rng.integer(name).into(),
        // Ignore the field name, which could select a timestamp that does not fit in 32 bits.
        Kind::Int32 | Kind::Uint32 | Kind::Sint32 | Kind::Fixed32 | Kind::Sfixed32 => rng.integer("").into(),
        Kind::Enum(symbols) => {
            let values: Vec<_> = symbols.values().collect();
            rng.one_of(&values).name().into()
        }
        Kind::Message(message) => match message.full_name() {
            "google.protobuf.Timestamp" => crate::timestamp::text(rng.timestamp()).into(),
            "google.protobuf.Duration" => format!("{}s", rng.integer("")).into(),
            known if known.starts_with("google.protobuf.") => Value::Null,
            _ => sample_message(message, rng, depth + 1),
        },
    }
}
