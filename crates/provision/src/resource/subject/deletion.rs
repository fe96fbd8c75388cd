//! Orders the deletions of subjects by their references, and withdraws those that a remaining schema prevents.

use std::collections::{BTreeMap, BTreeSet};

use super::model::Subject;
use crate::resource::change::Change;
use crate::resource::notice::Notice;
use crate::resource::state::{Desired, Observed};
use crate::resource::step::{Findings, Step};

/// The state that decides whether subjects can be deleted.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DeletableSubjects {
    /// The referrers that the registry reports for each subject.
    pub(super) referrers: BTreeMap<String, BTreeSet<Referrer>>,
    /// The referrers of each subject, including soft-deleted ones. Read only for a permanent deletion.
    pub(super) stored_referrers: BTreeMap<String, BTreeSet<Referrer>>,
    /// The subjects that have only soft-deleted versions. Read only for a permanent deletion.
    pub(crate) soft_deleted: BTreeSet<String>,
    /// The subjects to which the manifest has added versions after the declared one, if it deletes those.
    pub(crate) newer: BTreeMap<Subject, NewerThanDeclared>,
}

/// The versions of a subject after the declared one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NewerThanDeclared {
    pub(crate) declared: u32,
    /// Those that this manifest has registered, in ascending order.
    pub(crate) own: Vec<u32>,
    /// The last of the others.
    pub(crate) latest_other: Option<u32>,
}

/// A schema that references a subject.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Referrer {
    /// Its subject and version; `None` if the registry does not reveal them.
    pub(super) version: Option<(String, u32)>,
    /// The version that it references.
    pub(super) to: u32,
}

impl Desired {
    /// Makes the permitted deletions of these subjects permanent, or of all subjects if none is named.
    #[must_use]
    pub fn purging(mut self, subjects: BTreeSet<String>) -> Self {
        self.purge = Some(subjects);
        self
    }
}

impl Step {
    /// Whether the step deletes a subject permanently. That is not a kind of change of its own, so that earlier
    /// releases and the checks of pipelines recognize it as a deletion.
    pub(crate) fn purges(&self) -> bool {
        matches!(self.change, Change::DeleteSubject(_)) && self.irreversible
    }

    /// The subject that the step deletes, with the version if it deletes only one.
    fn deleted_subject(&self) -> Option<(String, Option<u32>)> {
        match &self.change {
            Change::DeleteSubject(change) => Some((change.subject.to_string(), None)),
            Change::DeleteVersion(change) => Some((change.subject.to_string(), Some(change.version))),
            _ => None,
        }
    }
}

/// The subjects and versions that earlier steps delete, each with whether that is permanent.
type Deleted = BTreeMap<(String, Option<u32>), bool>;

/// Puts each deletion after those of its referrers, and replaces the others by notices. Returns the ids of those.
pub(crate) fn keep_referenced(observed: &Observed, findings: &mut Findings) -> BTreeSet<String> {
    let state = &observed.deletable;
    let mut waiting: Vec<Step> = findings.steps.extract_if(.., |step| step.deleted_subject().is_some()).collect();
    let mut deleted = Deleted::new();
    loop {
        let ready: Vec<Step> = waiting.extract_if(.., |step| state.remaining(step, &deleted).is_empty()).collect();
        if ready.is_empty() {
            break;
        }
        deleted.extend(ready.iter().filter_map(|step| Some((step.deleted_subject()?, step.purges()))));
        findings.steps.extend(ready);
    }
    for step in &waiting {
        let Some((subject, _)) = step.deleted_subject() else { continue };
        findings
            .notices
            .push(Notice::SubjectReferenced { subject, by: Vec::from_iter(state.remaining(step, &deleted)) });
    }
    waiting.into_iter().map(|step| step.id).collect()
}

impl DeletableSubjects {
    /// Describes the schemas that still need what a step deletes.
    fn remaining(&self, step: &Step, deleted: &Deleted) -> BTreeSet<String> {
        let Some((subject, only)) = step.deleted_subject() else { return BTreeSet::new() };
        let stored = self.stored_referrers.get(&subject).filter(|_| step.purges());
        let referrers = self.referrers.get(&subject).into_iter().chain(stored).flatten();
        let described = referrers.filter(|it| only.is_none_or(|only| only == it.to)).filter_map(|referrer| {
            let Some((name, version)) = &referrer.version else { return Some("a schema that cannot be read".into()) };
            let deletion = [None, Some(*version)].into_iter().find_map(|version| deleted.get(&(name.clone(), version)));
            let is_gone = deletion.is_some_and(|is_permanent| *is_permanent || !step.purges());
            let state = if self.soft_deleted.contains(name) { " (soft-deleted)" } else { "" };
            (!is_gone && *name != subject).then(|| format!("version {version} of {name}{state}"))
        });
        described.collect()
    }
}
