//! Plans ownership changes that leave the resources unchanged: adopting existing resources, and releasing owned ones.

use std::collections::BTreeSet;

use super::{Ownership, records_unavailable};
use crate::engine::plan::Plan;
use crate::model::problem::Problem;
use crate::resource::change::{Change, HandOver};
use crate::resource::notice::Notice;
use crate::resource::ownership::Claims;
use crate::resource::ownership::external::ExternalUse;
use crate::resource::state::{Desired, Observed};
use crate::resource::step::{Findings, Step};
use crate::resource::subject::model::Subject;
use crate::resource::{Applied, Claimed, about};

/// The resources that a manifest adopts.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Adoption {
    /// The topics, subjects and connectors. If empty, all declared resources that exist.
    pub names: BTreeSet<String>,
    /// Another manifest from which ownership is taken.
    pub from: Option<String>,
}

/// Plans the adoption of declared resources that already exist.
pub fn adopt(desired: &Desired, observed: &Observed, claims: &Claims, adoption: &Adoption) -> Plan {
    plan(desired, observed, claims, |view, findings| {
        let is_named = |claimed: &Claimed| adoption.names.is_empty() || is_named(claimed, &adoption.names);
        let mut present: Vec<Claimed> = present(view).into_iter().filter(is_named).collect();
        if adoption.names.is_empty() {
            // A type that an external topic uses too is probably that team's, so it is adopted only by name.
            present.retain(
                |it| !matches!(it, Claimed::Subject(name) if desired.external.subjects.contains_key(name.as_str())),
            );
        }
        for name in &adoption.names {
            if present.iter().all(|claimed| selector(claimed) != Some(name)) {
                findings.problems.push(unknown(name, "must be declared in this manifest and exist on the cluster"));
            }
        }
        let manifest = Some(view.claimant.manifest.clone());
        if adoption.from == manifest {
            let foreign = view.owned_under_same_name().filter(|claimed| is_named(claimed));
            findings.steps.extend(foreign.map(|claimed| Step {
                reason: "it was applied from another directory".into(),
                ..hand_over(claimed.clone(), manifest.clone(), manifest.clone())
            }));
        }
        for claimed in present {
            let before = view.owner(&claimed).map(str::to_owned);
            if before.as_ref() == Some(&view.claimant.manifest) {
                findings.unchanged += 1;
            } else if before.is_none() || before == adoption.from {
                // The new ownership record replaces this manifest's external-use records for the topic, under both the
                // current and the previous manifest name.
                let is_replaced = |used: &&ExternalUse| {
                    used.unowned
                        && matches!(&claimed, Claimed::Topic(topic) if *topic == used.topic)
                        && manifest.iter().chain(&adoption.from).any(|name| *name == used.manifest)
                };
                findings.external_uses.removed.extend(claims.external.iter().filter(is_replaced).cloned());
                findings.steps.push(hand_over(claimed, before, Some(view.claimant.manifest.clone())));
            } else if let Some(manifest) = before {
                findings.notices.push(Notice::MadeByOther { manifest, things: vec![claimed.to_string()] });
            }
        }
    })
}

/// Plans the release of the named resources, or of all that this manifest owns if `names` is empty.
pub fn release(desired: &Desired, observed: &Observed, claims: &Claims, names: &BTreeSet<String>) -> Plan {
    plan(desired, observed, claims, |view, findings| {
        let manifest = &view.claimant.manifest;
        let ours = view.records.iter().filter(|(_, claim)| claim.manifest == *manifest).map(|(claimed, _)| claimed);
        let ours: Vec<&Claimed> = ours.filter(|claimed| names.is_empty() || is_named(claimed, names)).collect();
        for name in names {
            if ours.iter().all(|claimed| selector(claimed) != Some(name)) {
                findings.problems.push(unknown(name, "is not owned by this manifest"));
            }
        }
        findings
            .problems
            .extend(ours.iter().find_map(|claimed| view.name_conflict(claimed)).filter(|_| names.is_empty()));
        // Deleting the ownership record also deletes its list of other manifests that declare the topic, so each gets
        // its own record.
        for claimed in &ours {
            let Claimed::Topic(topic) = claimed else { continue };
            let others = view.records.get(*claimed).into_iter().flat_map(|claim| &claim.needed_by);
            findings.external_uses.added.extend(others.map(|other| ExternalUse::of_unowned(topic, other)));
        }
        let released = ours.into_iter().map(|claimed| hand_over(claimed.clone(), Some(manifest.clone()), None));
        findings.steps.extend(released);
    })
}

