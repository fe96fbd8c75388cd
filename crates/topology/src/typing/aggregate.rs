//! The result type of an aggregate function, where no schema declares it.

use super::infer::Typed;
use super::model::Type;
use super::scope::Scope;
use crate::expression::Expression;
use crate::internal::ir::{Function, Outcome};

/// The type of a function's result. `records` is the scope of its arguments. With `may_be_empty`, a result is emitted
/// although the function has seen no record, as in a cogroup.
pub(crate) fn result_type(outcome: &Outcome, records: &Scope<'_>, may_be_empty: bool) -> Type {
    let (Outcome::Function { argument, filter, ranking, .. }, Some(function)) = (outcome, outcome.typed_as()) else {
        return Type::Unknown;
    };
    let infer = |expression: &Expression| {
        expression.parse().map_or(Type::Unknown, |syntax| Typed::new(&syntax, records).whole().clone())
    };
    let argument = argument.as_ref().map_or(Type::Unknown, infer);
    let value = match (function, argument.not_null()) {
        (Function::Count | Function::CountDistinct, _) => Type::I64,
        (Function::Sum, number) if number.is_integer() => Type::I64,
        (Function::Sum, number) if number.is_decimal() => Type::AnyDecimal(number.scale()),
        (Function::Sum, number) if !number.is_float() => Type::Unknown,
        (Function::Sum | Function::Average, _) => Type::F64,
        (Function::Collect, item) => item.stored().map_or(Type::Unknown, Type::list),
        (_, value) => value.clone(),
    };
    let has_null_ranks = ranking.as_ref().is_some_and(|ranking| infer(&ranking.by).is_nullable());
    let may_be_empty = may_be_empty || filter.is_some() || has_null_ranks || argument.is_nullable();
    if may_be_empty && function.needs_a_record() { value.optional() } else { value }
}
