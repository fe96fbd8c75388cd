//! Keys and values without a schema: strings, numbers and bytes.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use codec::dynamic::whole_number;
use serde_json::Value;

use crate::validation::{ValidationError, describe_value};

/// The type of a key or value, as the manifest declares it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Payload {
    /// No type. Services ignore any bytes, but this crate shows them.
    Nothing,
    /// Raw bytes; base64 in JSON.
    Bytes,
    /// UTF-8 text.
    String,
    /// 32 bits, big endian.
    Int,
    /// 64 bits, big endian.
    Long,
    /// A value with a schema, in the Schema Registry wire format.
    Schema,
    /// Undeclared. The wire format is detected; otherwise valid UTF-8 is a string, and anything else is bytes.
    Unknown,
}

/// Deserializes a key or value that has no schema.
pub(crate) fn read(payload: Payload, bytes: &[u8]) -> Result<Value, ValidationError> {
    let sized =
        |name: &str, size: usize| ValidationError::new(format!("{name} takes {size} bytes, found {}", bytes.len()));
    Ok(match payload {
        Payload::Bytes => BASE64.encode(bytes).into(),
        Payload::String => text(bytes)?.into(),
        Payload::Int => i32::from_be_bytes(bytes.try_into().map_err(|_| sized("an int", 4))?).into(),
        Payload::Long => i64::from_be_bytes(bytes.try_into().map_err(|_| sized("a long", 8))?).into(),
        Payload::Schema => return Err(not_framed()),
        Payload::Nothing | Payload::Unknown => match std::str::from_utf8(bytes) {
            Ok(text) => text.into(),
            Err(_) => BASE64.encode(bytes).into(),
        },
    })
}

pub(crate) fn text(bytes: &[u8]) -> Result<&str, ValidationError> {
    str::from_utf8(bytes)
        .map_err(|error| ValidationError::new(format!("the string is not valid UTF-8 at byte {}", error.valid_up_to())))
}

pub(crate) fn not_framed() -> ValidationError {
    ValidationError::new("the data does not begin with the magic byte 0 and a schema id")
}

/// Serializes a key or value that has no schema.
pub(crate) fn write(payload: Payload, value: &Value) -> Result<Vec<u8>, ValidationError> {
    let mismatch = |what: &str| ValidationError::new(format!("expected {what}, found {}", describe_value(value)));
    match payload {
        Payload::Bytes => {
            let bytes = value.as_str().and_then(|text| BASE64.decode(text).ok());
            bytes.ok_or_else(|| mismatch("bytes in base64"))
        }
        Payload::Int => {
            let int = whole_number(value).and_then(|number| i32::try_from(number).ok());
            Ok(int.ok_or_else(|| mismatch("a 32-bit integer"))?.to_be_bytes().to_vec())
        }
        Payload::Long => Ok(whole_number(value).ok_or_else(|| mismatch("a 64-bit integer"))?.to_be_bytes().to_vec()),
        Payload::String => Ok(value.as_str().ok_or_else(|| mismatch("a string"))?.as_bytes().to_vec()),
        Payload::Nothing => Err(mismatch("null")),
        Payload::Schema | Payload::Unknown => Ok(match value {
            Value::String(text) => text.as_bytes().to_vec(),
            other => other.to_string().into_bytes(),
        }),
    }
}
