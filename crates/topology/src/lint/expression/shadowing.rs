//! Finds fields that shadow a variable of an expression, such as a field called `key`.
//!
//! The field takes precedence, as it has in every release. Without this finding, a flow would silently change its
//! meaning when its schema gains such a field.

use super::rules::HIDDEN_VARIABLE;
use crate::diagnostic::Diagnostic;
use crate::expression::{Expression, Used};
use crate::internal::typing::Scope;

/// A finding for each name in an expression that is both a field and a variable.
pub(super) fn check(syntax: &syn::Expr, expression: &Expression, scope: &Scope<'_>) -> Vec<Diagnostic> {
    let used = Used::of(syntax);
    let variables = [
        ("key", "the key of the record", true),
        ("event", "the whole value", true),
        ("other", "the joined record", scope.other.is_some()),
        ("before", "the previous result of the `fold`", scope.extra_names.contains(&"before")),
    ];
    let variables =
        variables.into_iter().filter(|(name, _, is_in_scope)| *is_in_scope && used.contains(name) && !used.binds(name));
    let finding = |(name, meaning, _): (&str, &str, bool)| {
        let field = scope.field(name)?;
        let finding = HIDDEN_VARIABLE
            .finding(format!("field `{name}` hides {meaning}"))
            .label(expression.location, format!("`{name}` is the field here"))
            .note(format!(
                "The name has two meanings, and the field takes precedence: this expression cannot see {meaning}."
            ));
        let finding = match field.location {
            Some(declared) => finding.label(declared, "the field is declared here"),
            None => finding,
        };
        let for_field = if scope.field("event").is_none() {
            format!("if you mean the field, write `event.{name}`")
        } else {
            format!("if you mean the field, add `{}` to the `allow` of the stage", HIDDEN_VARIABLE.code)
        };
        Some(finding.help(format!("{for_field}; otherwise rename it, or `map` the value to a type without it first")))
    };
    variables.filter_map(finding).collect()
}
