//! Reads `x-topology-type`, which gives a string or an integer one of Avro's logical types.
//!
//! Validators and registries ignore the keyword, so a wrong use of it does not prevent a schema from being parsed.

use std::fmt;

use super::Node;
use crate::avro::Logical;
use crate::json::{Json, JsonKind};
use crate::span::Place;
use crate::suggest::nearest;

const SCALE: &str = "x-topology-scale";

/// The digits that always fit into the 128 bits of a generated decimal.
const PRECISION: u32 = 38;

const NAMES: [(&str, Option<Logical>); 10] = [
    ("decimal", Some(Logical::Decimal { precision: PRECISION, scale: 0 })),
    ("uuid", Some(Logical::Uuid)),
    ("date", Some(Logical::Date)),
    ("time-millis", Some(Logical::TimeMillis)),
    ("time-micros", Some(Logical::TimeMicros)),
    ("timestamp-millis", Some(Logical::TimestampMillis)),
    ("timestamp-micros", Some(Logical::TimestampMicros)),
    ("local-timestamp-millis", Some(Logical::LocalTimestampMillis)),
    ("local-timestamp-micros", Some(Logical::LocalTimestampMicros)),
    ("bytes", None),
];

/// What a JSON string or integer stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogicalType {
    /// The value of the keyword.
    pub name: &'static str,
    /// Avro's type; `None` for bytes in Base64.
    pub logical: Option<Logical>,
    /// Whether the JSON value is Avro's number instead of the string form.
    pub is_integer: bool,
}

/// A wrong use of the keyword.
#[derive(Clone, Debug)]
pub struct LogicalTypeError {
    /// The value that is wrong.
    pub place: Place,
    /// What is wrong.
    pub message: String,
    /// What to do.
    pub help: String,
}

impl LogicalType {
    /// The keyword that names the type.
    pub const KEYWORD: &'static str = "x-topology-type";

    /// The logical type that a schema declares itself, if any.
    ///
    /// # Errors
    ///
    /// If the type is unknown, or does not suit the other keywords.
    pub fn of(node: Node<'_>) -> Result<Option<Self>, LogicalTypeError> {
        let error = |at: &Json, message: String, help: &str| {
            Err(LogicalTypeError { place: node.place_of(at), message, help: help.to_owned() })
        };
        let stray_scale = |scale| {
            let help = r#"set `"x-topology-type": "decimal"`, or remove the scale"#;
            error(scale, format!("`{SCALE}` applies only to a decimal"), help)
        };
        let scale = node.get(SCALE);
        let Some(given) = node.get(Self::KEYWORD) else { return scale.map_or(Ok(None), stray_scale) };
        let Some((name, mut logical)) = NAMES.into_iter().find(|(name, _)| given.as_str() == Some(*name)) else {
            return error(given, format!("{given} is not a logical type"), &suggestion(given));
        };
        let others = ["$ref", "enum", "const", "allOf", "anyOf", "oneOf"];
        if let Some(other) = others.into_iter().find(|other| node.get(other).is_some()) {
            let help = format!("move it to a schema that has a `type` and no `{other}`");
            return error(given, format!("`{}` cannot be combined with `{other}`", Self::KEYWORD), &help);
        }
        let is_time = !matches!(logical, None | Some(Logical::Uuid | Logical::Decimal { .. }));
        let base = only_type(node);
        let is_integer = is_time && base == Some("integer");
        if !is_integer && base != Some("string") {
            let types = if is_time { "`string` or `integer`" } else { "`string`" };
            let help = "change `type`, which can also allow `null`; in an array, move the keyword to `items`";
            return error(given, format!("the logical type `{name}` needs the type {types}"), help);
        }
        if let Some(Logical::Decimal { scale: places, .. }) = &mut logical {
            let Some(number) = scale.and_then(scale_of) else {
                let help = format!("set `{SCALE}` to the number of digits after the point");
                return error(scale.unwrap_or(given), format!("a decimal needs a scale from 0 to {PRECISION}"), &help);
            };
            *places = number;
        } else if let Some(scale) = scale {
            return stray_scale(scale);
        }
        Ok(Some(Self { name, logical, is_integer }))
    }

    /// The number of digits after the point, if it is a decimal.
    pub fn scale(self) -> Option<u32> {
        if let Some(Logical::Decimal { scale, .. }) = self.logical { Some(scale) } else { None }
    }
}

/// Changelogs record this text, so it must never change.
impl fmt::Display for LogicalType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.scale() {
            Some(scale) => write!(f, "`decimal` with scale {scale}"),
            None if self.is_integer => write!(f, "`{}` as an integer", self.name),
            None => write!(f, "`{}`", self.name),
        }
    }
}

fn suggestion(given: &Json) -> String {
    let names = NAMES.map(|(name, _)| name);
    match given.as_str().and_then(|name| nearest(name, names)) {
        Some(name) => format!("did you mean `{name}`?"),
        None => format!("use one of `{}`", names.join("`, `")),
    }
}

/// The one type other than `null` that a schema allows.
fn only_type(node: Node<'_>) -> Option<&str> {
    let declared = node.get("type")?;
    let Some(names) = declared.as_array() else { return declared.as_str() };
    let mut others = names.iter().filter_map(Json::as_str).filter(|name| *name != "null");
    others.next().filter(|_| others.next().is_none())
}

fn scale_of(json: &Json) -> Option<u32> {
    let JsonKind::Number(text) = &json.kind else { return None };
    text.parse().ok().filter(|scale| *scale <= PRECISION)
}
