//! Reads the keys of a mapping by name, and their values by type.
//!
//! This module reports every mismatch, so that the modules for environments, topics and services see only valid values.
//! A `None` from this module has already been reported.

use std::fmt;
use std::num::NonZeroU32;
use std::ops::RangeInclusive;
use std::str::FromStr;

use super::unit;
use super::word::Word;
use crate::alias;
use crate::diagnostic::{Diagnostic, Label};
use crate::findings::Findings;
use crate::grammar::{INCLUDED, Key, MANIFEST, Shape};
use crate::name::NameError;
use crate::source::{Location, Spanned};
use crate::syntax::{Entries, Items, Kind, Value, look_alike};

/// What people know from elsewhere: a key, the noun of the shape that they look for it in, and what is written there instead.
const ELSEWHERE: [(&str, &str, &str); 9] = [
    ("the error handling of", "dead_letter", DEAD_LETTER_RETENTION),
    ("the error handling of", "retention", DEAD_LETTER_RETENTION),
    (
        "`internal_topics`",
        "changelog",
        "remove it: state is restored from the changelog, so a retention would lose state that is still in use",
    ),
    ("producer", "language", OTHER_LANGUAGE),
    ("consumer", "language", OTHER_LANGUAGE),
    ("processor", "command", OTHER_PROCESSOR),
    ("processor", "external", OTHER_PROCESSOR),
    (
        "the cluster of environment",
        "profile",
        "move it next to `cluster`, such as `prod: { profile: msk, cluster: { ... } }`",
    ),
    (
        "stage",
        "branch",
        "write a `filter`, and an `else` for the rest, such as `large: { from: orders, filter: total > 1000 }` and \
         `rest: { else: large }`",
    ),
];

const DEAD_LETTER_RETENTION: &str =
    "to set the retention, write `internal_topics: { dead_letter: { retention: 3d } }` next to `on_error`";
const OTHER_LANGUAGE: &str =
    "write `command: [PROGRAM, ARGUMENT]` for a service in any language, or `external: true` if it runs elsewhere";
const OTHER_PROCESSOR: &str = "declare a stream processor that is not generated under `consumers`, with `produces`";

/// What people set elsewhere and what is always so here: a key, the noun of its shape, and why nothing is to be set.
const NEEDLESS: [(&str, &str, &str); 1] = [(
    "aggregate",
    "snapshot",
    "The state of an aggregate is written with every commit, as if a snapshot were taken after every command. A \
     starting instance restores the latest state and replays no events.",
)];

/// The thing that a mapping describes, for messages: ``topic `orders` ``, or `the manifest` where it has no name.
#[derive(Clone, Copy, Debug)]
pub(super) struct Subject<'t> {
    /// The kind of thing.
    pub(super) noun: &'static str,
    /// Its name.
    pub(super) name: Option<&'t str>,
}

/// A mapping whose keys have been checked.
#[derive(Clone, Copy, Debug)]
pub(super) struct Fields<'t> {
    /// What it describes.
    pub(super) subject: Subject<'t>,
    /// Where to report what it lacks.
    pub(super) place: Location,
    entries: Option<Entries<'t>>,
    /// The valid keys, if the mapping has a key that is a misspelling of one of them.
    misspelt: Option<&'static [Key]>,
}

/// A key that is there, with its value.
#[derive(Clone, Copy, Debug)]
pub(super) struct Field<'t> {
    /// The thing that it belongs to.
    pub(super) subject: Subject<'t>,
    /// The key.
    pub(super) key: Value<'t>,
    /// The value.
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
        const LONGEST: usize = 60;
        match self.0.char_indices().nth(LONGEST) {
            Some((cut, _)) => write!(f, "{}…", &self.0[..cut]),
            None => f.write_str(self.0),
        }
    }
}

impl<'t> Fields<'t> {
    /// The mapping behind a named key such as the `orders` of `topics`, with its keys checked.
    pub(super) fn of_named(shape: &Shape, key: Value<'t>, value: Value<'t>, findings: &mut Findings) -> Option<Self> {
        Self::read(shape, Some(key.text()), key, value, findings)
    }

    /// The mapping behind a key, with its keys checked; `name` belongs to the shape's noun. Nothing behind the key
    /// is an empty mapping.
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

    /// The mapping of a whole document.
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

