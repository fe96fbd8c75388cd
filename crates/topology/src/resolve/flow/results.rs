//! Arithmetic over aggregate functions, such as `sum(price) / count()`.
//!
//! Such a stage becomes two: an aggregation of the functions, which keeps the stage's name and state, and a `map` with
//! the rest of each expression. No later step needs to know that they were written as one.

use std::collections::BTreeSet;
use std::ops::Range;

use codec::state_identity::{digest, tokens};
use proc_macro2::{Delimiter, TokenStream, TokenTree};

use super::super::fields::{Field, Fields};
use super::output::{Output, Owner};
use super::{aggregate, mapping};
use crate::case::snake_case;
use crate::diagnostic::Diagnostic;
use crate::expression::Expression;
use crate::findings::Findings;
use crate::internal::ir::{Function, Operation, Outcome, Payload, Results};
use crate::source::Spanned;
use crate::syntax::Value;

/// The variables that a field of the aggregation must not hide from its `map`.
const VARIABLES: [&str; 5] = ["key", "event", "window", "settings", "event_time"];

/// The name of the `map` of an aggregation.
pub(super) fn stage_name(aggregation: &str) -> String {
    format!("{aggregation}-result")
}

pub(super) fn name_taken(aggregation: Value<'_>, other: Value<'_>) -> Diagnostic {
    Diagnostic::error("name::taken", format!("stage `{}` needs the name `{}`", aggregation.text(), other.text()))
        .label(other.location(), "this stage has that name")
        .label(aggregation.location(), "this aggregation computes with the results of its functions")
        .note("Such an aggregation is followed by a `map` whose name ends in `-result`.")
        .help("rename one of the two")
}

/// Finds the parts of an expression that the aggregation evaluates.
struct Finder<'f> {
    owner: Owner<'f>,
    members: &'f [String],
}

/// Whether an expression of the stage has an aggregate function inside it.
pub(super) fn are_computed<'t>(operation: &Field<'t>, output: &Output<'_, 't>, members: &[String]) -> bool {
    let finder = Finder { owner: output.owner, members };
    expressions(operation, output).iter().any(|(_, expression)| {
        let is_inner = |range: &Range<usize>| is_call(expression, range) && !is_whole(expression, range);
        finder.parts(expression).iter().any(is_inner)
    })
}

/// The expressions of the stage with their fields. Errors are reported when they are read again.
fn expressions<'t>(operation: &Field<'t>, output: &Output<'_, 't>) -> Vec<(Option<Spanned<String>>, Expression)> {
    let findings = &mut Findings::new();
    if !operation.is_mapping() {
        return Vec::from_iter(mapping::expression(operation, findings).map(|whole| (None, whole)));
    }
    let entries = operation.named_entries(findings).unwrap_or_default();
    let read = |entry: &Field<'t>| {
        let name = Spanned::new(entry.key_name().to_owned(), entry.key.location());
        Some((Some(name), mapping::expression(&output.value_of(entry, findings)?, findings)?))
    };
    entries.iter().filter_map(read).collect()
}

/// Whether only comments and spaces are outside this range.
fn is_whole(expression: &Expression, range: &Range<usize>) -> bool {
    let is_blank = |text: &str| text.parse::<TokenStream>().is_ok_and(|tokens| tokens.is_empty());
    is_blank(&expression.text[..range.start]) && is_blank(&expression.text[range.end..])
}

fn is_call(expression: &Expression, range: &Range<usize>) -> bool {
    expression.text[range.clone()].ends_with(')')
}

