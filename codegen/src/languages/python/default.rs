//! The default of a field as a Python expression. The run-time code uses it too, for a record that lacks the field.

use schema::avro::{FixedLogical, Logical};
use schema::json::{Json, JsonKind};

use super::annotation::Scope;
use super::events::{attributes, members};
use super::names::built_in;
use super::source::{bytes, float, string};
use crate::internal::languages::description::{DefinitionId, Kind, Type};

/// What follows the `=` of a field; `None` if its Python type cannot hold the default, so that the field is required.
///
/// Only literals and the members of enums are shared between instances.
pub(super) fn of(scope: Scope<'_>, value: &Type, json: &Json) -> Option<String> {
    let expression = expression(scope, value, json, None)?;
    let is_literal = !expression.ends_with([')', ']', '}']);
    let factory = match expression.as_str() {
        _ if is_literal => return Some(expression),
        // mypy would infer a narrower type than `JsonValue` for the items.
        other if *value == Type::Any => format!("lambda: _typing.cast(_typing.Any, {other})"),
        "[]" => built_in("list", scope.members),
        "{}" => built_in("dict", scope.members),
        other => format!("lambda: {other}"),
    };
    Some(format!("_dataclasses.field(default_factory={factory})"))
}

/// `None` if the JSON is not a value of the type. `tag` is the class of the value, if it is a tagged branch.
fn expression(scope: Scope<'_>, value: &Type, json: &Json, tag: Option<&str>) -> Option<String> {
    let item = if let Type::List(item) | Type::Map(item) = value { &**item } else { value };
    let plain = match (value, &json.kind) {
        (Type::Null | Type::Any, JsonKind::Null) => "None".to_owned(),
        (Type::UnsignedLong | Type::Any, JsonKind::Number(number)) if number.parse::<u64>().is_ok() => {
            number.to_string()
        }
        (Type::Any, JsonKind::Number(number)) if number.parse::<i64>().is_ok() => number.to_string(),
        (Type::Boolean | Type::Any, JsonKind::Bool(truth)) => if *truth { "True" } else { "False" }.to_owned(),
        (Type::Int, JsonKind::Number(number)) => number.parse::<i32>().ok()?.to_string(),
        (Type::Long, JsonKind::Number(number)) => number.parse::<i64>().ok()?.to_string(),
        (Type::Float, JsonKind::Number(number)) => float(number.parse::<f32>().ok()?.into(), "float"),
        (Type::Double | Type::Any, JsonKind::Number(number)) => float(number.parse().ok()?, "float"),
        (Type::String | Type::Any, JsonKind::String(text)) => string(text),
        (Type::Bytes, JsonKind::String(text)) => bytes(&code_points(text)?),
        (Type::List(_) | Type::Any, JsonKind::Array(items)) => {
            let items = items.iter().map(|json| expression(scope, item, json, None));
            format!("[{}]", items.collect::<Option<Vec<_>>>()?.join(", "))
        }
        (Type::Map(_) | Type::Any, JsonKind::Object(members)) => {
            let entries = members.iter().map(|member| {
                Some(format!("{}: {}", string(&member.key), expression(scope, item, &member.value, None)?))
            });
            format!("{{{}}}", entries.collect::<Option<Vec<_>>>()?.join(", "))
        }
        (Type::Union(branches), _) => {
            let of = |branch| expression(scope, branch, json, scope.tag(branch, branches).as_deref());
            return branches.iter().find_map(of);
        }
        (Type::Logical(logical), _) if has_value(*logical, json) => {
            let (name, base, scale) = parts(*logical);
            return Some(converted(name, &expression(scope, &base, json, None)?, scale, tag));
        }
        (Type::Named(id), _) => return named(scope, *id, json, tag),
        _ => return None,
    };
    Some(tagged(plain, tag))
}

