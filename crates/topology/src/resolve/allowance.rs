//! Resolves `allow`, which maps codes to reasons and can appear in any declaration.
//!
//! It is read in a separate pass, because it has the same meaning everywhere.

use super::damage::children;
use super::fields::{Field, Fields, Shortened, Subject, both_names};
use crate::alias;
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::ir::Allowance;
use crate::rule::{Rule, can_be_allowed};
use crate::source::{Location, Spanned};
use crate::syntax::{Kind, Value};

/// The sections whose entries may have `allow`.
const SECTIONS: [&str; 8] =
    ["environments", "schemas", "topics", "producers", "consumers", "processors", "aggregates", "connectors"];

/// Every allowance of the manifest.
pub(super) fn resolve(root: &Fields<'_>, whole: Location, rules: &[&Rule], findings: &mut Findings) -> Vec<Allowance> {
    let mut found = Vec::new();
    read(root.get("allow"), whole, rules, &mut found, findings);
    if let Some(topics) = root.get("defaults").and_then(|defaults| child(defaults.value, "topics")) {
        entry(topics, rules, &mut found, findings);
    }
    for section in SECTIONS.iter().filter_map(|name| root.get(name)) {
        for (key, value) in children(section.value) {
            entry((key, value), rules, &mut found, findings);
            let defaults = child(value, "defaults").filter(|_| section.key_name() == "environments");
            if let Some(topics) = defaults.and_then(|(_, defaults)| child(defaults, "topics")) {
                entry(topics, rules, &mut found, findings);
            }
            let flow = child(value, "flow").filter(|_| section.key_name() == "processors");
            for stage in flow.into_iter().flat_map(|(_, stages)| children(stages)) {
                entry(stage, rules, &mut found, findings);
            }
        }
    }
    found
}

/// Reads the `allow` of an entry. An `allow` that is inherited through a YAML alias is skipped, because it applies only
/// where it is written.
fn entry((key, value): (Value<'_>, Value<'_>), rules: &[&Rule], found: &mut Vec<Allowance>, findings: &mut Findings) {
    let allow = child(value, "allow").filter(|(key, _)| key.alias().is_none());
    let subject = Subject { noun: "entry", name: Some(key.text()) };
    let field = allow.map(|(key, value)| Field { subject, key, value });
    read(field, key.location().to(value.location()), rules, found, findings);
}

fn child<'t>(value: Value<'t>, name: &str) -> Option<(Value<'t>, Value<'t>)> {
    children(value).find(|(key, _)| key.text() == name)
}

fn read(
    field: Option<Field<'_>>,
    scope: Location,
    rules: &[&Rule],
    found: &mut Vec<Allowance>,
    findings: &mut Findings,
) {
    let Some(field) = field else { return };
    let Kind::Mapping(entries) = field.value.kind() else {
        field.report_mismatch("a mapping of codes to reasons", findings);
        return;
    };
    for (key, value) in entries.iter() {
        let code = Spanned::new(alias::current_code(key.text()).to_owned(), key.location());
        if code.value != key.text()
            && let Some((current, _)) = child(field.value, &code.value)
        {
            findings.push(both_names(key, current));
            continue;
        }
        if let Some(finding) = code_error(&code, rules, findings) {
            findings.push(finding);
            continue;
        }
        let reason = match value.kind() {
            Kind::Scalar(scalar) if !scalar.text.trim().is_empty() => scalar.text.trim().to_owned(),
            _ => {
                findings.push(no_reason(&code));
                continue;
            }
        };
        found.push(Allowance { code, reason, scope });
    }
}

/// The error for a code that cannot be allowed, if any.
fn code_error(code: &Spanned<String>, rules: &[&Rule], findings: &mut Findings) -> Option<Diagnostic> {
    let Some(rule) = rules.iter().find(|rule| rule.code == code.value) else {
        let message = format!("`{}` is not a known lint code", Shortened(&code.value));
        let finding = Diagnostic::error("allow::unknown-code", message).label(code.location, "no such code");
        let nearest = findings.nearest(&code.value, rules.iter().map(|rule| rule.code));
        return Some(match nearest {
            Some(nearest) => finding.help(format!("did you mean `{nearest}`?")).fix(code.location, nearest),
            None => finding.help("write the code that `topology lint` prints above the finding"),
        });
    };
    (!can_be_allowed(rule.code, rule.severity)).then(|| {
        Diagnostic::error("allow::error", format!("`{code}` is an error, which cannot be allowed"))
            .label(code.location, "this code")
            .note("A topology with an error cannot run.")
            .help(format!("fix the error; `topology explain {code}` shows how"))
    })
}

fn no_reason(code: &Spanned<String>) -> Diagnostic {
    Diagnostic::error("allow::no-reason", format!("`{code}` is allowed without a reason"))
        .label(code.location, "no reason given")
        .note("The reason lets a later reader check whether the exception still applies.")
        .help(format!("write `{code}: REASON`"))
}
