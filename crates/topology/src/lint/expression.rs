//! Checks the syntax, names and types of expressions.
//!
//! `rustc` does the complete check when the generated crate is built. This module reports what can be decided without
//! the compiler, sooner and in terms of the manifest. Every error that it reports is certain to be a compiler error,
//! but an expression without findings may still fail to compile. The types come from `typing`.
//!
//! * [`rules`]: the explanations.
//! * [`syntax`]: parsing, with a limit on nesting.
//! * [`settings`]: the fields of the variable `settings`.
//! * [`operands`]: the operands of operators, including nullable ones.
//! * [`walk`]: checks every subexpression.
//! * [`results`]: the types of filters, values and fields.
//! * [`mod@aggregate`]: the result types of aggregate functions.
//! * [`keys`]: the types of keys, headers, times and partitions.
//! * [`shadowing`]: fields that shadow a variable.

mod aggregate;
mod shadowing;
mod keys;
mod results;
mod rules;
mod syntax;
mod settings;
mod operands;
mod walk;

use std::iter;

use crate::diagnostic::Diagnostic;
use crate::expression::Expression;
use crate::internal::ir::{Aggregate, ExpressionRole, Function, Operation, Outcome, Processor, Stage, Topology};
use crate::internal::rust::checked_types;
use crate::internal::typing::{ProcessorScope, Scope, Type, Typed, Types};
use crate::rule::Rule;
use aggregate::Call;
use keys::Purpose;

pub(super) const RULES: &[Rule] = &rules::RULES;

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    if topology.processors().next().is_none() {
        return;
    }
    let rust = checked_types(topology);
    let types = Types::of(topology, &rust);
    for (service, processor) in topology.processors() {
        let shared = ProcessorScope::new(&types, service, processor);
        let contexts = processor.sees_headers().into_iter().zip(processor.record_contexts());
        for (stage, (has_headers, context)) in processor.flow.iter().zip(contexts) {
            // An expression sees the records of its stage's first input. A source has no input stage, and sees its own
            // records.
            let input = processor.inputs(stage).next().unwrap_or(stage);
            let over = |input: &Stage| Scope { has_headers, context, ..shared.over(input.key, input.value) };
            let (scope, mut found) = (over(input), Vec::new());
            for (expression, role) in stage.expressions() {
                check_role((processor, stage), (expression, role), &scope, &mut found);
            }
            if let Operation::Aggregate(aggregate) = &stage.operation {
                outcomes(stage, aggregate, &processor.inputs(stage).map(over).collect::<Vec<_>>(), &mut found);
            }
            // The output type of such a stage is a placeholder.
            let is_untyped = topology.damage.untyped_stages.contains(&stage.declared);
            findings
                .extend(found.into_iter().filter(|finding| !is_untyped || finding.code.starts_with("expression::")));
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
    let found = match (role, &stage.operation, other) {
        // `outcomes` checks the expressions of an aggregate, together with their functions.
        (ExpressionRole::Aggregate, ..) => return,
        (ExpressionRole::Process { .. }, ..) => {
            let extra_names = vec![processor.state_variable(expression), "stage"];
            inferred(expression, &Scope { extra_names, ..input.clone().with_optional_event() }, findings)
        }
        (ExpressionRole::Value { .. } | ExpressionRole::Field { .. }, Operation::Join(join), Some(other)) => {
            inferred(expression, &input.clone().joined(input.processor.seen(other.value), join.kind.value), findings)
        }
        _ => inferred(expression, input, findings),
    };
    let (Some(found), types) = (found, input.processor.types) else { return };
    let check_as = |purpose| keys::check(stage, (expression, &found), purpose, types);
    findings.extend(match role {
        ExpressionRole::Time => check_as(Purpose::Time),
        ExpressionRole::Header { .. } => check_as(Purpose::Header),
        ExpressionRole::Topic => check_as(Purpose::Topic),
        ExpressionRole::Partition => check_as(Purpose::Partition),
        ExpressionRole::Key { into } => check_as(Purpose::NewKey(into.value)),
        ExpressionRole::ForeignKey => other.and_then(|table| check_as(Purpose::ForeignKey(table.key))),
        ExpressionRole::Filter => results::filter(stage, expression, &found, types),
        ExpressionRole::FlatMap { into } => results::flat_map(stage, expression, &found, into, types),
        ExpressionRole::Value { into } => results::value(stage, expression, &found, into, types),
        ExpressionRole::Field { name, into, .. } => results::field((name, expression), &found, into.value, types),
        // The compiler checks the result of a `process`, which is `()` or a `Result`.
        ExpressionRole::Peek | ExpressionRole::Process { .. } | ExpressionRole::Aggregate => None,
    });
}

/// Checks an expression regardless of its role. Returns its type, if that can be inferred.
fn inferred(expression: &Expression, scope: &Scope<'_>, findings: &mut Vec<Diagnostic>) -> Option<Type> {
    let syntax = syntax::parse(expression).map_err(|finding| findings.push(*finding)).ok()?;
    findings.extend(shadowing::check(&syntax, expression, scope));
    let typed = Typed::new(&syntax, scope);
    walk::check(&syntax, (expression, &typed), scope, findings);
    Some(typed.whole().clone()).filter(|found| *found != Type::Unknown)
}

/// Checks the function arguments and the shared expressions of an aggregate. `scopes` has the scopes of its input
/// stages.
fn outcomes(stage: &Stage, aggregate: &Aggregate, scopes: &[Scope<'_>], findings: &mut Vec<Diagnostic>) {
    let Some(scope) = scopes.first() else { return };
    let types = scope.processor.types;
    let shared = scope.of_group(if aggregate.window.is_some() { &["window"] } else { &[] });
    let of_results = scope.of_group(&["before", "other"]);
    findings.extend(aggregate::format(stage, aggregate, types));
    for (field, outcome) in aggregate.results.iter() {
        match outcome {
            Outcome::Function { function, input, argument, merge, remove, filter, ranking } => {
                let extra_names = Vec::from_iter((*function == Function::Fold).then_some("before"));
                let of_record = Scope { extra_names, ..scopes[*input].clone() };
                if let Some((condition, found)) =
                    filter.as_ref().and_then(|one| Some((one, inferred(one, &scopes[*input], findings)?)))
                {
                    findings.extend(results::filter(stage, condition, &found, types));
                }
                let rank = ranking
                    .as_ref()
                    .and_then(|ranking| Some((&ranking.by, inferred(&ranking.by, &of_record, findings)?)));
                findings.extend(rank.iter().filter_map(|(by, found)| aggregate::rank(*function, by, found, types)));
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
                    findings.extend(aggregate::check(&call, stage, aggregate.into.value, types));
                }
                findings.extend(aggregate::sessions(outcome, stage, aggregate.window.as_ref()));
            }
            Outcome::Shared(expression) => {
                let Some(found) = inferred(expression, &shared, findings) else { continue };
                findings.extend(match field {
                    Some(name) => results::field((name, expression), &found, aggregate.into.value, types),
                    None => results::value(stage, expression, &found, &aggregate.into, types),
                });
            }
        }
    }
}
