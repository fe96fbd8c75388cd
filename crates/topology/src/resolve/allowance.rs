//! Resolves `allow`, which maps codes to reasons and can appear in any declaration.
//!
//! It is read in a separate pass, because it has the same meaning everywhere.

use super::damage::children;
use super::fields::{Field, Fields, Shortened, Subject, both_names};
use crate::alias;
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::internal::ir::Allowance;
use crate::rule::{POLICY_VIOLATION, Rule, can_be_allowed, schema_codes};
use crate::source::{Location, Spanned};
use crate::syntax::{Kind, Value};

/// The sections whose entries may have `allow`.
const SECTIONS: [&str; 8] =
    ["environments", "schemas", "topics", "producers", "consumers", "processors", "aggregates", "connectors"];

/// How a table of codes reports a code that it cannot have.
pub(super) struct CodeErrors {
    /// The code of the error for an unknown code.
    pub(super) unknown: &'static str,
    /// The code of the error for the code of an error.
    pub(super) fixed: &'static str,
    /// The end of that error's message.
    pub(super) refusal: &'static str,
}

const ERRORS: CodeErrors =
    CodeErrors { unknown: "allow::unknown-code", fixed: "allow::error", refusal: "which cannot be allowed" };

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
        let Some(code) = configurable_code(field.value, key, rules, &ERRORS, findings) else { continue };
        let code = Spanned::new(code.to_owned(), key.location());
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

/// The current name of the code in a key of `mapping`. It is an error if the manifest has no say in its findings.
pub(super) fn configurable_code(
    mapping: Value<'_>,
    key: Value<'_>,
    rules: &[&Rule],
    errors: &CodeErrors,
    findings: &mut Findings,
) -> Option<&'static str> {
    let code = alias::current_code(key.text());
    if code != key.text()
        && let Some((current, _)) = child(mapping, code)
    {
        findings.push(both_names(key, current));
        return None;
    }
    let known = || rules.iter().map(|rule| (rule.code, rule.severity)).chain(schema_codes());
    let mut matching = known().filter(|(known, _)| *known == code).peekable();
    if matching.peek().is_none() {
        let message = format!("`{}` is not a known lint code", Shortened(code));
        let finding = Diagnostic::error(errors.unknown, message).label(key.location(), "no such code");
        let nearest = findings.nearest(code, known().map(|(code, _)| code));
        findings.push(match nearest {
            Some(nearest) => finding.help(format!("did you mean `{nearest}`?")).fix(key.location(), nearest),
            None => finding.help("write the code that `topology lint` prints above the finding"),
        });
        return None;
    }
    // Several schema formats can have a rule of the same name.
    let configurable = matching.find(|(code, severity)| can_be_allowed(code, *severity));
    if configurable.is_none() {
        let finding = Diagnostic::error(errors.fixed, format!("`{code}` is an error, {}", errors.refusal))
            .label(key.location(), "this code");
        findings.push(if code == POLICY_VIOLATION {
            finding.help("remove the entry, and change the `severity` of the policy or add an exemption to it")
        } else {
            finding
                .note("A topology with an error cannot run.")
                .help(format!("remove the entry, and fix the error; `topology explain {code}` shows how"))
        });
    }
    configurable.map(|(code, _)| code)
}

fn no_reason(code: &Spanned<String>) -> Diagnostic {
    Diagnostic::error("allow::no-reason", format!("`{code}` is allowed without a reason"))
        .label(code.location, "no reason given")
        .note("The reason lets a later reader check whether the exception still applies.")
        .help(format!("write `{code}: REASON`"))
}
