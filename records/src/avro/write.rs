//! JSON to Avro's binary encoding.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use codec::{Decimal, Encode as _, Uuid, encode};
use schema::avro::{Document, Field, FixedLogical, Logical, NamedKind, Schemas, Symbol, Type, TypeId};
use schema::near::nearest;
use serde_json::{Map, Value};

use super::{branch_name, logical, optional};
use crate::misfit::{Misfit, described};
use crate::plain::whole;

/// The encoding of a JSON value. Fields that it lacks get the default of the schema.
pub(crate) fn write(document: &Document, value: &Value) -> Result<Vec<u8>, Misfit> {
    let mut out = Vec::new();
    Writer { schemas: document.schemas(), bytes_are: Notation::Base64 }.value(document.root(), value, &mut out)?;
    Ok(out)
}

/// How the texts are written that stand for bytes.
#[derive(Clone, Copy)]
enum Notation {
    Base64,
    /// A character for each byte, as in the defaults of schemas.
    Characters,
}

#[derive(Clone, Copy)]
struct Writer<'a> {
    schemas: &'a Schemas,
    bytes_are: Notation,
}

impl Writer<'_> {
    fn value(self, schema: &Type, value: &Value, out: &mut Vec<u8>) -> Result<(), Misfit> {
        match schema {
            Type::Null => value.is_null().then_some(()).ok_or_else(|| needed("null", value))?,
            Type::Boolean => encode::boolean(value.as_bool().ok_or_else(|| needed("true or false", value))?, out),
            Type::Int => encode::int(int(value)?, out),
            Type::Long => encode::long(whole(value).ok_or_else(|| needed("a 64-bit integer", value))?, out),
            #[expect(clippy::cast_possible_truncation, reason = "a float has fewer digits than JSON's numbers")]
            Type::Float => encode::float(number(value)? as f32, out),
            Type::Double => encode::double(number(value)?, out),
            Type::Bytes => encode::bytes(&self.bytes(value)?, out),
            Type::String => encode::string(value.as_str().ok_or_else(|| needed("a string", value))?, out),
            Type::Logical(logical) => self.logical(*logical, value, out)?,
            Type::Array(items) => {
                let list = value.as_array().ok_or_else(|| needed("a list", value))?;
                block(list.len(), out);
                for (index, item) in list.iter().enumerate() {
                    self.value(items, item, out).map_err(|misfit| misfit.in_item(index))?;
                }
                encode::index(0, out);
            }
            Type::Map(values) => {
                let members = value.as_object().ok_or_else(|| needed("an object", value))?;
                block(members.len(), out);
                for (key, value) in members {
                    encode::string(key, out);
                    self.value(values, value, out).map_err(|misfit| misfit.in_field(key))?;
                }
                encode::index(0, out);
            }
            Type::Union(branches) => self.union(branches, value, out)?,
            Type::Named(id) => self.named(*id, value, out)?,
        }
        Ok(())
    }

    /// The branch that the value names, or else the first that it fits.
    fn union(self, branches: &[Type], value: &Value, out: &mut Vec<u8>) -> Result<(), Misfit> {
        let start = out.len();
        let mut attempt = |index: usize, value: &Value| {
            out.truncate(start);
            encode::index(index, out);
            self.value(&branches[index], value, out)
        };
        let names = || branches.iter().map(|branch| branch_name(self.schemas, branch));
        if let Some((name, inner)) = only_member(value)
            && let Some(index) = names().position(|branch| branch == *name)
        {
            return attempt(index, inner).map_err(|misfit| misfit.in_field(name));
        }
        if (0..branches.len()).any(|index| attempt(index, value).is_ok()) {
            return Ok(());
        }
        // Of one possible type it can be said what is wrong inside.
        match branches.iter().position(|branch| optional(branches) == Some(branch)) {
            Some(index) if !value.is_null() => attempt(index, value),
            _ => Err(needed(&format!("a value of one of {}", names().collect::<Vec<_>>().join(", ")), value)),
        }
    }

    fn named(self, id: TypeId, value: &Value, out: &mut Vec<u8>) -> Result<(), Misfit> {
        match &self.schemas.get(id).kind {
            NamedKind::Record(fields) => {
                self.record(fields, value.as_object().ok_or_else(|| needed("an object", value))?, out)
            }
            NamedKind::Enum { symbols, .. } => {
                encode::index(symbol(symbols, value)?, out);
                Ok(())
            }
            NamedKind::Fixed { size, logical } => {
                let bytes = self.fixed(*size as usize, *logical, value)?;
                encode::fixed(&bytes, out);
                Ok(())
            }
        }
    }

    fn record(self, fields: &[Field], members: &Map<String, Value>, out: &mut Vec<u8>) -> Result<(), Misfit> {
        let names = || fields.iter().map(|field| &*field.name);
        if let Some(unknown) = members.keys().find(|key| !names().any(|name| name == key.as_str())) {
            let help = nearest(unknown, names()).map(|name| format!("; did you mean `{name}`?")).unwrap_or_default();
            return Err(Misfit::at(unknown, format!("the schema has no such field{help}")));
        }
        for field in fields {
            match (members.get(&*field.name), &field.default) {
                (Some(value), _) => self.value(&field.schema, value, out),
                (None, Some(default)) => {
                    let default = plain(default);
                    Self { bytes_are: Notation::Characters, ..self }.value(&field.schema, &default, out)
                }
                (None, None) => Err(Misfit::absence("the field is missing, and the schema has no default for it")),
            }
            .map_err(|misfit| misfit.in_field(&field.name))?;
        }
        Ok(())
    }

    fn logical(self, logical: Logical, value: &Value, out: &mut Vec<u8>) -> Result<(), Misfit> {
        match logical {
            Logical::Uuid => {
                let uuid = value.as_str().and_then(|text| text.parse::<Uuid>().ok());
                uuid.ok_or_else(|| needed("a UUID", value))?.encode(out);
            }
            Logical::Decimal { scale, .. } => match self.bytes_are {
                Notation::Base64 => Decimal::<0>::from_unscaled(unscaled(value, scale)?).encode(out),
                Notation::Characters => encode::bytes(&self.bytes(value)?, out),
            },
            _ => {
                let number = match value {
                    Value::String(text) => logical::time_number(logical, text),
                    _ => whole(value),
                };
                let number = number.ok_or_else(|| needed(logical::time_example(logical), value))?;
                if logical::base(logical) == "int" {
                    encode::int(int(&number.into())?, out);
                } else {
                    encode::long(number, out);
                }
            }
        }
        Ok(())
    }

    fn fixed(self, size: usize, logical: Option<FixedLogical>, value: &Value) -> Result<Vec<u8>, Misfit> {
        let bytes = match (logical, self.bytes_are) {
            (Some(FixedLogical::Decimal { scale, .. }), Notation::Base64) => {
                sign_extended(unscaled(value, scale)?, size).ok_or_else(|| needed("a smaller decimal", value))?
            }
            (Some(FixedLogical::Uuid), Notation::Base64) => {
                let uuid = value.as_str().and_then(|text| text.parse::<Uuid>().ok());
                uuid.ok_or_else(|| needed("a UUID", value))?.to_bytes().to_vec()
            }
            _ => self.bytes(value)?,
        };
        if bytes.len() == size {
            return Ok(bytes);
        }
        Err(Misfit::new(format!("expected {size} bytes, found {}", bytes.len())))
    }

    fn bytes(self, value: &Value) -> Result<Vec<u8>, Misfit> {
        let text = value.as_str().ok_or_else(|| needed("bytes in base64", value))?;
        match self.bytes_are {
            Notation::Base64 => BASE64.decode(text).map_err(|_| needed("bytes in base64", value)),
            Notation::Characters => Ok(text.chars().filter_map(|letter| u8::try_from(letter).ok()).collect()),
        }
    }
}

