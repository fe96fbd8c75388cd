//! Collects all findings of a project: those of loading and of `lint`, except the allowed ones.

use crate::allowance;
use crate::compatibility;
use crate::diagnostic::{Diagnostic, Severity};
use crate::lint::lint;
use crate::load::Loaded;

/// Returns all findings about a manifest, in source order.
pub fn check(loaded: &Loaded) -> Vec<Diagnostic> {
    let mut findings = loaded.diagnostics.clone();
    let Some(topology) = &loaded.topology else { return findings };
    let is_whole = loaded.is_whole();
    // What a broken manifest lacks may be what could not be read: only certain mistakes are added then.
    let is_worth_saying = |found: &Diagnostic| is_whole || found.severity == Severity::Error;
    findings.extend(lint(topology).into_iter().filter(is_worth_saying));
    // What a manifest allows may be for the part that could not be read, or for a comparison.
    let was_looked_for = |code: &str| is_whole && !compatibility::CODES.contains(&code);
    findings = allowance::settle(topology, findings, was_looked_for);
    findings.sort_by_key(|finding| finding.labels.first().map(|label| label.location));
    findings
}