fn named(scope: Scope<'_>, id: DefinitionId, json: &Json, tag: Option<&str>) -> Option<String> {
    let class = &scope.names.definitions[id];
    match (scope.kind(id), &json.kind) {
        (Kind::Enum { symbols, .. }, JsonKind::String(text)) => {
            let position = symbols.iter().position(|symbol| **symbol == **text)?;
            Some(format!("{class}.{}", members(symbols)[position]))
        }
        (Kind::Fixed { size, logical }, JsonKind::String(text)) => {
            let plain = bytes(&code_points(text).filter(|content| u32::try_from(content.len()) == Ok(*size))?);
            Some(match logical {
                None => tagged(plain, tag),
                Some(FixedLogical::Decimal { scale, .. }) => converted("decimal", &plain, *scale, tag),
                Some(FixedLogical::Duration) => converted("duration", &plain, 0, tag),
                Some(FixedLogical::Uuid) => converted("uuid", &plain, 0, tag),
            })
        }
        (Kind::Record { fields, .. }, JsonKind::Object(_)) => {
            let mut arguments = Vec::new();
            for (index, (field, attribute)) in fields.iter().zip(attributes(fields, false)).enumerate() {
                if let Some(json) = json.get(&field.name) {
                    arguments.push(format!("{attribute}={}", expression(scope, &field.value, json, None)?));
                } else if field.is_required && scope.names.description.default(id, index).is_none() {
                    return None;
                }
            }
            Some(format!("{class}({})", arguments.join(", ")))
        }
        (Kind::OneOf(branches), _) => branches.iter().find_map(|(_, branch)| expression(scope, branch, json, None)),
        (Kind::Alias(Type::Any), _) => expression(scope, &Type::Any, json, None),
        _ => None,
    }
}

fn tagged(plain: String, tag: Option<&str>) -> String {
    if let Some(tag) = tag { format!("{tag}({plain})") } else { plain }
}

fn converted(logical: &str, plain: &str, scale: u32, tag: Option<&str>) -> String {
    let scale = if scale == 0 { String::new() } else { format!(", scale={scale}") };
    let class = tag.map_or_default(|tag| format!(", cls={tag}"));
    format!("_logical.read(\"{logical}\", {plain}{scale}{class})")
}

/// The bytes of a default, each of which is one character.
fn code_points(text: &str) -> Option<Vec<u8>> {
    text.chars().map(|c| u8::try_from(c).ok()).collect()
}

/// Whether the Python type can hold a default. Avro checks only the base type, and so allows `""` as a UUID.
fn has_value(logical: Logical, json: &Json) -> bool {
    const DAY_MILLIS: i64 = 86_400_000;
    // The days of the years 1 to 9999.
    let years = |per_day: i64| -719_162 * per_day..2_932_897 * per_day;
    let range = match logical {
        Logical::Date => years(1),
        Logical::TimeMillis => 0..DAY_MILLIS,
        Logical::TimeMicros => 0..DAY_MILLIS * 1000,
        Logical::TimestampMillis | Logical::LocalTimestampMillis => years(DAY_MILLIS),
        Logical::TimestampMicros | Logical::LocalTimestampMicros => years(DAY_MILLIS * 1000),
        Logical::TimestampNanos | Logical::LocalTimestampNanos | Logical::Decimal { .. } => return true,
        Logical::Uuid => {
            let groups = json.as_str().unwrap_or_default().split('-');
            let digits = groups.map(|group| group.bytes().all(|byte| byte.is_ascii_hexdigit()).then_some(group.len()));
            return digits.eq([8, 4, 4, 4, 12].map(Some));
        }
    };
    matches!(&json.kind, JsonKind::Number(number) if number.parse::<i64>().is_ok_and(|count| range.contains(&count)))
}

/// The name, base type and scale of a logical type.
fn parts(logical: Logical) -> (&'static str, Type, u32) {
    match logical {
        Logical::Date => ("date", Type::Int, 0),
        Logical::TimeMillis => ("time-millis", Type::Int, 0),
        Logical::TimeMicros => ("time-micros", Type::Long, 0),
        Logical::TimestampMillis => ("timestamp-millis", Type::Long, 0),
        Logical::TimestampMicros => ("timestamp-micros", Type::Long, 0),
        Logical::TimestampNanos => ("timestamp-nanos", Type::Long, 0),
        Logical::LocalTimestampMillis => ("local-timestamp-millis", Type::Long, 0),
        Logical::LocalTimestampMicros => ("local-timestamp-micros", Type::Long, 0),
        Logical::LocalTimestampNanos => ("local-timestamp-nanos", Type::Long, 0),
        Logical::Uuid => ("uuid", Type::String, 0),
        Logical::Decimal { scale, .. } => ("decimal", Type::Bytes, scale),
    }
}
