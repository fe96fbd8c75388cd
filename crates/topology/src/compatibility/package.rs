//! Checks that `package.version` reflects how the generated packages have changed since an earlier revision.
//!
//! The code generator finds the changes. Versions are compatible by Cargo's rule: up to their first non-zero number.

use std::collections::BTreeMap;

use crate::allowance::remove_allowed;
use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{Allowance, Topology, Version};
use crate::rule::{BREAKING_CHANGE, Rule};
use crate::source::Spanned;

const BREAKING: Rule = Rule {
    code: BREAKING_CHANGE,
    severity: Severity::Error,
    summary: "A change to the generated API that breaks its callers, without a new major `package.version`.",
    why: "Package managers update to a compatible version without asking, and the applications of other teams then no \
          longer compile or run. `allow` can suppress this error for one change, if no caller is affected.",
    example: "",
    fix: "",
};

const NOT_RAISED: Rule = Rule {
    code: "package::version-not-raised",
    severity: Severity::Warning,
    summary: "A generated package that differs from an earlier revision, with the same or a lower `package.version`.",
    why: "A package registry refuses a version that it already has, and applications do not update to a lower one.",
    example: "",
    fix: "",
};

pub(crate) const RULES: &[Rule] = &[BREAKING, NOT_RAISED];

/// How the packages differ from those of an earlier revision.
#[derive(Debug, Default)]
pub struct PackageChanges {
    /// The languages whose files differ.
    pub changed: Vec<&'static str>,
    /// Each breaking change, with the languages in which it is one.
    pub breaking: BTreeMap<String, Vec<&'static str>>,
}

/// The findings about the version of `new`; none unless both topologies have a version.
pub fn version_findings(new: &Topology, old: &Topology, changes: &PackageChanges) -> Vec<Diagnostic> {
    let (Some(now), Some(before)) = (&new.package().version, old.package().version()) else { return Vec::new() };
    // An entry that the revision already had was meant for an earlier change.
    let is_inherited = |own: &Allowance| {
        own.code.value == BREAKING_CHANGE
            && old.allowances.iter().any(|it| it.code.value == BREAKING_CHANGE && it.reason == own.reason)
    };
    let mut new = new.with_environment(None).into_owned();
    new.allowances.retain(|allowance| !is_inherited(allowance));
    let mut found =
        remove_allowed(&new, Vec::from_iter(breaking(now, before, changes)), |code| code == BREAKING_CHANGE);
    if found.iter().all(|finding| finding.code != BREAKING_CHANGE) {
        found.extend(remove_allowed(&new, Vec::from_iter(not_raised(now, before, changes)), |_| false));
    }
    found
}

fn breaking(version: &Spanned<String>, earlier: &str, changes: &PackageChanges) -> Option<Diagnostic> {
    let now = Version::parse(&version.value)?;
    let before = Version::parse(earlier)?;
    let label = format!("the earlier revision has {earlier}");
    if changes.breaking.is_empty() || now.may_break(before) {
        return None;
    }
    let lines = changes.breaking.iter().map(|(change, languages)| format!("\n- {}: {change}", languages.join(", ")));
    let next = before.next_major();
    Some(
        BREAKING
            .finding(format!("the generated API has breaking changes, which need version {next}"))
            .label(version.location, label)
            .note(format!("These changes break callers:{}", lines.collect::<String>()))
            .help(format!(
                "set `version: {next}`; if no caller is affected, raise the minor version and add \
                 `allow: {{ {BREAKING_CHANGE}: REASON }}` at the top level, with a new reason"
            )),
    )
}

fn not_raised(version: &Spanned<String>, earlier: &str, changes: &PackageChanges) -> Option<Diagnostic> {
    let now = Version::parse(&version.value)?;
    let before = Version::parse(earlier)?;
    let label = format!("the earlier revision has {earlier}");
    if changes.changed.is_empty() || now.is_higher_than(before) {
        return None;
    }
    let next = before.next_minor();
    let message = format!("the package has changed in {}, but its version is not higher", changes.changed.join(", "));
    Some(
        NOT_RAISED
            .finding(message)
            .label(version.location, label)
            .help(format!("set a higher version, such as {next}")),
    )
}
