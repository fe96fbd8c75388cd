//! Parses expressions, and reports syntax errors.

use std::ops::Range;

use proc_macro2::TokenStream;

use super::rules::{SYNTAX, TOO_COMPLEX};
use crate::diagnostic::Diagnostic;
use crate::expression::Expression;

pub(super) fn parse(expression: &Expression) -> Result<syn::Expr, Box<Diagnostic>> {
    let text = &expression.text;
    if let Some(excess) = expression.excess() {
        return Err(too_complex(expression, excess));
    }
    let tokens: TokenStream = text.parse().map_err(|error: proc_macro2::LexError| {
        let at = error.span().byte_range();
        unparsable(expression, at, "this is not a valid Rust token")
    })?;
    syn::parse2(tokens).map_err(|error| {
        let message = error.to_string();
        let at = if message.starts_with("unexpected end of input") {
            text.len()..text.len()
        } else {
            error.span().byte_range()
        };
        unparsable(expression, at, &message)
    })
}

fn too_complex(expression: &Expression, label: String) -> Box<Diagnostic> {
    let finding = TOO_COMPLEX
        .finding("expression is too large")
        .label(expression.location, label)
        .note("Expressions are meant to be short. Longer logic is easier to read and test as Rust code in a service.")
        .help("split the stage into several, or write a service");
    Box::new(finding)
}

fn unparsable(expression: &Expression, at: Range<usize>, problem: &str) -> Box<Diagnostic> {
    let word = expression.text.get(at.clone()).unwrap_or_default();
    let finding = SYNTAX.finding("expression is not valid Rust").label(expression.locate(at), problem);
    let is_word = !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_lowercase());
    Box::new(match word {
        "and" => finding.help("write `&&`"),
        "or" => finding.help("write `||`"),
        _ if is_word && syn::parse_str::<syn::Ident>(word).is_err() => {
            finding.help(format!("a field named `{word}` is `r#{word}` in Rust"))
        }
        _ => finding,
    })
}
