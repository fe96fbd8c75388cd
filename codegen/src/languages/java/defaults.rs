//! Turns the default of an Avro field into a Java expression.
//!
//! A simple default becomes a literal. Any other is encoded here and decoded by the field's own codec, so that it needs
//! no second notation for every type.

use schema::avro::Logical;
use schema::json::{Json, JsonKind};

use super::model::{Body, Model, Shape};
use super::syntax::{list, long_literal};
use super::{avro, names};
use crate::internal::languages::description::Type;

/// Ends a default that contains itself, and the search among nested unions.
const MAX_STEPS: u32 = 100_000;
const MAX_DEPTH: u32 = 64;

/// `None` if the default is not a value of the Java type, such as an empty string for a UUID.
pub(super) fn expression(model: &Model<'_>, shape: &Shape, default: &Json) -> Option<String> {
    let mut encoder = Encoder { model, bytes: Vec::new(), steps: 0 };
    encoder.value(shape, default, 0)?;
    Some(literal(model, shape, default).unwrap_or_else(|| {
        let hex: String = encoder.bytes.iter().map(|byte| format!("{byte:02x}")).collect();
        let arguments = list([long_literal(&hex), format!("in -> {}", avro::read(model, shape, 0))]);
        code!("AvroReader.decodeDefault({{arguments}})", arguments)
    }))
}

/// `None` unless the default is simple.
pub(super) fn literal(model: &Model<'_>, shape: &Shape, default: &Json) -> Option<String> {
    Some(match (shape, &default.kind) {
        (_, JsonKind::Null) => "null".to_owned(),
        (Shape::Nullable(_, inner) | Shape::Only(inner), _) => literal(model, inner, default)?,
        (Shape::Scalar(Type::Boolean), JsonKind::Bool(value)) => value.to_string(),
        (Shape::Scalar(Type::Int), JsonKind::Number(text)) => text.to_string(),
        (Shape::Scalar(Type::Long), JsonKind::Number(text)) => format!("{}L", &**text),
        (Shape::Scalar(Type::Double), JsonKind::Number(text)) => {
            format!("{:?}", text.parse::<f64>().ok().filter(|number| number.is_finite())?)
        }
        (Shape::Scalar(Type::String), JsonKind::String(text)) => long_literal(text),
        (Shape::List(_), JsonKind::Array(items)) if items.is_empty() => code!("List.of()"),
        (Shape::Map(_), JsonKind::Object(members)) if members.is_empty() => code!("Map.of()"),
        (Shape::Class(id), JsonKind::String(text)) => {
            let Body::Enum(symbols) = model.classes[*id].body else { return None };
            let constants = names::distinct(symbols.iter().map(String::as_str), names::constant);
            format!("{}.{}", model.classes[*id].reference(), constants[symbols.iter().position(|it| **it == **text)?])
        }
        _ => return None,
    })
}

struct Encoder<'m> {
    model: &'m Model<'m>,
    bytes: Vec<u8>,
    steps: u32,
}

