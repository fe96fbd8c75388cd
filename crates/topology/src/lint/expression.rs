//! Checks the syntax, names and types of expressions.
//!
//! `rustc` does the complete check when the generated crate is built. This module reports what can be decided without
//! the compiler, sooner and in terms of the manifest. Every error that it reports is certain to be a compiler error,
//! but an expression without findings may still fail to compile.
//!
//! * [`rules`]: the explanations.
//! * [`syntax`]: parsing, with a limit on nesting.
//! * [`mod@scope`]: the names in scope.
//! * [`settings`]: the fields of the variable `settings`.
//! * [`infer`]: type inference for simple cases.
//! * [`walk`]: checks every subexpression.
//! * [`mod@aggregate`]: the result types of aggregate functions.
//! * [`keys`]: the types of keys, headers, times and partitions.
//! * [`shadowing`]: fields that shadow a variable.

mod aggregate;
mod shadowing;
mod keys;
mod rules;
mod syntax;
mod scope;
mod settings;
mod infer;
mod walk;

use std::iter;

use schema::avro::NamedKind;

use crate::diagnostic::Diagnostic;
use crate::expression::Expression;
use crate::internal::ir::{
    Aggregate, ExpressionRole, Function, JoinKind, Operation, Outcome, Payload, Processor, RecordContext, SchemaId,
    Stage, Topology,
};
use crate::internal::rust::{RustType, checked_types, record};
use crate::rule::Rule;
use crate::source::{Location, Spanned};
use aggregate::Call;
use infer::{Infer, Inferred, converts, fits, may_wrap};
use keys::Purpose;
use scope::{Scope, Types};

pub(super) const RULES: &[Rule] = &rules::RULES;

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    if topology.processors().next().is_none() {
        return;
    }
    let rust = checked_types(topology);
    let types = Types::of(topology, &rust);
    for (service, processor) in topology.processors() {
        let contexts = processor.sees_headers().into_iter().zip(processor.record_contexts());
        for (stage, (has_headers, context)) in processor.flow.iter().zip(contexts) {
            // An expression sees the records of its stage's first input. A source has no input stage, and sees its own
            // records.
            let input = processor.inputs(stage).next().unwrap_or(stage);
            let functions = processor.functions.as_ref().map(|functions| &functions.names);
            let settings = service.expression_settings();
            let over = |input| Scope { has_headers, context, functions, settings, ..scope(&types, input) };
            let scope = over(input);
            for (expression, role) in stage.expressions() {
                check_role((processor, stage), (expression, role), &scope, findings);
            }
            if let Operation::Aggregate(aggregate) = &stage.operation {
                outcomes(stage, aggregate, &processor.inputs(stage).map(over).collect::<Vec<_>>(), findings);
            }
        }
    }
}

