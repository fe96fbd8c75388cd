//! Applies lint levels to findings.
//!
//! Levels come last, so that an `allow` entry also suppresses a denied finding, and no rule sees another severity than
//! its own. They change only findings: where `plan` asks for an `allow` entry, the entry confirms one particular change.

use crate::allowance::remove_allowed;
use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{Layer, Lint, LintLevel, Topology};
use crate::rule::can_be_allowed;

/// Gives each finding the level of its code, and removes the allowed ones. Applying it again changes nothing.
pub fn with_levels(topology: &Topology, findings: Vec<Diagnostic>) -> Vec<Diagnostic> {
    if topology.lints.is_empty() {
        return findings;
    }
    findings.into_iter().filter_map(|finding| with_level(topology, finding)).collect()
}

/// Like [`with_levels`], for findings to which the `allow` entries have not been applied yet.
pub fn as_configured(topology: &Topology, findings: Vec<Diagnostic>) -> Vec<Diagnostic> {
    with_levels(topology, remove_allowed(topology, findings, |_| false))
}

/// Whether [`with_levels`] turns this warning or advice into an error.
pub fn is_denied(topology: &Topology, finding: &Diagnostic) -> bool {
    finding.severity < Severity::Error
        && lint(topology, finding).is_some_and(|lint| lint.level.value == LintLevel::Deny)
}

/// Whether any code is denied.
pub fn denies_any(topology: &Topology) -> bool {
    topology.lints.values().any(|lint| lint.level.value == LintLevel::Deny)
}

fn lint<'t>(topology: &'t Topology, finding: &Diagnostic) -> Option<&'t Lint> {
    topology.lints.get(finding.code).filter(|_| can_be_allowed(finding.code, finding.severity))
}

fn with_level(topology: &Topology, finding: Diagnostic) -> Option<Diagnostic> {
    let Some(Lint { level, layer }) = lint(topology, &finding) else { return Some(finding) };
    match level.value {
        LintLevel::Allow => None,
        LintLevel::Warn => Some(Diagnostic { severity: Severity::Warning, ..finding }),
        LintLevel::Deny if finding.severity == Severity::Error => Some(finding),
        LintLevel::Deny => {
            let cause = if *layer == Layer::BuiltIn {
                "denied by default in this version; `allow` or `lints` can accept it"
            } else {
                "denied here"
            };
            Some(Diagnostic { severity: Severity::Error, ..finding }.label(level.location, cause))
        }
    }
}
