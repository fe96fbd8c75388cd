//! Checks that the results of aggregate functions match the types of their fields.

use schema::Format;
use schema::avro::NamedKind;

use super::results::target;
use super::rules::{AGGREGATE_TYPE, FOLD_SESSIONS};
use crate::diagnostic::Diagnostic;
use crate::expression::Expression;
use crate::internal::ir::{Aggregate, Function, Outcome, Payload, Stage, Window, WindowShape};
use crate::internal::rust::record;
use crate::internal::typing::{Named, Type, Types};
use crate::source::{Location, Spanned};

/// One call of an aggregate function, with its argument.
pub(super) struct Call<'a> {
    pub(super) function: Function,
    /// The function whose type rules apply: `collect` for a top N, and otherwise `function` itself.
    pub(super) typed_as: Function,
    /// The location and the label of a filter or nullable rank that can leave the function without any record. A
    /// nullable argument is checked separately.
    pub(super) empty_by: Option<(Location, &'static str)>,
    pub(super) argument: Option<&'a Expression>,
    /// The type of the argument, if it is known.
    pub(super) takes: Option<Type>,
    /// The result field; `None` if the function computes the whole value.
    pub(super) field: Option<&'a Spanned<String>>,
}

/// Reports an aggregate into a Protobuf or JSON type that cannot be stored. Accumulators are stored as Avro, which has
/// no equivalent for some of those types.
pub(super) fn format(stage: &Stage, aggregate: &Aggregate, types: &Types<'_>) -> Option<Diagnostic> {
    let Payload::Schema(schema) = aggregate.into.value else { return None };
    let schema = Some(&types.topology[schema]).filter(|schema| schema.avro_root().is_none())?;
    let is_storable =
        |field: &Spanned<String>| record::aggregated_type(schema, &types.topology.avro, &field.value).is_some();
    let (field, _) = aggregate
        .results
        .iter()
        .find(|(field, outcome)| outcome.input().is_some() && !field.is_some_and(is_storable))?;
    let (what, place, help) = match field {
        Some(field) => (
            format!("field `{}`", field.value),
            field.location,
            "aggregate into a field of one of those types, and convert it in a downstream `map`",
        ),
        None => (
            "a whole record".to_owned(),
            aggregate.into.location,
            "write one function for each field, or use `to_table` for the latest record",
        ),
    };
    Some(
        AGGREGATE_TYPE
            .finding(format!("aggregate of stage `{}` cannot store {what} of schema `{}`", stage.name, schema.name))
            .label(place, "this type is not supported")
            .note(
                "In Protobuf and JSON Schema, an aggregate function can compute a signed integer, a floating-point number, a \
                 boolean, a string, bytes, a logical type, or a list of those.",
            )
            .help(help),
    )
}

/// Reports a `fold` over session windows without `merge`. A record between two sessions merges the sessions, and only
/// `merge` defines how to combine their results.
pub(super) fn sessions(outcome: &Outcome, stage: &Stage, window: Option<&Window>) -> Option<Diagnostic> {
    let window = window.filter(|window| matches!(window.shape, WindowShape::Session(_)))?;
    let Outcome::Function { function: Function::Fold, argument: Some(argument), merge: None, .. } = outcome else {
        return None;
    };
    Some(
        FOLD_SESSIONS
            .finding(format!("`fold` of stage `{}` uses session windows but has no `merge`", stage.name))
            .label(argument.location, "this adds one record at a time")
            .label(window.declared, "two sessions can be merged")
            .note("The fold does not define how to combine the results of two sessions.")
            .help(
                "add `merge = ...` to combine the two results `before` and `other`, such as `merge = before + other`",
            ),
    )
}

/// The location and the label of a filter or nullable rank that can leave a function without any record. `rank` is the
/// second argument of `max_by` or `min_by`.
pub(super) fn may_be_empty(outcome: &Outcome, rank: Option<&(&Expression, Type)>) -> Option<(Location, &'static str)> {
    let Outcome::Function { filter, .. } = outcome else { return None };
    let filtered = filter.as_ref().map(|filter| (filter.location, "no record may pass this"));
    let null = rank.filter(|(_, inferred)| inferred.is_nullable()).map(|(by, _)| (by.location, "this may be null"));
    filtered.or(null)
}

