//! Decides which Avro defaults can be expressed in Rust.
//!
//! Three kinds of default cannot: a decimal on a `fixed`, because its Rust type validates its input; a string that is
//! not valid for its logical type; and an infinitely recursive record. A field with such a default is treated as
//! required.

use std::collections::BTreeMap;

use schema::avro::{FixedLogical, Logical, NamedKind, Schemas, Type, TypeId};
use schema::json::{Json, JsonKind};

/// Whether a default of a type can be written in Rust.
pub fn has_value(avro: &Schemas, schema: &Type, default: &Json) -> bool {
    Defaults { avro, known: BTreeMap::new() }.has_value(schema, default)
}

struct Defaults<'a> {
    avro: &'a Schemas,
    /// The cached result for each JSON value and named type. It is `false` while the pair is being checked, which
    /// terminates a recursive default.
    known: BTreeMap<(*const Json, TypeId), bool>,
}

impl Defaults<'_> {
    fn has_value(&mut self, schema: &Type, json: &Json) -> bool {
        match (schema, &json.kind) {
            (Type::Null, JsonKind::Null) | (Type::Boolean, JsonKind::Bool(_)) | (Type::String, JsonKind::String(_)) => {
                true
            }
            (Type::Int, JsonKind::Number(text)) => text.parse::<i32>().is_ok(),
            (Type::Long, JsonKind::Number(text)) => text.parse::<i64>().is_ok(),
            (Type::Float, JsonKind::Number(text)) => text.parse().is_ok_and(f32::is_finite),
            (Type::Double, JsonKind::Number(text)) => text.parse().is_ok_and(f64::is_finite),
            (Type::Bytes, JsonKind::String(text)) => bytes(text).is_some(),
            (Type::Logical(Logical::Uuid), JsonKind::String(text)) => uuid(text).is_some(),
            (Type::Logical(Logical::Decimal { .. }), JsonKind::String(text)) => decimal(text).is_some(),
            (Type::Logical(Logical::Uuid | Logical::Decimal { .. }), _) => false,
            (Type::Logical(_), JsonKind::Number(text)) => text.parse::<i128>().is_ok(),
            (Type::Array(inner), JsonKind::Array(items)) => items.iter().all(|item| self.has_value(inner, item)),
            (Type::Map(inner), JsonKind::Object(members)) => {
                members.iter().all(|member| self.has_value(inner, &member.value))
            }
            (Type::Union(branches), _) => branches.iter().any(|branch| self.has_value(branch, json)),
            (Type::Named(id), _) => self.named(*id, json),
            _ => false,
        }
    }

    fn named(&mut self, id: TypeId, json: &Json) -> bool {
        let key = (std::ptr::from_ref(json), id);
        if let Some(known) = self.known.get(&key) {
            return *known;
        }
        self.known.insert(key, false);
        let avro = self.avro;
        let has_value = match (&avro.get(id).kind, &json.kind) {
            (NamedKind::Record(fields), JsonKind::Object(_)) => fields.iter().all(|field| {
                let member = json.get(&field.name).or(field.default.as_ref());
                member.is_some_and(|member| self.has_value(&field.schema, member))
            }),
            (NamedKind::Enum { symbols, .. }, JsonKind::String(text)) => {
                symbols.iter().any(|symbol| *symbol.name == **text)
            }
            (NamedKind::Fixed { size, logical }, JsonKind::String(text)) => {
                !matches!(logical, Some(FixedLogical::Decimal { .. }))
                    && bytes(text).is_some_and(|bytes| bytes.len() == *size as usize)
            }
            _ => false,
        };
        self.known.insert(key, has_value);
        has_value
    }
}

/// Decodes a `bytes` default, which is a string with one character per byte.
pub fn bytes(text: &str) -> Option<Vec<u8>> {
    text.chars().map(|c| u8::try_from(u32::from(c)).ok()).collect()
}

/// Parses a UUID in its hyphenated form.
pub fn uuid(text: &str) -> Option<u128> {
    let groups: Vec<&str> = text.split('-').collect();
    let is_uuid = groups.iter().map(|group| group.len()).eq([8, 4, 4, 4, 12]) && !text.contains('+');
    if is_uuid { u128::from_str_radix(&groups.concat(), 16).ok() } else { None }
}

/// Decodes the unscaled value of a decimal on `bytes`: a big-endian number in two's complement.
pub fn decimal(text: &str) -> Option<i128> {
    let bytes = bytes(text).filter(|bytes| bytes.len() <= 16)?;
    let is_negative = bytes.first().is_some_and(|first| *first >= 0x80);
    Some(bytes.iter().fold(if is_negative { -1 } else { 0 }, |number, byte| number << 8 | i128::from(*byte)))
}
