//! The definition of a rule, and the codes that get special treatment outside the module that reports them.
//!
//! Rules are declared beside their checks; `explain` collects them.

use schema::compatibility::Effect;

use crate::diagnostic::{Diagnostic, Severity};

/// The explanation of one code.
#[derive(Clone, Copy, Debug)]
pub struct Rule {
    /// The code, such as `topic::too-many-replicas`.
    pub code: &'static str,
    /// The severity.
    pub severity: Severity,
    /// What the rule detects, as one sentence.
    pub summary: &'static str,
    /// Why the finding matters, in full sentences.
    pub why: &'static str,
    /// A minimal example that triggers the finding: part of a manifest, an Avro schema, or a JSON Schema (which starts
    /// with its `$schema`). Empty if there is no such example.
    pub example: &'static str,
    /// The corrected example.
    pub fix: &'static str,
}

impl Rule {
    pub(crate) fn finding(&self, message: impl Into<String>) -> Diagnostic {
        match self.severity {
            Severity::Advice => Diagnostic::advice(self.code, message),
            Severity::Warning => Diagnostic::warning(self.code, message),
            Severity::Error => Diagnostic::error(self.code, message),
        }
    }
}

/// The code of a policy violation.
pub const POLICY_VIOLATION: &str = "policy::violation";

/// The code for a service that would lose its committed offsets.
pub const STARTS_OVER: &str = "service::starts-over";

/// The code for a key or value that changes from a primitive format to another format.
pub const PRIMITIVE_CHANGED: &str = "topic::format-changed";

/// The code for a stage whose existing state is incompatible.
pub const STATE_CHANGED: &str = "flow::state-changed";

/// The code for a lower partition count.
pub const FEWER_PARTITIONS: &str = "topic::fewer-partitions";

/// The code for a change to the generated API that needs a new major version.
pub(crate) const BREAKING_CHANGE: &str = "package::breaking-change";

/// The compatibility rules that are reported as findings, each with its severity. Their names are their codes.
pub(crate) fn schema_codes() -> impl Iterator<Item = (&'static str, Severity)> {
    schema::compatibility::rules().filter_map(|rule| match rule.effect {
        Effect::Safe => None,
        Effect::Risky => Some((rule.name, Severity::Warning)),
        Effect::Breaking => Some((rule.name, Severity::Error)),
    })
}

/// Whether `allow` can suppress a finding, and `lints` can set its level.
///
/// Only four errors can be suppressed. They are harmless if the topic is empty, the state is rebuilt or no caller is
/// affected, and lint cannot tell whether that is the case. A policy sets the severity of its own violations.
pub(crate) fn can_be_allowed(code: &str, severity: Severity) -> bool {
    let is_harmless = || [PRIMITIVE_CHANGED, STATE_CHANGED, FEWER_PARTITIONS, BREAKING_CHANGE].contains(&code);
    code != POLICY_VIOLATION && (severity != Severity::Error || is_harmless())
}

/// The code of a stage whose output type cannot be inferred.
pub(crate) const UNINFERRED: &str = "flow::cannot-infer";
