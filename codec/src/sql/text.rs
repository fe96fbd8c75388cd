//! The functions for text. Positions count characters, from 1.

use md5::{Digest as _, Md5};
use serde_json::Value;

use crate::internal::failure::fail;

/// The most bytes to which `repeat` and padding can extend a string.
const MAX_BYTES: usize = 1 << 26;

/// A number of characters. A negative one is 0.
fn count(characters: i64) -> usize {
    usize::try_from(characters.max(0)).unwrap_or(usize::MAX)
}

/// The number of characters.
pub fn length(text: &str) -> i32 {
    super::narrow(text.chars().count())
}

/// Maps each character whose other case is one character too, so that `ß` stays.
fn recased<I: ExactSizeIterator<Item = char>>(letter: char, recase: fn(char) -> I) -> char {
    Some(recase(letter)).filter(|other| other.len() == 1).and_then(|mut other| other.next()).unwrap_or(letter)
}

/// The string in upper case.
pub fn upper(text: &str) -> String {
    text.chars().map(|letter| recased(letter, char::to_uppercase)).collect()
}

/// The string in lower case.
pub fn lower(text: &str) -> String {
    text.chars().map(|letter| recased(letter, char::to_lowercase)).collect()
}

/// The string with only the first letter of each word in upper case.
pub fn initcap(text: &str) -> String {
    let mut is_in_word = false;
    let recase = |letter: char| match std::mem::replace(&mut is_in_word, letter.is_alphanumeric()) {
        true => recased(letter, char::to_lowercase),
        false => recased(letter, char::to_uppercase),
    };
    text.chars().map(recase).collect()
}

/// Removes these characters from the start.
pub fn ltrim(text: &str, characters: &str) -> String {
    text.trim_start_matches(|letter| characters.contains(letter)).to_owned()
}

/// Removes these characters from the end.
pub fn rtrim(text: &str, characters: &str) -> String {
    text.trim_end_matches(|letter| characters.contains(letter)).to_owned()
}

/// Removes these characters from both ends.
pub fn btrim(text: &str, characters: &str) -> String {
    text.trim_matches(|letter| characters.contains(letter)).to_owned()
}

/// The characters at `length` positions from `start` on.
pub fn substring(text: &str, start: i64, length: i64) -> String {
    if length < 0 {
        fail("negative substring length not allowed");
    }
    let before = start.saturating_sub(1);
    text.chars().take(count(before.saturating_add(length))).skip(count(before)).collect()
}

/// The first characters; with a negative number, all but the last.
pub fn left(text: &str, characters: i64) -> String {
    let kept = if characters < 0 { i64::from(length(text)) + characters } else { characters };
    text.chars().take(count(kept)).collect()
}

/// The last characters; with a negative number, all but the first.
pub fn right(text: &str, characters: i64) -> String {
    let skipped = if characters < 0 { characters.saturating_neg() } else { i64::from(length(text)) - characters };
    text.chars().skip(count(skipped)).collect()
}

/// The position of the first occurrence of `part`, or 0.
pub fn strpos(text: &str, part: &str) -> i32 {
    text.find(part).map_or(0, |at| length(&text[..at]) + 1)
}

/// Whether the string starts with `prefix`.
pub fn starts_with(text: &str, prefix: &str) -> bool {
    text.starts_with(prefix)
}

/// Replaces every occurrence of `from`.
pub fn replace(text: &str, from: &str, to: &str) -> String {
    if from.is_empty() { text.to_owned() } else { text.replace(from, to) }
}

/// The parts between the delimiters.
pub fn string_to_array(text: &str, delimiter: &str) -> Vec<String> {
    match (text, delimiter) {
        ("", _) => Vec::new(),
        (_, "") => vec![text.to_owned()],
        _ => text.split(delimiter).map(str::to_owned).collect(),
    }
}

/// The part at a position, which counts from the end if it is negative; empty if there is none.
pub fn split_part(text: &str, delimiter: &str, position: i64) -> String {
    let mut parts = string_to_array(text, delimiter).into_iter();
    let part = match position {
        0 => fail("field position must not be zero"),
        1.. => parts.nth(count(position - 1)),
        _ => parts.nth_back(count(-1 - position)),
    };
    part.unwrap_or_default()
}

/// Joins the parts that are not null.
pub fn concat_ws<T: AsRef<str>>(separator: &str, parts: impl IntoIterator<Item = Option<T>>) -> String {
    let mut joined = String::new();
    for (position, part) in parts.into_iter().flatten().enumerate() {
        joined.extend([if position == 0 { "" } else { separator }, part.as_ref()]);
    }
    joined
}

fn bounded(repetitions: i64, bytes: usize) -> usize {
    if count(repetitions).saturating_mul(bytes) > MAX_BYTES {
        fail("requested length too large")
    } else {
        count(repetitions)
    }
}

/// The string, several times.
pub fn repeat(text: &str, times: i64) -> String {
    text.repeat(bounded(times, text.len()))
}

fn padding(text: &str, characters: i64, fill: &str) -> String {
    fill.chars().cycle().take(bounded(characters.saturating_sub(length(text).into()), 1)).collect()
}

/// Extends the string at its start to this many characters, or truncates it.
pub fn lpad(text: &str, characters: i64, fill: &str) -> String {
    padding(text, characters, fill) + &left(text, characters.max(0))
}

/// Extends the string at its end to this many characters, or truncates it.
pub fn rpad(text: &str, characters: i64, fill: &str) -> String {
    left(text, characters.max(0)) + &padding(text, characters, fill)
}

/// The MD5 hash, in hexadecimal.
pub fn md5(text: &str) -> String {
    format!("{:032x}", u128::from_be_bytes(Md5::digest(text).into()))
}

/// The characters in reverse order.
pub fn reverse(text: &str) -> String {
    text.chars().rev().collect()
}

/// Several values as one key: a JSON array of strings and nulls.
pub fn key_text<const N: usize>(parts: [Option<&str>; N]) -> String {
    Value::from_iter(parts).to_string()
}

/// The JSON of a property of an object, or of an item of an array. Items count from 0, or from the end if negative.
pub fn json_field(json: &str, name: &str) -> Option<String> {
    let field = match serde_json::from_str(json).unwrap_or_else(|error| fail(format_args!("invalid JSON: {error}"))) {
        Value::Object(mut properties) => properties.remove(name),
        Value::Array(items) => match name.parse::<i64>().ok()? {
            position @ 0.. => items.into_iter().nth(count(position)),
            position => items.into_iter().nth_back(count(-1 - position)),
        },
        _ => None,
    };
    field.map(|field| field.to_string())
}

/// The content of a JSON string, null for JSON's null, and any other JSON unchanged.
pub fn json_text(json: &str) -> Option<String> {
    serde_json::from_str(json).unwrap_or_else(|_| Some(json.to_owned()))
}
