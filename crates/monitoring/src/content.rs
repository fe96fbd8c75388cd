//! Reads the key, the value and the headers from a record's JSON, and writes them as text for people.
//!
//! The console and the command line share this notation. It shows every invisible character, and filters accept it.

use std::fmt::Write as _;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde_json::Value;
use unicode_general_category::get_general_category;

/// The names and labels of the deserializers that a user can choose. The first is the default.
pub const DESERIALIZERS: [(&str, &str); 7] = [
    ("auto", "Detect"),
    ("registry", "Schema Registry"),
    ("json", "JSON"),
    ("text", "Text"),
    ("integer", "Integer"),
    ("uuid", "UUID"),
    ("binary", "Binary"),
];

/// The size above which the details of a record have the SHA-256 of a key, a value or a header. A page shows all bytes
/// of a smaller one.
pub const MAX_UNHASHED_BYTES: usize = 256;

/// How many unknown fields a note names.
const MAX_NAMED_FIELDS: usize = 5;

/// A key, a value, or the value of a header.
#[derive(Clone, Copy, Debug)]
pub struct Content<'a> {
    /// A record, or an entry of its `header_list`.
    object: &'a Value,
    field: &'static str,
}

impl<'a> Content<'a> {
    /// The key of a record.
    pub fn key(record: &'a Value) -> Self {
        Self { object: record, field: "key" }
    }

    /// The value of a record.
    pub fn value(record: &'a Value) -> Self {
        Self { object: record, field: "value" }
    }

    /// The headers of a record in order, each with its name in the notation of [`spelled`].
    pub fn headers(record: &'a Value) -> impl ExactSizeIterator<Item = (String, Self)> {
        record["header_list"].as_array().map_or(&[][..], Vec::as_slice).iter().map(|entry| {
            let name = match entry["name_base64"].as_str() {
                Some(name) => hex(&BASE64.decode(name).unwrap_or_default()),
                None => match entry["name"].as_str().unwrap_or_default() {
                    name if name.contains('=') => quoted(name),
                    name => spelled(name),
                },
            };
            (name, Self::value(entry))
        })
    }

    /// The deserialized value.
    pub fn json(self) -> &'a Value {
        &self.object[self.field]
    }

    /// The name of the format, such as `int32`; `None` for null.
    pub fn format(self) -> Option<&'a str> {
        self.attribute("format")
    }

    /// The format as a label, such as "Avro"; `None` for null.
    pub fn label(self) -> Option<&'a str> {
        Some(match self.format()? {
            "avro" => "Avro",
            "protobuf" => "Protobuf",
            "json_schema" => "JSON Schema",
            "json" => "JSON",
            "uuid" => "UUID",
            "uuid_text" => "UUID text",
            "partial_aggregate" => "partial aggregate",
            name => name,
        })
    }

    /// The entry in `unreadable`, if deserialization failed.
    pub fn failure(self) -> Option<&'a Value> {
        self.object["unreadable"].get(self.field)
    }

    /// An integer or a binary UUID as text.
    pub fn decoded(self) -> Option<&'a str> {
        self.attribute("decoded")
    }

    /// The bytes as a string, if the format is text.
    pub fn text(self) -> Option<&'a str> {
        self.json().as_str().filter(|_| self.base64().is_none())
    }

    /// The number of bytes.
    pub fn size(self) -> usize {
        match self.base64() {
            Some(base64) => base64.trim_end_matches('=').len() * 3 / 4,
            None => self.text().map_or(0, str::len),
        }
    }

    /// The first `limit` bytes.
    pub fn bytes(self, limit: usize) -> Vec<u8> {
        let limit = limit.min(self.size());
        let Some(base64) = self.base64() else { return self.text().unwrap_or_default().as_bytes()[..limit].to_vec() };
        let mut bytes = BASE64.decode(base64.get(..limit.div_ceil(3) * 4).unwrap_or(base64)).unwrap_or_default();
        bytes.truncate(limit);
        bytes
    }

    /// The content on one line; `None` for null. It ends with `…` if it has more than `limit` bytes.
    pub fn line(self, limit: usize) -> Option<String> {
        let format = self.format()?;
        let (line, is_cut) = match (self.decoded(), self.json()) {
            (Some(decoded), _) => (decoded.to_owned(), false),
            _ if format == "binary" => (hex(&self.bytes(limit / 2)), self.size() > limit / 2),
            (_, Value::String(text)) => {
                let start = &text[..text.floor_char_boundary(limit)];
                let line = match (self.field, format) {
                    ("key", _) if is_padded_base64(start) || visible(start) != start => quoted(start),
                    (_, "json") => visible(start),
                    _ => spelled(start),
                };
                (line, start.len() < text.len())
            }
            (_, value) => match bounded_json(value, limit) {
                Ok(text) => (visible(&text), false),
                Err(start) => (visible(&start), true),
            },
        };
        Some(if is_cut { line + "…" } else { line })
    }

    /// A note that names the Protobuf fields which the schema lacks, if there are any.
    pub fn unknown_fields(self) -> Option<String> {
        let fields = self.object.get(format!("{}_unknown_fields", self.field))?.as_array()?;
        let named: Vec<_> = fields.iter().filter_map(Value::as_str).take(MAX_NAMED_FIELDS).collect();
        let (plural, rest) =
            (if fields.len() == 1 { "" } else { "s" }, if fields.len() > named.len() { ", …" } else { "" });
        Some(format!("unknown field{plural} {}{rest}", named.join(", ")))
    }

    /// The string with which a search selects this key and no other; `None` for null.
    pub fn search_term(self) -> Option<String> {
        let has_schema = self.object.get(format!("{}_schema", self.field)).is_some();
        self.format()?;
        Some(match self.json() {
            value if value.is_null() || self.unknown_fields().is_some() => hex(&self.bytes(usize::MAX)),
            Value::String(_) if !has_schema && self.text().is_none() => hex(&self.bytes(usize::MAX)),
            Value::String(text) if key_needs_quotes(text) => quoted(text),
            Value::String(text) => text.clone(),
            value => value.to_string(),
        })
    }

    fn base64(self) -> Option<&'a str> {
        self.attribute("base64").or_else(|| self.failure()?["bytes"].as_str().filter(|_| self.json().is_null()))
    }

    fn attribute(self, name: &str) -> Option<&'a str> {
        self.object.get(format!("{}_{name}", self.field))?.as_str()
    }
}

