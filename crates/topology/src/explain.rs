//! The explanation of each finding: what it detects, why it matters, an example and the fix.
//!
//! Every code that any check reports has a [`Rule`] here, which a test verifies against the sources. The rules of
//! `lint` are defined beside their checks. The rules of loading and of the compiler are in the submodules.

mod compiler;
mod composition;
mod import;
mod json_schema;
mod manifest;
mod protobuf;
mod references;
mod retired;
mod schema;
mod wiring;
mod yaml;
#[cfg(test)]
mod tests;

use crate::diagnostic::{Diagnostic, Severity};
use crate::{alias, allowance, lint};

/// The explanation of one code.
#[derive(Clone, Copy, Debug)]
pub struct Rule {
    /// The code, such as `topic::too-many-replicas`.
    pub code: &'static str,
    /// The severity.
    pub severity: Severity,
    /// What it finds, as one sentence.
    pub summary: &'static str,
    /// Why that matters, as sentences.
    pub why: &'static str,
    /// A minimal example that triggers the finding: part of a manifest, an Avro schema, or a JSON Schema (which starts
    /// with its `$schema`). Empty if there is no such example.
    pub example: &'static str,
    /// The corrected example.
    pub fix: &'static str,
}

impl Rule {
    /// A finding of this rule.
    pub(crate) fn finding(&self, message: impl Into<String>) -> Diagnostic {
        match self.severity {
            Severity::Advice => Diagnostic::advice(self.code, message),
            Severity::Warning => Diagnostic::warning(self.code, message),
            Severity::Error => Diagnostic::error(self.code, message),
        }
    }
}

/// Whether `allow` can suppress a finding. The errors that it can suppress are harmless for an empty topic or rebuilt state, which
/// lint cannot see.
pub(crate) fn can_be_allowed(code: &str, severity: Severity) -> bool {
    severity != Severity::Error
        || [crate::compatibility::PRIMITIVE_CHANGED, crate::compatibility::STATE_CHANGED].contains(&code)
        || code == crate::compatibility::FEWER_PARTITIONS
}

/// The rule of a code, or of an old name of that code.
pub fn explain(code: &str) -> Option<&'static Rule> {
    let code = alias::current_code(code);
    rules().find(|rule| rule.code == code)
}

/// Every rule, in the order in which a manifest is checked.
pub fn rules() -> impl Iterator<Item = &'static Rule> {
    yaml::RULES
        .iter()
        .chain(manifest::RULES)
        .chain(composition::RULES)
        .chain(wiring::RULES)
        .chain(schema::RULES)
        .chain(crate::compatibility::TOPIC_RULES)
        .chain(crate::compatibility::NAMESPACE_RULES)
        .chain(references::RULES)
        .chain(protobuf::RULES)
        .chain(json_schema::RULES)
        .chain(lint::rules())
        .chain(allowance::RULES)
        .chain(compiler::RULES)
        .chain(import::RULES)
        .chain(retired::RULES)
}
