//! Makes the deletion of subjects permanent, on request.
//!
//! A soft deletion removes the ownership record, so a subject that an earlier run has deleted must be named.

use std::collections::BTreeSet;

use super::Ownership;
use super::removal::delete_subject;
use crate::engine::plan::Plan;
use crate::model::problem::Problem;
use crate::resource::Claimed;
use crate::resource::change::Change;
use crate::resource::notice::Notice;
use crate::resource::step::{Findings, Step};
use crate::resource::subject::model::Subject;

const RISK: &str = "The subject is deleted permanently. Records that carry its schema ids can never be decoded again, \
                    in any topic or backup, unless another subject has the same schema.";

impl Plan {
    /// The subjects that the plan deletes permanently.
    pub fn purged_subjects(&self) -> BTreeSet<String> {
        self.steps
            .iter()
            .filter(|step| step.purges())
            .filter_map(|step| step.change.resource().name().cloned())
            .collect()
    }
}

impl Ownership<'_> {
    pub(super) fn purge(&self, findings: &mut Findings) {
        let Some(named) = self.desired.purge.as_ref().filter(|_| self.claimant.deletion.is_some()) else {
            return;
        };
        self.add_soft_deleted(named, findings);
        let mut unmatched = named.clone();
        for step in &mut findings.steps {
            let Change::DeleteSubject(change) = &step.change else { continue };
            if named.is_empty() || unmatched.remove(change.subject.as_str()) {
                step.id = format!("subject/{}/purge", change.subject);
                step.irreversible = true;
                step.risks.push(RISK.to_owned());
            }
        }
        // A subject that is gone is no problem, so that the command can be repeated.
        let soft_deleted = &self.observed.deletable.soft_deleted;
        let (existing, subjects): (Vec<_>, Vec<_>) = unmatched.into_iter().partition(|name| {
            self.claims.subjects_withheld.is_some()
                || self.claims.subjects.contains(name)
                || soft_deleted.contains(name)
        });
        findings.problems.extend(existing.iter().map(|name| self.not_purged(name)));
        findings.notices.extend((!subjects.is_empty()).then_some(Notice::NothingToPurge { subjects }));
    }

    fn add_soft_deleted(&self, named: &BTreeSet<String>, findings: &mut Findings) {
        let mut subjects = Vec::new();
        for name in &self.observed.deletable.soft_deleted {
            let claimed = Claimed::Subject(name.clone());
            let is_used = claimed.is_declared(self.desired) || self.desired.is_external(&claimed);
            if is_used || self.other_owner(&claimed).is_some() || self.successor(&claimed).is_some() {
                continue;
            }
            if named.contains(name) || (named.is_empty() && self.own_record(&claimed).is_some()) {
                let step = delete_subject(Subject(name.as_str().into()));
                findings.steps.push(Step { reason: "it was soft-deleted before".into(), ..step });
            } else if named.is_empty() {
                subjects.push(name.clone());
            }
        }
        findings.notices.extend((!subjects.is_empty()).then_some(Notice::SubjectsSoftDeleted { subjects }));
    }

    fn not_purged(&self, name: &str) -> Problem {
        let claimed = Claimed::Subject(name.to_owned());
        let other = self.other_owner(&claimed).or(self.successor(&claimed).map(String::as_str));
        let (why, help) = if let Some(why) = &self.claims.subjects_withheld {
            (format!("The registry does not list its subjects: {why}."), "grant this principal access to the registry")
        } else if let Some(manifest) = other {
            (format!("Manifest `{manifest}` owns or declares it."), "omit it from `--purge`")
        } else if claimed.is_declared(self.desired) || self.desired.is_external(&claimed) {
            ("This manifest still declares it.".to_owned(), "remove it from the manifest, or omit it from `--purge`")
        } else {
            ("This manifest does not own it.".to_owned(), "declare it, run `topology adopt`, and then remove it")
        };
        let what = format!("subject `{name}` cannot be deleted permanently");
        Problem { about: format!("subject/{name}"), what, why, help: help.into(), details: Vec::new() }
    }
}
