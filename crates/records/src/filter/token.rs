//! Splits a filter into tokens.

use serde_json::Value;

use super::Mistake;

/// A piece and the byte where it begins.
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
    /// An operator, a bracket or a point.
    Sign(&'static str),
}

/// Longer ones first: `<=` is not `<`.
const SIGNS: [&str; 15] = ["&&", "||", "==", "!=", "<=", ">=", "<", ">", "!", "(", ")", "[", "]", ".", "="];

pub(super) fn tokens(text: &str) -> Result<Vec<Token>, Mistake> {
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

/// The piece that begins at a byte, and how long it is.
fn token(text: &str, at: usize, first: char) -> Result<(Kind, usize), Mistake> {
    let rest = &text[at..];
    let mistake = |reason: String| Mistake { text: text.to_owned(), at, reason };
    if matches!(first, '"' | '\'') {
        return quoted(rest, first)
            .ok_or_else(|| mistake(format!("unterminated string: the closing `{first}` is missing")));
    }
    let is_negative = first == '-' && rest[1..].starts_with(|next: char| next.is_ascii_digit());
    if first.is_ascii_digit() || is_negative {
        let is_part = |letter: char| letter.is_ascii_alphanumeric() || letter == '.';
        let length = 1 + rest[1..].find(|letter| !is_part(letter)).unwrap_or(rest.len() - 1);
        let number = serde_json::from_str(&rest[..length]);
        let number = number.map_err(|_| mistake(format!("`{}` is not a number", &rest[..length])))?;
        return Ok((Kind::Literal(number), length));
    }
    if first.is_alphabetic() || first == '_' {
        let length = rest.find(|letter: char| !letter.is_alphanumeric() && letter != '_').unwrap_or(rest.len());
        return Ok((Kind::Word(rest[..length].to_owned()), length));
    }
    let sign = SIGNS.iter().find(|sign| rest.starts_with(**sign));
    let sign = sign.ok_or_else(|| mistake(format!("unexpected character `{first}`")))?;
    Ok((Kind::Sign(sign), sign.len()))
}

/// Reads a quoted string. A backslash escapes the next character.
fn quoted(rest: &str, quote: char) -> Option<(Kind, usize)> {
    let mut text = String::new();
    let mut letters = rest.char_indices().skip(1);
    while let Some((index, letter)) = letters.next() {
        match letter {
            '\\' => text.push(letters.next()?.1),
            letter if letter == quote => return Some((Kind::Literal(text.into()), index + 1)),
            letter => text.push(letter),
        }
    }
    None
}
