//! Records which parts of a topology the errors of its manifest have affected.
//!
//! `resolve` omits a broken declaration and replaces a broken value with its default. A finding about such a part may be false, so
//! it is withheld until the error is fixed. Every other finding is reported together with the error.

use std::collections::{BTreeMap, BTreeSet};

use super::Topic;
use crate::diagnostic::{Diagnostic, Severity};
use crate::source::{FileId, Location};

/// The codes that report the absence of a declaration or of a reference.
const ABSENCES: [&str; 8] = [
    "schema::unused",
    "topic::no-consumer",
    "topic::no-producer",
    "topic::unused",
    "policy::no-match",
    "access::unmatched-pattern",
    "access::unused-principal",
    crate::rule::STARTS_OVER,
];

/// The parts of a topology that differ from what the manifest's author intended, because of errors.
#[derive(Debug, Default)]
pub(crate) struct Damage {
    /// Whether a file or a section could not be read, so that anything may be missing.
    pub(crate) is_total: bool,
    /// The files that were read only up to a syntax error.
    pub(crate) truncated: BTreeSet<FileId>,
    /// Whether a declaration, or a reference to a declaration, was omitted.
    pub(crate) lacks_references: bool,
    /// Whether an environment has an error outside its overrides.
    pub(crate) has_broken_environment: bool,
    /// The names of the omitted topics.
    pub(crate) omitted_topics: BTreeSet<String>,
    /// The broken keys of each topic and of its overrides.
    pub(crate) topic_keys: BTreeMap<String, BTreeSet<String>>,
    /// The broken keys of any `defaults`.
    pub(crate) default_keys: BTreeSet<String>,
    /// The broken keys of each declaration, by the location of its name.
    pub(crate) broken_keys: BTreeMap<Location, BTreeSet<String>>,
    /// The processors that read a table without schema files.
    pub(crate) untyped_flows: BTreeSet<Location>,
    /// The stages whose output type could not be inferred, by the locations of their names.
    pub(crate) untyped_stages: BTreeSet<Location>,
    /// The missing schema files that a flow writes.
    pub(crate) drafts: Vec<SchemaDraft>,
    /// The byte ranges of the affected declarations, as a map from start to end. The ranges do not overlap.
    extents: BTreeMap<(FileId, u32), u32>,
}

/// The first version of a schema file that does not exist yet, derived from the stage that writes its records.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct SchemaDraft {
    /// The name of the schema.
    pub name: String,
    /// The path of its file, relative to the manifest.
    pub path: String,
    /// The content of the file, or why the stage does not determine it.
    pub text: Result<String, Vec<Diagnostic>>,
}

impl super::Topology {
    /// The drafts of the missing schema files that a flow writes.
    pub fn schema_drafts(&self) -> &[SchemaDraft] {
        &self.damage.drafts
    }
}

impl Damage {
    /// Removes the complaints about a type that cannot be inferred, where an error in the expression is the cause.
    pub(crate) fn blame_expressions(&self, findings: &mut Vec<Diagnostic>) {
        if self.untyped_stages.is_empty() {
            return;
        }
        let place = |finding: &Diagnostic| finding.labels.first().map(|label| label.location);
        let is_cause = |it: &&Diagnostic| it.severity == Severity::Error && it.code.starts_with("expression::");
        let causes: Vec<Location> = findings.iter().filter(is_cause).filter_map(place).collect();
        let has_cause = |expression: Location| causes.iter().any(|cause| expression.contains(*cause));
        findings.retain(|finding| finding.code != crate::rule::UNINFERRED || !place(finding).is_some_and(has_cause));
    }

    /// Marks a declaration as affected.
    pub(crate) fn add(&mut self, declaration: Location) {
        self.extents.insert((declaration.file, declaration.span.start), declaration.span.end);
    }

    /// Whether nothing is affected.
    pub(crate) fn is_empty(&self) -> bool {
        !self.is_total && !self.lacks_references && self.extents.is_empty()
    }

