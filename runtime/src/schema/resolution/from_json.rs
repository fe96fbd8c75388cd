//! Encodes JSON as Avro records: the inverse of `to_json`.
//!
//! Unknown fields are rejected with their JSON path, so that a misspelt field does not silently get its default.

use std::str::FromStr;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde_json::{Map, Value};
use topology_codec::{
    Date, Decimal, Duration, Encode as _, LocalTimestampMicros, LocalTimestampMillis, LocalTimestampNanos, TimeMicros,
    TimeMillis, TimestampMicros, TimestampMillis, TimestampNanos, Uuid, encode,
};

use super::default;
use super::schema::{Field, Node, NodeId, Primitive, simple};
use super::to_json::JsonCodec;

impl JsonCodec {
    /// Encodes a JSON value as a record, or returns the problem and its path.
    pub(crate) fn bytes(&self, written: &Value) -> Result<Vec<u8>, String> {
        let mut out = Vec::new();
        self.write(self.root, written, "", &mut out)?;
        Ok(out)
    }

    fn write(&self, id: NodeId, value: &Value, place: &str, out: &mut Vec<u8>) -> Result<(), String> {
        let wrong = |expected: &str| Err(format!("{}expected {expected}, found `{value}`", at(place)));
        match self.arena.node(id) {
            Node::Primitive { primitive, logical } => {
                let logical = logical.as_deref();
                let written = leaf(*primitive, logical, value, out);
                written.map_or_else(|| wrong(logical.unwrap_or(primitive.name())), Ok)
            }
            Node::Fixed { size, logical, .. } => match fixed(logical.as_deref(), *size, value) {
                Some(bytes) => {
                    encode::fixed(&bytes, out);
                    Ok(())
                }
                None => wrong(&format!("{} of {size} bytes", logical.as_deref().unwrap_or("base64"))),
            },
            Node::Enum { symbols, .. } => match symbols.iter().position(|symbol| value == symbol.as_str()) {
                Some(index) => {
                    encode::index(index, out);
                    Ok(())
                }
                None => wrong(&format!("one of {}", symbols.join(", "))),
            },
            Node::Array(items) => {
                let Some(values) = value.as_array() else { return wrong("a list") };
                let values = values.iter().enumerate();
                collection(values.len(), out, |out| {
                    values
                        .into_iter()
                        .try_for_each(|(index, value)| self.write(*items, value, &format!("{place}[{index}]"), out))
                })
            }
            Node::Map(items) => {
                let Some(entries) = value.as_object() else { return wrong("an object") };
                collection(entries.len(), out, |out| {
                    entries.iter().try_for_each(|(key, value)| {
                        encode::string(key, out);
                        self.write(*items, value, &below(place, key), out)
                    })
                })
            }
            Node::Union(branches) => self.write_branch(branches, value, place, out),
            Node::Record { fields, .. } => match value.as_object() {
                Some(given) => self.write_fields(fields, given, place, out),
                None => wrong("an object"),
            },
            Node::Pending => wrong("nothing"),
        }
    }

    fn write_fields(
        &self,
        fields: &[Field],
        given: &Map<String, Value>,
        place: &str,
        out: &mut Vec<u8>,
    ) -> Result<(), String> {
        if let Some(unknown) = given.keys().find(|name| fields.iter().all(|field| field.name != **name)) {
            let names: Vec<&str> = fields.iter().map(|field| field.name.as_str()).collect();
            return Err(format!("{}there is no field `{unknown}`, only {}", at(place), names.join(", ")));
        }
        fields.iter().try_for_each(|field| match (given.get(&field.name), &field.default) {
            (Some(value), _) => self.write(field.node, value, &below(place, &field.name), out),
            (None, Some(value)) => default::encode(&self.arena, field.node, value, out),
            (None, None) => Err(format!("{}the field `{}` is missing", at(place), field.name)),
        })
    }

