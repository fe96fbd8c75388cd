//! Decides whether a word can only be a misspelling of another.

use std::collections::BTreeSet;

use crate::grammar::{MANIFEST, Type};

/// The minimum length of a word whose typing errors are fixed. In a shorter word, one error often gives another valid
/// word.
const MIN_LENGTH: usize = 5;

/// The keys and the enumerated values of the whole grammar.
#[derive(Default)]
pub(super) struct Vocabulary {
    pub(super) keys: BTreeSet<&'static str>,
    pub(super) words: BTreeSet<&'static str>,
}

impl Vocabulary {
    pub(super) fn of_manifest() -> Self {
        let mut vocabulary = Self::default();
        let mut open = vec![Type::Mapping(&MANIFEST)];
        while let Some(of) = open.pop() {
            match of {
                Type::Word(words) => vocabulary.words.extend(words()),
                Type::List(inner) | Type::Map(_, inner) => open.push(*inner),
                Type::Either(types) => open.extend(types),
                Type::Mapping(shape) => {
                    vocabulary.keys.extend(shape.names().chain(shape.later.iter().copied()));
                    open.extend(shape.keys.iter().map(|key| key.value));
                }
                _ => {}
            }
        }
        vocabulary
    }
}

/// Whether `old` is certainly a misspelling of `new`. This is not certain if `old` equals or resembles another known
/// word: `partitions` in a stage is not a misspelling of `partition`.
pub(super) fn is_certain(old: &str, new: &str, known: &BTreeSet<&str>) -> bool {
    let digits = |word: &str| word.chars().filter(char::is_ascii_digit).collect::<String>();
    let is_ambiguous = known.iter().any(|other| !is_same(other, new) && is_near(old, other));
    is_same(old, new) || (new.len() >= MIN_LENGTH && is_near(old, new) && digits(old) == digits(new) && !is_ambiguous)
}

/// Whether two words differ at most in case and separators.
pub(super) fn is_same(one: &str, other: &str) -> bool {
    normalized(one).eq(normalized(other))
}

/// Whether two words differ by at most one added, omitted or replaced letter, or by two swapped letters. Case and
/// separators are ignored.
pub(super) fn is_near(one: &str, other: &str) -> bool {
    let (one, other): (Vec<char>, Vec<char>) = (normalized(one).collect(), normalized(other).collect());
    let common = one.iter().zip(&other).take_while(|(one, other)| one == other).count();
    match (&one[common..], &other[common..]) {
        ([first, second, one @ ..], [third, fourth, other @ ..])
            if (first, second) == (fourth, third) && one == other =>
        {
            true
        }
        ([_, one @ ..], [_, other @ ..]) if one == other => true,
        (one, other) => one == other || one.get(1..) == Some(other) || other.get(1..) == Some(one),
    }
}

fn normalized(word: &str) -> impl Iterator<Item = char> {
    word.chars().filter(|c| !matches!(c, '-' | '_' | '.')).map(|c| c.to_ascii_lowercase())
}
