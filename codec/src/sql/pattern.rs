//! `LIKE` and regular expressions. No pattern takes exponential time.

use std::cell::RefCell;
use std::collections::BTreeMap;

use regex_lite::{Regex, RegexBuilder};

use crate::internal::failure::fail;

/// The most compiled expressions that a thread retains. Patterns can come from records.
const CACHED: usize = 256;

/// Whether text matches a pattern of `LIKE`. `escape` is one character, or empty.
pub fn like(text: &str, pattern: &str, escape: &str) -> bool {
    let escape = escape.chars().next();
    let (mut text, mut pattern) = (text.chars(), pattern.chars());
    // The rest of the pattern after its last `%`, and the rest of the string from which that was last tried.
    let mut retry = None;
    loop {
        let is_match = match pattern.next() {
            letter @ Some(_) if letter == escape => {
                Some(pattern.next().unwrap_or_else(|| fail("LIKE pattern must not end with its escape character")))
                    == text.next()
            }
            Some('%') => {
                retry = Some((pattern.clone(), text.clone()));
                true
            }
            Some('_') => text.next().is_some(),
            letter @ Some(_) => letter == text.next(),
            None if text.as_str().is_empty() => return true,
            None => false,
        };
        if !is_match {
            let Some((rest, from)) = &mut retry else { return false };
            if from.next().is_none() {
                return false;
            }
            (pattern, text) = (rest.clone(), from.clone());
        }
    }
}

/// Compiles a regular expression with the flags of PostgreSQL, of which `i` ignores case and `g` is for the caller.
pub fn regex(pattern: &str, flags: &str) -> Result<Regex, String> {
    if let Some(flag) = flags.chars().find(|flag| !"gi".contains(*flag)) {
        return Err(format!("a regular expression has no flag {flag:?}"));
    }
    let compiled = RegexBuilder::new(pattern).case_insensitive(flags.contains('i')).dot_matches_new_line(true).build();
    compiled.map_err(|error| format!("invalid regular expression: {error}"))
}

fn with_regex<T>(pattern: &str, flags: &str, apply: impl FnOnce(&Regex) -> T) -> T {
    thread_local!(static COMPILED: RefCell<[BTreeMap<String, Regex>; 2]> = RefCell::default());
    COMPILED.with_borrow_mut(|compiled| {
        let compiled = &mut compiled[usize::from(flags.contains('i'))];
        if !compiled.contains_key(pattern) {
            if compiled.len() == CACHED {
                compiled.clear();
            }
            compiled.insert(pattern.to_owned(), super::or_fail(regex(pattern, flags)));
        }
        apply(&compiled[pattern])
    })
}

/// Whether the string contains a match.
pub fn regexp_like(text: &str, pattern: &str, flags: &str) -> bool {
    with_regex(pattern, flags, |regex| regex.is_match(text))
}

/// The groups of the first match, or the whole match if the pattern has none.
pub fn regexp_match(text: &str, pattern: &str, flags: &str) -> Option<Vec<Option<String>>> {
    with_regex(pattern, flags, |regex| {
        let groups = regex.captures(text)?;
        Some(groups.iter().skip((groups.len() > 1).into()).map(|group| Some(group?.as_str().to_owned())).collect())
    })
}

/// The first match.
pub fn regexp_substr(text: &str, pattern: &str) -> Option<String> {
    with_regex(pattern, "", |regex| Some(regex.find(text)?.as_str().to_owned()))
}

/// Replaces the first match, or all with the flag `g`. In the replacement, `\1` is a group and `\&` the whole match.
pub fn regexp_replace(text: &str, pattern: &str, replacement: &str, flags: &str) -> String {
    let (mut expanded, mut letters) = (String::new(), replacement.chars().peekable());
    while let Some(letter) = letters.next() {
        match (letter, letters.next_if(|next| letter == '\\' && matches!(next, '1'..='9' | '&' | '\\'))) {
            (_, Some('&')) => expanded += "${0}",
            (_, Some(group @ '1'..='9')) => expanded.extend(['$', '{', group, '}']),
            ('$', _) => expanded += "$$",
            _ => expanded.push(letter),
        }
    }
    with_regex(pattern, flags, |regex| regex.replacen(text, (!flags.contains('g')).into(), &expanded).into_owned())
}

/// The parts between the matches. An empty match splits only between two characters.
pub fn regexp_split_to_array(text: &str, pattern: &str, flags: &str) -> Vec<String> {
    with_regex(pattern, flags, |regex| {
        let (mut parts, mut start) = (Vec::new(), 0);
        for found in regex.find_iter(text) {
            if found.end() > start && found.start() < text.len() {
                parts.push(text[start..found.start()].to_owned());
                start = found.end();
            }
        }
        parts.push(text[start..].to_owned());
        parts
    })
}