    fn check_keys(&mut self, shape: &Shape, findings: &mut Findings) {
        for (key, _) in self.entries() {
            let text = key.text();
            if shape.names().any(|name| name == text) {
                continue;
            }
            let current = alias::current_key(shape.noun, text);
            if current != text {
                if let Some((other, _)) = self.entries().find(|(other, _)| other.text() == current) {
                    findings.push(both_names(key, other));
                }
                continue;
            }
            if shape.later.contains(&text) {
                findings.push(later(&format!("key `{text}` of {}", self.subject), key.location()));
                continue;
            }
            if let Some((.., why)) = NEEDLESS.iter().find(|(noun, key, _)| (*noun, *key) == (shape.noun, text)) {
                let message = format!("{} does not need `{text}`", self.subject);
                let finding = Diagnostic::warning("manifest::needless-key", message);
                findings.push(finding.label(key.location(), "this key has no effect").note(*why).help("remove it"));
                continue;
            }
            let finding = Diagnostic::error(
                "manifest::unknown-key",
                format!("{} has the unknown key `{}`", self.subject, Shortened(text)),
            )
            .label(key.location(), "no such key")
            .note(format!("The valid keys are {}.", list(&shape.names().collect::<Vec<_>>())));
            let elsewhere = ELSEWHERE.iter().find(|(noun, key, _)| (*noun, *key) == (shape.noun, text));
            if let Some((.., instead)) = elsewhere {
                findings.push(finding.help(*instead));
                continue;
            }
            if shape.noun == INCLUDED.noun && MANIFEST.key(text).is_some() {
                findings
                    .push(finding.help(format!("`{text}` applies to the whole system; move it to the root manifest")));
                continue;
            }
            let nearest = findings.nearest(text, shape.names());
            self.misspelt = self.misspelt.or(nearest.map(|_| shape.keys));
            findings.push(match nearest {
                Some(nearest) => {
                    finding.help(format!("did you mean `{nearest}`?")).fix(key.location(), nearest.to_owned())
                }
                None => finding.help("remove the key, or use one of the valid keys"),
            });
        }
    }

    fn entries(&self) -> impl Iterator<Item = (Value<'t>, Value<'t>)> + use<'t> {
        self.entries.into_iter().flat_map(Entries::iter)
    }

    /// The field of a key, if the key is there under its current name, its old name, or a misspelling. A misspelling has been
    /// reported; reading it keeps later checks from reporting the key as missing.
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
            let meant = schema::near::nearest(key.text(), names()).filter(|meant| *meant == name)?;
            Some((key.read_as(meant), value))
        })
    }

    /// Whether it has a key of a later version, which has been reported.
    pub(super) fn has_later_key(&self, shape: &Shape) -> bool {
        self.entries().any(|(key, _)| shape.later.contains(&key.text()))
    }

    /// Its keys that the shape does not have, which have been reported.
    pub(super) fn unknown_keys(&self, shape: &Shape) -> impl Iterator<Item = &'t str> {
        let keys = self.entries().map(|(key, _)| key.text());
        keys.filter(|key| shape.key(key).is_none())
    }

    /// The field of a key that must be there; `example` is what could stand there.
    pub(super) fn require(&self, name: &str, example: &str, findings: &mut Findings) -> Option<Field<'t>> {
        let field = self.get(name);
        if field.is_none() {
            findings.push_absence(
                Diagnostic::error("manifest::missing-key", format!("{} has no `{name}`", self.subject))
                    .label(self.place, format!("`{name}` is missing here"))
                    .help(format!("add `{name}: {example}`")),
            );
        }
        field
    }
}

/// The error for a mapping that has a key under both its old name and its current name.
pub(super) fn both_names(old: Value<'_>, current: Value<'_>) -> Diagnostic {
    let (old_name, name) = (old.text(), current.text());
    Diagnostic::error("manifest::duplicate-key", format!("`{name}` is also set under its old name `{old_name}`"))
        .label(old.location(), "the old name")
        .label(current.location(), "the current name")
        .help(format!("remove `{old_name}`"))
}

impl<'t> Field<'t> {
    /// Where to point for the value: at the key if the value is empty or spans lines.
    pub(super) fn location(&self) -> Location {
        match self.value.kind() {
            Kind::Scalar(_) => self.value.location(),
            _ if self.value.text().is_empty() => self.key.location(),
            _ => self.value.location(),
        }
    }

