//! Compares the compatibility level, mode and other settings of a subject.

use std::collections::BTreeMap;

use schema::compatibility::Policy;
use topology::ir::Mode;

use super::findings::{Findings, Step};
use super::{Change, CompatibilityOrder, ConfigureSubject, Override, SetCompatibility, SetMode};
use crate::desired::{DesiredSubject, Level, Subject, allows_all_of};
use crate::observed::{ObservedRegistry, ObservedSubject};

pub(super) fn compare(name: &Subject, desired: &DesiredSubject, registry: &ObservedRegistry, findings: &mut Findings) {
    let seen = registry.subjects.get(name);
    mode(name, desired, seen, findings);
    compatibility(name, desired, registry, findings);
    settings(name, desired, seen, findings);
}

fn mode(name: &Subject, desired: &DesiredSubject, seen: Option<&ObservedSubject>, findings: &mut Findings) {
    let before = seen.and_then(|seen| seen.mode.clone());
    let Some(after) = desired.mode else { return };
    if before.as_deref() == Some(after.as_str()) {
        return;
    }
    findings.steps.push(Step {
        id: format!("subject/{name}/mode"),
        reason: format!("the mode {} is declared", after.as_str()),
        irreversible: false,
        risks: match after {
            Mode::Import => vec!["Versions of a subject in mode IMPORT are not checked against each other.".into()],
            _ => Vec::new(),
        },
        differences: Vec::new(),
        change: Change::SetMode(SetMode { subject: name.clone(), before, after }),
    });
}

fn compatibility(name: &Subject, desired: &DesiredSubject, registry: &ObservedRegistry, findings: &mut Findings) {
    let before = registry.subjects.get(name).and_then(|observed| observed.compatibility);
    // In Confluent's registry, a subject with any setting of its own falls back to the server's default level, not to
    // the global level.
    let implied = desired.has_settings().then_some(registry.compatibility);
    let after = desired.compatibility.or(implied);
    if before == after {
        return;
    }
    let effective = |level: Option<Level>| level.unwrap_or(registry.compatibility);
    let stricter = effective(before) != effective(after) && allows_all_of(effective(before), effective(after));
    findings.steps.push(Step {
        id: format!("subject/{name}/compatibility"),
        reason: match (desired.compatibility, implied) {
            (Some(level), _) => format!("compatibility level {level} is declared"),
            (None, Some(_)) => {
                "a subject with other settings does not inherit the registry's compatibility level".into()
            }
            (None, None) => "the manifest declares no compatibility level".into(),
        },
        irreversible: false,
        risks: Vec::new(),
        differences: Vec::new(),
        change: Change::SetCompatibility(SetCompatibility {
            subject: name.clone(),
            before,
            after,
            order: if stricter { CompatibilityOrder::AfterSchema } else { CompatibilityOrder::BeforeSchema },
        }),
    });
}

/// Compares the settings other than the compatibility level and the mode.
fn settings(name: &Subject, desired: &DesiredSubject, seen: Option<&ObservedSubject>, findings: &mut Findings) {
    let pairs = [
        ("compatibilityPolicy", seen.and_then(|seen| seen.policy).map(policy), desired.policy.map(policy)),
        ("compatibilityGroup", seen.and_then(|seen| seen.group.clone()), desired.group.clone()),
        (
            "normalize",
            seen.and_then(|seen| seen.normalize).map(|flag| flag.to_string()),
            desired.normalize.map(|flag| flag.to_string()),
        ),
    ];
    let changed = pairs.into_iter().filter(|(_, before, after)| before != after);
    let config: BTreeMap<String, Override> =
        changed.map(|(key, before, after)| (key.to_owned(), Override { before, after, default: None })).collect();
    if config.is_empty() {
        return;
    }
    findings.steps.push(Step {
        id: format!("subject/{name}/config"),
        reason: "the declared settings differ".into(),
        irreversible: false,
        risks: Vec::new(),
        differences: Vec::new(),
        change: Change::ConfigureSubject(ConfigureSubject { subject: name.clone(), config }),
    });
}

/// Confluent's name of a compatibility policy.
pub(super) fn policy(policy: Policy) -> String {
    match policy {
        Policy::Strict => "STRICT".to_owned(),
        Policy::Lenient => "LENIENT".to_owned(),
    }
}
