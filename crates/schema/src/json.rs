//! A JSON parser that records the span of every value.
//!
//! `serde_json` reports positions only for syntax errors, but a finding about a schema must point at a value. The
//! parser is strict (RFC 8259) and never panics: every input yields either a value or an error with a span.

mod text;
mod scan;
mod interned;
mod error;
mod read;
mod write;
mod jackson;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use crate::Span;

pub use error::{JsonError, JsonFault};
pub(crate) use jackson::{Keys, java_double, write_double, write_float, write_jackson, write_quoted, write_with};
pub(crate) use read::{Comments, ReadOutput, read_with_details};
pub use read::{MAX_DEPTH, read, read_shared, read_with_comments};
pub use text::Text;
pub(crate) use write::Quoted;

/// A JSON value with its span.
#[derive(Clone, Debug, PartialEq)]
pub struct Json {
    /// The span of the whole value.
    pub span: Span,
    /// The value.
    pub kind: JsonKind,
}

/// The six kinds of JSON values.
#[derive(Clone, Debug, PartialEq)]
pub enum JsonKind {
    /// `null`
    Null,
    /// `true` or `false`
    Bool(bool),
    /// A number, as written (no precision is lost).
    Number(Text),
    /// A string with its escapes resolved.
    String(Text),
    /// An array.
    Array(Vec<Json>),
    /// An object, with its members in source order. Duplicate keys are kept; see [`Json::duplicate_keys`].
    Object(Vec<Member>),
}

/// One member of an object.
#[derive(Clone, Debug, PartialEq)]
pub struct Member {
    /// The key with its escapes resolved.
    pub key: Text,
    /// The span of the key, including its quotes.
    pub key_span: Span,
    /// The value.
    pub value: Json,
}

/// A key that an object has more than once.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DuplicateKey<'a> {
    /// The key.
    pub key: &'a str,
    /// The span of the first occurrence, which is the member that [`Json::get`] returns.
    pub first: Span,
    /// The span of the repeated key.
    pub again: Span,
}

impl Json {
    /// The value of `key`, if this is an object that has it. Of duplicate keys, the first wins.
    #[inline]
    pub fn get(&self, key: &str) -> Option<&Json> {
        self.member(key).map(|member| &member.value)
    }

    /// Like [`Self::get`], but returns the whole member.
    #[inline]
    pub fn member(&self, key: &str) -> Option<&Member> {
        match &self.kind {
            JsonKind::Object(members) => members.iter().find(|member| member.key == key),
            _ => None,
        }
    }

    /// The contents, if this is a string.
    pub fn as_str(&self) -> Option<&str> {
        match &self.kind {
            JsonKind::String(text) => Some(text),
            _ => None,
        }
    }

    /// Like [`Self::as_str`], but returns a [`Text`], which is cheap to clone.
    pub fn as_text(&self) -> Option<&Text> {
        match &self.kind {
            JsonKind::String(text) => Some(text),
            _ => None,
        }
    }

    /// The items, if this is an array.
    pub fn as_array(&self) -> Option<&[Json]> {
        match &self.kind {
            JsonKind::Array(items) => Some(items),
            _ => None,
        }
    }

