//! Decodes Avro's binary encoding as JSON.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde_json::Value;

use super::{JsonCodec, Logical, Node, NodeId, Primitive};
use crate::{Cursor, Decimal, Decode as _, DecodeError, Duration, Uuid};

/// A representation of JSON: a [`Value`], or a [`String`] of JSON text. The text keeps fields in schema order even
/// without `serde_json`'s feature `preserve_order`.
pub trait JsonOutput: Sized {
    /// A value that is neither an array nor an object.
    fn scalar(value: Value) -> Self;
    /// An array of these items.
    fn array(items: Vec<Self>) -> Self;
    /// An object of these fields.
    fn object(fields: impl IntoIterator<Item = (impl Into<String>, Self)>) -> Self;
}

/// Why bytes do not match their schema.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MalformedData {
    /// The enclosing record fields, such as `items.price`; empty at the top level.
    pub path: String,
    /// The problem and its byte offset.
    pub reason: String,
}

impl JsonCodec {
    /// Decodes one value. Bytes after it are an error.
    pub fn decode<J: JsonOutput>(&self, bytes: &[u8]) -> Result<J, MalformedData> {
        let mut decoder = Decoder { codec: self, path: Vec::new(), reason: None };
        let mut cursor = Cursor::new(bytes);
        let json = decoder.value(self.root, &mut cursor).and_then(|json| cursor.finish().map(|()| json));
        json.map_err(|error| MalformedData {
            path: decoder.path.join("."),
            reason: decoder.reason.unwrap_or_else(|| error.to_string()),
        })
    }
}

struct Decoder<'a> {
    codec: &'a JsonCodec,
    /// The fields that enclose the current value, or the malformed one after an error.
    path: Vec<&'a str>,
    /// Replaces the message of a [`DecodeError`] that needs the name of a generated type.
    reason: Option<String>,
}

impl Decoder<'_> {
    fn value<J: JsonOutput>(&mut self, id: NodeId, cursor: &mut Cursor<'_>) -> Result<J, DecodeError> {
        let JsonCodec { arena, dialect, .. } = self.codec;
        let node = arena.node(id);
        if dialect.is_lenient() && matches!(node, Node::Enum { .. } | Node::Fixed { .. }) {
            cursor.nested(|_| Ok(()))?;
        }
        Ok(match node {
            Node::Primitive { primitive: base, logical } => J::scalar(primitive(*base, logical.as_ref(), cursor)?),
            Node::Fixed { size, logical, .. } => J::scalar(fixed(*size, logical.as_ref(), cursor)?),
            Node::Enum { symbols, .. } => J::scalar(self.select("enum has no symbol", symbols, cursor)?.clone().into()),
            Node::Array(items) => J::array(cursor.array(|cursor| self.value(*items, cursor))?),
            Node::Map(values) => J::object(cursor.map(|cursor| self.value(*values, cursor))?),
            Node::Union(branches) => {
                let branch = *self.select("union has no branch", branches, cursor)?;
                arena.union_value(branches, branch, self.value(branch, cursor)?)
            }
            Node::Record { fields, .. } => cursor.nested(|cursor| {
                let mut values = Vec::with_capacity(fields.len());
                for field in fields {
                    self.path.push(&field.name);
                    values.push((&field.name, self.value(field.node, cursor)?));
                    self.path.pop();
                }
                Ok(J::object(values))
            })?,
            Node::Pending => J::scalar(Value::Null),
        })
    }

    /// Reads the index of an enum symbol or a union branch.
    fn select<'t, T>(&mut self, problem: &str, from: &'t [T], cursor: &mut Cursor<'_>) -> Result<&'t T, DecodeError> {
        let offset = cursor.offset();
        let index = cursor.long()?;
        usize::try_from(index).ok().and_then(|index| from.get(index)).ok_or_else(|| {
            self.reason = Some(format!("the {problem} {index}, at byte {offset}"));
            DecodeError::UnknownBranch { offset, name: "", index }
        })
    }
}

fn primitive(primitive: Primitive, logical: Option<&Logical>, cursor: &mut Cursor<'_>) -> Result<Value, DecodeError> {
    let integer = |number: i64| match logical {
        Some(Logical::Time(time)) if time.primitive() == primitive => time.format(number).into(),
        _ => number.into(),
    };
    Ok(match primitive {
        Primitive::Null => Value::Null,
        Primitive::Boolean => cursor.boolean()?.into(),
        Primitive::Int => integer(cursor.int()?.into()),
        Primitive::Long => integer(cursor.long()?),
        // Formatted as a float: as a double, 0.1 would be 0.10000000149011612.
        Primitive::Float => number(cursor.float()?.to_string().parse().unwrap_or(f64::NAN)),
        Primitive::Double => number(cursor.double()?),
        Primitive::Bytes => bytes(logical, cursor.byte_slice()?).into(),
        Primitive::String => cursor.string()?.into(),
    })
}

fn fixed(size: usize, logical: Option<&Logical>, cursor: &mut Cursor<'_>) -> Result<Value, DecodeError> {
    let raw = (0..size).map(|_| cursor.fixed().map(|[byte]| byte)).collect::<Result<Vec<u8>, _>>()?;
    Ok(Value::String(match (logical, <[u8; 16]>::try_from(&*raw)) {
        (Some(Logical::Uuid), Ok(uuid)) => Uuid::from_bytes(uuid).to_string(),
        (Some(Logical::Duration), _) if size == 12 => Duration::decode(&mut Cursor::new(&raw))?.to_string(),
        _ => bytes(logical, &raw),
    }))
}

/// Formats bytes as a decimal, or as base64. A decimal beyond 128 bits, or too wide for `format!`, is base64 too.
fn bytes(logical: Option<&Logical>, bytes: &[u8]) -> String {
    let (scale, unscaled) = match (logical, Decimal::<0>::from_be_bytes(bytes)) {
        (Some(Logical::Decimal { scale, .. }), Some(decimal)) if *scale < u16::MAX.into() => {
            (*scale as usize, decimal.unscaled())
        }
        _ => return BASE64.encode(bytes),
    };
    let digits = format!("{:0width$}", unscaled.unsigned_abs(), width = scale + 1);
    let (whole, fraction) = digits.split_at(digits.len() - scale);
    let (sign, point) = (if unscaled < 0 { "-" } else { "" }, if scale == 0 { "" } else { "." });
    format!("{sign}{whole}{point}{fraction}")
}

fn number(number: f64) -> Value {
    match number {
        number if number.is_nan() => "NaN".into(),
        f64::INFINITY => "Infinity".into(),
        f64::NEG_INFINITY => "-Infinity".into(),
        number => number.into(),
    }
}

impl JsonOutput for Value {
    fn scalar(value: Value) -> Self {
        value
    }

    fn array(items: Vec<Self>) -> Self {
        items.into()
    }

    fn object(fields: impl IntoIterator<Item = (impl Into<String>, Self)>) -> Self {
        fields.into_iter().collect()
    }
}

impl JsonOutput for String {
    fn scalar(value: Value) -> Self {
        value.to_string()
    }

    fn array(items: Vec<Self>) -> Self {
        format!("[{}]", items.join(","))
    }

    fn object(fields: impl IntoIterator<Item = (impl Into<String>, Self)>) -> Self {
        let fields = fields.into_iter().map(|(name, value)| format!("{}:{value}", Value::String(name.into())));
        format!("{{{}}}", fields.collect::<Vec<_>>().join(","))
    }
}
