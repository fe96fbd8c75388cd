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

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde_json::{Map, Value, json};

use crate::decode::Part;
use crate::headers::Header;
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
            Part::Unreadable { reason, bytes } => {
                let details = json!({ "reason": reason.to_string(), "bytes": BASE64.encode(bytes) });
                unreadable.insert(name.to_owned(), details);
            }
            Part::Null | Part::Value { .. } => {}
        }
    }
    if !unreadable.is_empty() {
        document["unreadable"] = unreadable.into();
    }
    document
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
