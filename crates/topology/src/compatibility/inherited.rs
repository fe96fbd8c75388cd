//! Finds the `flow::state-changed` errors that are suppressed only by an `allow` entry that the earlier revision
//! already had.
//!
//! Such an entry announces a single rebuild. If it stays in the manifest, it would hide every later edit that needs
//! another rebuild.

use crate::allowance::remove_allowed;
use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{Allowance, Topology};
use crate::rule::STATE_CHANGED;

/// Returns, as warnings, the errors in `findings` that only an inherited `allow` entry suppresses.
pub(super) fn hidden_errors(new: &Topology, old: &Topology, findings: &[Diagnostic]) -> Vec<Diagnostic> {
    if !has_entry(new, old) {
        return Vec::new();
    }
    let mut without = new.clone();
    without.allowances.retain(|allowance| !is_inherited(allowance, old));
    let errors = findings.iter().filter(|finding| finding.code == STATE_CHANGED && finding.severity == Severity::Error);
    let mut hidden = remove_allowed(&without, errors.cloned().collect(), |_| false);
    hidden.retain(|error| remove_allowed(new, vec![error.clone()], |_| false).is_empty());
    let help = format!(
        "the `allow` entry for `{STATE_CHANGED}` is older than this edit: remove it to see the error and its help, \
         or give it a new reason"
    );
    hidden.into_iter().map(|error| Diagnostic { severity: Severity::Warning, ..error }.help(help.clone())).collect()
}

/// Whether `new` has inherited an `allow` entry for `flow::state-changed` from `old`.
pub(super) fn has_entry(new: &Topology, old: &Topology) -> bool {
    new.allowances.iter().any(|own| is_inherited(own, old))
}

fn is_inherited(own: &Allowance, old: &Topology) -> bool {
    own.code.value == STATE_CHANGED
        && old.allowances.iter().any(|earlier| earlier.code.value == STATE_CHANGED && earlier.reason == own.reason)
}
