//! Reads the keys of a mapping by name, and their values by type.
//!
//! This module reports every mismatch, so that the modules for environments, topics and services see only valid values.
//! A `None` from this module has already been reported.

mod keys;
mod value;

use std::fmt;

use crate::alias;
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::grammar::{Key, Shape};
use crate::source::Location;
use crate::syntax::{Entries, Kind, Value};

pub(super) use keys::both_names;
pub(super) use value::name;

/// The declaration that a mapping describes, for messages: ``topic `orders` ``, or `the manifest` if it has no name.
#[derive(Clone, Copy, Debug)]
pub(super) struct Subject<'t> {
    /// The kind of declaration.
    pub(super) noun: &'static str,
    pub(super) name: Option<&'t str>,
}

/// A mapping whose keys have been checked.
#[derive(Clone, Copy, Debug)]
pub(super) struct Fields<'t> {
    /// The declaration that the mapping describes.
    pub(super) subject: Subject<'t>,
    /// The location at which missing keys are reported.
    pub(super) place: Location,
    entries: Option<Entries<'t>>,
    /// The valid keys, for looking up misspellings. `None` if no key of the mapping is misspelt.
    misspelt: Option<&'static [Key]>,
}

/// A present key with its value.
#[derive(Clone, Copy, Debug)]
pub(super) struct Field<'t> {
    pub(super) subject: Subject<'t>,
    pub(super) key: Value<'t>,
    pub(super) value: Value<'t>,
}

impl fmt::Display for Subject<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.noun)?;
        match self.name {
            Some(name) => write!(f, " `{}`", Shortened(name)),
            None => Ok(()),
        }
    }
}

/// A string for a message, truncated if it is too long.
#[derive(Clone, Copy, Debug)]
pub(super) struct Shortened<'t>(pub(super) &'t str);

impl fmt::Display for Shortened<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const MAX_CHARS: usize = 60;
        match self.0.char_indices().nth(MAX_CHARS) {
            Some((cut, _)) => write!(f, "{}…", &self.0[..cut]),
            None => f.write_str(self.0),
        }
    }
}

impl<'t> Fields<'t> {
    /// Reads the mapping under a named key, such as `orders` in `topics`, and checks its keys.
    pub(super) fn of_named(shape: &Shape, key: Value<'t>, value: Value<'t>, findings: &mut Findings) -> Option<Self> {
        Self::read(shape, Some(key.text()), key, value, findings)
    }

    /// Reads the mapping under a key, and checks its keys. `name` follows the shape's noun in messages. `null` is an
    /// empty mapping.
    pub(super) fn read(
        shape: &Shape,
        name: Option<&'t str>,
        key: Value<'t>,
        value: Value<'t>,
        findings: &mut Findings,
    ) -> Option<Self> {
        let subject = Subject { noun: shape.noun, name };
        let place = key.location();
        let entries = match value.kind() {
            Kind::Mapping(entries) => Some(entries),
            Kind::Null => None,
            _ => {
                Field { subject, key, value }.report_as(&subject, "a mapping", findings);
                return None;
            }
        };
        let mut fields = Self { subject, place, entries, misspelt: None };
        fields.check_keys(shape, findings);
        Some(fields)
    }

    /// The empty mapping of a declaration that is implied at `place`.
    pub(super) fn implied(shape: &Shape, name: &'t str, place: Location) -> Self {
        Self { subject: Subject { noun: shape.noun, name: Some(name) }, place, entries: None, misspelt: None }
    }

    /// Reads the root mapping of a document.
    pub(super) fn of_root(shape: &Shape, root: Value<'t>, findings: &mut Findings) -> Option<Self> {
        let subject = Subject { noun: shape.noun, name: None };
        let Kind::Mapping(entries) = root.kind() else {
            Field { subject, key: root, value: root }.report_as(&subject, "a mapping", findings);
            return None;
        };
        let first = entries.iter().next().map_or(root, |(key, _)| key);
        let mut fields = Self { subject, place: first.location(), entries: Some(entries), misspelt: None };
        fields.check_keys(shape, findings);
        Some(fields)
    }

