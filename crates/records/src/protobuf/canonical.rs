//! Encodes a dynamic message as the types that `prost` generates encode it.
//!
//! Protobuf allows several encodings of one message. `prost` writes fields by number, puts a `oneof` at its lowest
//! number, sorts maps, and omits the defaults in their entries. -0.0 counts as zero.

use prost_reflect::prost::Message as _;
use prost_reflect::prost::encoding::{WireType, encode_key, encode_varint};
use prost_reflect::{Cardinality, DynamicMessage, FieldDescriptor, Kind, ReflectMessage as _, Value};
use schema::internal::CollectMap as _;

use crate::validation::ValidationError;

/// Encodes a message, or fails if no generated type has this value.
pub(super) fn encode(message: &DynamicMessage) -> Result<Vec<u8>, ValidationError> {
    if let Some((extension, _)) = message.extensions().next() {
        return Err(ValidationError::at(extension.json_name(), "generated services do not write extensions"));
    }
    let descriptor = message.descriptor();
    if let Some(field) = descriptor.fields().find(|field| is_required(field) && !message.has_field(field)) {
        return Err(ValidationError::at(field.name(), "it is missing, but generated services write required fields"));
    }
    let repacked = repack(message)?;
    let mut fields: Vec<_> = repacked.as_ref().unwrap_or(message).fields().collect();
    fields.retain(|(field, value)| field.supports_presence() || !is_default(field, value));
    fields.sort_by_key(|(field, _)| position(field));
    let mut out = Vec::new();
    for (field, value) in fields {
        out.extend(encode_field(&field, value).map_err(|error| error.in_field(field.name()))?);
    }
    Ok(out)
}

fn position(field: &FieldDescriptor) -> u32 {
    let lowest = field.containing_oneof().and_then(|oneof| oneof.fields().map(|member| member.number()).min());
    lowest.unwrap_or(field.number())
}

fn encode_field(field: &FieldDescriptor, value: &Value) -> Result<Vec<u8>, ValidationError> {
    let Kind::Message(inner) = field.kind() else {
        // Scalars and lists of them have only one encoding.
        let mut alone = DynamicMessage::new(field.parent_message().clone());
        alone.set_field(field, value.clone());
        return Ok(alone.encode_to_vec());
    };
    let mut out = Vec::new();
    for (key, value) in value.as_map().into_iter().flatten().collect_map() {
        let key = Value::from(key.clone());
        let mut entry = Vec::new();
        for (part, value) in [(inner.map_entry_key_field(), &key), (inner.map_entry_value_field(), value)] {
            let bytes = encode_field(&part, value)?;
            if !is_default(&part, value) {
                entry.extend(bytes);
            }
        }
        nest(field, &entry, &mut out);
    }
    for message in value.as_list().unwrap_or(std::slice::from_ref(value)).iter().filter_map(Value::as_message) {
        nest(field, &encode(message)?, &mut out);
    }
    Ok(out)
}

fn nest(field: &FieldDescriptor, body: &[u8], out: &mut Vec<u8>) {
    if field.is_group() {
        encode_key(field.number(), WireType::StartGroup, out);
        out.extend_from_slice(body);
        encode_key(field.number(), WireType::EndGroup, out);
    } else {
        encode_key(field.number(), WireType::LengthDelimited, out);
        encode_varint(body.len() as u64, out);
        out.extend_from_slice(body);
    }
}

/// Whether a value equals the `Default` of its Rust type.
fn is_default(field: &FieldDescriptor, value: &Value) -> bool {
    let Value::Message(message) = value else { return *value == field.default_value() };
    message
        .fields()
        .all(|(field, value)| (is_required(&field) || !field.supports_presence()) && is_default(&field, value))
}

fn is_required(field: &FieldDescriptor) -> bool {
    field.cardinality() == Cardinality::Required
}

/// An `Any` with its content encoded by [`encode`]; `None` for any other message.
fn repack(message: &DynamicMessage) -> Result<Option<DynamicMessage>, ValidationError> {
    let content = || {
        let descriptor = Some(message.descriptor()).filter(|found| found.full_name() == "google.protobuf.Any")?;
        let (url, bytes) = (message.get_field_by_name("type_url")?, message.get_field_by_name("value")?);
        let packed = descriptor.parent_pool().get_message_by_name(url.as_str()?.rsplit('/').next()?)?;
        DynamicMessage::decode(packed, bytes.as_bytes()?.clone()).ok()
    };
    let Some(content) = content() else { return Ok(None) };
    let mut repacked = message.clone();
    repacked.set_field_by_name("value", Value::Bytes(encode(&content)?.into()));
    Ok(Some(repacked))
}
