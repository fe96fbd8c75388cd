//! Renders a record as one line: position, timestamp, key, value and headers.

use operate::internal::content::{Content, hex, visible};
use operate::internal::context::VALUE_TYPE;
pub(crate) use operate::text::harmless;
use records::Place;
use serde_json::Value;

/// Whether keys and values are preceded by their format.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Formats {
    /// The manifest declares them, so they are the same in all records.
    Implied,
    Labelled,
}

/// The line for the JSON of a record, with a final line feed.
pub(crate) fn line(place: &Place, record: &Value, formats: Formats, color: bool) -> String {
    let (dim, red, plain) = if color { ("\x1b[2m", "\x1b[31m", "\x1b[0m") } else { ("", "", "") };
    let part = |content: Content<'_>, absent: &str| match (content.failure(), inline(content, formats)) {
        (None, Some(text)) => text,
        (None, None) => format!("{dim}{absent}{plain}"),
        (Some(failure), text) => {
            let reason = harmless(failure["reason"].as_str().unwrap_or_default());
            let shown = match text {
                Some(text) if content.text().is_some() => format!(" {text}"),
                Some(_) => format!(" ({} bytes: {})", content.size(), &hex(&content.bytes(usize::MAX))[2..]),
                None => String::new(),
            };
            format!("{red}unreadable: {reason}{plain}{shown}")
        }
    };
    let (key, value) = (part(Content::key(record), "-"), part(Content::value(record), "(tombstone)"));
    let value_type = record[VALUE_TYPE].as_str().map_or_default(|name| harmless(name) + " ");
    let time = record["timestamp"].as_str().unwrap_or("-");
    let transaction = match record["transaction"].as_str() {
        Some("behind_open") => " (behind an open transaction)".to_owned(),
        Some("undecided") => " (outcome not known yet)".to_owned(),
        Some(state) => format!(" ({state})"),
        None => String::new(),
    };
    let mut line = format!("{dim}{place}{transaction}  {time}{plain}  {key}  {value_type}{value}");
    for (name, content) in Content::headers(record) {
        line += &format!("  {dim}{name}={}{plain}", header(content));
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

fn header(content: Content<'_>) -> String {
    let flag = if content.failure().is_some() { "(unreadable) " } else { "" };
    inline(content, Formats::Labelled).map_or_else(|| "null".to_owned(), |text| format!("{flag}{text}"))
}

/// The content with its label; `None` for null. Text needs no label, and binary data is recognizable by its `0x`.
pub(crate) fn inline(content: Content<'_>, formats: Formats) -> Option<String> {
    let note = content.unknown_fields().map_or_default(|note| format!(" ({note})"));
    if formats == Formats::Implied
        && let Some(json) = json_in_bytes(content)
    {
        return Some(visible(&json));
    }
    let text = content.line(usize::MAX)? + &note;
    Some(match content.format()? {
        "text" | "uuid_text" | "binary" => text,
        _ if formats == Formats::Implied => text,
        format => format!("({format}) {text}"),
    })
}

/// The text of declared `bytes` that are a JSON object or array, as connectors write them.
fn json_in_bytes(content: Content<'_>) -> Option<String> {
    let is_candidate = content.format()? == "binary" && matches!(content.bytes(1)[..], [b'{' | b'[']);
    let text = String::from_utf8(is_candidate.then(|| content.bytes(usize::MAX))?).ok()?;
    serde_json::from_str::<serde::de::IgnoredAny>(&text).is_ok().then_some(text)
}
