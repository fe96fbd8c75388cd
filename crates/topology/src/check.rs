//! Collects all findings of a project: those of loading and of `lint`, except the allowed ones.

mod suggested;

use crate::allowance;
use crate::compatibility;
use crate::diagnostic::Diagnostic;
use crate::ir::Date;
use crate::lint::{depends_on_grants, lint_on};
use crate::load::Loaded;

/// Returns all findings about a manifest, in source order. No exemption from a policy counts as expired.
pub fn check(loaded: &Loaded) -> Vec<Diagnostic> {
    check_on(loaded, None)
}

/// Like [`check`], but treats a policy exemption whose last day is before `today` as expired.
pub fn check_on(loaded: &Loaded, today: Option<Date>) -> Vec<Diagnostic> {
    let mut findings = loaded.diagnostics.clone();
    let Some(topology) = &loaded.topology else { return findings };
    let is_whole = loaded.is_whole();
    findings.extend(lint_on(topology, today).into_iter().filter(|found| !topology.damage.withholds(found)));
    // An `allow` entry is not reported as unused if it may apply to an unreadable part of the manifest, or to a
    // comparison of revisions. Nor is it if a grant replaces it: manifests from before grants counted as readers and
    // writers have both.
    let is_granted = |code: &str| depends_on_grants(code) && topology.grants().next().is_some();
    let was_checked = |code: &str| is_whole && !compatibility::CODES.contains(&code) && !is_granted(code);
    findings = allowance::remove_allowed(topology, findings, was_checked);
    for finding in findings.iter_mut().filter(|finding| finding.fix.is_none()) {
        finding.fix = suggested::fix(finding, &loaded.sources);
    }
    findings.sort_by_key(|finding| finding.labels.first().map(|label| label.location));
    findings
}
