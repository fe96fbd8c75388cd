//! Tests the key of a record against the key that the user typed.
//!
//! Text can stand for several keys: `0xff` is one byte, or four characters. If it is the notation in which a page shows
//! or links one of them, it selects only that one, and the search says how to find the others that it has passed.

use monitoring::content::{hex, is_padded_base64, key_needs_quotes, quoted, visible};
use monitoring::messages::is_key;
use records::decode::Part;
use records::internal::{Match, Tally, literal_bytes};
use records::{Payload, Record};
use serde_json::Value;

use crate::failure::Failure;
use crate::operations::monitor::decoding::RecordDecoder;

/// A key as the user typed it.
pub(super) struct Key {
    text: String,
    /// The bytes that it stands for if it is a quoted string, a UUID or `0x…`.
    literal: Option<Vec<u8>>,
    /// Whether a page writes those bytes in this way.
    is_notation: bool,
    integer: Option<i64>,
}

impl Key {
    pub(super) fn new(text: &str) -> Self {
        let literal = literal_bytes(text);
        let is_notation = literal.as_deref().is_some_and(|bytes| {
            hex(bytes) == text || str::from_utf8(bytes).is_ok_and(|key| key_needs_quotes(key) && quoted(key) == text)
        });
        Self { text: text.to_owned(), literal, is_notation, integer: text.parse().ok() }
    }

    pub(super) fn test(
        &self,
        record: &Record,
        decoder: &mut RecordDecoder<'_>,
        tally: &mut Tally,
    ) -> Result<Match, Failure> {
        let Some(bytes) = record.key.as_deref() else { return Ok(Match::No) };
        let is_verbatim = bytes == self.text.as_bytes();
        if self.literal.as_deref() == Some(bytes) || (is_verbatim && !self.is_notation) {
            return Ok(Match::Yes);
        }
        let is_typed = decoder.knows_key_type(record);
        let (value, has_schema) = match decoder.key(record)? {
            Part::Value { schema: None, .. } | Part::Unreadable { .. } if !is_typed && self.is_integer(bytes) => {
                return Ok(Match::Yes);
            }
            Part::Value { value, schema } => (value, schema.is_some()),
            Part::Unreadable { .. } => return Ok(Match::Undecodable),
            Part::Null => return Ok(Match::No),
        };
        let is_quoted = self.text.starts_with('"');
        if has_schema && self.is_shown_as(&value) {
            return Ok(Match::Yes);
        } else if !is_verbatim && !is_key(&value, &self.text) {
            return Ok(Match::No);
        }
        let is_meant = match (self.is_notation, &value) {
            // Keys of a declared string type are never shown as bytes.
            (true, _) => !is_quoted && (has_schema || decoder.types(record).key == Payload::String),
            // The string is the base64 of the key.
            (false, Value::String(_)) => has_schema || is_typed || is_padded_base64(&self.text),
            (false, _) => true,
        };
        if !is_meant {
            let term = if self.is_notation { quoted(&self.text) } else { hex(bytes) };
            tally.remark =
                Some(format!("Another key is written the same way. To find its records, search for {term}."));
        }
        Ok(if is_meant { Match::Yes } else { Match::No })
    }

    /// Whether this is a quoted string with that value, or its JSON with escaped invisible characters.
    fn is_shown_as(&self, value: &Value) -> bool {
        match value {
            Value::String(text) => self.text.starts_with('"') && self.literal.as_deref() == Some(text.as_bytes()),
            _ => self.text.contains("\\u{") && visible(&value.to_string()) == self.text,
        }
    }

    /// Whether `bytes` are this number, as Kafka's serializers of shorts, integers and longs encode it.
    fn is_integer(&self, bytes: &[u8]) -> bool {
        self.integer.is_some_and(|number| {
            bytes == number.to_be_bytes()
                || i32::try_from(number).is_ok_and(|number| bytes == number.to_be_bytes())
                || u8::try_from(number).is_ok_and(|number| bytes == [0, number])
        })
    }
}
