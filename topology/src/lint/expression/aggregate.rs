//! Functions over records: whether they make what their fields hold.

use schema::avro::NamedKind;

use super::infer::{Made, fits};
use super::rules::{AGGREGATE_TYPE, FOLD_SESSIONS};
use super::scope::Types;
use super::target;
use crate::diagnostic::Diagnostic;
use crate::expression::Expression;
use crate::ir::{Aggregate, Function, Outcome, Payload, Stage, Window, WindowShape};
use crate::rust::RustType;
use crate::source::{Location, Spanned};

/// One function of an aggregate, with what it takes of each record.
pub(super) struct Call<'a> {
    pub(super) function: Function,
    pub(super) argument: Option<&'a Expression>,
    /// The type of the argument, if it is known.
    pub(super) takes: Option<Made>,
    /// The field that it is for; none where it makes the whole value.
    pub(super) field: Option<&'a Spanned<String>>,
}

/// Functions make Avro records and plain values; only those can be kept.
pub(super) fn format(stage: &Stage, aggregate: &Aggregate, types: &Types<'_>) -> Option<Diagnostic> {
    let schemas = types.topology.schemas_of(aggregate.into.value);
    let other = schemas.into_iter().find(|schema| types.topology[*schema].avro_root().is_none())?;
    let has_function = aggregate.results.iter().any(|(_, outcome)| matches!(outcome, Outcome::Function { .. }));
    let name = &types.topology[other].name;
    has_function.then(|| {
        AGGREGATE_TYPE
            .finding(format!("aggregate of stage `{}` makes something else than an Avro record", stage.name))
            .label(aggregate.into.location, format!("the schema `{name}` is not of Avro"))
            .note("What functions make is kept as Avro has it, or as plain data.")
            .help(format!("make an Avro record or plain data, and put a `map` with `into: {name}` behind it"))
    })
}

/// A record that comes between two sessions makes one of them; how what a `fold` has made of each goes together, only its `merge`
/// says.
pub(super) fn sessions(outcome: &Outcome, stage: &Stage, window: Option<&Window>) -> Option<Diagnostic> {
    let window = window.filter(|window| matches!(window.shape, WindowShape::Session(_)))?;
    let Outcome::Function { function: Function::Fold, argument: Some(argument), merge: None, .. } = outcome else {
        return None;
    };
    Some(
        FOLD_SESSIONS
            .finding(format!("`fold` of stage `{}` goes over sessions and has no `merge`", stage.name))
            .label(argument.location, "made of one record after the other")
            .label(window.declared, "two sessions can become one")
            .note("What becomes of the results of both, the expression does not say.")
            .help("add `merge = ...`: what `before` and `other`, the two results, come to, such as `merge = before + other`"),
    )
}

pub(super) fn check(call: &Call<'_>, stage: &Stage, into: Payload, types: &Types<'_>) -> Option<Diagnostic> {
    let wanted = wanted(call.field, into, types)?;
    let place = call.field.map(|field| field.location);
    let place = place.or(call.argument.map(|argument| argument.location)).unwrap_or(stage.declared);
    let finding = unfit(call.function, &wanted, types, place).or_else(|| takes_other(call, &wanted, types));
    finding.or_else(|| without_value(call, stage, into, types))
}

/// In a cogroup a key can have records of one stage only, and some functions make nothing of no records.
fn without_value(call: &Call<'_>, stage: &Stage, into: Payload, types: &Types<'_>) -> Option<Diagnostic> {
    let (Some(field), Payload::Schema(schema)) = (call.field, into) else { return None };
    let (rust_type, declared) = target(field, schema, types)?;
    let is_optional = matches!(rust_type, RustType::Option(..));
    (stage.is_cogroup() && call.function.needs_a_record() && !is_optional).then(|| {
        let name = call.function.name();
        AGGREGATE_TYPE
            .finding(format!("`{name}` of stage `{}` can have no value for field `{}`", stage.name, field.value))
            .label(field.location, "there may be no record for this yet")
            .label(declared.unwrap_or(stage.declared), "the field cannot be null")
            .note("A cogroup has a result as soon as one of its stages has had a record of the key.")
            .help("make the type of the field a union of `null` and what it is now")
    })
}

/// The type of what a function makes its result for, without an `Option` around it; none if that is not known here.
fn wanted(field: Option<&Spanned<String>>, into: Payload, types: &Types<'_>) -> Option<RustType> {
    let rust_type = match (field, into) {
        (None, _) => types.payload(into)?,
        (Some(field), Payload::Schema(schema)) => target(field, schema, types)?.0,
        (Some(_), _) => return None,
    };
    Some(match rust_type {
        RustType::Option(inner, _) => *inner,
        rust_type => rust_type,
    })
}

fn unfit(function: Function, wanted: &RustType, types: &Types<'_>, place: Location) -> Option<Diagnostic> {
    let is_decimal = matches!(wanted, RustType::Logical(schema::avro::Logical::Decimal { .. }));
    let is_number = is_decimal || matches!(wanted, RustType::I32 | RustType::I64 | RustType::F32 | RustType::F64);
    let is_record =
        matches!(wanted, RustType::Named(id) if matches!(types.topology.avro.get(*id).kind, NamedKind::Record(_)));
    let (fits, makes) = match function {
        Function::Count | Function::CountDistinct | Function::Sum => (is_number, "a number"),
        Function::Average => (*wanted == RustType::F64, "a `double`"),
        Function::Collect => (matches!(wanted, RustType::Vec(_)), "a list"),
        Function::Min | Function::Max => (!is_record, "something that has an order"),
        Function::First | Function::Last | Function::Fold => (true, ""),
    };
    let display = types.rust.display(wanted);
    (!fits).then(|| {
        AGGREGATE_TYPE
            .finding(format!("`{}` makes {makes}, not `{display}`", function.name()))
            .label(place, format!("`{display}` is wanted here"))
            .help("choose another function, or another type for what it makes")
    })
}

/// Whether a function takes something else of each record than it is to make of all.
fn takes_other(call: &Call<'_>, wanted: &RustType, types: &Types<'_>) -> Option<Diagnostic> {
    let (argument, made) = (call.argument?, call.takes.as_ref()?);
    let passes_on = matches!(
        call.function,
        Function::Sum | Function::Min | Function::Max | Function::First | Function::Last | Function::Fold
    );
    if !passes_on || widens(made, wanted) || fits(made, wanted) != Some(false) {
        return None;
    }
    let (name, display) = (call.function.name(), types.rust.display(wanted));
    Some(
        AGGREGATE_TYPE
            .finding(format!("`{name}` takes another type than it is to make"))
            .label(argument.location, format!("this makes {}", made.describe(types)))
            .help(format!("give it an expression of type `{display}`")),
    )
}

/// Whether every value of a number's type is one of the other type too.
fn widens(made: &Made, wanted: &RustType) -> bool {
    match made {
        Made::Whole => matches!(wanted, RustType::F32 | RustType::F64),
        Made::Rust(RustType::I32) => matches!(wanted, RustType::I64 | RustType::F64),
        Made::Rust(RustType::F32) => *wanted == RustType::F64,
        _ => false,
    }
}