/// Plans to delete the external-use records of `manifest` for the topics in `names`, or for all topics if `names` is
/// empty. The owners can then delete the topics. The next `apply` of that manifest writes the records again.
pub fn release_external(
    (desired, observed, claims): (&Desired, &Observed, &Claims),
    manifest: &str,
    names: &BTreeSet<String>,
) -> Plan {
    plan(desired, observed, claims, |_, findings| {
        let uses = claims.external.iter().filter(|used| used.manifest == manifest);
        let uses: Vec<_> = uses.filter(|used| names.is_empty() || names.contains(&used.topic)).cloned().collect();
        let undeclared = names.iter().filter(|name| uses.iter().all(|used| used.topic != **name));
        let why = format!("is not recorded as an external topic of manifest `{manifest}`");
        findings.problems.extend(undeclared.map(|name| unknown(name, &why)));
        // A plan hides changes to the records of unowned topics. The user requested these changes, so `unowned` is
        // cleared to show them.
        findings.external_uses.removed = uses.into_iter().map(|used| ExternalUse { unowned: false, ..used }).collect();
    })
}

fn plan(
    desired: &Desired,
    observed: &Observed,
    claims: &Claims,
    find: impl FnOnce(&Ownership<'_>, &mut Findings),
) -> Plan {
    let mut findings = Findings::default();
    let planned = if let Some(view) = Ownership::of(desired, observed, claims) {
        find(&view, &mut findings);
        view.planned(&findings.steps)
    } else {
        findings.problems.push(records_unavailable(&claims.log));
        Vec::new()
    };
    findings.into_plan(desired, observed, claims, planned)
}

fn is_named(claimed: &Claimed, names: &BTreeSet<String>) -> bool {
    selector(claimed).is_some_and(|name| names.contains(name))
}

/// The name that selects a resource. A principal selects all its ACLs.
fn selector(claimed: &Claimed) -> Option<&String> {
    if let Claimed::Right(acl) = claimed { Some(&acl.principal) } else { claimed.name() }
}

/// The declared resources that exist.
fn present(view: &Ownership<'_>) -> Vec<Claimed> {
    let Ownership { desired, observed, .. } = view;
    let topics = desired.topics.keys().map(ToString::to_string).filter(|name| observed.topics.contains_key(name));
    let registered = |name: &&Subject| {
        let seen = observed.registry.as_ref().and_then(|registry| registry.subjects.get(*name));
        seen.is_some_and(|seen| seen.latest.is_some())
    };
    let subjects = desired.subjects.keys().filter(registered).map(ToString::to_string);
    let existing_acls = view.existing_acls();
    let acls = desired.access.iter().flat_map(|access| access.all().map(|(acl, _)| acl));
    let acls = acls.filter(|right| existing_acls.contains(right));
    let others = Claimed::with_applied_state(desired).filter(|claimed| Applied::seen(claimed, observed).is_some());
    let named = topics.map(Claimed::Topic).chain(subjects.map(Claimed::Subject));
    named.chain(acls.map(Claimed::Right)).chain(others).collect()
}

pub(super) fn hand_over(claimed: Claimed, before: Option<String>, after: Option<String>) -> Step {
    Step::new(
        format!("{}/manifest", about(&claimed)),
        if after.is_some() { "it is declared here" } else { "this manifest releases it" },
        Change::HandOver(HandOver { claimed, before, after }),
    )
}

fn unknown(name: &str, why: &str) -> Problem {
    Problem {
        about: name.to_owned(),
        what: format!("`{name}` {why}"),
        why: "Only topics, subjects, connectors and the ACLs of a principal can be selected by name; other resources are included when no name is given."
            .into(),
        help: "check the spelling; `topology plan` lists the resources".into(),
        details: Vec::new(),
    }
}