impl Encoder<'_> {
    fn value(&mut self, shape: &Shape, json: &Json, depth: u32) -> Option<()> {
        self.steps += 1;
        if self.steps > MAX_STEPS || depth > MAX_DEPTH {
            return None;
        }
        match (shape, &json.kind) {
            (Shape::Scalar(of), _) => self.scalar(of, json)?,
            (Shape::Fixed(size, _), _) => self.fixed(*size, json)?,
            (Shape::Nullable(null, _), JsonKind::Null) => self.index(*null)?,
            (Shape::Nullable(null, inner), _) => self.branch(1 - null, inner, json, depth)?,
            (Shape::Only(inner), _) => self.branch(0, inner, json, depth)?,
            (Shape::List(inner), JsonKind::Array(items)) => {
                self.index(items.len())?;
                items.iter().try_for_each(|item| self.value(inner, item, depth + 1))?;
                self.bytes.extend((!items.is_empty()).then_some(0));
            }
            (Shape::Map(inner), JsonKind::Object(members)) => {
                self.index(members.len())?;
                for member in members {
                    self.sized(member.key.as_bytes())?;
                    self.value(inner, &member.value, depth + 1)?;
                }
                self.bytes.extend((!members.is_empty()).then_some(0));
            }
            (Shape::Class(id), _) => self.class(*id, json, depth + 1)?,
            _ => return None,
        }
        Some(())
    }

    fn class(&mut self, id: usize, json: &Json, depth: u32) -> Option<()> {
        let model = self.model;
        match (&model.classes[id].body, &json.kind) {
            (Body::Record(record), JsonKind::Object(_)) => record
                .fields
                .iter()
                .try_for_each(|(field, shape)| self.value(shape, json.get(&field.name).or(field.default)?, depth)),
            (Body::Enum(symbols), JsonKind::String(text)) => self.index(symbols.iter().position(|it| **it == **text)?),
            (Body::Fixed(size), _) => self.fixed(*size, json),
            (Body::Union(union), JsonKind::Null) => self.index(union.null?),
            (Body::Union(union), _) => {
                let mut encodings = union.branches.iter().filter_map(|branch| branch.encoding.as_ref());
                encodings.find_map(|(index, shape)| self.branch(*index, shape, json, depth))
            }
            _ => None,
        }
    }

    /// Writes nothing if the value does not fit the branch.
    fn branch(&mut self, index: usize, shape: &Shape, json: &Json, depth: u32) -> Option<()> {
        let start = self.bytes.len();
        self.index(index)?;
        self.value(shape, json, depth + 1).or_else(|| {
            self.bytes.truncate(start);
            None
        })
    }

    fn scalar(&mut self, of: &Type, json: &Json) -> Option<()> {
        match (of, &json.kind) {
            (Type::Null, JsonKind::Null) => {}
            (Type::Boolean, JsonKind::Bool(value)) => self.bytes.push(u8::from(*value)),
            (Type::Float, JsonKind::Number(text)) => self.bytes.extend(text.parse::<f32>().ok()?.to_le_bytes()),
            (Type::Double, JsonKind::Number(text)) => self.bytes.extend(text.parse::<f64>().ok()?.to_le_bytes()),
            (Type::String, JsonKind::String(text)) => self.sized(text.as_bytes())?,
            (Type::Logical(Logical::Uuid), JsonKind::String(text)) => {
                text.parse::<codec::Uuid>().ok()?;
                self.sized(text.as_bytes())?;
            }
            (Type::Bytes | Type::Logical(Logical::Decimal { .. }), _) => self.sized(&latin1(json)?)?,
            (_, JsonKind::Number(text)) => {
                let range = match of {
                    Type::Int | Type::Logical(Logical::Date) => i64::from(i32::MIN)..=i64::from(i32::MAX),
                    Type::Logical(Logical::TimeMillis) => 0..=86_399_999,
                    Type::Logical(Logical::TimeMicros) => 0..=86_399_999_999,
                    Type::Logical(Logical::Uuid) => return None,
                    Type::Long | Type::Logical(_) => i64::MIN..=i64::MAX,
                    _ => return None,
                };
                self.long(text.parse().ok().filter(|number| range.contains(number))?);
            }
            _ => return None,
        }
        Some(())
    }

    fn fixed(&mut self, size: u32, json: &Json) -> Option<()> {
        self.bytes.extend(latin1(json).filter(|bytes| u32::try_from(bytes.len()) == Ok(size))?);
        Some(())
    }

    fn sized(&mut self, bytes: &[u8]) -> Option<()> {
        self.index(bytes.len())?;
        self.bytes.extend(bytes);
        Some(())
    }

    fn index(&mut self, index: usize) -> Option<()> {
        self.long(index.try_into().ok()?);
        Some(())
    }

    fn long(&mut self, number: i64) {
        codec::Encode::encode(&number, &mut self.bytes);
    }
}

/// The bytes of a default, each of which is written as one character.
fn latin1(json: &Json) -> Option<Vec<u8>> {
    json.as_str()?.chars().map(|c| u8::try_from(c).ok()).collect()
}
