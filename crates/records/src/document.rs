//! Represents a record as a JSON object, for `--format json`, for filters and for producing it again.
//!
//! | field | content |
//! |---|---|
//! | `topic`, `partition`, `offset` | the location |
//! | `timestamp` | RFC 3339, in UTC |
//! | `key`, `value` | deserialized; null if absent or unreadable |
//! | `headers` | strings by name; a list for a repeated name; `{"base64": ".."}` for a value that is not UTF-8 |
//! | `key_schema`, `value_schema` | schema ids, if any |
//! | `unreadable` | if deserialization failed: under `key` or `value`, the `reason` and the `bytes` in base64 |
//!
//! Those fields can be equal for different bytes. The JSON that the tools print has further fields, which cannot:
//!
//! | field | content |
//! |---|---|
//! | `key_format`, `value_format` | such as `avro`, `json`, `text`, `int32`, `uuid` or `binary`; absent for null |
//! | `key_decoded`, `value_decoded` | an integer or a UUID as a string |
//! | `key_base64`, `value_base64` | the bytes, unless the format is text or they are in `unreadable` |
//! | `key_unknown_fields`, `value_unknown_fields` | the Protobuf fields that the schema lacks, if any |
//! | `header_list` | the headers in order, each with its `name`, and with `value` and the fields above |

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde_json::{Map, Value, json};

use crate::decode::{Content, Decoder, Part, RecordTypes, Schemas};
use crate::deserializer::Format;
use crate::headers::Header;
use crate::plain::{self, Payload};
use crate::read::Record;
use crate::timestamp;
use crate::validation::{ValidationError, describe_value};

/// Builds the JSON object for a record and its deserialized key and value.
pub fn document(record: &Record, key: &Part, value: &Part) -> Value {
    let mut document = json!({
        "topic": record.place.topic,
        "partition": record.place.partition,
        "offset": record.place.offset,
        "timestamp": record.timestamp.map(timestamp::text),
        "key": key.value(),
        "value": value.value(),
        "headers": headers(&record.headers),
    });
    let mut unreadable = Map::new();
    for (name, part) in [("key", key), ("value", value)] {
        match part {
            Part::Value { schema: Some(id), .. } => document[format!("{name}_schema")] = (*id).into(),
            Part::Unreadable { reason, bytes } => drop(unreadable.insert(name.to_owned(), failure(reason, bytes))),
            Part::Null | Part::Value { .. } => {}
        }
    }
    if !unreadable.is_empty() {
        document["unreadable"] = unreadable.into();
    }
    document
}

/// A deserialized record.
#[doc(hidden)]
#[derive(Debug)]
pub struct Described {
    /// The key.
    pub key: Part,
    /// The value.
    pub value: Part,
    /// The record as JSON, with the formats and the bytes of its parts.
    pub document: Value,
}

/// Deserializes a whole record.
#[doc(hidden)]
pub fn describe<S: Schemas>(
    record: &Record,
    types: RecordTypes<'_>,
    decoder: &mut Decoder<S>,
) -> Result<Described, S::Error> {
    let (key, value) = (decoder.key_reading(record, types)?, decoder.value_reading(record, types)?);
    let header_readings = decoder.header_readings(record)?;
    let contents = [decoder.content(&key, record.key.as_deref()), decoder.content(&value, record.value.as_deref())];
    let [key, value] = contents.map(Content::part);
    let mut document = document(record, &key, &value);
    if let Some(Value::Object(failures)) = unreadable(contents[0], contents[1]) {
        failures.into_iter().for_each(|(name, failure)| document["unreadable"][name] = failure);
    }
    add_format(&mut document, "key", contents[0]);
    add_format(&mut document, "value", contents[1]);
    let list = record.headers.iter().zip(&header_readings);
    let list = list.map(|(header, reading)| header_entry(header, decoder.content(reading, header.value.as_deref())));
    if !record.headers.is_empty() {
        document["header_list"] = list.collect();
    }
    Ok(Described { key, value, document })
}

/// The field `unreadable`, if there is an error.
pub(crate) fn unreadable(key: Content<'_>, value: Content<'_>) -> Option<Value> {
    let failures = [("key", key), ("value", value)].into_iter().filter_map(|(name, content)| {
        Some((name, failure(content.reading.error.as_ref()?, content.bytes.unwrap_or_default())))
    });
    (key.reading.error.is_some() || value.reading.error.is_some()).then(|| failures.collect())
}

fn failure(reason: &ValidationError, bytes: &[u8]) -> Value {
    json!({ "reason": reason.to_string(), "bytes": BASE64.encode(bytes) })
}

fn add_format(object: &mut Value, name: &str, content: Content<'_>) {
    let Some(bytes) = content.bytes else { return };
    object[format!("{name}_format")] = content.reading.format.name().into();
    if let Some(decoded) = content.decoded() {
        object[format!("{name}_decoded")] = decoded.into();
    }
    if let Some(message) = content.reading.message.as_ref().filter(|message| !message.unknown_fields.is_empty()) {
        object[format!("{name}_unknown_fields")] = json!(message.unknown_fields);
    }
    if !content.reading.format.is_text() && content.reading.error.is_none() {
        object[format!("{name}_base64")] = BASE64.encode(bytes).into();
    }
}