    fn entries(&self) -> impl Iterator<Item = (Value<'t>, Value<'t>)> + use<'t> {
        self.entries.into_iter().flat_map(Entries::iter)
    }

    /// The field of a key, looked up by its current name, its old name or a misspelling. A misspelling has already been
    /// reported, and accepting it here avoids a second error about a missing key.
    pub(super) fn get(&self, name: &str) -> Option<Field<'t>> {
        let exact = self.entries().find(|(key, _)| alias::current_key(self.subject.noun, key.text()) == name);
        let (key, value) = exact.or_else(|| self.misspelling_of(name))?;
        Some(Field { subject: self.subject, key, value })
    }

    fn misspelling_of(&self, name: &str) -> Option<(Value<'t>, Value<'t>)> {
        /// Bounds the cost for a mapping with thousands of unknown keys.
        const COMPARED: usize = 16;
        let keys = self.misspelt?;
        let names = || keys.iter().map(|key| key.name);
        let is_unknown = |text: &str| names().all(|name| name != alias::current_key(self.subject.noun, text));
        let mut unknown = self.entries().filter(|(key, _)| is_unknown(key.text())).take(COMPARED);
        unknown.find_map(|(key, value)| {
            let meant = schema::suggest::nearest(key.text(), names()).filter(|meant| *meant == name)?;
            Some((key.read_as(meant), value))
        })
    }

    /// Whether the mapping has a key that is reserved for a later version. Such a key has already been reported.
    pub(super) fn has_later_key(&self, shape: &Shape) -> bool {
        self.entries().any(|(key, _)| shape.later.contains(&key.text()))
    }

    /// The keys that are not in the shape. They have already been reported.
    pub(super) fn unknown_keys(&self, shape: &Shape) -> impl Iterator<Item = &'t str> {
        let keys = self.entries().map(|(key, _)| key.text());
        keys.filter(|key| shape.key(key).is_none())
    }

    /// The field of a required key. `example` is the value that the help suggests if it is missing.
    pub(super) fn require(&self, name: &str, example: &str, findings: &mut Findings) -> Option<Field<'t>> {
        self.require_with_help(name, || format!("add `{name}: {example}`"), findings)
    }

    /// Like [`Self::require`], with another remedy.
    pub(super) fn require_with_help(
        &self,
        name: &str,
        help: impl FnOnce() -> String,
        findings: &mut Findings,
    ) -> Option<Field<'t>> {
        let field = self.get(name);
        if field.is_none() {
            findings.push_absence(
                Diagnostic::error("manifest::missing-key", format!("{} has no `{name}`", self.subject))
                    .label(self.place, format!("`{name}` is missing here"))
                    .help(help()),
            );
        }
        field
    }
}

/// The error for a feature that is reserved for a later version.
pub(super) fn later(what: &str, location: Location) -> Diagnostic {
    Diagnostic::error("manifest::later-version", format!("{what} is not supported yet"))
        .label(location, "planned for a later version")
        .note("It would have no effect, so it is rejected rather than ignored.")
        .help("remove it for now")
}

/// Formats words as `` `a`, `b` and `c` ``.
pub(super) fn list(words: &[&str]) -> String {
    joined(words, "and")
}

/// Formats words as `` `a`, `b` or `c` ``.
pub(super) fn either(words: &[&str]) -> String {
    joined(words, "or")
}

fn joined(words: &[&str], conjunction: &str) -> String {
    match words {
        [] => "none".to_owned(),
        [word] => format!("`{word}`"),
        [first @ .., last] => {
            let first: Vec<_> = first.iter().map(|word| format!("`{word}`")).collect();
            format!("{} {conjunction} `{last}`", first.join(", "))
        }
    }
}
