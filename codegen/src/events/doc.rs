//! Converts schema documentation to Rust doc comments.
//!
//! A schema's `doc` is plain text, but rustdoc reads Markdown, where a bracket is a link, an indented line is a
//! doctest, and some characters end the comment. The text is escaped so that it renders as written. Code in backticks
//! stays code.

use proc_macro2::TokenStream;
use quote::quote;

/// `#[doc]` attributes for a schema's `doc`, or for `fallback` if it is missing or blank.
pub(crate) fn of(doc: Option<&str>, fallback: &str) -> TokenStream {
    match doc.map(str::trim) {
        Some(text) if !text.is_empty() => lines(&plain_text(text)),
        _ => lines(fallback),
    }
}

/// `#[doc]` attributes for a schema's `doc`, if it has one.
pub(crate) fn written(doc: Option<&str>) -> TokenStream {
    of(doc, "")
}

/// `#[doc]` attributes, one for each line of Markdown.
pub(crate) fn lines(markdown: &str) -> TokenStream {
    let lines = markdown.lines().map(|line| if line.is_empty() { String::new() } else { format!(" {line}") });
    quote!(#(#[doc = #lines])*)
}

/// Escapes plain text as Markdown.
pub(crate) fn plain_text(text: &str) -> String {
    let lines: Vec<String> = text.lines().map(|line| plain_line(line.trim())).collect();
    lines.join("\n")
}

fn plain_line(line: &str) -> String {
    let line: String = line.chars().map(|c| if is_unprintable(c) { ' ' } else { c }).collect();
    // Paired single backticks delimit code. Any other backticks are escaped.
    let has_code = line.matches('`').count().is_multiple_of(2) && !line.contains("``");
    let mut plain = String::with_capacity(line.len());
    let mut in_code = false;
    let mut before = None;
    let mut chars = line.chars().peekable();
    while let Some(c) = chars.next() {
        if c == '`' && has_code {
            in_code = !in_code;
        } else if !in_code && is_markup(before, c, chars.peek().copied()) {
            plain.push('\\');
        }
        plain.push(c);
        before = Some(c);
    }
    if let Some(at) = end_of_item_number(&plain) {
        plain.insert(at, '\\');
    }
    plain
}

/// Whether `c` is Markdown syntax between `before` and `after`.
fn is_markup(before: Option<char>, c: char, after: Option<char>) -> bool {
    let in_word = |c: Option<char>| c.is_some_and(char::is_alphanumeric);
    match c {
        '\\' | '`' | '*' | '[' | '<' | '~' => true,
        '_' => !(in_word(before) && in_word(after)),
        '&' => in_word(after) || after == Some('#'),
        '#' | '-' | '+' | '=' | '>' | '|' | ':' => before.is_none(),
        _ => false,
    }
}

/// The position after the number, if the line starts like the list item `1. `.
fn end_of_item_number(line: &str) -> Option<usize> {
    let digits = line.find(|c: char| !c.is_ascii_digit())?;
    (digits > 0 && line[digits..].starts_with(['.', ')'])).then_some(digits)
}

/// Control characters, and those that the compiler refuses in comments.
fn is_unprintable(c: char) -> bool {
    c.is_control() || changes_direction(c)
}

/// Whether this is a bidirectional control character, which can disguise code.
pub(super) fn changes_direction(c: char) -> bool {
    matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}