/// Serializes a value as compact JSON. If that exceeds `limit` bytes, returns its start as the error.
pub fn bounded_json(value: &Value, limit: usize) -> Result<String, String> {
    if limit == usize::MAX {
        return Ok(value.to_string());
    }
    let mut buffer = vec![0; limit];
    let mut rest = buffer.as_mut_slice();
    let is_complete = serde_json::to_writer(&mut rest, value).is_ok();
    let length = limit - rest.len();
    let text = buffer[..length].utf8_chunks().next().map_or_default(|chunk| chunk.valid().to_owned());
    if is_complete { Ok(text) } else { Err(text) }
}

/// Bytes as `0xdeadbeef`.
pub fn hex(bytes: &[u8]) -> String {
    let digits = bytes.iter().flat_map(|byte| [byte >> 4, byte & 0xf]);
    "0x".chars().chain(digits.filter_map(|digit| char::from_digit(digit.into(), 16))).collect()
}

/// Text as it is, or [`quoted`] if it could be mistaken for other text, for null or for bytes.
pub fn spelled(text: &str) -> String {
    let is_ambiguous = matches!(text, "" | "null" | "-")
        || ["\"", "(", " ", "0x", "unreadable:"].iter().any(|start| text.starts_with(start))
        || text.ends_with([' ', '…'])
        || text.contains("  ")
        || text.contains(|character| character == '\\' || is_invisible(character));
    if is_ambiguous { quoted(text) } else { text.to_owned() }
}

/// Whether a search needs quotes to select only this text, and not a number, a UUID or bytes that are written alike.
pub fn key_needs_quotes(text: &str) -> bool {
    let is_uuid = text.split('-').map(str::len).eq([8, 4, 4, 4, 12]);
    spelled(text) != text || text.parse::<i64>().is_ok() || is_uuid || is_padded_base64(text)
}

/// Whether text ends like the base64 with which the JSON of a record shows a binary key.
pub fn is_padded_base64(text: &str) -> bool {
    text.ends_with('=') && BASE64.decode(text).is_ok()
}

/// Text in quotes, with escape sequences for quotes, backslashes and invisible characters.
pub fn quoted(text: &str) -> String {
    visible(&format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\"")))
}

/// Replaces invisible characters, and spaces at both ends, with sequences such as `\n` and `\u{200b}`. Valid JSON
/// never has such a sequence in the place of such a character, so different JSON stays different.
pub fn visible(text: &str) -> String {
    let inner = text.len() - text.trim_start_matches(' ').len()..text.trim_end_matches(' ').len();
    let mut shown = String::with_capacity(text.len());
    for (index, character) in text.char_indices() {
        let written = match character {
            '\n' | '\r' | '\t' => write!(shown, "{}", character.escape_default()),
            _ if is_invisible(character) || !inner.contains(&index) => write!(shown, "{}", character.escape_unicode()),
            _ => shown.write_char(character),
        };
        written.expect("writing to a `String` cannot fail");
    }
    shown
}

/// Whether a character has no shape, changes the text around it, or combines to what another character looks like.
fn is_invisible(character: char) -> bool {
    if character.is_ascii() {
        return character.is_ascii_control();
    }
    let is_combining = matches!(character, '\u{300}'..='\u{36f}' | '\u{1100}'..='\u{11ff}' | '\u{3099}' | '\u{309a}');
    let is_blank = matches!(character, '\u{17b4}' | '\u{17b5}' | '\u{2800}' | '\u{3164}' | '\u{ffa0}');
    let is_selector =
        matches!(character, '\u{180b}'..='\u{180f}' | '\u{fe00}'..='\u{fe0f}' | '\u{e0100}'..='\u{e01ef}');
    // The categories `C` and `Z` are the control, format, private and unassigned characters, and the separators.
    let is_unprintable = get_general_category(character).abbreviation().starts_with(['C', 'Z']);
    is_combining || is_blank || is_selector || is_unprintable
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_quoted_only_if_it_could_be_mistaken() {
        for plain in ["green tea", "café", "हिन्दी", "{\"a\"", "42"] {
            assert_eq!(spelled(plain), plain);
        }
        let texts = ["", "null", "a ", "a\n", "a\\n", "a\u{a0}", "\u{202e}a", "e\u{301}", "\u{0}"];
        let shown = r#""" "null" "a " "a\n" "a\\n" "a\u{a0}" "\u{202e}a" "e\u{301}" "\u{0}""#;
        assert_eq!(texts.map(spelled).join(" "), shown);
        assert_eq!(visible(" {\n\"a\": 1} "), r#"\u{20}{\n"a": 1}\u{20}"#);
    }
}
