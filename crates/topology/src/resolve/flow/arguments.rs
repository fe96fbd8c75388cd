//! Resolves the arguments of an aggregate function.

use std::collections::BTreeMap;
use std::num::NonZeroU32;

use syn::punctuated::Punctuated;
use syn::spanned::Spanned as _;
use syn::{Expr, ExprLit, Ident, Lit, Token};

use super::super::fields::either;
use crate::diagnostic::Diagnostic;
use crate::expression::Expression;
use crate::findings::Findings;
use crate::internal::ir::{Function, Outcome, Ranking};
use crate::source::Location;

const ARGUMENTS: &str = "flow::function-arguments";

/// Resolves the arguments of the call in `expression`, which aggregates the input at index `input`.
pub(super) fn resolve(
    (function, input): (Function, usize),
    arguments: &Punctuated<Expr, Token![,]>,
    expression: &Expression,
    findings: &mut Findings,
) -> Option<Outcome> {
    let (with_name, positional): (Vec<&Expr>, Vec<&Expr>) =
        arguments.iter().partition(|argument| named(argument).is_some());
    let mut values: BTreeMap<&str, &Expr> = BTreeMap::new();
    for (name, value) in with_name.into_iter().filter_map(named) {
        let at = expression.locate(name.span().byte_range());
        let Some(known) = names(function).iter().find(|known| name == known) else {
            let nearest = findings.nearest(&name.to_string(), names(function).iter().copied());
            findings.push(unknown_argument(function, name, at, nearest));
            return None;
        };
        if values.insert(known, value).is_some() {
            let finding =
                Diagnostic::error(ARGUMENTS, format!("`{}` has the argument `{name}` twice", function.name()));
            findings.push(finding.label(at, "repeated here").help("keep one of them"));
            return None;
        }
    }
    let expected = match function {
        Function::Count => 0..=1,
        Function::MinBy | Function::MaxBy => 2..=2,
        _ => 1..=1,
    };
    if !expected.contains(&positional.len()) {
        findings.push(wrong_count(function, positional.len()).label(expression.location, "this call"));
        return None;
    }
    let part = |argument: &&Expr| expression.part(argument.span().byte_range());
    let limit = match values.get("limit") {
        Some(value) => Some(limit(value, part(value).location, findings)?),
        None => None,
    };
    let ranking = positional.get(1).map(|by| Box::new(Ranking { by: part(by), limit }));
    let [merge, remove, filter] = ["merge", "remove", "filter"].map(|name| values.get(name).map(part));
    Some(Outcome::Function { function, input, argument: positional.first().map(part), merge, remove, filter, ranking })
}

/// The named arguments that a function takes.
fn names(function: Function) -> &'static [&'static str] {
    match function {
        Function::Fold => &["filter", "merge", "remove"],
        Function::MinBy | Function::MaxBy => &["filter", "limit"],
        _ => &["filter"],
    }
}

/// Recognizes a named argument, which Rust parses as an assignment.
fn named(argument: &Expr) -> Option<(&Ident, &Expr)> {
    let Expr::Assign(assign) = argument else { return None };
    let Expr::Path(name) = &*assign.left else { return None };
    Some((name.path.get_ident()?, &assign.right))
}

fn limit(value: &Expr, at: Location, findings: &mut Findings) -> Option<NonZeroU32> {
    let limit =
        if let Expr::Lit(ExprLit { lit: Lit::Int(number), .. }) = value { number.base10_parse().ok() } else { None };
    if limit.is_none() {
        let finding = Diagnostic::error(ARGUMENTS, "`limit` is not a positive integer").label(at, "this value");
        findings.push(finding.help("write the length of the list, such as `limit = 10`"));
    }
    limit
}

fn wrong_count(function: Function, count: usize) -> Diagnostic {
    let name = function.name();
    let (message, example) = match function {
        Function::Count => (
            format!("`{name}` takes at most one expression, not {count} arguments"),
            "`count()` for all records, or `count(discount)` for those where it is not null".to_owned(),
        ),
        Function::Fold => (
            format!("`{name}` takes one positional argument, not {count}"),
            "a call such as `fold(amount, merge = before + other)`".to_owned(),
        ),
        Function::MinBy | Function::MaxBy => (
            format!("`{name}` takes two positional arguments, not {count}"),
            format!("the result and then what is compared, such as `{name}(customer, amount)`"),
        ),
        _ => (format!("`{name}` takes one expression, not {count} arguments"), format!("`{name}(amount)`")),
    };
    Diagnostic::error(ARGUMENTS, message).help(format!("write {example}"))
}

fn unknown_argument(function: Function, name: &Ident, at: Location, nearest: Option<&'static str>) -> Diagnostic {
    let finding = Diagnostic::error(ARGUMENTS, format!("`{}` has no argument `{name}`", function.name()))
        .label(at, "no such argument")
        .note(format!("Expected {}.", either(names(function))));
    match nearest {
        Some(nearest) => finding.help(format!("did you mean `{nearest}`?")).fix(at, nearest),
        None => finding.help("remove it, or write `==` to compare"),
    }
}
