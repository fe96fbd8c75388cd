//! Reads JSON text in place, without building a tree.
//!
//! Nothing here recurses, so any depth is safe, and numbers keep their digits. Except for [`validate`], the functions
//! expect valid JSON.

use std::borrow::Cow;

use serde::de::IgnoredAny;

use crate::validation::ValidationError;

pub(crate) fn validate(text: &str) -> Result<(), ValidationError> {
    serde_json::from_str::<IgnoredAny>(text).map(drop).map_err(|error| malformed(&error))
}

pub(crate) fn malformed(error: &serde_json::Error) -> ValidationError {
    ValidationError::new(format!("not valid JSON: {error}"))
}

/// The members of an object or the items of an array: the name, which is still escaped, and the text of the value.
/// Items have an empty name.
pub(crate) fn members(container: &str) -> impl Iterator<Item = (&str, &str)> {
    let (bytes, mut position) = (container.as_bytes(), 1);
    let mut next = move || {
        while matches!(bytes.get(position)?, b',' | b':' | ..=b' ') {
            position += 1;
        }
        let start = position;
        position = value_end(bytes, start)?;
        container.get(start..position)
    };
    let is_object = container.starts_with('{');
    std::iter::from_fn(move || Some((if is_object { unquote(next()?) } else { "" }, next()?)))
}

/// The content of a string, which is still escaped.
pub(crate) fn unquote(string: &str) -> &str {
    string.get(1..string.len().saturating_sub(1)).unwrap_or_default()
}

/// Replaces the escape sequences of JSON, and `\u{200b}`. Before any other character, a backslash is dropped.
pub(crate) fn unescape(text: &str) -> Cow<'_, str> {
    if !text.as_bytes().contains(&b'\\') {
        return text.into();
    }
    let (mut unescaped, mut rest) = (String::with_capacity(text.len()), text);
    while let Some((before, after)) = rest.split_once('\\') {
        unescaped.push_str(before);
        let Some((character, length)) = escape(after) else { return unescaped.into() };
        unescaped.push(character);
        rest = &after[length..];
    }
    (unescaped + rest).into()
}

/// The character that the text after a backslash stands for, and the length of that text.
fn escape(text: &str) -> Option<(char, usize)> {
    Some(match text.chars().next()? {
        'n' => ('\n', 1),
        'r' => ('\r', 1),
        't' => ('\t', 1),
        'b' => ('\u{8}', 1),
        'f' => ('\u{c}', 1),
        'u' => code_point(text).unwrap_or(('u', 1)),
        other => (other, other.len_utf8()),
    })
}

fn code_point(text: &str) -> Option<(char, usize)> {
    if let Some(braced) = text.strip_prefix("u{") {
        let digits = &braced[..braced.bytes().take(7).position(|byte| byte == b'}')?];
        return Some((char::from_u32(u32::from_str_radix(digits, 16).ok()?)?, digits.len() + 3));
    }
    let unit = |text: &str| u16::from_str_radix(text.get(..4)?, 16).ok();
    let first = unit(&text[1..])?;
    let second = text[5..].strip_prefix("\\u").and_then(unit);
    let character = char::decode_utf16([first].into_iter().chain(second)).next()?;
    let character = character.unwrap_or(char::REPLACEMENT_CHARACTER);
    Some((character, 6 * character.len_utf16() - 1))
}

/// The end of the value at `start`; `None` at the end of its container.
fn value_end(bytes: &[u8], start: usize) -> Option<usize> {
    let (mut position, mut depth) = (start, 0_usize);
    loop {
        let byte = *bytes.get(position)?;
        position += 1;
        match byte {
            b'"' => position = string_end(bytes, position)?,
            b'{' | b'[' => depth += 1,
            b'}' | b']' => depth = depth.checked_sub(1)?,
            _ if depth > 0 => {}
            _ => position += bytes[position..].iter().position(|byte| matches!(byte, b',' | b'}' | b']' | ..=b' '))?,
        }
        if depth == 0 {
            return Some(position);
        }
    }
}

/// The position after the closing quote of a string whose content starts at `position`.
fn string_end(bytes: &[u8], mut position: usize) -> Option<usize> {
    loop {
        match bytes.get(position)? {
            b'"' => return Some(position + 1),
            b'\\' => position += 2,
            _ => position += 1,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_are_found_without_parsing_them() {
        let found: Vec<_> = members(r#"{ "a\"" : [1, {"b": "]"}], "" :-1.50e3 , "c":null}"#).collect();
        assert_eq!(found, [(r#"a\""#, r#"[1, {"b": "]"}]"#), ("", "-1.50e3"), ("c", "null")]);
        assert_eq!(members("[ ]").count(), 0);
        let deep = "[".repeat(100_000) + &"]".repeat(100_000);
        assert!(validate(&deep).is_ok() && members(&deep).count() == 1);
    }

    #[test]
    fn escape_sequences_are_replaced() {
        assert_eq!(unescape(r"\n\u00e9\ud83d\ude00\ud83d\u0041\u{200b}\\\'\user"), "\né😀\u{fffd}A\u{200b}\\'user");
    }
}