    /// Whether the value is a mapping. Nothing is an empty mapping.
    pub(super) fn is_mapping(&self) -> bool {
        matches!(self.value.kind(), Kind::Mapping(_) | Kind::Null)
    }

    /// The key as a name of the manifest.
    pub(super) fn key_name(&self) -> &'t str {
        self.key.text()
    }

    /// Any scalar but `null`, where nothing fills in variables.
    pub(super) fn text(&self, expected: &str, findings: &mut Findings) -> Option<Spanned<&'t str>> {
        let text = self.verbatim(expected, findings)?;
        self.has_no_variable(text.value, findings).then_some(text)
    }

    /// Whether a string contains no `${...}`. If it does, that is reported.
    pub(super) fn has_no_variable(&self, text: &str, findings: &mut Findings) -> bool {
        if !text.contains("${") {
            return true;
        }
        let message = format!("`{}` of {} does not support variables", self.key_name(), self.subject);
        let finding = Diagnostic::error("manifest::misplaced-variable", message);
        findings.push(
            self.point(finding, "this would be used literally")
                .note(
                    "Variables are substituted only in the addresses, credentials and `settings` of an environment, and \
                     in the `password` of a user.",
                )
                .help("write a literal value; if it differs by environment, override it under `environments`"),
        );
        false
    }

    /// Any scalar but `null`, as it is written.
    pub(super) fn verbatim(&self, expected: &str, findings: &mut Findings) -> Option<Spanned<&'t str>> {
        match self.value.kind() {
            Kind::Scalar(scalar) => Some(Spanned::new(&*scalar.text, self.location())),
            _ => self.mismatch(expected, findings),
        }
    }

    /// Reads a free-form description.
    pub(super) fn prose(&self, findings: &mut Findings) -> Option<String> {
        self.verbatim("a string", findings).map(|text| text.value.trim_end().to_owned())
    }

    /// A whole number in a range.
    pub(super) fn number(&self, range: RangeInclusive<u32>, findings: &mut Findings) -> Option<Spanned<u32>> {
        self.text("an integer", findings)?;
        let Kind::Scalar(scalar) = self.value.kind() else { return None };
        let text = unit::whole(&scalar.text).unwrap_or_else(|| scalar.text.to_string());
        let digits = text.strip_prefix(['-', '+']).unwrap_or(&text);
        if digits.is_empty() || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
            return self.mismatch("an integer", findings);
        }
        if !scalar.is_plain {
            let what = format!("`{}` of {}", self.key_name(), self.subject);
            let finding = self.mismatch_finding(&what, "an integer", "a quoted string");
            findings.push(finding.help("remove the quotes").fix(self.location(), scalar.text.to_string()));
            return None;
        }
        let number = text.trim_start_matches('+').parse().ok().filter(|number| range.contains(number));
        if number.is_none() {
            findings.push(self.out_of_range(&scalar.text, range));
        }
        number.map(|number| Spanned::new(number, self.location()))
    }

    /// A number in a range, which may have a fraction.
    pub(super) fn decimal(&self, range: RangeInclusive<f64>, findings: &mut Findings) -> Option<f64> {
        let text = self.text("a number", findings)?.value;
        let is_plain = matches!(self.value.kind(), Kind::Scalar(scalar) if scalar.is_plain);
        // Rust's own parser takes more, such as `inf`.
        let is_decimal = is_plain && text.bytes().all(|byte| byte.is_ascii_digit() || matches!(byte, b'.' | b'-'));
        let Some(number) = text.parse::<f64>().ok().filter(|_| is_decimal) else {
            return self.mismatch("a number", findings);
        };
        if !range.contains(&number) {
            findings.push(self.out_of_range(text, range));
            return None;
        }
        Some(number)
    }

    fn out_of_range<N: fmt::Display>(&self, text: &str, range: RangeInclusive<N>) -> Diagnostic {
        let (least, most) = range.into_inner();
        let (key, text) = (self.key_name(), Shortened(text));
        let message = format!("`{key}` of {} is {text}, but must be from {least} to {most}", self.subject);
        let finding = Diagnostic::error("manifest::out-of-range", message);
        let finding = self.point(finding, format!("outside the range {least} to {most}"));
        finding.help(format!("write a number from {least} to {most}"))
    }

    /// A number of things, from 1 to `most`.
    pub(super) fn count(&self, most: u32, findings: &mut Findings) -> Option<Spanned<NonZeroU32>> {
        let number = self.number(1..=most, findings)?;
        NonZeroU32::new(number.value).map(|value| Spanned::new(value, number.location))
    }

    /// A plain `true` or `false`.
    pub(super) fn flag(&self, findings: &mut Findings) -> Option<bool> {
        match self.value.kind() {
            Kind::Scalar(scalar) if scalar.is_plain && matches!(&*scalar.text, "true" | "True" | "TRUE") => Some(true),
            Kind::Scalar(scalar) if scalar.is_plain && matches!(&*scalar.text, "false" | "False" | "FALSE") => {
                Some(false)
            }
            Kind::Scalar(scalar) if let Some(meant) = crate::fix::boolean(&scalar.text) => {
                let what = format!("`{}` of {}", Shortened(self.key_name()), self.subject);
                let found = if scalar.is_plain { format!("`{}`", scalar.text) } else { "a quoted string".to_owned() };
                let finding = self.mismatch_finding(&what, "`true` or `false`", &found);
                findings.push(finding.help(format!("write `{meant}`")).fix(self.location(), meant));
                None
            }
            _ => self.mismatch("`true` or `false`", findings),
        }
    }

    /// One word of a fixed set.
    pub(super) fn word<W: Word>(&self, findings: &mut Findings) -> Option<Spanned<W>> {
        let text = self.text(W::NOUN, findings)?;
        let found = W::WORDS.iter().find(|(word, _)| *word == text.value);
        if let Some((_, value)) = found {
            return Some(Spanned::new(value.clone(), text.location));
        }
        let words: Vec<_> = W::WORDS.iter().map(|(word, _)| *word).collect();
        if W::LATER.contains(&text.value) {
            let what = format!("`{}: {}` of {}", self.key_name(), text.value, self.subject);
            let finding = later(&what, text.location);
            findings.push(finding.help(format!("this version supports {}", list(&words))));
            return None;
        }
        let finding = self.point(
            Diagnostic::error(
                "manifest::unknown-word",
                format!(
                    "`{}` of {} is `{}`, which is not {}",
                    self.key_name(),
                    self.subject,
                    Shortened(text.value),
                    W::NOUN
                ),
            )
            .note(format!("Expected {}.", either(&words))),
            format!("not {}", W::NOUN),
        );
        let nearest = findings.nearest(text.value, words.iter().copied());
        findings.push(match nearest {
            Some(word) => finding.help(format!("did you mean `{word}`?")).fix(text.location, word),
            None => finding.help(format!("write {}", either(&words))),
        });
        None
    }

    /// A name with its rule.
    pub(super) fn name<N>(&self, noun: &'static str, findings: &mut Findings) -> Option<Spanned<N>>
    where
        N: FromStr<Err = NameError>,
    {
        let text = self.text("a name", findings)?;
        let name = name(noun, text.value, text.location, findings)?;
        Some(Spanned::new(name, text.location))
    }

    /// The entries of a mapping whose keys are names; nothing is an empty mapping.
    pub(super) fn named_entries(&self, findings: &mut Findings) -> Option<Vec<Field<'t>>> {
        let subject = self.subject;
        match self.value.kind() {
            Kind::Mapping(entries) => Some(entries.iter().map(|(key, value)| Field { subject, key, value }).collect()),
            Kind::Null => Some(Vec::new()),
            _ => self.mismatch("a mapping", findings),
        }
    }

    /// The items of a sequence, or the value itself if it is not a sequence.
    pub(super) fn one_or_many(&self) -> Vec<Self> {
        match self.value.kind() {
            Kind::Sequence(items) => items.iter().map(|value| Self { value, ..*self }).collect(),
            _ => vec![*self],
        }
    }

    /// The items of a sequence.
    pub(super) fn items(&self, expected: &str, findings: &mut Findings) -> Option<Items<'t>> {
        match self.value.kind() {
            Kind::Sequence(items) => Some(items),
            _ => self.mismatch(expected, findings),
        }
    }

    /// Reports that the value is something else than `expected`; there is nothing to return then.
    pub(super) fn mismatch<T>(&self, expected: &str, findings: &mut Findings) -> Option<T> {
        self.report_mismatch(expected, findings);
        None
    }

    /// Reports that the value is something else than `expected`.
    pub(super) fn report_mismatch(&self, expected: &str, findings: &mut Findings) {
        let what = format!("`{}` of {}", Shortened(self.key_name()), self.subject);
        self.report_as(&what, expected, findings);
    }

    /// Reports that the value, which the message calls `what`, is something else than `expected`.
    fn report_as(&self, what: &dyn fmt::Display, expected: &str, findings: &mut Findings) {
        if let Kind::Scalar(scalar) = self.value.kind()
            && let Some(finding) = look_alike::within(scalar, self.value.location())
        {
            return findings.push(finding);
        }
        let found = match self.value.kind() {
            Kind::Unusable => return,
            Kind::Null => "nothing",
            Kind::Mapping(_) => "a mapping",
            Kind::Sequence(items) if items.is_empty() => "an empty list",
            Kind::Sequence(_) => "a list",
            Kind::Scalar(scalar) if !scalar.is_plain => "a string",
            Kind::Scalar(scalar) => match &*scalar.text {
                "true" | "True" | "TRUE" | "false" | "False" | "FALSE" => "true or false",
                text if text.parse::<f64>().is_ok_and(f64::is_finite) => "a number",
                _ => "a string",
            },
        };
        findings.push(self.mismatch_finding(what, expected, found));
    }

    fn mismatch_finding(&self, what: &dyn fmt::Display, expected: &str, found: &str) -> Diagnostic {
        let message = format!("{what} is {found}, not {expected}");
        let finding = Diagnostic::error("manifest::wrong-type", message);
        self.point(finding, format!("expected {expected}, found {found}")).help(format!("write {expected}"))
    }

    /// Points a finding at the value, and at the alias that led to it.
    pub(super) fn point(&self, mut finding: Diagnostic, text: impl Into<String>) -> Diagnostic {
        finding.labels.insert(0, Label { location: self.location(), text: text.into() });
        match self.value.alias() {
            Some(alias) => finding.label(alias, "used here through an alias"),
            None => finding,
        }
    }
}

