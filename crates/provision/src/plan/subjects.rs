//! Compares registry subjects: first their schemas, then their settings.

use super::findings::{Findings, Notice, Problem};
use super::{schemas, settings};
use crate::contracts;
use crate::desired::{Desired, Subject};
use crate::observed::{Observed, ObservedSubject};

pub(super) fn compare(desired: &Desired, observed: &Observed, findings: &mut Findings) {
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
        findings.notices.extend(alias(name, registry.subjects.get(name)));
        findings.count_unchanged(|findings| {
            schemas::compare(name, desired, registry, findings);
            schemas::contract(name, reports.get(name), registry.subjects.get(name), findings);
            settings::compare(name, wanted, registry, findings);
        });
    }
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
