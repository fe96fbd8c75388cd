//! Distinguishes two manifests that have the same name on one cluster.
//!
//! Ownership goes by name, and two teams can choose the same name. Each ownership record therefore stores an origin,
//! which a manifest inherits from the resources that it still declares. A manifest that shares neither a topic nor its
//! directory with earlier records starts its own origin, and neither changes nor deletes the other manifest's
//! resources. A manifest from another directory that declares at most half of the recorded topics is ambiguous, so its
//! steps carry a risk.

use std::collections::{BTreeMap, BTreeSet};

use super::Ownership;
use crate::model::packing::SharedMap;
use crate::model::problem::Problem;
use crate::resource::Claimed;
use crate::resource::ownership::{Claim, Claimant};
use crate::resource::state::Desired;

/// Classifies the origins that are recorded under this manifest's name.
#[derive(Debug, Default)]
pub(crate) struct Lineage {
    /// The origin to store in new ownership records.
    pub(crate) current: Option<String>,
    foreign: BTreeSet<String>,
    ambiguous: BTreeSet<String>,
}

/// How much the resources of one origin overlap with the declarations of a manifest.
#[derive(Default)]
struct Overlap {
    topics: usize,
    shared_topics: usize,
    shares_any: bool,
}

impl Lineage {
    pub(crate) fn of(desired: &Desired, claimant: &Claimant, claims: &SharedMap<Claimed, Claim>) -> Self {
        let Some(origin) = &desired.origin else { return Self::default() };
        let declared = origin.destroyed.as_deref().unwrap_or(desired);
        let accepted = claimant.deletion.iter().flat_map(|deletion| &deletion.accepted).map(String::as_str);
        let named: BTreeSet<&str> =
            accepted.chain(declared.renamed.values().map(topology::name::TopicName::as_str)).collect();
        let mut origins: BTreeMap<Option<&String>, Overlap> = BTreeMap::new();
        for (claimed, claim) in claims.iter().filter(|(_, claim)| claim.manifest == claimant.manifest) {
            let overlap = origins.entry(claim.origin.as_ref()).or_default();
            let is_declared = claimed.is_declared(declared);
            overlap.shares_any |= is_declared;
            if let Claimed::Topic(name) = claimed {
                overlap.topics += 1;
                overlap.shared_topics += usize::from(is_declared || named.contains(name.as_str()));
            }
        }
        // Unrelated manifests often grant the same ACL, so only topics are compared if the origin has any.
        let is_own =
            |overlap: &Overlap| if overlap.topics > 0 { overlap.shared_topics > 0 } else { overlap.shares_any };
        let (own, others): (Vec<_>, Vec<_>) = origins.into_iter().partition(|(_, overlap)| is_own(overlap));
        let elsewhere = |(id, _): &(Option<&String>, Overlap)| id.filter(|id| !origin.is(id)).cloned();
        let is_ambiguous = |overlap: &Overlap| overlap.topics > 0 && overlap.shared_topics * 2 <= overlap.topics;
        Self {
            ambiguous: own.iter().filter(|(_, overlap)| is_ambiguous(overlap)).filter_map(elsewhere).collect(),
            current: own.last().map_or_else(|| Some(origin.id.clone()), |(inherited, _)| inherited.cloned()),
            foreign: others.iter().filter_map(elsewhere).collect(),
        }
    }

    /// Whether a record under this manifest's name belongs to another manifest. A record without an origin never does.
    pub(super) fn is_foreign(&self, claim: &Claim) -> bool {
        claim.origin.as_ref().is_some_and(|origin| self.foreign.contains(origin))
    }

    /// Whether a record that counts as this manifest's could also belong to another manifest of the same name.
    pub(super) fn is_ambiguous(&self, claim: &Claim) -> bool {
        claim.origin.as_ref().is_some_and(|origin| self.ambiguous.contains(origin))
    }
}

impl Ownership<'_> {
    /// The problem with changing a resource, if another manifest of the same name owns it.
    pub(crate) fn name_conflict(&self, claimed: &Claimed) -> Option<Problem> {
        let manifest = &self.claimant.manifest;
        self.lineage.is_foreign(self.own_record(claimed)?).then(|| Problem {
            what: format!(
                "another manifest appears to be named `{manifest}` too, and this plan would change what it owns"
            ),
            ..name_shared(manifest, vec![claimed.to_string()])
        })
    }
}

pub(super) fn name_shared(manifest: &str, things: Vec<String>) -> Problem {
    Problem {
        about: "topology".into(),
        what: format!("another manifest appears to be named `{manifest}` too, and this plan would delete what it owns"),
        why: "These were applied from another directory, by a manifest that has no topic in common with this one:"
            .into(),
        help: format!(
            "give this manifest another name and run `topology adopt --from {manifest}`; if these are its own, run that command \
             without renaming it"
        ),
        details: things,
    }
}
