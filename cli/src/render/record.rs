//! Renders a record as one line: position, timestamp, key, value and headers.

use operate::context::Decoded;
pub(crate) use operate::text::harmless;
use records::Record;
use records::decode::Part;
use records::headers::Header;
use records::timestamp;
use serde_json::Value;

/// How many bytes of an undecodable key or value are shown.
const SHOWN_BYTES: usize = 16;

/// The line, with a final line feed.
pub(crate) fn line(record: &Record, decoded: &Decoded, color: bool) -> String {
    let (dim, red, plain) = if color { ("\x1b[2m", "\x1b[31m", "\x1b[0m") } else { ("", "", "") };
    let time = record.timestamp.map_or_else(|| "-".to_owned(), timestamp::text);
    let part = |part: &Part, absent: &str| match part {
        Part::Null => format!("{dim}{absent}{plain}"),
        Part::Value { value, .. } => text(value),
        Part::Unreadable { reason, bytes } if bytes.is_empty() => {
            format!("{red}unreadable: {}{plain}", harmless(&reason.to_string()))
        }
        Part::Unreadable { reason, bytes } => {
            format!("{red}unreadable: {}{plain} {}", harmless(&reason.to_string()), hexadecimal(bytes))
        }
    };
    let (key, value) = (part(&decoded.key, "-"), part(&decoded.value, "(tombstone)"));
    let value_type = decoded.value_type.as_deref().map(|name| harmless(name) + " ").unwrap_or_default();
    let mut line = format!("{dim}{}  {time}{plain}  {key}  {value_type}{value}", record.place);
    for header in &record.headers {
        line += &format!("  {dim}{}={}{plain}", harmless(&header.name()), header_text(header));
    }
    line + "\n"
}

/// A string without quotes, unless it is empty or has control characters; any other value as JSON.
pub(crate) fn text(value: &Value) -> String {
    match value {
        Value::String(text) if !text.is_empty() && !text.contains(char::is_control) => text.clone(),
        other => other.to_string(),
    }
}

fn header_text(header: &Header) -> String {
    let Some(bytes) = &header.value else { return "null".to_owned() };
    std::str::from_utf8(bytes).map_or_else(|_| hexadecimal(bytes), |value| text(&value.into()))
}

fn hexadecimal(bytes: &[u8]) -> String {
    let shown: String = bytes.iter().take(SHOWN_BYTES).map(|byte| format!("{byte:02x}")).collect();
    let more = if bytes.len() > SHOWN_BYTES { "..." } else { "" };
    format!("({} bytes: {shown}{more})", bytes.len())
}
