//! Rewrites the logical types in a value of a JSON Schema to the notation of generated services.
//!
//! As for Avro, a decimal can be given as a number, and a time that is stored as an integer as a string. Whatever does
//! not have the structure of the schema is left to the validator.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use codec::Uuid;
use codec::dynamic::{Primitive, Time, whole_number};
use codec::logical::decimal::parse_unscaled;
use schema::internal::LogicalType;
use schema::json::Json;
use schema::json_schema::Node;
use serde_json::Value;

use crate::sample::Rng;
use crate::validation::ValidationError;

const MILLIS_PER_DAY: i64 = 86_400_000;

pub(crate) fn normalize(schema: Node<'_>, value: &mut Value) -> Result<(), ValidationError> {
    let schemas = applicable(schema, value);
    match value {
        Value::Null => {}
        Value::Array(items) => {
            let Some(schema) = subschema(&schemas, "items") else { return Ok(()) };
            for (index, item) in items.iter_mut().enumerate() {
                normalize(schema, item).map_err(|error| error.in_item(index))?;
            }
        }
        Value::Object(members) => {
            let has_patterns = subschema(&schemas, "patternProperties").is_some();
            let rest = subschema(&schemas, "additionalProperties").filter(|_| !has_patterns);
            for (name, member) in members {
                if let Some(schema) = schemas.iter().find_map(|node| property(*node, name)).or(rest) {
                    normalize(schema, member).map_err(|error| error.in_field(name))?;
                }
            }
        }
        scalar => {
            if let Some(declared) = schemas.iter().find_map(|node| LogicalType::of(*node).ok()?) {
                *scalar = converted(declared, scalar)?;
            }
        }
    }
    Ok(())
}

/// A sample for a schema that has a logical type.
pub(crate) fn sample(schema: &Value, rng: &mut Rng) -> Option<Value> {
    let time = match schema[LogicalType::KEYWORD].as_str()? {
        "uuid" => return Some(rng.uuid().into()),
        "bytes" => return Some(rng.bytes(8).into()),
        "decimal" => {
            let scale = u32::try_from(schema["x-topology-scale"].as_u64()?).ok()?;
            return Some(rng.decimal(38, scale.min(38)).into());
        }
        name => Time::named(name)?,
    };
    let millis = rng.timestamp();
    let number = match time {
        Time::Date => millis / MILLIS_PER_DAY,
        Time::TimeMillis => millis % MILLIS_PER_DAY,
        Time::TimeMicros => millis % MILLIS_PER_DAY * 1_000,
        Time::TimestampMillis | Time::LocalTimestampMillis => millis,
        _ => millis * 1_000,
    };
    let types = &schema["type"];
    let is_integer = [types, &types[0], &types[1]].into_iter().any(|name| name == "integer");
    Some(if is_integer { number.into() } else { time.format(number).into() })
}

/// A schema, and those that apply to the same value through references and combinations.
fn applicable<'a>(schema: Node<'a>, value: &Value) -> Vec<Node<'a>> {
    expand(schema, &|node| {
        let branches = list(node, "oneOf").chain(list(node, "anyOf"));
        let branches: Vec<_> = branches.filter(|it| it.get("type").and_then(Json::as_str) != Some("null")).collect();
        let fits = |branch: &Node<'a>| expand(*branch, &|_| None).into_iter().all(|part| may_match(part, value));
        branches.iter().copied().find(|branch| branches.len() == 1 || fits(branch))
    })
}

fn expand<'a>(schema: Node<'a>, branch: &dyn Fn(Node<'a>) -> Option<Node<'a>>) -> Vec<Node<'a>> {
    let mut found: Vec<Node<'a>> = Vec::new();
    let mut pending = vec![schema];
    while let Some(node) = pending.pop() {
        if found.iter().all(|other| !other.is_same(node)) {
            found.push(node);
            pending.extend(node.reference().and_then(|reference| node.resolve(reference)));
            pending.extend(list(node, "allOf").rev().chain(branch(node)));
        }
    }
    found
}

/// Whether a value has the type, the required properties and the constant strings that tell branches apart.
fn may_match(schema: Node<'_>, value: &Value) -> bool {
    let kind = if value.is_array() { "array" } else { "object" };
    let has = |name: &str| {
        let schemas = property(schema, name).into_iter().flat_map(|node| expand(node, &|_| None));
        let constants = schemas.flat_map(|node| list(node, "enum").map(Node::json).chain(node.get("const")));
        let allowed: Vec<&str> = constants.filter_map(Json::as_str).collect();
        value.get(name).is_some_and(|given| allowed.is_empty() || given.as_str().is_none_or(|it| allowed.contains(&it)))
    };
    schema.get("type").and_then(Json::as_str).is_none_or(|name| name == kind)
        && list(schema, "required").filter_map(|name| name.json().as_str()).all(has)
}

fn list<'a>(schema: Node<'a>, keyword: &'static str) -> impl DoubleEndedIterator<Item = Node<'a>> {
    schema.get(keyword).and_then(Json::as_array).unwrap_or_default().iter().map(move |json| schema.child(json))
}

fn property<'a>(schema: Node<'a>, name: &str) -> Option<Node<'a>> {
    Some(schema.child(schema.get("properties")?.get(name)?))
}

fn subschema<'a>(schemas: &[Node<'a>], keyword: &str) -> Option<Node<'a>> {
    schemas.iter().find_map(|node| Some(node.child(node.get(keyword)?)))
}

fn converted(declared: LogicalType, value: &Value) -> Result<Value, ValidationError> {
    let text = value.as_str();
    let converted = if let Some(scale) = declared.scale() {
        let text = text.map_or_else(|| value.to_string(), str::to_owned);
        if value.is_f64() && text.replace('.', "").trim_matches(['-', '0']).len() > f64::DIGITS as usize {
            return Err(ValidationError::new("a decimal with this many digits may be rounded; write it in quotes"));
        }
        parse_unscaled(&text, scale).map(|unscaled| decimal(unscaled, scale as usize).into())
    } else if let Some(time) = Time::named(declared.name) {
        let number = text.map_or_else(|| whole_number(value).filter(|_| declared.is_integer), |text| time.parse(text));
        let number = number.filter(|number| time.primitive() == Primitive::Long || i32::try_from(*number).is_ok());
        number.map(|number| if declared.is_integer { number.into() } else { time.format(number).into() })
    } else if declared.logical.is_some() {
        text.and_then(|text| text.parse::<Uuid>().ok()).map(|uuid| uuid.to_string().into())
    } else {
        text.filter(|text| BASE64.decode(text).is_ok()).map(Value::from)
    };
    converted.ok_or_else(|| {
        let example = Time::named(declared.name).map(|time| format!(", such as `{}`", time.format(0)));
        let expected = LogicalType { is_integer: false, ..declared };
        ValidationError::new(format!("expected {expected}{}, found {value}", example.unwrap_or_default()))
    })
}

fn decimal(unscaled: i128, scale: usize) -> String {
    let digits = format!("{:0width$}", unscaled.unsigned_abs(), width = scale + 1);
    let (whole, fraction) = digits.split_at(digits.len() - scale);
    format!("{}{whole}{}{fraction}", if unscaled < 0 { "-" } else { "" }, if scale == 0 { "" } else { "." })
}
