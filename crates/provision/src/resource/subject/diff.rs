//! Compares subjects: first their schemas, then their mode, compatibility level and other settings.

mod schemas;
mod earlier;

use std::collections::BTreeMap;

use schema::compatibility::{Level, Policy};
use schema::internal::CollectMap as _;
use topology::internal::ir::Mode;

use super::model::{
    CompatibilityOrder, ConfigureSubject, DesiredSubject, ObservedRegistry, ObservedSubject, SetCompatibility, SetMode,
    Subject,
};
use super::{contracts, sharing};
use crate::model::config::Override;
use crate::model::problem::Problem;
use crate::resource::change::Change;
use crate::resource::notice::Notice;
use crate::resource::ownership::Claims;
use crate::resource::state::{Desired, Observed};
use crate::resource::step::{Findings, Step};

pub(crate) fn compare(desired: &Desired, observed: &Observed, claims: &Claims, findings: &mut Findings) {
    let Some(registry) = &observed.registry else {
        if !desired.subjects.is_empty() {
            findings.problems.push(no_registry(desired.subjects.len()));
        }
        return;
    };
    let reports = contracts::check(desired, observed);
    let withheld = |name: &Subject| registry.subjects.get(name)?.withheld.as_ref();
    if let Some(why) = desired.subjects.keys().find_map(withheld) {
        let subjects = desired.subjects.keys().filter(|name| withheld(name).is_some()).map(ToString::to_string);
        findings.notices.push(Notice::SubjectsNotCompared { subjects: subjects.collect(), why: why.clone() });
    }
    for (name, wanted) in desired.subjects.iter().filter(|(name, _)| withheld(name).is_none()) {
        if sharing::is_left_to_others(name, desired, claims) {
            continue;
        }
        findings.notices.extend(alias(name, registry.subjects.get(name)));
        findings.count_unchanged(|findings| {
            let (seen, known) = (registry.subjects.get(name), findings.problems.len());
            if !desired.keeps_versions(name) || seen.is_none_or(|seen| seen.latest.is_none()) {
                schemas::compare(name, desired, registry, findings);
                schemas::contract(name, reports.get(name), seen, findings);
            }
            for problem in &mut findings.problems[known..] {
                problem.details.extend(inherited_versions(name, desired, seen));
            }
            // The settings that this manifest omits are those of the subject's owner, and are not reset.
            let may_reset = sharing::is_own(name, desired, claims) != Some(false);
            mode(name, wanted, seen, findings);
            if may_reset || wanted.compatibility.is_some() {
                compatibility(name, wanted, registry, findings);
            }
            if may_reset || wanted.has_settings() {
                other_settings(name, wanted, seen, findings);
            }
        });
    }
}

/// Explains why a subject without versions was checked, if it belongs to a renamed topic.
fn inherited_versions(name: &Subject, desired: &Desired, seen: Option<&ObservedSubject>) -> Option<String> {
    seen.filter(|seen| seen.latest.is_none() && (!seen.earlier.is_empty() || seen.other_format.is_some()))?;
    let (topic, old) = desired.predecessor(name)?;
    Some(format!("compared with subject `{old}`, whose records are copied to topic `{topic}`"))
}

fn no_registry(subjects: usize) -> Problem {
    Problem {
        about: "registry".into(),
        what: format!("the environment has no schema registry for the declared subjects ({subjects})"),
        why: "Keys and values with a schema carry a schema id, which only a registry can assign.".into(),
        help: "add a `registry` with a `url` to the environment".into(),
        details: Vec::new(),
    }
}

fn alias(name: &Subject, seen: Option<&ObservedSubject>) -> Option<Notice> {
    let target = seen?.alias.clone()?;
    Some(Notice::Alias { subject: name.clone(), target })
}

/// Compares the settings other than the compatibility level and the mode.
fn other_settings(name: &Subject, desired: &DesiredSubject, seen: Option<&ObservedSubject>, findings: &mut Findings) {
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
        changed.map(|(key, before, after)| (key.to_owned(), Override { before, after, default: None })).collect_map();
    if config.is_empty() {
        return;
    }
    findings.steps.push(Step::new(
        format!("subject/{name}/config"),
        "the declared settings differ",
        Change::ConfigureSubject(ConfigureSubject { subject: name.clone(), config }),
    ));
}

fn mode(name: &Subject, desired: &DesiredSubject, seen: Option<&ObservedSubject>, findings: &mut Findings) {
    let before = seen.and_then(|seen| seen.mode.clone());
    let Some(after) = desired.mode else { return };
    if before.as_deref() == Some(after.as_str()) {
        return;
    }
    findings.steps.push(Step {
        risks: match after {
            Mode::Import => vec!["Versions of a subject in mode IMPORT are not checked against each other.".into()],
            _ => Vec::new(),
        },
        ..Step::new(
            format!("subject/{name}/mode"),
            format!("the mode {} is declared", after.as_str()),
            Change::SetMode(SetMode { subject: name.clone(), before, after }),
        )
    });
}

fn compatibility(name: &Subject, desired: &DesiredSubject, registry: &ObservedRegistry, findings: &mut Findings) {
    let before = registry.subjects.get(name).and_then(|observed| observed.compatibility);
    // In Confluent's registry, a subject with any setting of its own falls back to the server's default level, not to
    // the global level.
    let implied = desired.has_settings().then_some(registry.compatibility);
    let after = desired.compatibility.or(implied);
    // If it already has such settings, and the global level is that default, it has the implied level.
    let has_settings =
        |seen: &ObservedSubject| seen.policy.is_some() || seen.group.is_some() || seen.normalize.is_some();
    let is_implied = before.or(desired.compatibility).is_none()
        && registry.compatibility == Level::Backward
        && registry.subjects.get(name).is_some_and(has_settings);
    if before == after || is_implied {
        return;
    }
    let effective = |level: Option<Level>| level.unwrap_or(registry.compatibility);
    let stricter = effective(before) != effective(after) && allows_all_of(effective(before), effective(after));
    findings.steps.push(Step::new(
        format!("subject/{name}/compatibility"),
        match (desired.compatibility, implied) {
            (Some(level), _) => format!("compatibility level {level} is declared"),
            (None, Some(_)) => {
                "a subject with other settings does not inherit the registry's compatibility level".to_owned()
            }
            (None, None) => "the manifest declares no compatibility level".to_owned(),
        },
        Change::SetCompatibility(SetCompatibility {
            subject: name.clone(),
            before,
            after,
            order: if stricter { CompatibilityOrder::AfterSchema } else { CompatibilityOrder::BeforeSchema },
        }),
    ));
}

/// Confluent's name of a compatibility policy.
pub(crate) fn policy(policy: Policy) -> String {
    match policy {
        Policy::Strict => "STRICT".to_owned(),
        Policy::Lenient => "LENIENT".to_owned(),
    }
}

/// Whether `level` accepts every schema that `other` accepts.
pub(crate) fn allows_all_of(level: Level, other: Level) -> bool {
    strictness(level).iter().zip(strictness(other)).all(|(ours, theirs)| *ours <= theirs)
}

/// How many versions a level checks, backward and forward: 0 for none, 1 for the latest, 2 for all.
fn strictness(level: Level) -> [u8; 2] {
    match level {
        Level::None => [0, 0],
        Level::Backward => [1, 0],
        Level::BackwardTransitive => [2, 0],
        Level::Forward => [0, 1],
        Level::ForwardTransitive => [0, 2],
        Level::Full => [1, 1],
        Level::FullTransitive => [2, 2],
    }
}