/// Checks an expression, and that its type suits its role. `input` is the scope of the stage's first input.
fn check_role(
    (processor, stage): (&Processor, &Stage),
    (expression, role): (&Expression, ExpressionRole<'_>),
    input: &Scope<'_>,
    findings: &mut Vec<Diagnostic>,
) {
    let other = processor.inputs(stage).nth(1);
    let scope = match (role, &stage.operation) {
        // `outcomes` checks the expressions of an aggregate, together with their functions.
        (ExpressionRole::Aggregate, _) => return,
        (ExpressionRole::Process { .. }, _) => {
            let extra_names = &[processor.state_variable(expression), "stage"];
            let scope = Scope { record: None, extra_names, is_optional: true, may_assign: true, ..*input };
            // The compiler checks the result, which is `()` or a `Result`.
            inferred(expression, &scope, findings);
            return;
        }
        (ExpressionRole::Value { .. } | ExpressionRole::Field { .. }, Operation::Join(join)) => {
            let other = other.map(|other| (other.value, join.kind.value != JoinKind::Inner));
            let is_outer = join.kind.value == JoinKind::Outer;
            Scope { other, is_optional: is_outer, record: input.record.filter(|_| !is_outer), ..*input }
        }
        _ => *input,
    };
    let (Some(inferred), types) = (inferred(expression, &scope, findings), scope.types) else { return };
    let check_as = |purpose| keys::check(stage, (expression, &inferred), purpose, types);
    findings.extend(match role {
        ExpressionRole::Time => check_as(Purpose::Time),
        ExpressionRole::Header { .. } => check_as(Purpose::Header),
        ExpressionRole::Topic => check_as(Purpose::Topic),
        ExpressionRole::Partition => check_as(Purpose::Partition),
        ExpressionRole::Key { into } => check_as(Purpose::NewKey(into.value)),
        ExpressionRole::ForeignKey => other.and_then(|table| check_as(Purpose::ForeignKey(table.key))),
        ExpressionRole::Filter => filter(stage, expression, &inferred, types),
        ExpressionRole::FlatMap { into } => flat_map(stage, expression, &inferred, into, types),
        ExpressionRole::Value { into } => record(stage, expression, &inferred, into, types),
        ExpressionRole::Field { name, into, .. } => match into.value {
            Payload::Schema(schema) => field((name, expression), &inferred, schema, types),
            _ => None,
        },
        ExpressionRole::Peek | ExpressionRole::Process { .. } | ExpressionRole::Aggregate => None,
    });
}

fn scope<'s>(types: &'s Types<'s>, from: &Stage) -> Scope<'s> {
    let record = match from.value {
        Payload::Schema(schema) => types.topology[schema].avro_root(),
        _ => None,
    };
    Scope {
        types,
        event: from.value,
        key: from.key,
        record,
        extra_names: &[],
        covers_all_records: false,
        other: None,
        is_optional: false,
        may_assign: false,
        has_headers: false,
        context: RecordContext::default(),
        functions: None,
        settings: &[],
    }
}

/// Checks an expression regardless of its role. Returns its type, if that can be inferred.
fn inferred(expression: &Expression, scope: &Scope<'_>, findings: &mut Vec<Diagnostic>) -> Option<Inferred> {
    let syntax = syntax::parse(expression).map_err(|finding| findings.push(*finding)).ok()?;
    findings.extend(shadowing::check(&syntax, expression, scope));
    // Only the compiler knows the Rust types of Protobuf and JSON records, so the subexpressions are not checked. The
    // result type is still inferred if it does not depend on those types.
    if scope.is_opaque() {
        return Infer { scope, locals: walk::locals(&syntax) }.inferred(&syntax);
    }
    walk::check(&syntax, expression, scope, findings)
}

/// Checks the function arguments and the shared expressions of an aggregate. `scopes` has the scopes of its input
/// stages.
fn outcomes(stage: &Stage, aggregate: &Aggregate, scopes: &[Scope<'_>], findings: &mut Vec<Diagnostic>) {
    let Some(scope) = scopes.first() else { return };
    let of_all = |extra_names| Scope {
        event: Payload::Nothing,
        record: None,
        covers_all_records: true,
        has_headers: false,
        context: RecordContext::default(),
        extra_names,
        ..*scope
    };
    let shared = of_all(if aggregate.window.is_some() { &["window"] } else { &[] });
    let of_results = of_all(&["before", "other"]);
    findings.extend(aggregate::format(stage, aggregate, scope.types));
    for (field, outcome) in aggregate.results.iter() {
        match outcome {
            Outcome::Function { function, input, argument, merge, remove, filter, ranking } => {
                let extra_names: &[&str] = if *function == Function::Fold { &["before"] } else { &[] };
                let of_record = Scope { extra_names, ..scopes[*input] };
                if let Some((condition, inferred)) =
                    filter.as_ref().and_then(|one| Some((one, inferred(one, &scopes[*input], findings)?)))
                {
                    findings.extend(self::filter(stage, condition, &inferred, scope.types));
                }
                let rank = ranking
                    .as_ref()
                    .and_then(|ranking| Some((&ranking.by, inferred(&ranking.by, &of_record, findings)?)));
                findings.extend(
                    rank.iter().filter_map(|(by, inferred)| aggregate::rank(*function, by, inferred, scope.types)),
                );
                let empty_by = aggregate::may_be_empty(outcome, rank.as_ref());
                let named =
                    [(remove, &of_record), (merge, &of_results)].into_iter().filter(|(named, _)| named.is_some());
                for (argument, scope) in iter::once((argument, &of_record)).chain(named) {
                    let argument = argument.as_ref();
                    let takes = argument.and_then(|argument| inferred(argument, scope, findings));
                    let call = Call {
                        function: *function,
                        typed_as: outcome.typed_as().unwrap_or(*function),
                        empty_by,
                        argument,
                        takes,
                        field,
                    };
                    findings.extend(aggregate::check(&call, stage, aggregate.into.value, scope.types));
                }
                findings.extend(aggregate::sessions(outcome, stage, aggregate.window.as_ref()));
            }
            Outcome::Shared(expression) => {
                let Some(inferred) = inferred(expression, &shared, findings) else { continue };
                findings.extend(match (field, aggregate.into.value) {
                    (Some(name), Payload::Schema(schema)) => {
                        self::field((name, expression), &inferred, schema, scope.types)
                    }
                    _ => record(stage, expression, &inferred, &aggregate.into, scope.types),
                });
            }
        }
    }
}

fn filter(stage: &Stage, predicate: &Expression, inferred: &Inferred, types: &Types<'_>) -> Option<Diagnostic> {
    (fits(inferred, &RustType::Bool) == Some(false)).then(|| {
        rules::FILTER_TYPE
            .finding(format!("filter of stage `{}` is not a boolean expression", stage.name))
            .label(predicate.location, format!("this evaluates to {}", inferred.describe(types)))
            .note("A filter emits the records for which its expression is `true`.")
            .help("write a comparison, such as `... == ...` or `... > ...`")
    })
}

fn record(
    stage: &Stage,
    expression: &Expression,
    inferred: &Inferred,
    into: &Spanned<Payload>,
    types: &Types<'_>,
) -> Option<Diagnostic> {
    let expected = types.payload(into.value)?;
    let fits = if expected == RustType::Bytes { converts(inferred, &expected) } else { fits(inferred, &expected) };
    (fits == Some(false) && !may_wrap(inferred, &expected, types)).then(|| {
        rules::MAP_TYPE
            .finding(format!("{} of stage `{}` does not return the type of `into`", stage.operation.word(), stage.name))
            .label(expression.location, format!("this evaluates to {}", inferred.describe(types)))
            .label(into.location, format!("expected `{}`", types.rust.display(&expected)))
            .help(match types.wrapped(&expected).unwrap_or(&expected) {
                RustType::Named(_) if !types.has_no_fields(into.value) => {
                    format!("write `{} {{ ... }}`, or map field by field", types.rust.display(&expected))
                }
                other => format!("write an expression of type `{}`", types.rust.display(other)),
            })
    })
}

/// Reports a `flat_map` whose expression certainly does not iterate over the type of `into`.
fn flat_map(
    stage: &Stage,
    expression: &Expression,
    inferred: &Inferred,
    into: &Spanned<Payload>,
    types: &Types<'_>,
) -> Option<Diagnostic> {
    let expected = types.payload(into.value)?;
    let suits = match inferred {
        Inferred::Rust(RustType::Vec(item) | RustType::Option(item, _)) => {
            let is_bytes = **item == RustType::String && expected == RustType::Bytes;
            let item = Inferred::Rust((**item).clone());
            is_bytes || fits(&item, &expected) != Some(false) || may_wrap(&item, &expected, types)
        }
        Inferred::Nothing | Inferred::Something(_) => true,
        _ => false,
    };
    let display = types.rust.display(&expected);
    (!suits).then(|| {
        rules::MAP_TYPE
            .finding(format!("`flat_map` of stage `{}` does not iterate over the type of `into`", stage.name))
            .label(expression.location, format!("this evaluates to {}", inferred.describe(types)))
            .label(into.location, format!("expected items of type `{display}`"))
            .help(format!("write a list, an `Option` or an iterator of `{display}`"))
    })
}

fn field(
    (name, expression): (&Spanned<String>, &Expression),
    inferred: &Inferred,
    into: SchemaId,
    types: &Types<'_>,
) -> Option<Diagnostic> {
    let (expected, declared) = target(name, into, types)?;
    if fits(inferred, &expected) != Some(false) {
        return None;
    }
    let name = &name.value;
    let expected_name = types.rust.display(&expected);
    let finding = rules::MAP_TYPE
        .finding(format!("expression for field `{name}` does not match the field's type"))
        .label(expression.location, format!("this evaluates to {}", inferred.describe(types)));
    let finding = match declared {
        Some(place) => finding.label(place, format!("the field is `{expected_name}`")),
        None => finding,
    };
    Some(match inferred.conversion(&expression.text, &expected, &expected_name) {
        Some(help) => finding.help(help),
        None => finding.help(format!("write an expression of type `{expected_name}`")),
    })
}

/// The Rust type of the field and where its schema declares it.
fn target(name: &Spanned<String>, into: SchemaId, types: &Types<'_>) -> Option<(RustType, Option<Location>)> {
    let Some(root) = types.topology[into].avro_root() else {
        let fields = record::fields(&types.topology[into], &types.topology.avro)?;
        let field = fields.into_iter().find(|field| field.name == name.value)?;
        return Some((field.rust_type?, field.location));
    };
    let NamedKind::Record(fields) = &types.topology.avro.get(root).kind else { return None };
    let position = fields.iter().position(|field| *field.name == *name.value)?;
    let place = fields[position].place;
    let rust_field = types.rust.fields(root).get(position)?;
    Some((rust_field.rust_type.clone(), types.topology.avro_location(place)))
}