fn header_entry(header: &Header, content: Content<'_>) -> Value {
    let mut entry = json!({ "name": header.name(), "value": content.part().value() });
    if str::from_utf8(&header.name).is_err() {
        entry["name_base64"] = BASE64.encode(&header.name).into();
    }
    if let Some(id) = content.reading.schema {
        entry["value_schema"] = id.into();
    }
    if let Some(reason) = &content.reading.error {
        entry["unreadable"] = json!({ "value": failure(reason, content.bytes.unwrap_or_default()) });
    }
    add_format(&mut entry, "value", content);
    entry
}

/// The bytes of the `key` or `value` of a record's JSON, for a topic without a type. `None` if the field itself is
/// to be written: because it has a schema, or because it was edited and no longer shows those bytes.
#[doc(hidden)]
pub fn original_bytes(record: &Value, name: &str) -> Option<Vec<u8>> {
    let (shown, lost) = (&record[name], &record["unreadable"][name]["bytes"]);
    // A topic of bytes would take text for base64.
    if [Format::Text, Format::UuidText].iter().any(|text| record[format!("{name}_format")] == text.name()) {
        return shown.as_str().map(Vec::from);
    }
    let bytes = BASE64.decode(record.get(format!("{name}_base64")).unwrap_or(lost).as_str()?).ok()?;
    let is_unedited = match shown {
        Value::Null => lost.is_string() && record.get(format!("{name}_format")).is_some(),
        Value::String(_) => [Payload::Unknown, Payload::Bytes]
            .into_iter()
            .any(|payload| plain::read(payload, &bytes).is_ok_and(|value| value == *shown)),
        _ => record[format!("{name}_format")] == Format::PartialAggregate.name(),
    };
    is_unedited.then_some(bytes)
}

/// The headers of a record's JSON in their order and with their exact names, unless `headers` was edited.
#[doc(hidden)]
pub fn original_headers(record: &Value) -> Option<Vec<Header>> {
    let bytes = |base64: &Value, text: &Value| match base64.as_str() {
        Some(base64) => BASE64.decode(base64).ok(),
        None => text.as_str().map(Vec::from),
    };
    let list = record["header_list"].as_array()?.iter().map(|entry| {
        let base64 = entry.get("value_base64").unwrap_or(&entry["unreadable"]["value"]["bytes"]);
        Some(Header { name: bytes(&entry["name_base64"], &entry["name"])?, value: bytes(base64, &entry["value"]) })
    });
    list.collect::<Option<Vec<_>>>().filter(|list| headers(list) == record["headers"])
}

fn headers(headers: &[Header]) -> Value {
    let mut members = Map::new();
    for header in headers {
        let value = header_value(header.value.as_deref());
        let name = header.name();
        match members.get_mut(&*name) {
            None => drop(members.insert(name.into_owned(), value)),
            Some(Value::Array(values)) => values.push(value),
            Some(first) => *first = json!([first.take(), value]),
        }
    }
    members.into()
}

fn header_value(bytes: Option<&[u8]>) -> Value {
    match bytes.map(|bytes| (bytes, std::str::from_utf8(bytes))) {
        None => Value::Null,
        Some((_, Ok(text))) => text.into(),
        Some((bytes, Err(_))) => json!({ "base64": BASE64.encode(bytes) }),
    }
}

/// Parses the `headers` field of a [`document`].
///
/// # Errors
///
/// If a header has an unsupported value. The error names the header.
pub fn read_headers(headers: &Value) -> Result<Vec<Header>, ValidationError> {
    let members = match headers {
        Value::Null => return Ok(Vec::new()),
        Value::Object(members) => members,
        other => return Err(ValidationError::new(format!("expected an object, found {}", describe_value(other)))),
    };
    let mut found = Vec::new();
    for (name, value) in members {
        let values = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
        for value in values {
            let value = read_header_value(value).map_err(|mismatch| mismatch.in_field(name))?;
            found.push(Header { name: name.clone().into_bytes(), value });
        }
    }
    Ok(found)
}

fn read_header_value(value: &Value) -> Result<Option<Vec<u8>>, ValidationError> {
    let bytes = || BASE64.decode(value.get("base64")?.as_str()?).ok();
    match value {
        Value::Null => Ok(None),
        Value::String(text) => Ok(Some(text.as_bytes().to_vec())),
        other => bytes()
            .map(Some)
            .ok_or_else(|| ValidationError::new(format!("expected a string, found {}", describe_value(other)))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_that_is_also_base64_keeps_its_bytes() {
        assert_eq!(original_bytes(&json!({ "key": "AAPL", "key_format": "text" }), "key"), Some(b"AAPL".to_vec()));
    }

    #[test]
    fn repeated_null_and_binary_headers_round_trip() {
        let header = |name: &str, value: Option<&[u8]>| Header { name: name.into(), value: value.map(<[u8]>::to_vec) };
        let given = [header("a", Some(b"1")), header("a", None), header("b", Some(&[0xff]))];
        let object = headers(&given);
        assert_eq!(object, json!({ "a": ["1", null], "b": { "base64": "/w==" } }));
        assert_eq!(read_headers(&object), Ok(given.to_vec()));
        assert_eq!(
            read_headers(&json!({ "a": 7 })).expect_err("a number is not a header value").to_string(),
            "`a`: expected a string, found the number 7"
        );
    }
}
