//! Recognizes the formats that have no schema: JSON, text, integers and UUIDs.
//!
//! Kafka stores no types, so detection is a guess. Where bytes fit several formats, text comes before numbers: four
//! letters are more often a word than an integer.

use codec::Uuid;

use crate::deserializer::Format;
use crate::json_text;
use crate::validation::ValidationError;

/// The length of a UUID as text.
const UUID_CHARACTERS: usize = 36;

/// The most likely format of bytes. Text that starts as a JSON object but is malformed also has an error.
pub(crate) fn format(bytes: &[u8]) -> (Format, Option<ValidationError>) {
    let is_word = matches!(bytes.len(), 4 | 8);
    let format = match (bytes, printable(bytes)) {
        ([0, _], _) => Format::Integer(2),
        (_, Some(text)) => return text_format(text),
        ([..0x80, ..] | [0xff, 0xff, ..], None) if is_word => Format::Integer(bytes.len()),
        _ if is_uuid(bytes) => Format::Uuid,
        _ => Format::Binary,
    };
    (format, None)
}

/// The format of text. Only objects and arrays count as JSON, because `1` and `null` are ordinary text too.
pub(crate) fn text_format(text: &str) -> (Format, Option<ValidationError>) {
    let start = text.trim_ascii_start();
    if !start.starts_with(['{', '[']) {
        return (if is_uuid_text(text) { Format::UuidText } else { Format::Text }, None);
    }
    match json_text::validate(text) {
        Ok(()) => (Format::Json, None),
        Err(error) => {
            let object = start.trim_start_matches('[').trim_ascii_start().strip_prefix('{');
            (Format::Text, object.is_some_and(|fields| fields.trim_ascii_start().starts_with('"')).then_some(error))
        }
    }
}

/// The value of a signed big-endian integer of 1, 2, 4 or 8 bytes.
pub(crate) fn integer(bytes: &[u8]) -> Option<i64> {
    let (first, rest) = bytes.split_first().filter(|_| matches!(bytes.len(), 1 | 2 | 4 | 8))?;
    Some(rest.iter().fold(first.cast_signed().into(), |number: i64, byte| number << 8 | i64::from(*byte)))
}

/// Formats 16 bytes as a UUID.
pub(crate) fn uuid(bytes: &[u8]) -> Option<String> {
    Some(Uuid::from_bytes(bytes.try_into().ok()?).to_string())
}

pub(crate) fn is_uuid_text(text: &str) -> bool {
    text.len() == UUID_CHARACTERS && text.parse::<Uuid>().is_ok()
}

/// Whether 16 bytes have a version and the variant of RFC 9562.
pub(crate) fn is_uuid(bytes: &[u8]) -> bool {
    bytes.len() == 16 && (1..=8).contains(&(bytes[6] >> 4)) && bytes[8] >> 6 == 0b10
}

/// The bytes as a string, if they are UTF-8 and start with few control characters. Log lines and FIX messages do contain some.
fn printable(bytes: &[u8]) -> Option<&str> {
    let start = &bytes[..bytes.len().min(32)];
    let controls = start.iter().filter(|byte| byte.is_ascii_control() && !byte.is_ascii_whitespace()).count();
    str::from_utf8(bytes).ok().filter(|text| !text.starts_with('\0') && (controls == 0 || 2 * controls < start.len()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_get_their_most_likely_format() {
        let id = "123e4567-e89b-42d3-a456-426614174000";
        let cases: [(&[u8], &str); 15] = [
            (b"", "text"),
            (b"null", "text"),
            (b"[INFO] \x1b[1mstarted", "text"),
            (b" [1, {}] ", "json"),
            (id.as_bytes(), "uuid_text"),
            (&id.parse::<Uuid>().unwrap().to_bytes(), "uuid"),
            (&7_i16.to_be_bytes(), "int16"),
            (&42_i32.to_be_bytes(), "int32"),
            (&(-1_i32).to_be_bytes(), "int32"),
            (&2_000_000_000_i32.to_be_bytes(), "int32"),
            (&i64::MAX.to_be_bytes(), "int64"),
            (&1_772_357_400_000_i64.to_be_bytes(), "int64"),
            (b"\xde\xad\xbe\xef", "binary"),
            (b"caf\xe9!", "binary"),
            (b"\x01\x02\x03", "binary"),
        ];
        for (bytes, name) in cases {
            assert!(matches!(format(bytes), (found, None) if found.name() == name), "{bytes:?}");
        }
        assert!(matches!(format(br#"{"id": 1, "amo"#), (Format::Text, Some(_))));
        assert_eq!([integer(&[0xff, 0xfe]), integer(&[1, 0]), integer(&[0; 3])], [Some(-2), Some(256), None]);
    }
}
