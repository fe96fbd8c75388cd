//! Selects the baselines that a plan writes.
//!
//! An existing baseline gets only the manifest's own changes, never the current state, so that a run cannot hide drift.

use std::collections::BTreeSet;

use topology::internal::access::Acl;

use super::Ownership;
use crate::resource::Claimed;
use crate::resource::acl::index::AclIndex;
use crate::resource::change::{Change, HandOver};
use crate::resource::ownership::baseline::{Baseline, PlannedBaselines, fingerprint};
use crate::resource::step::Step;
use crate::resource::subject::baseline::COMPATIBILITY;
use crate::resource::subject::model::ObservedSubject;

impl Ownership<'_> {
    pub(crate) fn baselines(&self, steps: &[Step]) -> PlannedBaselines {
        let mut planned = PlannedBaselines::default();
        let mut changed = BTreeSet::new();
        let mut transferred = BTreeSet::new();
        for step in steps {
            let claimed = step.change.resource();
            match &step.change {
                _ if !has_baseline(&claimed) => {}
                // A baseline has no topic configs.
                Change::AlterConfig(_) => {}
                Change::HandOver(HandOver { before: None, .. }) => planned.missing.extend([claimed]),
                Change::HandOver(_) => transferred.extend([claimed]),
                change if change.adds() => match self.initial_baseline(&claimed) {
                    Some(baseline) => planned.known.extend([(claimed, baseline)]),
                    None => planned.missing.extend([claimed]),
                },
                _ => changed.extend([claimed]),
            }
        }
        let departing = AclIndex::of(steps.iter().filter_map(handed_over));
        let recorded = AclIndex::of(self.records.keys().filter(|_| !transferred.is_empty()).filter_map(as_acl));
        let revoked = AclIndex::of(
            steps.iter().filter_map(|step| if let Change::RevokeRight(acl) = &step.change { Some(acl) } else { None }),
        );
        for (claimed, claim) in self.records.iter().filter(|(claimed, _)| has_baseline(claimed)) {
            let is_ours = claim.manifest == self.claimant.manifest || transferred.contains(claimed);
            if !is_ours || planned.known.contains_key(claimed) || planned.missing.contains(claimed) {
                continue;
            }
            let Some(stored) = self.observed.recorded.baselines.get(claimed) else {
                planned.missing.extend((!self.desired.destroys()).then(|| claimed.clone()));
                continue;
            };
            let mut baseline = stored.clone();
            if let Claimed::Topic(name) = claimed {
                // The owner's ACLs need an entry once they and the topic have different owners.
                let separated = if transferred.contains(claimed) { &recorded } else { &departing };
                let known = separated.on_topic(name).into_iter().filter(|acl| self.has_applied(&claim.manifest, acl));
                baseline.acls.extend(known.map(fingerprint));
                for acl in revoked.on_topic(name) {
                    baseline.acls.remove(&fingerprint(acl));
                }
            } else {
                self.update_subject(claimed, &mut baseline);
            }
            if baseline != stored || changed.contains(claimed) || transferred.contains(claimed) {
                planned.known.insert(claimed.clone(), baseline);
            }
        }
        planned
    }

    /// Whether a manifest owns an ACL, or shares it with its owner.
    pub(crate) fn has_applied(&self, manifest: &str, acl: &Acl) -> bool {
        let claim = self.records.get(&Claimed::Right(acl.clone()));
        claim.is_some_and(|claim| claim.manifest == manifest || claim.needed_by.contains(manifest))
    }

    /// The baseline of a resource that the plan creates; `None` if it has to be read.
    fn initial_baseline(&self, claimed: &Claimed) -> Option<Baseline> {
        let Claimed::Subject(name) = claimed else {
            // ACLs outlive their topic, so restoring a deleted topic must not accept them.
            self.records.get(claimed).filter(|claim| claim.manifest == self.claimant.manifest)?;
            return self.observed.recorded.baselines.get(claimed);
        };
        let registry = self.observed.registry.as_ref()?;
        let is_blank = |seen: &ObservedSubject| {
            ObservedSubject { effective_mode: None, ..seen.clone() } == ObservedSubject::default()
        };
        registry.subjects.get(name.as_str()).is_none_or(is_blank).then(|| Baseline::inheriting(registry.compatibility))
    }

    fn update_subject(&self, claimed: &Claimed, baseline: &mut Baseline) {
        let Some((name, registry)) = claimed.name().zip(self.observed.registry.as_ref()) else { return };
        let Some(seen) = registry.subjects.get(name.as_str()).filter(|seen| seen.withheld.is_none()) else { return };
        // The global level does not apply to this subject yet, but it may after the plan.
        if baseline.settings.contains_key(COMPATIBILITY) {
            baseline.inherit(registry.compatibility);
        }
        if let Some(wanted) = self.desired.subjects.get(name.as_str()) {
            baseline.catch_up(wanted, seen);
        }
    }
}

fn has_baseline(claimed: &Claimed) -> bool {
    matches!(claimed, Claimed::Topic(_) | Claimed::Subject(_))
}

fn as_acl(claimed: &Claimed) -> Option<&Acl> {
    if let Claimed::Right(acl) = claimed { Some(acl) } else { None }
}

fn handed_over(step: &Step) -> Option<&Acl> {
    if let Change::HandOver(change) = &step.change { as_acl(&change.claimed) } else { None }
}
