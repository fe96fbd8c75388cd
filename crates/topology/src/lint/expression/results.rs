//! Checks that an expression has the type of its filter, its value or its field.

use super::rules::{FILTER_TYPE, MAP_TYPE};
use crate::diagnostic::Diagnostic;
use crate::expression::Expression;
use crate::internal::ir::{Payload, Stage};
use crate::internal::rust::record;
use crate::internal::typing::{Named, Type, Types};
use crate::source::{Location, Spanned};

pub(super) fn filter(stage: &Stage, predicate: &Expression, found: &Type, types: &Types<'_>) -> Option<Diagnostic> {
    (!found.may_be(&Type::Bool)).then(|| {
        FILTER_TYPE
            .finding(format!("filter of stage `{}` is not a boolean expression", stage.name))
            .label(predicate.location, format!("this evaluates to {}", types.describe(found)))
            .note("A filter emits the records for which its expression is `true`.")
            .help(if found.is_nullable() {
                "say what a null means, as in `flag.unwrap_or(false)` or `age.is_some_and(|age| age < 18)`"
            } else {
                "write a comparison, such as `... == ...` or `... > ...`"
            })
    })
}

/// Whether a value may convert to a wrapper, if the expected type is one.
pub(super) fn may_wrap(found: &Type, expected: &Type, types: &Types<'_>) -> bool {
    types.wrapped(expected).is_some_and(|root| found.may_convert(&root))
}

/// Whether a payload has a schema without named fields.
pub(super) fn has_no_fields(payload: Payload, types: &Types<'_>) -> bool {
    let topology = types.topology;
    matches!(payload, Payload::Schema(schema) if record::fields(&topology[schema], &topology.avro).is_none())
}

pub(super) fn value(
    stage: &Stage,
    expression: &Expression,
    found: &Type,
    into: &Spanned<Payload>,
    types: &Types<'_>,
) -> Option<Diagnostic> {
    let expected = types.payload(into.value);
    let fits = if expected == Type::Bytes { found.may_convert(&expected) } else { found.may_fill(&expected) };
    (!fits && !may_wrap(found, &expected, types)).then(|| {
        MAP_TYPE
            .finding(format!("{} of stage `{}` does not return the type of `into`", stage.operation.word(), stage.name))
            .label(expression.location, format!("this evaluates to {}", types.describe(found)))
            .label(into.location, format!("expected `{}`", types.display(&expected)))
            .help(match types.wrapped(&expected).unwrap_or(expected) {
                record @ Type::Named(_) if !has_no_fields(into.value, types) => {
                    format!("write `{} {{ ... }}`, or map field by field", types.display(&record))
                }
                other => conversion(&expression.text, found, &other, types),
            })
    })
}

/// Reports a `flat_map` whose expression certainly does not iterate over the type of `into`.
pub(super) fn flat_map(
    stage: &Stage,
    expression: &Expression,
    found: &Type,
    into: &Spanned<Payload>,
    types: &Types<'_>,
) -> Option<Diagnostic> {
    let expected = types.payload(into.value);
    let suits = match found {
        Type::Vec(item) | Type::Option(item) | Type::Iterator(item) | Type::Result(item) => {
            let is_bytes = **item == Type::String && expected == Type::Bytes;
            is_bytes || item.may_be(&expected) || may_wrap(item, &expected, types)
        }
        _ => expected == Type::Unknown || matches!(found, Type::Named(Named::Union(_))),
    };
    let display = types.display(&expected);
    (!suits).then(|| {
        MAP_TYPE
            .finding(format!("`flat_map` of stage `{}` does not iterate over the type of `into`", stage.name))
            .label(expression.location, format!("this evaluates to {}", types.describe(found)))
            .label(into.location, format!("expected items of type `{display}`"))
            .help(format!("write a list, an `Option` or an iterator of `{display}`"))
    })
}

pub(super) fn field(
    (name, expression): (&Spanned<String>, &Expression),
    found: &Type,
    into: Payload,
    types: &Types<'_>,
) -> Option<Diagnostic> {
    let (expected, declared) = target(name, into, types).filter(|(expected, _)| !found.may_fill(expected))?;
    let finding = MAP_TYPE
        .finding(format!("expression for field `{}` does not match the field's type", name.value))
        .label(expression.location, format!("this evaluates to {}", types.describe(found)));
    let is_inferred = matches!(into, Payload::Schema(schema) if types.topology[schema].is_built_in());
    let finding = match declared.filter(|_| !is_inferred) {
        Some(place) => finding.label(place, format!("the field is `{}`", types.display(&expected))),
        None => finding.label(name.location, format!("the field is `{}`", types.display(&expected))),
    };
    Some(finding.help(conversion(&expression.text, found, &expected, types)))
}

/// The type of a field that an expression sets, and where its schema declares it.
pub(super) fn target(name: &Spanned<String>, into: Payload, types: &Types<'_>) -> Option<(Type, Option<Location>)> {
    let Payload::Schema(id) = into else { return None };
    let schema = &types.topology[id];
    if schema.avro_root().is_some() {
        let field = types.members(&types.payload(into)).into_iter().find(|field| field.name == name.value)?;
        return Some((field.value, field.location));
    }
    // These include the members of a `oneof`, and omit the types that accept several others.
    let field = record::fields(schema, &types.topology.avro)?.into_iter().find(|field| field.name == name.value)?;
    Some((Type::from(&field.rust_type?), field.location))
}

/// The help for an expression `text` of another type than the expected one. It never advises a cast that can wrap.
fn conversion(text: &str, found: &Type, expected: &Type, types: &Types<'_>) -> String {
    let (target, is_literal) = (expected.not_null(), text.parse::<f64>().is_ok());
    let name = types.display(target);
    match found {
        Type::Option(_) if !expected.is_nullable() => {
            "provide a value for `None` with `unwrap_or(...)`, or fail the record with `.ok_or(\"REASON\")?`".to_owned()
        }
        Type::Result(_) => "add `?` to fail the record on an error".to_owned(),
        Type::Quotient => format!("round the quotient: `(...).round({})`", target.scale().unwrap_or(2)),
        Type::Integer if target.is_float() && is_literal => format!("write `{text}.0`"),
        Type::Float if target.is_decimal() && is_literal => format!("write `dec!({text})`"),
        _ if found.is_decimal() && *target == Type::F64 => "write `(...).to_f64()`".to_owned(),
        _ if found.is_integer() && target.is_integer() => format!("write `{name}::try_from(...)?`"),
        _ if (found.is_integer() || found.is_float()) && target.is_float() => format!("write `(...) as {name}`"),
        _ if found.is_float() && target.is_integer() => format!("write `(...).round() as {name}`"),
        _ if *target == Type::String && !found.is_nullable() => "write `(...).to_string()`".to_owned(),
        _ => format!("write an expression of type `{}`", types.display(expected)),
    }
}