    /// Whether a location is in an affected declaration.
    pub(crate) fn covers(&self, location: Location) -> bool {
        let last = self.extents.range(..=(location.file, location.span.start)).next_back();
        last.is_some_and(|((file, _), end)| *file == location.file && location.span.start < *end)
    }

    /// Whether a topic's values for `keys` are free of errors in every environment.
    pub(crate) fn is_intact(&self, topic: &Topic, keys: &[&str]) -> bool {
        let own = self.topic_keys.get(topic.name.as_str());
        let is_broken = |key: &&str| self.default_keys.contains(*key) || own.is_some_and(|own| own.contains(*key));
        !self.is_total && !keys.iter().any(is_broken)
    }

    /// Whether one of these keys of a declaration, or of its overrides, is broken. `declared` is the location of its name.
    pub(crate) fn is_broken(&self, declared: Location, keys: &[&str]) -> bool {
        self.broken_keys.get(&declared).is_some_and(|broken| keys.iter().any(|key| broken.contains(*key)))
    }

    /// Replaces the errors of a flow over a table without schema files by their cause, which becomes an error.
    pub(crate) fn blame_untyped_tables(&self, findings: &mut Vec<Diagnostic>) {
        let is_in = |finding: &Diagnostic, place: Location| {
            finding.labels.first().is_some_and(|it| place.contains(it.location))
        };
        let is_cause = |finding: &Diagnostic| finding.code == "connector::untyped-table";
        for &processor in &self.untyped_flows {
            let is_effect = |finding: &Diagnostic| {
                let is_of_types = matches!(finding.code.split_once("::"), Some(("expression" | "flow" | "test", _)));
                is_of_types && finding.severity == Severity::Error && is_in(finding, processor)
            };
            if findings.iter().any(is_effect) && findings.iter().any(|it| is_cause(it) && is_in(it, processor)) {
                findings.retain(|finding| !is_effect(finding));
                for cause in findings.iter_mut().filter(|it| is_cause(it) && is_in(it, processor)) {
                    cause.severity = Severity::Error;
                }
            }
        }
    }

    /// Whether a finding depends on an affected part.
    pub(crate) fn affects(&self, finding: &Diagnostic) -> bool {
        self.is_total
            || (self.lacks_references && ABSENCES.contains(&finding.code))
            || (finding.code == "policy::exemption" && !self.is_empty())
            || finding
                .labels
                .iter()
                .any(|label| self.covers(label.location) || self.truncated.contains(&label.location.file))
    }

    /// Whether a finding of `lint` is withheld. An error is about a value that the manifest really contains, so it is
    /// reported, unless it is a policy violation that a broken key may have caused.
    pub(crate) fn withholds(&self, finding: &Diagnostic) -> bool {
        if finding.severity < Severity::Error {
            return self.affects(finding);
        }
        finding.code == crate::rule::POLICY_VIOLATION && self.may_cause(finding)
    }

    /// Whether a broken key may have caused a policy violation: the key either decides which policies apply, or was
    /// meant to set the value that violates the policy.
    ///
    /// Broken keys are looked up by the violation's labels. For an unset value, a label points at the name of the
    /// declaration, or at the default of a service setting.
    fn may_cause(&self, violation: &Diagnostic) -> bool {
        let mentions = |text: &str| violation.message.contains(text);
        let is_unknown = |declared: Location| {
            self.is_broken(declared, &["environments", "external"])
                || (mentions("setting `") && self.is_broken(declared, &["settings"]))
        };
        let sets_value = |key: &String| match key.as_str() {
            "config" | "cleanup" => true,
            "protected" => mentions("is not protected"),
            "internal_topics" => mentions("`retention"),
            key => mentions(&format!("`{key}")),
        };
        let keys = violation.labels.first().and_then(|label| self.broken_keys.get(&label.location));
        violation.labels.iter().any(|label| is_unknown(label.location))
            || keys.is_some_and(|keys| keys.iter().any(sets_value))
    }
}

#[cfg(test)]
mod tests;
