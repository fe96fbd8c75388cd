//! Checks the types of the expressions that compute a record's key, headers, event time, partition or topic.

use schema::avro::{Logical, NamedKind};

use super::results::{has_no_fields, may_wrap};
use super::rules::{NULL_KEY, RESULT_TYPE};
use crate::diagnostic::Diagnostic;
use crate::expression::Expression;
use crate::internal::ir::{Payload, Stage};
use crate::internal::rust::RustType;
use crate::internal::rust::record::{self, RecordField};
use crate::internal::typing::{Named, Type, Types};

#[derive(Clone, Copy)]
pub(super) enum Purpose {
    /// The key of a `key_by`.
    NewKey(Payload),
    /// The key that the `on` of a join looks up.
    ForeignKey(Payload),
    Header,
    Time,
    Partition,
    Topic,
}

/// Reports an expression whose type certainly does not suit its purpose, and a new key that may be null.
pub(super) fn check(
    stage: &Stage,
    (expression, inferred): (&Expression, &Type),
    purpose: Purpose,
    types: &Types<'_>,
) -> Option<Diagnostic> {
    let value = Some(inferred.not_null()).filter(|value| **value != Type::Unknown);
    let (suits, what, help) = match purpose {
        Purpose::NewKey(key) => {
            let help = format!("{}, or name the type of the new key with `into`", key_help(key, types));
            (value.is_none_or(|value| is_key(value, key, types)), "`key_by`", help)
        }
        Purpose::ForeignKey(key) => {
            let help = format!("{}, to match the key type of the table", key_help(key, types));
            (value.is_none_or(|value| is_key(value, key, types)), "`on`", help)
        }
        Purpose::Header => {
            let help = "convert it to a string, such as with `format!` or `.clone().unwrap_or_default()`";
            (is_displayed(inferred, types), "a header", help.to_owned())
        }
        Purpose::Time => {
            let help = match value {
                Some(Type::Logical(Logical::LocalTimestampMillis)) => {
                    "a local timestamp has no time zone; if it is in UTC, write `TimestampMillis(FIELD.0)`"
                }
                Some(Type::Logical(Logical::LocalTimestampMicros)) => {
                    "a local timestamp has no time zone; if it is in UTC, write `TimestampMicros(FIELD.0)`"
                }
                _ => "write a timestamp, or epoch milliseconds as an `i64`",
            };
            (value.is_none_or(is_time), "`time`", help.to_owned())
        }
        Purpose::Partition => (is_integer(inferred), "`partition`", "write an integer that cannot be null".to_owned()),
        Purpose::Topic => {
            let is_string = matches!(inferred, Type::String);
            (is_string, "`choose`", "write a string with the name of a topic".to_owned())
        }
    };
    if !suits {
        // If null is allowed, the mismatch is in the type inside the `Option`.
        let takes_null = matches!(purpose, Purpose::NewKey(_) | Purpose::ForeignKey(_) | Purpose::Time);
        let wrong = value.filter(|_| takes_null).unwrap_or(inferred);
        let finding = RESULT_TYPE
            .finding(format!("{what} of stage `{}` cannot be {}", stage.name, types.describe(wrong)))
            .label(expression.location, format!("this evaluates to {}", types.describe(inferred)))
            .note("The generated crate would not compile.");
        return Some(finding.help(help));
    }
    (matches!(purpose, Purpose::NewKey(_)) && inferred.is_nullable()).then(|| null_key(stage, expression))
}

fn null_key(stage: &Stage, expression: &Expression) -> Diagnostic {
    NULL_KEY
        .finding(format!("stage `{}` drops records whose new key is null", stage.name))
        .label(expression.location, "this may be null")
        .note("A record without a key belongs to no group and has no join partner, so no downstream stage receives it.")
        .help(format!(
            "to group nulls as SQL does, use a key schema with a nullable field; to drop them, add `{}` to the \
             `allow` of the stage",
            NULL_KEY.code
        ))
}

/// The type of a primitive or Avro key.
fn known_key(key: Payload, types: &Types<'_>) -> Option<Type> {
    Some(types.payload(key))
        .filter(|found| !matches!(found, Type::Unknown | Type::Named(Named::Json(_) | Named::Message(_))))
}

fn key_help(key: Payload, types: &Types<'_>) -> String {
    match (key, known_key(key, types)) {
        (Payload::String, _) => "convert it to a string".to_owned(),
        (_, Some(expected)) => {
            format!("write an expression of type `{}`", types.display(&types.wrapped(&expected).unwrap_or(expected)))
        }
        (_, None) => match &plain_properties(key, types)[..] {
            [] => "write a record of the key schema".to_owned(),
            [only] => format!("write a value of the key's property `{}`", only.name),
            all => {
                let names: Vec<&str> = all.iter().map(|property| property.name.as_str()).collect();
                format!("write a tuple of the key's properties, `({})`", names.join(", "))
            }
        },
    }
}

/// The properties of a plain JSON key, whose values convert to it.
fn plain_properties(key: Payload, types: &Types<'_>) -> Vec<RecordField> {
    let topology = types.topology;
    match key {
        Payload::Schema(id) if topology.is_plain_key(key) => {
            record::fields(&topology[id], &topology.avro).unwrap_or_default()
        }
        _ => Vec::new(),
    }
}

fn is_key(value: &Type, key: Payload, types: &Types<'_>) -> bool {
    match (key, known_key(key, types)) {
        (Payload::String, _) => is_displayed(value, types),
        (_, Some(expected)) => value.may_convert(&expected) || may_wrap(value, &expected, types),
        // A key with several schemas accepts only a record. A Protobuf or JSON key with fields never accepts a primitive
        // value, unless it is plain JSON with one property.
        _ if matches!(value, Type::Named(_)) => true,
        (Payload::OneOf(_), None) => false,
        (_, None) => match &plain_properties(key, types)[..] {
            [RecordField { rust_type: Some(expected @ (RustType::I64 | RustType::String)), .. }] => {
                value.may_convert(&Type::from(expected))
            }
            [_] => true,
            [_, ..] if matches!(value, Type::Tuple(_)) => true,
            _ => has_no_fields(key, types),
        },
    }
}

/// Whether a type may implement `Display`.
fn is_displayed(value: &Type, types: &Types<'_>) -> bool {
    match value {
        wrapper if types.wrapped(wrapper).is_some() => true,
        Type::Named(Named::Avro(id)) => !matches!(types.topology.avro.get(*id).kind, NamedKind::Record(_)),
        Type::Named(Named::Union(_)) | Type::Option(_) | Type::Vec(_) | Type::Map(_) | Type::Result(_) => false,
        _ => !matches!(value, Type::Unit | Type::Bytes | Type::Tuple(_) | Type::Quotient),
    }
}

fn is_time(value: &Type) -> bool {
    match value {
        Type::Logical(logical) => {
            matches!(logical, Logical::TimestampMillis | Logical::TimestampMicros | Logical::TimestampNanos)
        }
        _ => matches!(value, Type::Integer | Type::I64),
    }
}

fn is_integer(value: &Type) -> bool {
    value.is_integer() || *value == Type::Bool
}
