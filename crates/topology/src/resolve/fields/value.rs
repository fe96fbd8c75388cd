//! Reads the value of a field as a given type, and reports a mismatch.

use std::fmt;
use std::num::NonZeroU32;
use std::ops::RangeInclusive;
use std::str::FromStr;

use super::{Field, Shortened, either, later, list};
use crate::diagnostic::{Diagnostic, Label};
use crate::findings::Findings;
use crate::grammar::word::Word;
use crate::name::NameError;
use crate::resolve::unit;
use crate::source::{Location, Spanned};
use crate::syntax::{Items, Kind, look_alike};

impl<'t> Field<'t> {
    /// The location for findings about the value: that of the key for a list, a mapping or an empty value.
    pub(in crate::resolve) fn location(&self) -> Location {
        match self.value.kind() {
            Kind::Scalar(_) => self.value.location(),
            _ if self.value.text().is_empty() => self.key.location(),
            _ => self.value.location(),
        }
    }

    /// Whether the value is a mapping. `null` is an empty mapping.
    pub(in crate::resolve) fn is_mapping(&self) -> bool {
        matches!(self.value.kind(), Kind::Mapping(_) | Kind::Null)
    }

    pub(in crate::resolve) fn key_name(&self) -> &'t str {
        self.key.text()
    }

    /// Reads any scalar except `null`, in a position that does not support variables.
    pub(in crate::resolve) fn text(&self, expected: &str, findings: &mut Findings) -> Option<Spanned<&'t str>> {
        let text = self.verbatim(expected, findings)?;
        self.has_no_variable(text.value, findings).then_some(text)
    }

    /// Checks that a string contains no `${...}`. Reports an error and returns `false` if it does.
    pub(in crate::resolve) fn has_no_variable(&self, text: &str, findings: &mut Findings) -> bool {
        if !text.contains("${") {
            return true;
        }
        let message = format!("`{}` of {} does not support variables", self.key_name(), self.subject);
        let finding = Diagnostic::error("manifest::misplaced-variable", message);
        findings.push(
            self.point(finding, "this would be used literally")
                .note(
                    "Variables are substituted only in the addresses, credentials and `settings` of an environment, in \
                     the `config` of a connector, and in the `password` of a user.",
                )
                .help("write a literal value; if it differs by environment, override it under `environments`"),
        );
        false
    }

    /// Reads any scalar except `null`, as it is written.
    pub(in crate::resolve) fn verbatim(&self, expected: &str, findings: &mut Findings) -> Option<Spanned<&'t str>> {
        match self.value.kind() {
            Kind::Scalar(scalar) => Some(Spanned::new(&*scalar.text, self.location())),
            _ => self.mismatch(expected, findings),
        }
    }

    /// Reads a free-form description.
    pub(in crate::resolve) fn prose(&self, findings: &mut Findings) -> Option<String> {
        self.verbatim("a string", findings).map(|text| text.value.trim_end().to_owned())
    }

    /// Reads an integer in a range.
    pub(in crate::resolve) fn number(
        &self,
        range: RangeInclusive<u32>,
        findings: &mut Findings,
    ) -> Option<Spanned<u32>> {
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

    /// Reads a number in a range, which may have a fraction.
    pub(in crate::resolve) fn decimal(&self, range: RangeInclusive<f64>, findings: &mut Findings) -> Option<f64> {
        let text = self.text("a number", findings)?.value;
        let is_plain = matches!(self.value.kind(), Kind::Scalar(scalar) if scalar.is_plain);
        // Check the characters first, because Rust's parser also accepts values such as `inf`.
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
        let (min, max) = range.into_inner();
        let (key, text) = (self.key_name(), Shortened(text));
        let message = format!("`{key}` of {} is {text}, but must be from {min} to {max}", self.subject);
        let finding = Diagnostic::error("manifest::out-of-range", message);
        let finding = self.point(finding, format!("outside the range {min} to {max}"));
        finding.help(format!("write a number from {min} to {max}"))
    }

    /// Reads a count from 1 to `max`.
    pub(in crate::resolve) fn count(&self, max: u32, findings: &mut Findings) -> Option<Spanned<NonZeroU32>> {
        let number = self.number(1..=max, findings)?;
        NonZeroU32::new(number.value).map(|value| Spanned::new(value, number.location))
    }

    /// Reads an unquoted `true` or `false`.
    pub(in crate::resolve) fn flag(&self, findings: &mut Findings) -> Option<bool> {
        match self.value.kind() {
            Kind::Scalar(scalar) if scalar.is_plain && matches!(&*scalar.text, "true" | "True" | "TRUE") => Some(true),
            Kind::Scalar(scalar) if scalar.is_plain && matches!(&*scalar.text, "false" | "False" | "FALSE") => {
                Some(false)
            }
            Kind::Scalar(scalar) if let Some(meant) = crate::syntax::boolean(&scalar.text) => {
                let what = format!("`{}` of {}", Shortened(self.key_name()), self.subject);
                let found = if scalar.is_plain { format!("`{}`", scalar.text) } else { "a quoted string".to_owned() };
                let finding = self.mismatch_finding(&what, "`true` or `false`", &found);
                findings.push(finding.help(format!("write `{meant}`")).fix(self.location(), meant));
                None
            }
            _ => self.mismatch("`true` or `false`", findings),
        }
    }

    /// Reads an enumerated value.
    pub(in crate::resolve) fn word<W: Word>(&self, findings: &mut Findings) -> Option<Spanned<W>> {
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
            None => finding.help(format!("write {}{}", either(&words), W::OTHERWISE)),
        });
        None
    }

    /// Reads a name, and validates it.
    pub(in crate::resolve) fn name<N>(&self, noun: &'static str, findings: &mut Findings) -> Option<Spanned<N>>
    where
        N: FromStr<Err = NameError>,
    {
        let text = self.text("a name", findings)?;
        let name = name(noun, text.value, text.location, findings)?;
        Some(Spanned::new(name, text.location))
    }

    /// The entries of a mapping whose keys are names. `null` is an empty mapping.
    pub(in crate::resolve) fn named_entries(&self, findings: &mut Findings) -> Option<Vec<Field<'t>>> {
        let subject = self.subject;
        match self.value.kind() {
            Kind::Mapping(entries) => Some(entries.iter().map(|(key, value)| Field { subject, key, value }).collect()),
            Kind::Null => Some(Vec::new()),
            _ => self.mismatch("a mapping", findings),
        }
    }

    /// The items of a sequence, or the value itself if it is not a sequence.
    pub(in crate::resolve) fn one_or_many(&self) -> Vec<Self> {
        match self.value.kind() {
            Kind::Sequence(items) => items.iter().map(|value| Self { value, ..*self }).collect(),
            _ => vec![*self],
        }
    }

    pub(in crate::resolve) fn items(&self, expected: &str, findings: &mut Findings) -> Option<Items<'t>> {
        match self.value.kind() {
            Kind::Sequence(items) => Some(items),
            _ => self.mismatch(expected, findings),
        }
    }

    /// Reports that the value is not `expected`, and returns `None`.
    pub(in crate::resolve) fn mismatch<T>(&self, expected: &str, findings: &mut Findings) -> Option<T> {
        self.report_mismatch(expected, findings);
        None
    }

    /// Reports that the value is not `expected`.
    pub(in crate::resolve) fn report_mismatch(&self, expected: &str, findings: &mut Findings) {
        let what = format!("`{}` of {}", Shortened(self.key_name()), self.subject);
        self.report_as(&what, expected, findings);
    }

    /// Reports that the value, which the message calls `what`, is not `expected`.
    pub(super) fn report_as(&self, what: &dyn fmt::Display, expected: &str, findings: &mut Findings) {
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

    /// Adds a primary label at the value, and another label at the YAML alias if the value came from one.
    pub(in crate::resolve) fn point(&self, mut finding: Diagnostic, text: impl Into<String>) -> Diagnostic {
        finding.labels.insert(0, Label { location: self.location(), text: text.into() });
        match self.value.alias() {
            Some(alias) => finding.label(alias, "used here through an alias"),
            None => finding,
        }
    }
}

/// Parses a name, or reports the rule that it violates.
pub(in crate::resolve) fn name<N>(
    noun: &'static str,
    text: &str,
    location: Location,
    findings: &mut Findings,
) -> Option<N>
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
        "connector" => "A connector name has 1 to 249 letters, digits, `.`, `_` and `-`.",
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
