//! Compares the earlier versions that a manifest declares for a subject.
//!
//! They are found by their content, because each registry has its own numbers. A registry can only append, so a missing
//! version is registered only if no later one exists.

use schema::Document;
use schema::compatibility::{self, Older};

use super::schemas::{failure, register};
use crate::model::problem::Problem;
use crate::resource::state::Desired;
use crate::resource::step::{Findings, Step};
use crate::resource::subject::contracts;
use crate::resource::subject::model::{ObservedRegistry, Registered, Subject};

/// Plans the missing earlier versions of a subject, and returns the last of them.
pub(super) fn compare(
    name: &Subject,
    desired: &Desired,
    registry: &ObservedRegistry,
    findings: &mut Findings,
) -> Option<Registered> {
    let missing: Vec<_> = desired.earlier_versions(name).filter(|(pin, _)| found(pin, registry).is_none()).collect();
    let (first, _) = *missing.first()?;
    let mut latest = registry.subjects.get(name).and_then(|seen| seen.latest.clone());
    if let Some(latest) = latest.as_ref().filter(|latest| !can_follow(first, latest, desired, registry)) {
        findings.problems.push(not_registered(first, latest, registry));
        return None;
    }
    findings.problems.extend(incompatible(name, desired, registry));
    for (pin, wanted) in missing {
        let declared = pin.pin().unwrap_or_default();
        findings.steps.push(Step {
            id: format!("subject/{name}/schema/{declared}"),
            reason: format!("it is declared as version {declared}"),
            ..register(name, wanted, latest.as_ref(), (desired, registry))
        });
        latest = Some(Registered {
            id: 0,
            version: latest.map_or(1, |latest| latest.version + 1),
            schema: wanted.schema.clone(),
            metadata: wanted.metadata.clone(),
            rules: wanted.rules.clone(),
        });
    }
    latest
}

/// The version in a planned reference; `None` for a current version that the plan registers.
pub(super) fn referenced_version(to: &Subject, desired: &Desired, registry: &ObservedRegistry) -> Option<u32> {
    found(to, registry).or_else(|| to.pin().map(|_| planned_version(to, desired, registry)))
}

/// The number that the plan gives to a version which is not registered.
pub(super) fn planned_version(to: &Subject, desired: &Desired, registry: &ObservedRegistry) -> u32 {
    let latest = registry.subjects.get(to.as_str()).and_then(|seen| seen.latest.as_ref());
    let before = desired.earlier_versions(to).take_while(|(pin, _)| *pin != to);
    let missing: u32 = before.map(|(pin, _)| u32::from(found(pin, registry).is_none())).sum();
    latest.map_or(0, |latest| latest.version) + missing + 1
}

fn found(subject: &Subject, registry: &ObservedRegistry) -> Option<u32> {
    registry.subjects.get(subject)?.declared_version
}

/// Whether everything that is registered precedes a missing version.
fn can_follow(missing: &Subject, latest: &Registered, desired: &Desired, registry: &ObservedRegistry) -> bool {
    let current = missing.unpinned();
    let (before, after): (Vec<&Subject>, Vec<&Subject>) =
        desired.earlier_versions(missing).map(|(pin, _)| pin).partition(|pin| *pin < missing);
    let is_older =
        Some(latest.version) < missing.pin() || before.iter().any(|pin| found(pin, registry) == Some(latest.version));
    is_older && after.into_iter().chain([&current]).all(|later| found(later, registry).is_none())
}

fn not_registered(pin: &Subject, latest: &Registered, registry: &ObservedRegistry) -> Problem {
    Problem {
        about: format!("subject/{pin}"),
        what: format!(
            "subject `{pin}` does not have the schema that is declared as version {}",
            pin.pin().unwrap_or_default()
        ),
        why: format!(
            "That version was deleted or never registered here, or its file or one of its references has changed. \
             Registering it now would put it after version {}.",
            latest.version
        ),
        help: "restore its file and pin its own references, or remove it and refer to a version that is registered"
            .into(),
        details: registry.subjects.get(pin).and_then(|seen| seen.withheld.clone()).into_iter().collect(),
    }
}

/// Checks each unregistered version against the declared ones before it, which the registry cannot do yet.
fn incompatible(name: &Subject, desired: &Desired, registry: &ObservedRegistry) -> Option<Problem> {
    let current = desired.subjects.get(name).filter(|current| current.group.is_none())?;
    let level = current.compatibility.unwrap_or(registry.compatibility);
    let mut documents: Vec<(u32, Document)> = Vec::new();
    for (pin, wanted) in desired.earlier_versions(name).chain([(name, current)]) {
        let new = contracts::declared(desired, wanted)?;
        let older: Vec<_> = documents.iter().map(|(version, document)| Older { version: *version, document }).collect();
        let first = if level.is_transitive() { 0 } else { older.len().saturating_sub(1) };
        let report = compatibility::check(&new, &older[first..], level, current.policy.unwrap_or(registry.policy));
        if found(pin, registry).is_none() && !report.is_compatible() {
            return Some(Problem {
                about: format!("subject/{name}"),
                what: format!("the declared versions of subject `{name}` are incompatible with each other"),
                why: format!("They are registered in ascending order, and its compatibility level is {level}."),
                help: "declare a looser `compatibility` for the subject until they are registered".into(),
                details: report.failures.iter().flat_map(failure).collect(),
            });
        }
        documents.push((pin.pin().unwrap_or_default(), new));
    }
    None
}