    /// The JSON type with its article, such as "an array", for messages.
    pub fn describe(&self) -> &'static str {
        match self.kind {
            JsonKind::Null => "null",
            JsonKind::Bool(_) => "a boolean",
            JsonKind::Number(_) => "a number",
            JsonKind::String(_) => "a string",
            JsonKind::Array(_) => "an array",
            JsonKind::Object(_) => "an object",
        }
    }

    /// Whether the values are equal, ignoring spans and the order of object members.
    pub fn same(&self, other: &Self) -> bool {
        match (&self.kind, &other.kind) {
            (JsonKind::Array(left), JsonKind::Array(right)) => {
                left.len() == right.len() && left.iter().zip(right).all(|(left, right)| left.same(right))
            }
            (JsonKind::Object(left), JsonKind::Object(right)) => left.len() == right.len() && same_members(left, right),
            (left, right) => left == right,
        }
    }

    /// The nested value with exactly this span.
    pub(crate) fn at(&self, span: Span) -> Option<&Json> {
        let mut json = self;
        while json.span != span {
            json = match &json.kind {
                JsonKind::Array(items) => items.get(last_from(items, span, |item| item.span)?)?,
                JsonKind::Object(members) => &member_at(members, span)?.value,
                _ => return None,
            };
        }
        Some(json)
    }

    /// Removes duplicate keys as Java's Jackson does: the first member keeps its position and takes the last value.
    pub(crate) fn keep_last_of_duplicates(&mut self) {
        match &mut self.kind {
            JsonKind::Array(items) => items.iter_mut().for_each(Self::keep_last_of_duplicates),
            JsonKind::Object(members) => {
                let mut kept: Vec<Member> = Vec::with_capacity(members.len());
                let mut positions = BTreeMap::new();
                for mut member in members.drain(..) {
                    member.value.keep_last_of_duplicates();
                    let position = *positions.entry(member.key.clone()).or_insert(kept.len());
                    match kept.get_mut(position) {
                        Some(earlier) => earlier.value = member.value,
                        None => kept.push(member),
                    }
                }
                *members = kept;
            }
            _ => {}
        }
    }

    /// Every duplicate key at any depth, in source order.
    pub fn duplicate_keys(&self) -> Vec<DuplicateKey<'_>> {
        let mut found = Vec::new();
        self.collect_duplicate_keys(&mut found);
        found
    }

    fn collect_duplicate_keys<'a>(&'a self, found: &mut Vec<DuplicateKey<'a>>) {
        match &self.kind {
            JsonKind::Array(items) => items.iter().for_each(|item| item.collect_duplicate_keys(found)),
            JsonKind::Object(members) if members.len() <= MAX_PAIRWISE_KEYS => {
                for (index, member) in members.iter().enumerate() {
                    if let Some(first) = members[..index].iter().find(|first| first.key == member.key) {
                        found.push(DuplicateKey { key: &member.key, first: first.key_span, again: member.key_span });
                    }
                    member.value.collect_duplicate_keys(found);
                }
            }
            JsonKind::Object(members) => {
                let mut seen = BTreeMap::new();
                for member in members {
                    let first = *seen.entry(&*member.key).or_insert(member.key_span);
                    if first != member.key_span {
                        found.push(DuplicateKey { key: &member.key, first, again: member.key_span });
                    }
                    member.value.collect_duplicate_keys(found);
                }
            }
            _ => {}
        }
    }
}

/// Whether two lists of equal length have the same members. A common prefix needs no sorting, which is the usual case.
fn same_members(left: &[Member], right: &[Member]) -> bool {
    let same = |(left, right): (&Member, &Member)| left.key == right.key && left.value.same(&right.value);
    let keys = left.iter().zip(right).take_while(|(left, right)| left.key == right.key).count();
    let (left_rest, right_rest) = (&left[keys..], &right[keys..]);
    if !left.iter().zip(right).take(keys).all(same) {
        return false;
    }
    let sorted = |members: &'_ [Member]| -> Vec<usize> {
        let mut positions: Vec<usize> = (0..members.len()).collect();
        positions.sort_by(|one, other| members[*one].key.cmp(&members[*other].key));
        positions
    };
    let positions = sorted(left_rest).into_iter().zip(sorted(right_rest));
    positions.map(|(left, right)| (&left_rest[left], &right_rest[right])).all(same)
}

/// Objects with up to this many keys are checked for duplicates pairwise. That covers most, and is cheaper than a map.
const MAX_PAIRWISE_KEYS: usize = 12;

/// The member whose value contains a span. A binary search over the keys usually finds it. The linear fallback is for a
/// value that `keep_last_of_duplicates` has moved to an earlier key.
fn member_at(members: &[Member], span: Span) -> Option<&Member> {
    let holds = |member: &&Member| member.value.span.start <= span.start && span.end <= member.value.span.end;
    let nearest = members.get(last_from(members, span, |member| member.key_span)?);
    nearest.filter(holds).or_else(|| members.iter().find(holds))
}

/// The index of the last value that starts at or before `span`. `values` must be in source order.
fn last_from<T>(values: &[T], span: Span, span_of: impl Fn(&T) -> Span) -> Option<usize> {
    values.partition_point(|value| span_of(value).start <= span.start).checked_sub(1)
}