/// Checks that the second argument of `max_by` or `min_by` can be compared.
pub(super) fn rank(function: Function, by: &Expression, inferred: &Type, types: &Types<'_>) -> Option<Diagnostic> {
    let rank = inferred.not_null();
    let is_ordered = !matches!(rank, Type::Unit | Type::Vec(_) | Type::Map(_) | Type::Named(_) | Type::Quotient);
    (!is_ordered).then(|| {
        AGGREGATE_TYPE
            .finding(format!("`{}` cannot compare its second argument", function.name()))
            .label(by.location, format!("this evaluates to {}", types.describe(inferred)))
            .help("pass a number, a string, a time, or a tuple of those")
    })
}

pub(super) fn check(call: &Call<'_>, stage: &Stage, into: Payload, types: &Types<'_>) -> Option<Diagnostic> {
    let expected = expected(call.field, into, types)?;
    let place = call.field.map(|field| field.location);
    let place = place.or(call.argument.map(|argument| argument.location)).unwrap_or(stage.declared);
    let finding = wrong_result(call, &expected, types, place).or_else(|| unstorable(&expected, types, place));
    finding.or_else(|| wrong_argument(call, &expected, types)).or_else(|| without_value(call, stage, into, types))
}

/// Reports a result that is not nullable, although its function may have no value. A function such as `max` has no
/// value while all its arguments are null or filtered out, or while its input in a cogroup has had no record.
fn without_value(call: &Call<'_>, stage: &Stage, into: Payload, types: &Types<'_>) -> Option<Diagnostic> {
    let (rust_type, declared) = match (call.field, into) {
        (Some(field), _) => target(field, into, types)?,
        (None, _) => (types.payload(into), None),
    };
    if !call.typed_as.needs_a_record() || rust_type.is_nullable() {
        return None;
    }
    let name = call.function.name();
    if let Some(field) = call.field.filter(|_| stage.is_cogroup()) {
        return Some(
            AGGREGATE_TYPE
                .finding(format!("`{name}` of stage `{}` may have no value for field `{}`", stage.name, field.value))
                .label(field.location, "this input may have no record for the key yet")
                .label(declared.unwrap_or(stage.declared), "the field cannot be null")
                .note("A cogroup emits a result as soon as any one input has a record for the key.")
                .help("make the field nullable: a union of `null` and its current type"),
        );
    }
    let target =
        if call.field.is_some() { "make the field nullable" } else { "aggregate into a record with a nullable field" };
    if let Some((place, reason)) = call.empty_by {
        return Some(
            AGGREGATE_TYPE
                .finding(format!("`{name}` of stage `{}` may have no value, and its result cannot be null", stage.name))
                .label(place, reason)
                .label(declared.unwrap_or(stage.declared), "the result cannot be null")
                .note(format!("As in SQL, `{name}` of no records is null."))
                .help(target),
        );
    }
    let argument = call.argument.filter(|_| call.takes.as_ref().is_some_and(Type::is_nullable))?;
    Some(
        AGGREGATE_TYPE
            .finding(format!("`{name}` of stage `{}` may be null, but its result is not nullable", stage.name))
            .label(argument.location, "this may be null")
            .label(declared.unwrap_or(stage.declared), "the result cannot be null")
            .note(format!("As in SQL, `{name}` ignores nulls, and is null while all of its values are."))
            .help(format!("{target}, or give the argument a default with `unwrap_or(...)`")),
    )
}

/// Reports a result type that is a union of null and several other types. Such a union can be encoded only as a field
/// of a record.
fn unstorable(expected: &Type, types: &Types<'_>, place: Location) -> Option<Diagnostic> {
    match expected {
        Type::Option(inner) | Type::Vec(inner) | Type::Map(inner) => unstorable(inner, types, place),
        Type::Named(Named::Union(id)) if types.rust.union(*id).null.is_some() => Some(
            AGGREGATE_TYPE
                .finding("an aggregate cannot store a union of null and several other types")
                .label(place, format!("this has type `{}`", types.display(expected)))
                .help("wrap the union in a record, or aggregate the whole value with `last(event)` and `map` it"),
        ),
        _ => None,
    }
}

