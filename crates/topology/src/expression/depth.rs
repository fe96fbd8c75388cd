//! Limits the size and nesting of an expression, to prevent a stack overflow.
//!
//! Parsing, visiting and dropping a syntax tree are all recursive. Only brackets, operators and keywords cause nesting,
//! so they are counted before parsing, in the token stream, which is built without recursion.

use proc_macro2::{TokenStream, TokenTree};

use super::Expression;

/// The maximum length of an expression in bytes.
const MAX_BYTES: usize = 10_000;
/// The nesting limit for brackets.
const MAX_BRACKETS: usize = 64;
/// The nesting limit for operators and keywords.
const MAX_OPERATORS: usize = 200;
/// The number of operators that one `<` counts as. A `<` can open generic arguments, for which the parser recurses far
/// deeper than for any operator.
const ANGLE_WEIGHT: usize = 8;

impl Expression {
    /// Describes the limit that the expression exceeds, if any.
    pub(crate) fn excess(&self) -> Option<String> {
        Self::excess_of(&self.text)
    }

    /// As [`excess`](Self::excess), for a text that has no location yet.
    pub(crate) fn excess_of(text: &str) -> Option<String> {
        if text.len() > MAX_BYTES {
            return Some(format!("{} bytes; the limit is {MAX_BYTES}", text.len()));
        }
        if bracket_depth(text) > MAX_BRACKETS {
            return Some(format!("brackets are nested more than {MAX_BRACKETS} deep"));
        }
        let operators = nesting(text.parse().ok()?);
        (operators > MAX_OPERATORS).then(|| format!("{operators} nested operators; the limit is {MAX_OPERATORS}"))
    }
}

/// The nesting depth of brackets. Brackets in string literals count too, which is precise enough for a limit.
fn bracket_depth(text: &str) -> usize {
    let mut depth = 0_usize;
    let mut deepest = 0;
    for byte in text.bytes() {
        match byte {
            b'(' | b'[' | b'{' => depth += 1,
            b')' | b']' | b'}' => depth = depth.saturating_sub(1),
            _ => {}
        }
        deepest = deepest.max(depth);
    }
    deepest
}

/// The nesting depth of operators and keywords. A comma or a semicolon resets the count, except after a `<`: the token
/// stream does not group generic arguments, so the comma may be inside them.
fn nesting(tokens: TokenStream) -> usize {
    const NESTING: [&str; 16] = [
        "as", "async", "await", "box", "break", "const", "else", "for", "if", "let", "loop", "match", "move", "return",
        "unsafe", "while",
    ];
    let mut deepest = 0;
    let (mut here, mut within) = (0, 0);
    let mut has_angle = false;
    for token in tokens {
        match token {
            TokenTree::Group(group) => within = within.max(nesting(group.stream())),
            TokenTree::Punct(punct) if matches!(punct.as_char(), ',' | ';') && !has_angle => (here, within) = (0, 0),
            TokenTree::Punct(punct) if punct.as_char() == '<' => {
                here += ANGLE_WEIGHT;
                has_angle = true;
            }
            TokenTree::Punct(_) => here += 1,
            TokenTree::Ident(ident) => here += usize::from(NESTING.iter().any(|word| ident == word)),
            TokenTree::Literal(_) => {}
        }
        deepest = deepest.max(here + within);
    }
    deepest
}
