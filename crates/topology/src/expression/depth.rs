//! Limits the size of an expression.
//!
//! The parser recurses, and so does everything that later walks the tree or drops it. Only brackets, operators and
//! keywords cause nesting, so they are counted first in the tokens, which are read without recursion.

use proc_macro2::{TokenStream, TokenTree};

use super::Expression;

/// The most bytes of an expression.
const MAX_BYTES: usize = 10_000;
/// How deep brackets may nest.
const MAX_BRACKETS: usize = 64;
/// How many operators and keywords may be inside of each other.
const MAX_OPERATORS: usize = 200;
/// How many operators a `<` counts for: as a list of types it takes the parser far deeper than any operator.
const ANGLE_WEIGHT: usize = 8;

impl Expression {
    /// What it has too much of to be parsed, if anything.
    pub(crate) fn excess(&self) -> Option<String> {
        let text = &self.text;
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

/// How deep brackets nest, counting those in texts too: a limit needs no more.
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

/// How many operators and keywords stand on the way to the innermost one. Those behind a comma or a semicolon are
/// beside it, except where `<` opens a list that has no brackets in the tokens.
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
