//! The parts of a record as a filter sees them, from its bytes or from its JSON.

use std::borrow::Cow;

use codec::dynamic::Time;
use serde_json::Value;

use super::Literal;
use super::compare::{has_bytes, has_digit};
use crate::datum::Datum;
use crate::decode::Content;
use crate::timestamp;

/// The record under test.
pub(super) struct Subject<'a> {
    pub(super) key: Element<'a>,
    pub(super) value: Element<'a>,
    pub(super) headers: Vec<(Cow<'a, str>, Element<'a>)>,
    pub(super) partition: Datum<'a>,
    pub(super) offset: Datum<'a>,
    pub(super) timestamp: Datum<'a>,
    pub(super) unreadable: Datum<'a>,
}

/// A key, a value, or the value of a header.
#[derive(Clone)]
pub(super) struct Element<'a> {
    pub(super) datum: Datum<'a>,
    /// The bytes and their format, unless only the JSON of the record is known.
    pub(super) content: Option<Content<'a>>,
}

impl<'a> Subject<'a> {
    pub(super) fn of_document(record: &'a Value) -> Self {
        let element = |value| Element::plain(Datum::of_value(value));
        let headers = record["headers"].as_object().into_iter().flatten().flat_map(|(name, value)| {
            let values = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
            values.iter().map(move |value| (name.into(), element(value)))
        });
        Self {
            key: element(&record["key"]),
            value: element(&record["value"]),
            headers: headers.collect(),
            partition: Datum::of_value(&record["partition"]),
            offset: Datum::of_value(&record["offset"]),
            timestamp: time(record["timestamp"].as_str().and_then(timestamp::parse)),
            unreadable: Datum::of_value(&record["unreadable"]),
        }
    }

    /// Whether the key, the value or a header contains bytes, or lower-case text in any case.
    pub(super) fn has(&self, wanted: &Literal, buffer: &mut String) -> bool {
        let mut elements = [&self.key, &self.value].into_iter().chain(self.headers.iter().map(|(_, value)| value));
        let text = match wanted {
            Literal::Text(text) => text,
            Literal::Bytes(bytes) => return elements.any(|element| has_bytes(element.bytes(), bytes)),
            _ => return false,
        };
        buffer.clear();
        let with_digits = has_digit(text);
        elements.for_each(|element| element.write_text(with_digits, buffer));
        self.headers.iter().for_each(|(name, _)| buffer.extend([name, "\n"]));
        if text.is_ascii() {
            buffer.make_ascii_lowercase();
        } else {
            *buffer = lower_case(buffer);
        }
        buffer.contains(text.as_str())
    }
}

impl<'a> Element<'a> {
    pub(super) fn of(content: Content<'a>) -> Self {
        Self { datum: content.datum(), content: Some(content) }
    }

    pub(super) fn plain(datum: Datum<'a>) -> Self {
        Self { datum, content: None }
    }

    /// Whether there are bytes that cannot be deserialized. A forbidden null hides nothing.
    pub(super) fn is_undecodable(&self) -> bool {
        self.content.is_some_and(|content| content.bytes.is_some() && content.reading.error.is_some())
    }

    /// Whether a search for this can miss it: unreadable bytes hide anything, and unknown Protobuf fields numbers.
    pub(super) fn may_hide(&self, wanted: &Literal) -> bool {
        self.is_undecodable()
            || (!self.unknown_bytes().is_empty() && matches!(wanted, Literal::Text(text) if has_digit(text)))
    }

    fn unknown_bytes(&self) -> &'a [u8] {
        self.content.map_or_default(Content::unknown_bytes)
    }

    pub(super) fn bytes(&self) -> &'a [u8] {
        self.content.and_then(|content| content.bytes).unwrap_or_default()
    }

    /// Appends the text that a search looks at, and a separator.
    pub(super) fn write_text(&self, with_digits: bool, out: &mut String) {
        match &self.datum {
            Datum::Text(text) => out.push_str(text),
            Datum::Null | Datum::Bytes(_) => out.push_str(&String::from_utf8_lossy(self.bytes())),
            datum => datum.write_text(with_digits, out),
        }
        out.push_str(&String::from_utf8_lossy(self.unknown_bytes()));
        out.push('\0');
    }
}

pub(super) fn time(millis: Option<i64>) -> Datum<'static> {
    millis.map_or(Datum::Null, |millis| Datum::Time(Time::TimestampMillis, millis))
}

/// Converts each character on its own, so that the result does not depend on its position in a word.
pub(super) fn lower_case(text: &str) -> String {
    text.chars().flat_map(char::to_lowercase).collect()
}