    /// A union of null and one type is written as a plain value. Other unions name the branch: `{"string": "tea"}`.
    fn write_branch(&self, branches: &[NodeId], value: &Value, place: &str, out: &mut Vec<u8>) -> Result<(), String> {
        let is_optional = branches.len() == 2 && branches.iter().any(|branch| self.is_null(*branch));
        let named = value.as_object().filter(|object| object.len() == 1).and_then(|object| object.iter().next());
        let found = branches.iter().enumerate().find_map(|(index, branch)| match (value, named) {
            (Value::Null, _) => self.is_null(*branch).then_some((index, *branch, value)),
            _ if is_optional => (!self.is_null(*branch)).then_some((index, *branch, value)),
            (_, Some((name, value))) => {
                let own = self.name(*branch);
                (own == name || simple(own) == name).then_some((index, *branch, value))
            }
            _ => None,
        });
        let Some((index, branch, value)) = found else {
            let names: Vec<&str> = branches.iter().map(|branch| self.name(*branch)).collect();
            return Err(format!("{}expected an object that names one of {}", at(place), names.join(", ")));
        };
        encode::index(index, out);
        self.write(branch, value, place, out)
    }
}

/// The path prefix of an error message; empty at the top level.
fn at(place: &str) -> String {
    if place.is_empty() { String::new() } else { format!("`{place}`: ") }
}

fn below(place: &str, name: &str) -> String {
    if place.is_empty() { name.to_owned() } else { format!("{place}.{name}") }
}

fn collection(
    length: usize,
    out: &mut Vec<u8>,
    items: impl FnOnce(&mut Vec<u8>) -> Result<(), String>,
) -> Result<(), String> {
    if length > 0 {
        encode::index(length, out);
        items(out)?;
    }
    encode::index(0, out);
    Ok(())
}

fn parsed<T: FromStr>(value: &Value) -> Option<T> {
    value.as_str()?.parse().ok()
}

fn leaf(primitive: Primitive, logical: Option<&str>, value: &Value, out: &mut Vec<u8>) -> Option<()> {
    match (primitive, logical) {
        (Primitive::Null, _) => value.as_null()?,
        (Primitive::Boolean, _) => encode::boolean(value.as_bool()?, out),
        (Primitive::Int, Some("date")) => encode::int(parsed::<Date>(value)?.0, out),
        (Primitive::Int, Some("time-millis")) => encode::int(parsed::<TimeMillis>(value)?.0, out),
        (Primitive::Int, _) => encode::int(i32::try_from(value.as_i64()?).ok()?, out),
        (Primitive::Long, logical) => encode::long(moment(logical, value)?, out),
        #[expect(clippy::cast_possible_truncation, reason = "the nearest float is what the number means")]
        (Primitive::Float, _) => encode::float(number(value)? as f32, out),
        (Primitive::Double, _) => encode::double(number(value)?, out),
        (Primitive::Bytes, logical) => bytes(logical, value, out)?,
        (Primitive::String, _) => encode::string(value.as_str()?, out),
    }
    Some(())
}

fn moment(logical: Option<&str>, value: &Value) -> Option<i64> {
    Some(match logical {
        Some("time-micros") => parsed::<TimeMicros>(value)?.0,
        Some("timestamp-millis") => parsed::<TimestampMillis>(value)?.0,
        Some("timestamp-micros") => parsed::<TimestampMicros>(value)?.0,
        Some("timestamp-nanos") => parsed::<TimestampNanos>(value)?.0,
        Some("local-timestamp-millis") => parsed::<LocalTimestampMillis>(value)?.0,
        Some("local-timestamp-micros") => parsed::<LocalTimestampMicros>(value)?.0,
        Some("local-timestamp-nanos") => parsed::<LocalTimestampNanos>(value)?.0,
        _ => value.as_i64()?,
    })
}

fn number(value: &Value) -> Option<f64> {
    match value.as_str() {
        Some("NaN") => Some(f64::NAN),
        Some("Infinity") => Some(f64::INFINITY),
        Some("-Infinity") => Some(f64::NEG_INFINITY),
        _ => value.as_f64(),
    }
}

/// Bytes, which may be a decimal.
fn bytes(logical: Option<&str>, value: &Value, out: &mut Vec<u8>) -> Option<()> {
    match scale(logical) {
        Some(scale) => decimal(scale, value)?.encode(out),
        None => encode::bytes(&BASE64.decode(value.as_str()?).ok()?, out),
    }
    Some(())
}

fn fixed(logical: Option<&str>, size: usize, value: &Value) -> Option<Vec<u8>> {
    let bytes = match (logical, scale(logical)) {
        (Some("uuid"), _) => parsed::<Uuid>(value)?.to_bytes().to_vec(),
        (Some("duration"), _) => {
            let mut bytes = Vec::new();
            parsed::<Duration>(value)?.encode(&mut bytes);
            bytes
        }
        (_, Some(scale)) => widened(decimal(scale, value)?.unscaled(), size)?,
        _ => BASE64.decode(value.as_str()?).ok()?,
    };
    (bytes.len() == size).then_some(bytes)
}

