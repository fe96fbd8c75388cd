//! Adapts the syntax of a manifest expression to the function that it is compiled in.
//!
//! The tokens of the expression stay in their order, so that [`locate`](crate::internal::locate) finds them again.

use proc_macro2::{Delimiter, TokenStream, TokenTree};
use quote::{ToTokens as _, quote};
use syn::{Expr, Member, parse_quote};

use super::flow::mentions;

/// Functions and methods whose result type may be inferred from the type that is expected of them.
const INFERRED: [&str; 7] = ["default", "expect", "into", "unwrap", "unwrap_or", "unwrap_or_default", "unwrap_or_else"];

/// The identifier, if the expression is only an identifier.
pub(super) fn bare_name(expression: &Expr) -> Option<String> {
    let Expr::Path(path) = expression else { return None };
    path.path.get_ident().map(ToString::to_string)
}

/// Whether an expression is a field of a variable, at any depth: `other.address.town`.
pub(super) fn is_field_path(expression: &Expr) -> bool {
    let Expr::Field(field) = expression else { return false };
    matches!(field.member, Member::Named(_)) && (bare_name(&field.base).is_some() || is_field_path(&field.base))
}

/// Whether an expression is a field of a nullable record, as in `address?.town`, after `?` has been rewritten.
pub(super) fn is_field_of_attempt(expression: &Expr) -> bool {
    let Expr::Field(field) = expression else { return false };
    matches!(&*field.base, Expr::Macro(called) if called.mac.path.leading_colon.is_some())
        || is_field_of_attempt(&field.base)
}

/// Whether an expression is a variable or one of its fields.
pub(super) fn is_path(expression: &Expr) -> bool {
    bare_name(expression).is_some() || is_field_path(expression)
}

/// Whether the compiler may need the expected type to find the type of an expression.
pub(super) fn is_inferred(expression: &Expr) -> bool {
    ends_in_call(expression, &INFERRED)
}

/// Whether the outermost expression calls a function or a method with one of these names.
pub(super) fn ends_in_call(expression: &Expr, functions: &[&str]) -> bool {
    let name = match expression {
        Expr::MethodCall(call) => Some(&call.method),
        Expr::Call(call) => match &*call.func {
            Expr::Path(path) => path.path.segments.last().map(|segment| &segment.ident),
            _ => None,
        },
        _ => None,
    };
    name.is_some_and(|name| functions.iter().any(|function| name == function))
}

/// Wraps an expression in the runtime's `Nullable`. The generated code needs the trait `NotNull` in scope.
pub(super) fn nullable(expression: &Expr) -> Expr {
    // A `return` must end only the expression, not the enclosing function.
    let value: Expr = if mentions(&expression.to_token_stream(), "return") {
        parse_quote!((|| #expression)())
    } else {
        expression.clone()
    };
    parse_quote!(::topology_runtime::nullable::Evaluated(#value).nullable())
}

/// The expression of the manifest inside the calls of the runtime that generated code has put around it.
pub(super) fn without_wrappers(expression: &Expr) -> &Expr {
    let mut receiver = expression;
    while let Expr::MethodCall(call) = receiver {
        receiver = &call.receiver;
    }
    let Expr::Call(call) = receiver else { return expression };
    let is_wrapper = matches!(&*call.func, Expr::Path(function) if function.path.leading_colon.is_some()
        && function.path.segments.iter().any(|it| ["expression", "nullable", "Ending"].iter().any(|name| it.ident == name)));
    call.args.last().filter(|_| is_wrapper).map_or(expression, without_wrappers)
}

/// Qualifies each call of the function `name` with `module`; `None` if the expression has no such call.
pub(super) fn qualify_calls(expression: &Expr, name: &str, module: &TokenStream) -> Option<Expr> {
    let qualified = syn::parse2(qualify(expression.to_token_stream(), name, module)).ok()?;
    (qualified != *expression).then_some(qualified)
}

/// Works on tokens, so that it also finds calls in the arguments of macros.
fn qualify(tokens: TokenStream, name: &str, module: &TokenStream) -> TokenStream {
    let tokens: Vec<TokenTree> = tokens.into_iter().collect();
    let is_punct = |at: Option<usize>, sign: char| matches!(at.map(|at| &tokens[at]), Some(TokenTree::Punct(punct)) if punct.as_char() == sign);
    let is_call = |at: usize| {
        let [last, second_last] = [1, 2].map(|back| at.checked_sub(back));
        let is_method = is_punct(last, '.') && !is_punct(second_last, '.');
        let is_in_path = is_punct(last, ':') && is_punct(second_last, ':');
        let has_arguments =
            matches!(tokens.get(at + 1), Some(TokenTree::Group(group)) if group.delimiter() == Delimiter::Parenthesis);
        has_arguments && !is_method && !is_in_path
    };
    let qualified = tokens.iter().enumerate().map(|(at, token)| match token {
        TokenTree::Ident(ident) if ident == name && is_call(at) => quote!(#module::#ident),
        TokenTree::Group(group) => {
            proc_macro2::Group::new(group.delimiter(), qualify(group.stream(), name, module)).into_token_stream()
        }
        _ => token.to_token_stream(),
    });
    qualified.collect()
}
