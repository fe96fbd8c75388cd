//! Splits a filter into tokens.

use super::moment::Moment;
use super::number::is_number;
use super::{Literal, SyntaxError};
use crate::{detect, json_text};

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
    Literal(Literal),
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
    if let Some(text) = unquoted(rest) {
        return Ok((Kind::Literal(Literal::Text(text.to_owned())), text.len()));
    }
    let is_negative = first == '-' && rest[1..].starts_with(|next: char| next.is_ascii_digit());
    if first.is_ascii_digit() || is_negative {
        let is_part = |character: char| character.is_ascii_alphanumeric() || ".+-".contains(character);
        let word = &rest[..rest.find(|character| !is_part(character)).unwrap_or(rest.len())];
        let literal = match word.strip_prefix("0x") {
            Some(digits) => from_hex(digits).map(Literal::Bytes).ok_or("two hexadecimal digits for each byte"),
            None => is_number(word).then(|| Literal::Number(word.to_owned())).ok_or("a number"),
        };
        let literal = literal.map_err(|expected| error(format!("`{word}` is not {expected}")))?;
        return Ok((Kind::Literal(literal), word.len()));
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

/// Reads a quoted string with the escape sequences of JSON.
fn quoted(rest: &str, quote: char) -> Option<(Kind, usize)> {
    let mut is_escaped = false;
    let length = rest[1..].find(|character| {
        let is_end = character == quote && !is_escaped;
        is_escaped = character == '\\' && !is_escaped;
        is_end
    })?;
    Some((Kind::Literal(Literal::Text(json_text::unescape(&rest[1..=length]).into_owned())), length + 2))
}

/// Reads a UUID or a time, which need no quotes, so that they can be pasted as they are displayed.
fn unquoted(rest: &str) -> Option<&str> {
    let is_part = |character: char| character.is_ascii_alphanumeric() || " :.+-".contains(character);
    let start = &rest[..rest.find(|character| !is_part(character)).unwrap_or(rest.len())];
    // A time has up to three words: the date, the time of day and the offset.
    let ends = start.match_indices(' ').map(|(end, _)| end).chain([start.len()]).take(3);
    ends.map(|end| &start[..end]).filter(|text| detect::is_uuid_text(text) || Moment::parse(text).is_some()).last()
}

/// Parses pairs of hexadecimal digits.
fn from_hex(digits: &str) -> Option<Vec<u8>> {
    let digit = |byte: u8| u8::try_from(char::from(byte).to_digit(16)?).ok();
    digits.as_bytes().chunks(2).map(|pair| Some(digit(pair[0])? << 4 | digit(*pair.get(1)?)?)).collect()
}
