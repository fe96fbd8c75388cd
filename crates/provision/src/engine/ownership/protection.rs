//! Records who protects a topic, so that only the same environment of the same manifest can remove that protection.
//!
//! Each environment that applies a topic as `protected` adds `MANIFEST/ENVIRONMENT` to `protected_by` in the ownership
//! record, even if another manifest owns the topic. Earlier releases keep these entries when they rewrite the record.
//! Removing the topic from a manifest does not remove its protection.

use topology::name::TopicName;

use super::Ownership;
use crate::model::problem::Problem;
use crate::resource::Claimed;
use crate::resource::change::Change;
use crate::resource::ownership::Claim;
use crate::resource::step::{Findings, Step};
use crate::resource::topic::model::ProtectTopic;

impl Ownership<'_> {
    pub(super) fn protect(&self, findings: &mut Findings) {
        let present = self.desired.topics.keys().filter(|name| self.observed.topics.contains_key(name.as_str()));
        for name in present {
            let Some(claim) = self.own_record(&Claimed::Topic(name.to_string())) else { continue };
            let protected = self.claimant.protected.contains(name.as_str()) || self.is_protected_by_peer(claim);
            if claim.protected != protected {
                findings.steps.push(protect_topic(name, protected));
            }
        }
    }

    /// Whether this environment protects a topic; `None` if it does not declare the topic.
    pub(super) fn declared_protection(&self, claimed: &Claimed) -> Option<bool> {
        let Claimed::Topic(name) = claimed else { return None };
        let is_declared = claimed.is_declared(self.desired);
        let is_protected = is_declared && self.claimant.protected.contains(name);
        (is_declared || self.desired.is_external(claimed)).then_some(is_protected)
    }

    /// Updates an ownership record with the protection that this environment declares.
    pub(super) fn with_declared_protection(&self, claimed: &Claimed, claim: Claim) -> Claim {
        let Some(is_protected) = self.declared_protection(claimed) else { return claim };
        self.with_protection(claim, is_protected)
    }

    /// Adds or removes the entry of this environment, and removes those of environments that the manifest no longer has.
    pub(crate) fn with_protection(&self, mut claim: Claim, is_protected: bool) -> Claim {
        let Some(own) = &self.desired.environment else { return claim };
        claim.protected_by.retain(|entry| self.environment_in(entry).is_none_or(|name| own.has_other(name)));
        claim.protected_by.extend(is_protected.then(|| format!("{}/{}", self.claimant.manifest, own.name)));
        claim
    }

    /// Whether another environment with the same prefix protects a topic.
    fn is_protected_by_peer(&self, claim: &Claim) -> bool {
        let Some(own) = &self.desired.environment else { return false };
        claim.protected_by.iter().any(|entry| self.environment_in(entry).is_some_and(|name| own.has_other(name)))
    }

    /// The ownership record after an adoption. The previous owner's protection stays, unless the new owner declares it
    /// too, as a renamed manifest does.
    pub(super) fn with_previous_protection(&self, claimed: &Claimed, mut claim: Claim) -> Claim {
        let Some(previous) = self.other_owner(claimed) else { return claim };
        if claim.protected {
            claim.protected_by.retain(|entry| entry.split('/').next() != Some(previous));
        } else if self.records.get(claimed).is_some_and(|before| before.protected) {
            claim.protected_by.insert(previous.to_owned());
        }
        claim
    }

    /// The environment in a `protected_by` entry, if the entry belongs to this manifest.
    fn environment_in<'e>(&self, entry: &'e str) -> Option<&'e str> {
        entry.strip_prefix(self.claimant.manifest.as_str())?.strip_prefix('/')
    }
}

/// The problem to report for the deletion of a protected topic.
pub(super) fn refusal(name: &str, claim: &Claim) -> Problem {
    let entries = || claim.protected_by.iter();
    let protector = |entry: &String| match entry.split_once('/') {
        Some((manifest, environment)) => Some(format!("environment `{environment}` of manifest `{manifest}`")),
        None if entries().any(|other| other.starts_with(&format!("{entry}/"))) => None,
        None => Some(format!("manifest `{entry}`")),
    };
    let details: Vec<String> = entries().filter_map(protector).collect();
    let scope = if details.is_empty() { "" } else { ", in each of the listed environments and manifests" };
    Problem {
        about: format!("topic/{name}"),
        what: format!("topic `{name}` cannot be deleted: it is protected"),
        why: "It was declared with `protected: true`, which prevents deletion.".into(),
        help: format!("declare it without `protected` and apply that first{scope}"),
        details,
    }
}

fn protect_topic(topic: &TopicName, protected: bool) -> Step {
    Step::new(
        format!("topic/{topic}/protection"),
        if protected { "it is declared `protected`" } else { "it is no longer declared `protected`" },
        Change::ProtectTopic(ProtectTopic { topic: topic.clone(), protected }),
    )
}