/// Parses a name, or reports the rule that it violates.
pub(super) fn name<N>(noun: &'static str, text: &str, location: Location, findings: &mut Findings) -> Option<N>
where
    N: FromStr<Err = NameError>,
{
    text.parse()
        .map_err(|error: NameError| {
            findings.push(
                Diagnostic::error("name::rule", format!("{noun} `{}` {error}", Shortened(text)))
                    .label(location, "this name")
                    .note(name_rule(noun))
                    .help("choose another name"),
            );
        })
        .ok()
}

fn name_rule(noun: &str) -> &'static str {
    match noun {
        "topic" => "Kafka allows 1 to 249 letters, digits, `.`, `_` and `-` in the name of a topic.",
        "group" => "A consumer group id has 1 to 249 letters, digits, `.`, `_` and `-`.",
        "principal" => {
            "A principal is `User:` followed by a name without quotes or line breaks. `User:*` would grant access to \
             every client."
        }
        "user" => {
            "The principal of a user is `User:` followed by this name, without quotes or line breaks. `*` would match \
             every client."
        }
        "prefix" => "A prefix has at most 64 letters, digits, `.`, `_` and `-`, and ends with `.`, `_` or `-`.",
        "schema" => "A schema name has 1 to 249 letters, digits, `.`, `_` and `-`.",
        "stage" => {
            "A stage name becomes a Rust function name: a lower-case letter, then lower-case letters, digits, `_` and \
             `-`."
        }
        _ => {
            "This name is used for crates and processes: a lower-case letter, then at most 63 lower-case letters, \
             digits and `-`."
        }
    }
}

/// The finding about something that DESIGN has and this version has not.
pub(super) fn later(what: &str, location: Location) -> Diagnostic {
    Diagnostic::error("manifest::later-version", format!("{what} is not supported yet"))
        .label(location, "planned for a later version")
        .note("It would have no effect, so it is rejected rather than ignored.")
        .help("remove it for now")
}

/// Words for a sentence: `` `a`, `b` and `c` ``.
pub(super) fn list(words: &[&str]) -> String {
    joined(words, "and")
}

/// Words for a sentence: `` `a`, `b` or `c` ``.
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
