//! Encodes JSON as primitives, enums and fixed types.

use std::num::IntErrorKind;
use std::str::FromStr;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde_json::Value;

use super::{Cause, Dialect, Logical, Node, Primitive};
use crate::{Decimal, Duration, Encode as _, Uuid, encode};

/// An integer, also one that is written as `2.0` or `2e3`, provided that a double represents it exactly.
pub fn whole_number(value: &Value) -> Option<i64> {
    let is_exact = |number: &f64| number.fract() == 0.0 && number.abs() < 9_007_199_254_740_992.0;
    value.as_i64().or_else(|| value.as_f64().filter(is_exact).map(|number| number as i64))
}

/// How scalars are written in JSON.
#[derive(Clone, Copy)]
pub(super) struct Notation {
    pub(super) dialect: Dialect,
    /// The value is part of a field's default, where bytes are strings of the code points 0 to 255.
    pub(super) is_default: bool,
}

impl Notation {
    /// Whether the specification's rules for defaults apply unchanged: logical types and unknown fields are ignored.
    pub(super) fn is_strict_default(self) -> bool {
        self.is_default && !self.dialect.is_lenient()
    }

    pub(super) fn encode(self, node: &Node, value: &Value, out: &mut Vec<u8>) -> Result<(), Cause> {
        match node {
            Node::Primitive { primitive, logical } => self.primitive(*primitive, logical.as_ref(), value, out)?,
            Node::Fixed { size, logical, .. } => encode::fixed(&self.fixed(*size, logical.as_ref(), value)?, out),
            Node::Enum { symbols, .. } => {
                encode::index(symbols.iter().position(|symbol| value == symbol).ok_or(Cause::Type)?, out);
            }
            _ => return Err(Cause::Type),
        }
        Ok(())
    }

    fn primitive(
        self,
        base: Primitive,
        logical: Option<&Logical>,
        value: &Value,
        out: &mut Vec<u8>,
    ) -> Result<(), Cause> {
        match (base, logical) {
            (Primitive::Null, _) => value.as_null().ok_or(Cause::Type)?,
            (Primitive::Boolean, _) => encode::boolean(value.as_bool().ok_or(Cause::Type)?, out),
            (Primitive::Int | Primitive::Long, _) => match self.integer(base, logical, value).ok_or(Cause::Type)? {
                number if base == Primitive::Int && i32::try_from(number).is_err() => return Err(Cause::Int(number)),
                number => encode::long(number, out),
            },
            (Primitive::Float, _) => match self.number(value)? as f32 {
                number if number.is_infinite() && value.is_number() && !self.is_default => return Err(Cause::Float),
                number => encode::float(number, out),
            },
            (Primitive::Double, _) => encode::double(self.number(value)?, out),
            (Primitive::Bytes, Some(Logical::Decimal { precision, scale })) if !self.is_default => {
                Decimal::<0>::from_unscaled(self.unscaled(*precision, *scale, value)?).encode(out);
            }
            (Primitive::Bytes, _) => encode::bytes(&self.bytes(value).ok_or(Cause::Bytes)?, out),
            (Primitive::String, Some(Logical::Uuid)) if self.dialect.is_lenient() => parsed::<Uuid>(value)?.encode(out),
            (Primitive::String, _) => encode::string(value.as_str().ok_or(Cause::Type)?, out),
        }
        Ok(())
    }

    fn integer(self, base: Primitive, logical: Option<&Logical>, value: &Value) -> Option<i64> {
        let time = match logical {
            Some(Logical::Time(time)) if time.primitive() == base && !self.is_strict_default() => Some(*time),
            _ => None,
        };
        match (self.dialect, time, value) {
            (Dialect::Strict, Some(time), _) => time.parse(value.as_str()?),
            (Dialect::Strict, None, _) => value.as_i64(),
            (Dialect::Lenient { parse_time }, Some(time), Value::String(text)) => parse_time(time, text),
            (Dialect::Lenient { .. }, ..) => whole_number(value),
        }
    }

