//! Splits a filter into tokens.

use serde_json::Value;

use super::SyntaxError;

/// A token and its byte offset.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Token {
    pub(super) at: usize,
    pub(super) kind: Kind,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Kind {
    /// A name; also `true`, `false`, `null`, `contains` and `starts_with`.
    Word(String),
    Literal(Value),
    /// An operator, a parenthesis, a bracket or a dot.
    Symbol(&'static str),
}

/// Longer symbols come first, so that `<=` is not read as `<`.
const SYMBOLS: [&str; 15] = ["&&", "||", "==", "!=", "<=", ">=", "<", ">", "!", "(", ")", "[", "]", ".", "="];

pub(super) fn tokens(text: &str) -> Result<Vec<Token>, SyntaxError> {
    let mut tokens = Vec::new();
    let mut at = 0;
    while let Some(first) = text[at..].chars().next() {
        if first.is_whitespace() {
            at += first.len_utf8();
            continue;
        }
        let (kind, length) = token(text, at, first)?;
        tokens.push(Token { at, kind });
        at += length;
    }
    Ok(tokens)
}

/// Reads the token at the byte offset `at`, and returns it with its length.
fn token(text: &str, at: usize, first: char) -> Result<(Kind, usize), SyntaxError> {
    let rest = &text[at..];
    let error = |reason: String| SyntaxError { text: text.to_owned(), at, reason };
    if matches!(first, '"' | '\'') {
        return quoted(rest, first)
            .ok_or_else(|| error(format!("unterminated string: the closing `{first}` is missing")));
    }
    let is_negative = first == '-' && rest[1..].starts_with(|next: char| next.is_ascii_digit());
    if first.is_ascii_digit() || is_negative {
        let is_part = |character: char| character.is_ascii_alphanumeric() || character == '.';
        let length = 1 + rest[1..].find(|character| !is_part(character)).unwrap_or(rest.len() - 1);
        let number = serde_json::from_str(&rest[..length]);
        let number = number.map_err(|_| error(format!("`{}` is not a number", &rest[..length])))?;
        return Ok((Kind::Literal(number), length));
    }
    if first.is_alphabetic() || first == '_' {
        let length =
            rest.find(|character: char| !character.is_alphanumeric() && character != '_').unwrap_or(rest.len());
        return Ok((Kind::Word(rest[..length].to_owned()), length));
    }
    let symbol = SYMBOLS.iter().find(|symbol| rest.starts_with(**symbol));
    let symbol = symbol.ok_or_else(|| error(format!("unexpected character `{first}`")))?;
    Ok((Kind::Symbol(symbol), symbol.len()))
}

/// Reads a quoted string. A backslash escapes the next character.
fn quoted(rest: &str, quote: char) -> Option<(Kind, usize)> {
    let mut text = String::new();
    let mut characters = rest.char_indices().skip(1);
    while let Some((index, character)) = characters.next() {
        match character {
            '\\' => text.push(characters.next()?.1),
            character if character == quote => return Some((Kind::Literal(text.into()), index + 1)),
            character => text.push(character),
        }
    }
    None
}