/// The count in front of items, unless there are none.
fn block(count: usize, out: &mut Vec<u8>) {
    if count > 0 {
        encode::index(count, out);
    }
}

fn only_member(value: &Value) -> Option<(&String, &Value)> {
    let members = value.as_object().filter(|members| members.len() == 1)?;
    members.iter().next()
}

fn symbol(symbols: &[Symbol], value: &Value) -> Result<usize, Misfit> {
    let found = symbols.iter().position(|symbol| value.as_str() == Some(&symbol.name));
    found.ok_or_else(|| {
        let names: Vec<&str> = symbols.iter().map(|symbol| &*symbol.name).collect();
        needed(&format!("one of {}", names.join(", ")), value)
    })
}

fn int(value: &Value) -> Result<i32, Misfit> {
    let int = whole(value).and_then(|number| i32::try_from(number).ok());
    int.ok_or_else(|| needed("a 32-bit integer", value))
}

fn number(value: &Value) -> Result<f64, Misfit> {
    let number = match value.as_str() {
        Some("NaN") => Some(f64::NAN),
        Some("Infinity") => Some(f64::INFINITY),
        Some("-Infinity") => Some(f64::NEG_INFINITY),
        _ => value.as_f64(),
    };
    number.ok_or_else(|| needed("a number", value))
}

fn unscaled(value: &Value, scale: u32) -> Result<i128, Misfit> {
    let text = match value {
        Value::String(text) => text.clone(),
        Value::Number(number) => number.to_string(),
        _ => String::new(),
    };
    let needs = || needed(&format!("a decimal with at most {scale} digits after the point"), value);
    logical::unscaled(&text, scale).ok_or_else(needs)
}

/// A number as this many bytes, two's complement, if they can hold it.
fn sign_extended(number: i128, size: usize) -> Option<Vec<u8>> {
    let bytes = number.to_be_bytes();
    let sign = if number < 0 { 0xff } else { 0 };
    let extended: Vec<u8> = std::iter::repeat_n(sign, size.saturating_sub(bytes.len()))
        .chain(bytes.into_iter().skip(bytes.len().saturating_sub(size)))
        .collect();
    (Decimal::<0>::from_be_bytes(&extended)?.unscaled() == number).then_some(extended)
}

fn needed(what: &str, value: &Value) -> Misfit {
    Misfit::new(format!("expected {what}, found {}", described(value)))
}

/// A default as the schema writes it.
fn plain(json: &schema::json::Json) -> Value {
    use schema::json::JsonKind;
    match &json.kind {
        JsonKind::Null => Value::Null,
        JsonKind::Bool(value) => (*value).into(),
        JsonKind::Number(number) => serde_json::from_str(number).unwrap_or_default(),
        JsonKind::String(text) => text.to_string().into(),
        JsonKind::Array(items) => items.iter().map(plain).collect(),
        JsonKind::Object(members) => {
            members.iter().map(|member| (member.key.to_string(), plain(&member.value))).collect()
        }
    }
}
