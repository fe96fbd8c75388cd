//! Reports the steps that would change another manifest's resources, or resources whose owner is unknown.

use std::collections::{BTreeMap, BTreeSet};

use topology::internal::access::Acl;

use super::Ownership;
use crate::model::problem::Problem;
use crate::resource::change::Change;
use crate::resource::notice::Notice;
use crate::resource::step::Findings;
use crate::resource::{Claimed, about, quoted};

impl Ownership<'_> {
    /// Keeps the plan from changing resources that another manifest owns.
    pub(super) fn respect_other_owners(&self, findings: &mut Findings) {
        let is_foreign_acl = |acl: &Acl| self.other_owner(&Claimed::Right(acl.clone())).is_some();
        findings.steps.retain(|step| !matches!(&step.change, Change::RevokeRight(acl) if is_foreign_acl(acl)));
        let foreign_acls: BTreeSet<String> = self
            .records
            .iter()
            .filter(|(_, claim)| claim.manifest != self.claimant.manifest || !claim.needed_by.is_empty())
            .filter(|(claimed, _)| matches!(claimed, Claimed::Right(_)))
            .map(|(claimed, _)| claimed.to_string())
            .collect();
        for notice in &mut findings.notices {
            if let Notice::SurplusRights { rights } = notice {
                rights.retain(|acl| !foreign_acls.contains(acl));
            }
        }
        findings.notices.retain(|notice| !matches!(notice, Notice::SurplusRights { rights } if rights.is_empty()));
        let changed: BTreeSet<Claimed> =
            findings.steps.iter().filter(|step| !step.change.adds()).map(|step| step.change.resource()).collect();
        for claimed in &changed {
            if let Some(manifest) = self.other_owner(claimed) {
                let problem = owned_by_other(claimed, manifest, self.external_declaration(claimed));
                let help = self.help_for_shared(claimed).unwrap_or(problem.help);
                findings.problems.push(Problem { help, ..problem });
            }
            findings.problems.extend(self.name_conflict(claimed).filter(|_| claimed.is_declared(self.desired)));
            findings.problems.extend(self.claims.damaged.get(claimed).map(damaged));
        }
        let topics = self.desired.topics.keys().map(|name| Claimed::Topic(name.to_string()));
        let mut shared: BTreeMap<&str, Vec<String>> = BTreeMap::new();
        for topic in topics.filter(|topic| !changed.contains(topic)) {
            if let Some(manifest) = self.other_owner(&topic) {
                shared.entry(manifest).or_default().push(topic.to_string());
            }
        }
        let shared = shared.into_iter();
        findings
            .notices
            .extend(shared.map(|(manifest, things)| Notice::MadeByOther { manifest: manifest.to_owned(), things }));
    }

    /// How a resource is declared as external, if it can be.
    pub(super) fn external_declaration(&self, claimed: &Claimed) -> Option<&'static str> {
        match claimed {
            Claimed::Subject(name)
                if name.rsplit_once('-').is_none_or(|(topic, _)| self.desired.topic(topic).is_none()) =>
            {
                let prefix = self.desired.environment.as_ref().map_or("", |environment| &environment.prefix);
                Some(if prefix.is_empty() {
                    "declare the schema with its `subject` and `external: true`"
                } else {
                    "declare the schema with its `subject`, `external: true` and `prefixed: true`"
                })
            }
            Claimed::Topic(_) | Claimed::Subject(_) => Some("declare the topic with `external: true`"),
            _ => None,
        }
    }

    /// Adds notices for changed topics that have no owner, and for damaged ownership records.
    pub(super) fn report_unowned(&self, findings: &mut Findings) {
        let changed = findings.steps.iter().filter(|step| step.change.alters_topic());
        let unclaimed = changed.map(|step| step.change.resource()).filter(|topic| self.owner(topic).is_none());
        let topics: BTreeSet<String> = unclaimed.filter_map(|topic| topic.name().cloned()).collect();
        findings.notices.extend((!topics.is_empty()).then(|| Notice::NotMadeHere { topics: Vec::from_iter(topics) }));
        let things: Vec<String> = self.claims.damaged.iter().map(ToString::to_string).collect();
        findings.notices.extend((!things.is_empty()).then_some(Notice::ClaimsDamaged { things }));
    }
}

fn owned_by_other(claimed: &Claimed, manifest: &str, external: Option<&str>) -> Problem {
    let external = external.map_or_default(|how| format!("{how} to only use it, "));
    Problem {
        about: about(claimed),
        what: format!("{} is owned by manifest `{manifest}`, and this manifest would change it", quoted(claimed)),
        why: "Two manifests with different declarations would keep overwriting each other's changes.".into(),
        help: format!(
            "{external}declare it here as `{manifest}` does, or take it over with `topology adopt --from {manifest}`"
        ),
        details: Vec::new(),
    }
}

fn damaged(claimed: &Claimed) -> Problem {
    Problem {
        about: about(claimed),
        what: format!("this manifest would change {}, whose ownership record cannot be read", quoted(claimed)),
        why: "Another manifest may own it.".into(),
        help: "run `topology adopt` with the manifest that owns it".into(),
        details: Vec::new(),
    }
}
