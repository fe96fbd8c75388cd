//! Resolves the keys that make an entry of `schemas` a subject of its own.

use super::super::fields::{Field, Fields};
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::internal::ir::{DeclaredSubject, subject_context};
use crate::source::Spanned;

/// The settings that all versions of a subject share.
const SETTINGS: [&str; 4] = ["compatibility", "policy", "compatibility_group", "mode"];

pub(super) fn read(fields: &Fields<'_>, findings: &mut Findings) -> Option<DeclaredSubject> {
    let version = fields.get("version").and_then(|field| field.count(i32::MAX.unsigned_abs(), findings));
    let external = fields.get("external").filter(|field| field.flag(findings) == Some(true));
    let is_prefixed = fields.get("prefixed").and_then(|field| field.flag(findings));
    if let Some(field) = fields.get("prefixed").filter(|_| external.is_none()) {
        let help = "remove it: the manifest's own subjects always have the prefix of the environment";
        findings.push(misplaced(&field, "needs `external: true`").help(help));
    }
    let Some(field) = fields.get("subject") else {
        for field in fields.get("version").into_iter().chain(external) {
            findings.push(misplaced(&field, "needs `subject`").help("add `subject`, with its name in the registry"));
        }
        return None;
    };
    if version.is_some() {
        check_version(fields, findings);
    }
    let expected = "a subject name without control characters or surrounding spaces";
    let text = field.text(expected, findings)?;
    let (context, name) = subject_context(text.value);
    if name.is_empty() || name.trim() != name || text.value.chars().any(char::is_control) {
        return field.mismatch(expected, findings);
    }
    Some(DeclaredSubject {
        name: Spanned::new(format!("{context}{name}"), text.location),
        version: version.map(|version| version.value.get()),
        is_external: external.is_some(),
        is_prefixed: external.is_none() || is_prefixed == Some(true),
    })
}

/// Reports the settings that an earlier version of a subject cannot have.
pub(super) fn check_version(fields: &Fields<'_>, findings: &mut Findings) {
    for setting in SETTINGS.iter().filter_map(|key| fields.get(key)) {
        let help = "move it to the schema with the current version of the subject, which has no `version`";
        findings.push(misplaced(&setting, "cannot be used with `version`").help(help));
    }
}

pub(super) fn misplaced(field: &Field<'_>, why: &str) -> Diagnostic {
    let message = format!("`{}` of {} {why}", field.key_name(), field.subject);
    Diagnostic::error("schema::misplaced-key", message).label(field.key.location(), "this key")
}