    fn number(self, value: &Value) -> Result<f64, Cause> {
        match value.as_str() {
            Some("NaN") => Ok(f64::NAN),
            Some("Infinity") => Ok(f64::INFINITY),
            Some("-Infinity") => Ok(f64::NEG_INFINITY),
            Some("INF") if self.is_strict_default() => Ok(f64::INFINITY),
            Some("-INF") if self.is_strict_default() => Ok(f64::NEG_INFINITY),
            _ => value.as_f64().ok_or(Cause::Type),
        }
    }

    fn fixed(self, size: usize, logical: Option<&Logical>, value: &Value) -> Result<Vec<u8>, Cause> {
        let mut bytes = Vec::new();
        match logical.filter(|_| !self.is_default) {
            Some(Logical::Uuid) => bytes.extend(parsed::<Uuid>(value)?.to_bytes()),
            Some(Logical::Duration) if !self.dialect.is_lenient() => parsed::<Duration>(value)?.encode(&mut bytes),
            Some(Logical::Decimal { precision, scale }) => {
                bytes = sign_extended(self.unscaled(*precision, *scale, value)?, size).ok_or(Cause::Decimal)?;
            }
            _ => bytes = self.bytes(value).ok_or(Cause::Bytes)?,
        }
        if bytes.len() == size { Ok(bytes) } else { Err(Cause::Length { size, length: bytes.len() }) }
    }

    fn bytes(self, value: &Value) -> Option<Vec<u8>> {
        let text = value.as_str()?;
        let code_points = text.chars().map(|character| u8::try_from(character).ok());
        match (self.is_default, self.dialect) {
            (false, _) => BASE64.decode(text).ok(),
            (true, Dialect::Strict) => code_points.collect(),
            (true, Dialect::Lenient { .. }) => Some(code_points.flatten().collect()),
        }
    }

    /// Parses a decimal into its unscaled value. It may have at most `scale` decimal places.
    fn unscaled(self, precision: u32, scale: u32, value: &Value) -> Result<i128, Cause> {
        let text = match value {
            Value::String(text) => text.clone(),
            Value::Number(number) if self.dialect.is_lenient() => number.to_string(),
            _ => return Err(Cause::Type),
        };
        let (whole, fraction) = text.split_once('.').unwrap_or((&text, ""));
        let is_digit = |byte: u8| byte.is_ascii_digit();
        // The zeros below would turn a string without digits into 0.
        if !text.bytes().any(is_digit) || !fraction.bytes().all(is_digit) {
            return Err(Cause::Type);
        }
        let digits = format!("{whole}{fraction}");
        if value.is_f64() && digits.trim_matches(['-', '0']).len() > f64::DIGITS as usize {
            return Err(Cause::Rounded);
        }
        // With 39 zeros, every number except 0 already overflows.
        let zeros = (scale as usize).checked_sub(fraction.len()).ok_or(Cause::Type)?.min(39);
        let number = (digits + &"0".repeat(zeros)).parse::<i128>().map_err(|error| match error.kind() {
            IntErrorKind::PosOverflow | IntErrorKind::NegOverflow => Cause::Decimal,
            _ => Cause::Type,
        })?;
        let limit = 10_u128.checked_pow(precision).filter(|_| precision > 0 && self.dialect.is_lenient());
        if limit.is_some_and(|limit| number.unsigned_abs() >= limit) { Err(Cause::Decimal) } else { Ok(number) }
    }
}

fn parsed<T: FromStr>(value: &Value) -> Result<T, Cause> {
    value.as_str().and_then(|text| text.parse().ok()).ok_or(Cause::Type)
}

/// A number as `size` bytes in two's complement; `None` if it does not fit.
fn sign_extended(number: i128, size: usize) -> Option<Vec<u8>> {
    let mut bytes: Vec<u8> = number.to_le_bytes().into();
    bytes.resize(size, if number < 0 { 0xff } else { 0 });
    bytes.reverse();
    (size > 0 && Decimal::<0>::from_be_bytes(&bytes)?.unscaled() == number).then_some(bytes)
}