/// Encodes a number in a fixed size; `None` if it does not fit.
fn widened(number: i128, size: usize) -> Option<Vec<u8>> {
    let (bytes, sign) = (number.to_be_bytes(), if number < 0 { 0xff } else { 0 });
    let Some(spare) = bytes.len().checked_sub(size) else {
        return Some([vec![sign; size - bytes.len()], bytes.to_vec()].concat());
    };
    let (spare, kept) = bytes.split_at(spare);
    let fits = spare.iter().all(|byte| *byte == sign) && kept.first().is_some_and(|first| (first ^ sign) & 0x80 == 0);
    fits.then(|| kept.to_vec())
}

fn decimal(scale: usize, value: &Value) -> Option<Decimal<0>> {
    let (whole, fraction) = value.as_str()?.split_once('.').unwrap_or((value.as_str()?, ""));
    (fraction.len() <= scale).then(|| format!("{whole}{fraction:0<scale$}"))?.parse().ok()
}

fn scale(logical: Option<&str>) -> Option<usize> {
    logical?.strip_prefix("decimal of scale ")?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const SCHEMA: &str = r#"{"type": "record", "name": "lab.Sale", "fields": [
        {"name": "id", "type": {"type": "fixed", "name": "Id", "size": 16, "logicalType": "uuid"}},
        {"name": "at", "type": {"type": "long", "logicalType": "timestamp-millis"}},
        {"name": "price", "type": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}},
        {"name": "tax", "type": {"type": "fixed", "name": "Tax", "size": 3, "logicalType": "decimal", "precision": 5, "scale": 1}},
        {"name": "note", "type": ["null", "string"], "default": null},
        {"name": "means", "type": ["null", "string", {"type": "enum", "name": "Means", "symbols": ["CASH", "CARD"]}], "default": null},
        {"name": "pieces", "type": {"type": "map", "values": {"type": "array", "items": "int"}}, "default": {}}]}"#;

    fn sale(more: &str) -> Value {
        let text = format!(
            r#"{{"id": "00112233-4455-6677-8899-aabbccddeeff", "at": "2026-01-01T00:00:00.000Z", "price": "-12.50", "tax": "-0.7"{more}}}"#
        );
        serde_json::from_str(&text).expect("it is JSON")
    }

    #[test]
    fn what_is_written_is_what_is_shown() {
        let schema = JsonCodec::of(SCHEMA).expect("it is a schema");
        for more in ["", r#", "note": "tea", "means": {"lab.Means": "CARD"}, "pieces": {"a": [1, -2], "b": []}"#] {
            let (written, bytes) = (sale(more), schema.bytes(&sale(more)).expect("it fits"));
            let shown: Value = serde_json::from_str(&schema.json(&bytes).expect("it is a record")).expect("it is JSON");
            let members = written.as_object().expect("it is an object").iter();
            assert!(members.into_iter().all(|(name, value)| shown[name] == *value), "{shown}");
        }
    }

    #[test]
    fn what_does_not_fit_is_told_with_its_place() {
        let schema = JsonCodec::of(SCHEMA).expect("it is a schema");
        let wrong = |more| schema.bytes(&sale(more)).expect_err("it does not fit");
        assert_eq!(wrong(r#", "pieces": {"a": [1, "x"]}"#), "`pieces.a[1]`: expected int, found `\"x\"`");
        assert_eq!(
            wrong(r#", "means": "CARD""#),
            "`means`: expected an object that names one of null, string, lab.Means"
        );
        assert_eq!(wrong(r#", "means": {"Means": "GOLD"}"#), "`means`: expected one of CASH, CARD, found `\"GOLD\"`");
        let unknown = "there is no field `nite`, only id, at, price, tax, note, means, pieces";
        assert_eq!(wrong(r#", "nite": "tea""#), unknown);
        assert_eq!(
            wrong(r#", "tax": "900000.0""#),
            "`tax`: expected decimal of scale 1 of 3 bytes, found `\"900000.0\"`"
        );
        assert_eq!(schema.bytes(&serde_json::json!({})).expect_err("it is empty"), "the field `id` is missing");
    }
}