/// The type that a function's result must have, without a surrounding `Option`; `None` if it is unknown.
fn expected(field: Option<&Spanned<String>>, into: Payload, types: &Types<'_>) -> Option<Type> {
    let declared = match field {
        // `format` reports a whole record that is not Avro.
        None => Some(types.payload(into)).filter(|whole| whole.format().is_none_or(|format| format == Format::Avro))?,
        Some(field) => target(field, into, types)?.0,
    };
    Some(declared.not_null().clone()).filter(|expected| *expected != Type::Unknown)
}

fn wrong_result(call: &Call<'_>, expected: &Type, types: &Types<'_>, place: Location) -> Option<Diagnostic> {
    let (fits, makes) = match call.typed_as {
        Function::Count | Function::CountDistinct | Function::Sum => (is_number(expected), "a number"),
        Function::Average => (*expected == Type::F64, "a `double`"),
        Function::Collect | Function::CollectSet => (matches!(expected, Type::Vec(_)), "a list"),
        Function::Min | Function::Max => (has_order(expected, types), "an ordered type"),
        Function::First | Function::Last | Function::Fold | Function::MinBy | Function::MaxBy => (true, ""),
    };
    let display = types.display(expected);
    (!fits).then(|| {
        AGGREGATE_TYPE
            .finding(format!("`{}` returns {makes}, not `{display}`", call.function.name()))
            .label(place, format!("expected `{display}`"))
            .help("choose another function, or change the result type")
    })
}

/// Reports an argument whose type does not suit the function.
fn wrong_argument(call: &Call<'_>, expected: &Type, types: &Types<'_>) -> Option<Diagnostic> {
    let (argument, inferred) = (call.argument?, call.takes.as_ref()?);
    let expected = match (call.typed_as, expected) {
        (Function::Collect, Type::Vec(item)) => item,
        _ => expected,
    };
    let takes_nulls = call.function == Function::Fold || expected.is_nullable();
    let value = Some(if takes_nulls { inferred } else { inferred.not_null() }).filter(|it| **it != Type::Unknown)?;
    // A `bool` converts to a number, but as the result of a `fold` it is most likely an accidental comparison.
    let compares = call.function == Function::Fold && *value == Type::Bool && is_number(expected);
    let name = call.function.name();
    let (message, help) = match (call.function, value) {
        (Function::Average, number) if is_number(number) => return None,
        (Function::Average, _) => {
            (format!("`{name}` takes a number"), "pass a number, for example by casting with `as f64`".to_owned())
        }
        (Function::CountDistinct, _) if has_floats(value) => (
            format!("`{name}` cannot compare floating-point numbers"),
            "pass an integer, such as the result of `to_bits()`".to_owned(),
        ),
        (Function::Count | Function::CountDistinct, _) => return None,
        _ if !compares && (value.may_convert(expected) || value.may_fill(expected)) => return None,
        (Function::MinBy | Function::MaxBy, _) if matches!(expected, Type::Vec(_)) => (
            format!("`{name}` returns one value, not a list"),
            "add the length of the list, such as `limit = 10`".to_owned(),
        ),
        _ => (
            format!("the argument of `{name}` does not match its result type"),
            format!("pass an expression of type `{}`", types.display(expected)),
        ),
    };
    Some(
        AGGREGATE_TYPE
            .finding(message)
            .label(argument.location, format!("this evaluates to {}", types.describe(inferred)))
            .help(help),
    )
}

fn is_number(value: &Type) -> bool {
    value.is_integer() || value.is_float() || value.is_decimal()
}

/// Whether a type may implement `PartialOrd`.
fn has_order(value: &Type, types: &Types<'_>) -> bool {
    match value {
        Type::Option(inner) | Type::Vec(inner) | Type::Map(inner) => has_order(inner, types),
        Type::Named(Named::Avro(id)) => !matches!(types.topology.avro.get(*id).kind, NamedKind::Record(_)),
        Type::Named(Named::Union(_)) => false,
        _ => true,
    }
}

/// Whether a type is, or is a container of, `f32` or `f64`, which do not implement `Hash`. The fields of records are
/// not examined.
fn has_floats(value: &Type) -> bool {
    match value {
        Type::Option(inner) | Type::Vec(inner) | Type::Map(inner) => has_floats(inner),
        _ => value.is_float(),
    }
}
