//! A borrowed view of a value in any format, which filters navigate without deserializing the whole record.

use std::borrow::Cow;
use std::fmt::Write as _;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use codec::dynamic::Time;
use serde_json::Value;

use crate::avro::Encoded;
use crate::json_text;

/// A value, or a literal of a filter.
#[derive(Clone, Debug)]
pub(crate) enum Datum<'a> {
    Null,
    Boolean(bool),
    Integer(i64),
    Double(f64),
    /// A JSON number with all of its digits.
    Number(Cow<'a, str>),
    /// An Avro decimal, which compares as a number and is displayed as a string.
    Decimal(String),
    Text(Cow<'a, str>),
    Bytes(&'a [u8]),
    /// A date, a time of day or a timestamp, in the units of its type.
    Time(Time, i64),
    List(Container<'a>),
    Object(Container<'a>),
}

/// A list or an object in its own format.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Container<'a> {
    /// Valid JSON text.
    Json(&'a str),
    Avro(Encoded<'a>),
    Parsed(&'a Value),
}

impl<'a> Datum<'a> {
    /// The view of valid JSON text without surrounding whitespace.
    pub(crate) fn of_json(text: &'a str) -> Self {
        match text.as_bytes().first() {
            Some(b'{') => Self::Object(Container::Json(text)),
            Some(b'[') => Self::List(Container::Json(text)),
            Some(b'"') => Self::Text(json_text::unescape(json_text::unquote(text))),
            Some(b't' | b'f') => Self::Boolean(text == "true"),
            Some(b'n') | None => Self::Null,
            Some(_) => Self::of_number(text),
        }
    }

    pub(crate) fn of_number(text: &'a str) -> Self {
        text.parse().map_or(Self::Number(text.into()), Self::Integer)
    }

    pub(crate) fn of_value(value: &'a Value) -> Self {
        match value {
            Value::Null => Self::Null,
            Value::Bool(value) => Self::Boolean(*value),
            Value::Number(number) => {
                number.as_i64().map_or_else(|| Self::Number(number.to_string().into()), Self::Integer)
            }
            Value::String(text) => Self::Text(text.into()),
            Value::Array(_) => Self::List(Container::Parsed(value)),
            Value::Object(_) => Self::Object(Container::Parsed(value)),
        }
    }

    /// The type, as a phrase that follows "is".
    pub(crate) fn kind(&self) -> &'static str {
        match self {
            Self::Null => "null",
            Self::Boolean(_) => "a boolean",
            Self::Integer(_) | Self::Double(_) | Self::Number(_) | Self::Decimal(_) => "a number",
            Self::Text(_) => "text",
            Self::Bytes(_) => "binary",
            Self::Time(..) => "a time",
            Self::List(_) => "a list",
            Self::Object(_) => "an object",
        }
    }

    /// Appends the text that a search looks at: compact JSON whose strings are not escaped. Formatting numbers and
    /// times is slow, so they are omitted unless `with_digits`.
    pub(crate) fn write_text(&self, with_digits: bool, out: &mut String) {
        let written = match self {
            Self::Null => out.write_str("null"),
            Self::Boolean(value) => write!(out, "{value}"),
            Self::Integer(_) | Self::Time(..) if !with_digits => Ok(()),
            Self::Double(number) if !with_digits && number.is_finite() => Ok(()),
            Self::Integer(number) => write!(out, "{number}"),
            Self::Double(number) => out.write_str(&double_text(*number)),
            Self::Number(text) => out.write_str(text),
            Self::Decimal(text) => write!(out, "\"{text}\""),
            Self::Text(text) => return out.extend(["\"", text, "\""]),
            Self::Bytes(bytes) => write!(out, "\"{}\"{}", BASE64.encode(bytes), String::from_utf8_lossy(bytes)),
            Self::Time(time, units) => write!(out, "\"{}\"", time.format(*units)),
            Self::List(Container::Json(text)) | Self::Object(Container::Json(text)) => {
                out.push_str(text);
                let Cow::Owned(unescaped) = json_text::unescape(text) else { return };
                out.write_str(&unescaped)
            }
            Self::List(container) | Self::Object(container) => {
                let is_object = matches!(self, Self::Object(_));
                out.push(if is_object { '{' } else { '[' });
                let mut separator = "";
                container.any(&mut |name, member| {
                    out.push_str(std::mem::replace(&mut separator, ","));
                    if is_object {
                        out.extend(["\"", name, "\":"]);
                    }
                    member.write_text(with_digits, out);
                    false
                });
                out.write_char(if is_object { '}' } else { ']' })
            }
        };
        written.expect("writing to a `String` cannot fail");
    }
}

impl<'a> Container<'a> {
    /// Whether `test` accepts a member. The items of a list have an empty name.
    pub(crate) fn any(self, test: &mut dyn FnMut(&str, Datum<'a>) -> bool) -> bool {
        match self {
            Self::Json(text) => {
                json_text::members(text).any(|(name, value)| test(&json_text::unescape(name), Datum::of_json(value)))
            }
            Self::Avro(encoded) => encoded.any(&mut |name, member| test(name, member.datum())),
            Self::Parsed(Value::Object(fields)) => {
                fields.iter().any(|(name, value)| test(name, Datum::of_value(value)))
            }
            Self::Parsed(items) => items.as_array().into_iter().flatten().any(|item| test("", Datum::of_value(item))),
        }
    }

    /// The field of an object. If its name is repeated, the last one counts, as in most parsers.
    pub(crate) fn field(self, name: &str) -> Option<Datum<'a>> {
        match self {
            Self::Json(text) => {
                let is_named = |raw: &str| raw.len() >= name.len() && json_text::unescape(raw) == name;
                let found = json_text::members(text).filter(|(raw, _)| is_named(raw)).last();
                found.map(|(_, value)| Datum::of_json(value))
            }
            Self::Avro(encoded) => encoded.field(name).map(Encoded::datum),
            Self::Parsed(object) => object.get(name).map(Datum::of_value),
        }
    }

    /// The item of a list.
    pub(crate) fn item(self, index: usize) -> Option<Datum<'a>> {
        let (mut position, mut found) = (0, None);
        self.any(&mut |_, item| {
            found = (position == index).then_some(item);
            position += 1;
            found.is_some()
        });
        found
    }
}

/// A double as a record's JSON shows it.
pub(crate) fn double_text(number: f64) -> String {
    match number {
        f64::INFINITY => "Infinity".to_owned(),
        f64::NEG_INFINITY => "-Infinity".to_owned(),
        _ => serde_json::Number::from_f64(number).map_or_else(|| "NaN".to_owned(), |number| number.to_string()),
    }
}