/// Returns the results and the type of the aggregation, and leaves its `map` in `output`.
pub(super) fn resolve<'t>(
    fields: &Fields<'t>,
    (operation, members): (&Field<'t>, &[String]),
    output: &Output<'_, 't>,
    findings: &mut Findings,
) -> Option<(Results, Spanned<Payload>)> {
    let (finder, written) = (Finder { owner: output.owner, members }, expressions(operation, output));
    // A field that is a function keeps its name, and so its state when arithmetic is added to another field.
    let function_of = |expression: &Expression| match &finder.parts(expression)[..] {
        [only] if is_whole(expression, only) && is_call(expression, only) => Some(expression.part(only.clone())),
        _ => None,
    };
    let named = written.iter().filter_map(|(field, expression)| Some((field.clone()?, function_of(expression)?)));
    let mut parts: Vec<(Spanned<String>, Expression)> =
        named.filter(|(field, _)| !VARIABLES.contains(&snake_case(&field.value).as_str())).collect();
    let replace = |entry: &Field<'t>, findings: &mut Findings| {
        let expression = mapping::expression(entry, findings)?;
        let mut replaced = expression.clone();
        let mut names = Vec::new();
        let ranges = finder.parts(&expression);
        let calls = ranges.iter().filter(|range| is_call(&expression, range));
        let siblings: BTreeSet<String> = calls.map(|range| tokens(&expression.text[range.clone()]).join(" ")).collect();
        let field = entry.key_name();
        for range in ranges {
            let is_named = is_whole(&expression, &range) && parts.iter().any(|(name, _)| name.value == field);
            let part = expression.part(range.clone());
            names.push((if is_named { snake_case(field) } else { variable(part, &siblings, &mut parts) }, range));
        }
        // Spaces keep the rest of the expression at its positions, for the locations of findings.
        for (name, range) in names.into_iter().rev() {
            replaced.verbatim.take_if(|_| name.len() > range.len());
            replaced.text.replace_range(range.clone(), &format!("{name:<width$}", width = range.len()));
        }
        replaced.text.truncate(replaced.text.trim_end().len());
        Some(replaced)
    };
    let mapped = mapping::resolve_with(fields, operation, &output.of_result_stage(), findings, replace);
    let outcomes = parts.into_iter().map(|(name, part)| Some((name, aggregate::outcome(part, members, findings)?)));
    let outcomes: Vec<Option<(Spanned<String>, Outcome)>> = outcomes.collect();
    let (mapping, into) = mapped?;
    output.result.set(Some(Operation::Map { mapping, into }));
    Some((Results::Fields(outcomes.into_iter().collect::<Option<_>>()?), output.inferred(operation.key.location())?))
}

/// The variable for a part of an expression. Adds a field for it, unless there is one.
///
/// State is matched by the names of fields. The name depends on all functions of the expression, its `siblings`, so that
/// they start empty together: a new sum must not be divided by an old count.
fn variable(part: Expression, siblings: &BTreeSet<String>, parts: &mut Vec<(Spanned<String>, Expression)>) -> String {
    let own = tokens(&part.text);
    let words = own.iter().flat_map(|token| token.split(|letter: char| !letter.is_ascii_alphanumeric()));
    let words: Vec<&str> = words.filter(|word| word.starts_with(char::is_alphabetic)).collect();
    let hash = digest(own.iter().copied().chain(siblings.iter().map(String::as_str)));
    let name = format!("{}_{}", words.join("_").to_ascii_lowercase(), &hash[..6]);
    if parts.iter().all(|(known, _)| known.value != name) {
        parts.push((Spanned::new(name.clone(), part.location), part));
    }
    snake_case(&name)
}

impl Finder<'_> {
    /// The byte ranges of the outermost calls of aggregate functions, and of `window.start` and `window.end`.
    fn parts(&self, expression: &Expression) -> Vec<Range<usize>> {
        let mut found = Vec::new();
        if let (None, Ok(tokens)) = (expression.excess(), expression.text.parse()) {
            self.find(tokens, true, &mut found);
        }
        found
    }

    fn find(&self, tokens: TokenStream, is_outermost: bool, found: &mut Vec<Range<usize>>) {
        let tokens: Vec<TokenTree> = tokens.into_iter().collect();
        let words: Vec<String> = tokens.iter().map(word).collect();
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        let mut at = 0;
        while let Some(token) = tokens.get(at) {
            let length = match (&words[..at], &words[at..]) {
                ([.., "."] | [.., ":", ":"], _) => 0,
                (_, ["window", ".", "start" | "end", ..]) => 3,
                (_, [stage, ".", name, "()", ..])
                    if is_aggregate(name) && self.members.iter().any(|it| it == stage) =>
                {
                    4
                }
                // Inside an expression, the name of a user-defined function has always meant that function.
                (_, [name, "()", ..]) if is_aggregate(name) => {
                    let is_own = self.owner.functions.is_some_and(|functions| functions.contains(*name));
                    if is_own && !(is_outermost && tokens.len() == 2) { 0 } else { 2 }
                }
                _ => 0,
            };
            match token {
                _ if length > 0 => {
                    found.push(token.span().byte_range().start..tokens[at + length - 1].span().byte_range().end);
                }
                TokenTree::Group(group) => self.find(group.stream(), false, found),
                _ => {}
            }
            at += length.max(1);
        }
    }
}

fn word(token: &TokenTree) -> String {
    match token {
        TokenTree::Group(group) if group.delimiter() == Delimiter::Parenthesis => "()".to_owned(),
        TokenTree::Group(_) => String::new(),
        _ => token.to_string().trim_start_matches("r#").to_owned(),
    }
}

fn is_aggregate(name: &str) -> bool {
    Function::ALL.iter().any(|(known, _)| *known == name)
}
