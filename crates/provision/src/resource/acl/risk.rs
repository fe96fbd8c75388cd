//! Assesses who gains or loses access when ACLs are created or deleted.
//!
//! Every plan passes through [`assess`], whether it comes from `apply`, `undo` or `destroy`, and `apply` repeats the assessment
//! with the current ACLs before it changes them. The two are compared by their text, so a risk reads the same each time.
//! Saved plans store that text, so a released sentence of this module must never be reworded.
//!
//! A client cannot tell whether it is a super user, so risks to its own access are stated with that condition.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use topology::internal::access::{Acl, Operation, Pattern, Resource, Right};
use topology::platform::Platform;

use super::index::{AclIndex, Requester};
use super::model::{ObservedAccess, ObservedAuthorizer};
use crate::client::cluster::ownership_log::CLAIMS_TOPIC;
use crate::resource::change::Change;
use crate::resource::notice::Notice;
use crate::resource::state::{Desired, Observed};
use crate::resource::step::{Findings, MANUAL_CHANGE, Step};

/// The prefix of the risk of deleting an ordinary ALLOW ACL.
const REVOKED: &str = "Clients that authenticate as";

/// The suffix of the reason for deleting an ACL whose access other ACLs still allow.
const REDUNDANT: &str = "; the access is allowed without this ACL";

/// The ACLs of a cluster before and after some of them change.
pub(super) struct AclTransition<'a> {
    before: AclIndex<'a>,
    after: AclIndex<'a>,
    may_allow_everyone: bool,
    /// The principal of this connection, unless the ACLs evidently do not apply to it.
    own: Option<&'a str>,
    /// The risks that earlier steps already show. Several steps can affect the same resource.
    stated: BTreeSet<String>,
}

/// Adds risks to the steps that change ACLs or this connection's user. Drops deletions of ACLs that this connection
/// could not restore, and returns the ids of the dropped steps.
pub(crate) fn assess(desired: &Desired, observed: &Observed, findings: &mut Findings) -> BTreeSet<String> {
    let Some(ObservedAccess::Told(acls)) = &observed.access else { return BTreeSet::new() };
    let affects_access =
        |step: &Step| matches!(step.change, Change::GrantRight(_) | Change::RevokeRight(_) | Change::SetUser(_));
    // The indexes of all ACLs are large, and most plans do not need them.
    if !findings.steps.iter().any(affects_access) {
        return BTreeSet::new();
    }
    let mut authorizer = observed.authorizer.clone();
    // Amazon MSK sets `allow.everyone.if.no.acl.found=true` by default.
    authorizer.may_allow_everyone |= desired.platform == Some(Platform::Msk);
    let steps = || findings.steps.iter();
    let created: Vec<Acl> = steps().filter_map(created).cloned().collect();
    let deleted: Vec<Acl> = steps().filter_map(deleted).cloned().collect();

    // ACLs are created before any is deleted.
    let mut creation = AclTransition::new(acls, &authorizer).creating(&created);
    let deletion = || AclTransition::new(acls.iter().chain(&created), &authorizer);
    let all = deletion().deleting(&deleted);
    let (kept, revoked): (BTreeSet<_>, BTreeSet<_>) = deleted.iter().partition(|acl| all.is_essential(acl));
    let mut deletion = deletion().deleting(revoked);

    let dropped = findings.steps.extract_if(.., |step| self::deleted(step).is_some_and(|acl| kept.contains(acl)));
    let dropped = dropped.map(|step| step.id).collect();
    for step in &mut findings.steps {
        match &step.change {
            Change::GrantRight(acl) => step.risks.extend(creation.risks_of_creating(acl)),
            Change::RevokeRight(acl) => {
                if !acl.is_denial && !deletion.takes_access(acl) {
                    step.reason.push_str(REDUNDANT);
                }
                step.risks.extend(deletion.risks_of_deleting(acl));
            }
            Change::SetUser(change) if !change.adds() && is_user(&authorizer, &change.user) => {
                step.risks.push("This command authenticates as that user, and may be unable to reconnect.".to_owned());
            }
            _ => {}
        }
    }
    if let Some(principal) = authorizer.principal.clone().filter(|_| !kept.is_empty()) {
        findings.notices.push(Notice::OwnAclsKept { principal, acls: kept.iter().map(ToString::to_string).collect() });
    }
    dropped
}

/// Whether a step that changes an ACL has a risk that its reviewer was not shown.
pub(crate) fn exceeds(step: &Step, reviewed: &Step) -> bool {
    // Plans saved by earlier releases state no risk for deleting an ACL, although the loss of access is implied.
    let is_implied = |risk: &str| {
        risk.starts_with(MANUAL_CHANGE) || (risk.starts_with(REVOKED) && !reviewed.reason.ends_with(REDUNDANT))
    };
    matches!(step.change, Change::GrantRight(_) | Change::RevokeRight(_))
        && step.risks.iter().any(|risk| !reviewed.risks.contains(risk) && !is_implied(risk))
}

/// Whether a risk of this module says that a client loses access.
pub(crate) fn locks_out(risk: &str) -> bool {
    risk.contains(" locked out") || risk.contains(" loses its own access")
}

/// Whether a risk of this module says that a client gains access.
pub(crate) fn widens_access(risk: &str) -> bool {
    risk.starts_with("Without the denial") || risk.starts_with("No ACL remains")
}

impl<'a> AclTransition<'a> {
    /// Starts from these ACLs, with no change yet.
    pub(crate) fn new(acls: impl IntoIterator<Item = &'a Acl>, authorizer: &'a ObservedAuthorizer) -> Self {
        let (before, may_allow_everyone) = (AclIndex::of(acls), authorizer.may_allow_everyone);
        // This connection has read the ACLs. If no ACL allows that, it is a super user or has a mapped principal.
        let describe = Right::of(Resource::Cluster, Resource::CLUSTER_NAME, Operation::Describe);
        let has_acl =
            |principal: &&str| before.allows_from_some_host(principal, &describe).unwrap_or(may_allow_everyone);
        let own = authorizer.principal.as_deref().filter(has_acl);
        Self { after: before.clone(), before, may_allow_everyone, own, stated: BTreeSet::new() }
    }

    pub(super) fn creating(mut self, acls: impl IntoIterator<Item = &'a Acl>) -> Self {
        acls.into_iter().for_each(|acl| self.after.insert(acl));
        self
    }

    pub(crate) fn deleting(mut self, acls: impl IntoIterator<Item = &'a Acl>) -> Self {
        acls.into_iter().for_each(|acl| self.after.remove(acl));
        self
    }

    /// The risks of creating one of the new ACLs, in full sentences.
    pub(super) fn risks_of_creating(&mut self, acl: &Acl) -> Vec<String> {
        let closes = (self.may_allow_everyone && !self.before.covers(&acl.right)).then(|| {
            format!(
                "This is the first ACL on {}. With `allow.everyone.if.no.acl.found=true` it closes that resource to \
                 everyone else: every client without an ACL for it is locked out.",
                resource(&acl.right)
            )
        });
        let denies = acl.is_denial.then(|| {
            format!(
                "A denial overrides every ACL that allows access: `{}` is locked out of {}.",
                acl.principal,
                action(acl)
            )
        });
        let own = self.own_loss(acl);
        self.unstated([closes, denies, own])
    }

    /// The risks of deleting one of the removed ACLs, in full sentences.
    pub(super) fn risks_of_deleting(&mut self, acl: &Acl) -> Vec<String> {
        let effect = if acl.is_denial {
            Some(format!("Without the denial, any ACL that allows `{}` {} takes effect.", acl.principal, action(acl)))
        } else {
            self.takes_access(acl).then(|| format!("{REVOKED} `{}` are locked out of {}.", acl.principal, action(acl)))
        };
        let opens = (self.may_allow_everyone && !self.after.covers(&acl.right)).then(|| {
            format!(
                "No ACL remains on {}. With `allow.everyone.if.no.acl.found=true` that opens the resource to every client.",
                resource(&acl.right)
            )
        });
        let own = self.own_loss(acl);
        self.unstated([effect, opens, own])
    }

    /// Whether an ACL grants this connection anything, so that other steps may depend on it.
    pub(crate) fn is_own(&self, acl: &Acl) -> bool {
        !acl.is_denial && self.own.is_some_and(|own| acl.is_about(own))
    }

    fn takes_access(&self, acl: &Acl) -> bool {
        self.after.allows(Requester { principal: &acl.principal, host: &acl.host }, &acl.right) != Some(true)
    }

    /// Whether deleting an ACL would leave this connection unable to restore it, or to record the run.
    fn is_essential(&self, acl: &Acl) -> bool {
        self.is_own(acl) && essentials().iter().any(|need| acl.right.allows(need) && self.loses(need, &acl.host))
    }

    /// Whether this connection loses a permission. A resource without ACLs may be open now, but is not assumed to be
    /// open after a change.
    fn loses(&self, need: &Right, host: &str) -> bool {
        self.own.is_some_and(|principal| {
            let client = Requester { principal, host };
            let before = self.before.allows(client, need);
            let is_unchanged = before.is_none() && !self.after.covers(need);
            before.unwrap_or(self.may_allow_everyone) && !is_unchanged && self.after.allows(client, need) != Some(true)
        })
    }

    /// Describes the operations of `plan` and `apply` that this connection loses on the resource of an ACL, from the
    /// ACL's host or any other.
    fn own_loss(&self, acl: &Acl) -> Option<String> {
        let own = self.own?;
        let on_resource = |operation: &Operation| Right { operation: *operation, ..acl.right.clone() };
        let any_operation = on_resource(&Operation::All);
        let essentials = essentials().into_iter().filter(|need| any_operation.allows(need));
        let needs = administration(acl.right.resource).iter().map(on_resource).chain(essentials);
        let mut lost: BTreeMap<String, BTreeSet<Operation>> = BTreeMap::new();
        for need in needs.filter(|need| self.loses(need, &acl.host) || self.loses(need, Acl::ANY_HOST)) {
            lost.entry(resource(&need)).or_default().insert(need.operation);
        }
        let is_final = lost.get("the cluster").is_some_and(|lost| lost.contains(&Operation::Alter));
        let lost = lost.iter().map(|(resource, operations)| {
            let operations: Vec<String> = operations.iter().map(|operation| format!("{operation:?}")).collect();
            format!("{} on {resource}", operations.join(", "))
        });
        let lost = lost.reduce(|all, one| format!("{all} and {one}"))?;
        let recovery = if is_final { " Only another administrator can then restore its access." } else { "" };
        Some(format!(
            "`{own}`, which runs this command, loses its own access unless it is a super user: {lost}.{recovery} \
             Grant it these operations in `access`."
        ))
    }

    fn unstated(&mut self, risks: [Option<String>; 3]) -> Vec<String> {
        risks.into_iter().flatten().filter(|risk| self.stated.insert(risk.clone())).collect()
    }
}

fn created(step: &Step) -> Option<&Acl> {
    if let Change::GrantRight(acl) = &step.change { Some(acl) } else { None }
}

fn deleted(step: &Step) -> Option<&Acl> {
    if let Change::RevokeRight(acl) = &step.change { Some(acl) } else { None }
}

fn is_user(authorizer: &ObservedAuthorizer, user: &str) -> bool {
    authorizer.principal.as_deref().and_then(|principal| principal.strip_prefix("User:")) == Some(user)
}

/// The permissions that are needed to change ACLs and to finish a run.
fn essentials() -> [Right; 3] {
    [
        Right::of(Resource::Cluster, Resource::CLUSTER_NAME, Operation::Alter),
        Right::topic(Operation::Read, &CLAIMS_TOPIC),
        Right::topic(Operation::Write, &CLAIMS_TOPIC),
    ]
}

/// The operations that `plan` and `apply` use on a type of resource.
fn administration(resource: Resource) -> &'static [Operation] {
    use Operation::{Alter, AlterConfigs, Create, Delete, Describe, DescribeConfigs};
    match resource {
        Resource::Cluster => &[Create, Alter, Describe, DescribeConfigs, AlterConfigs],
        Resource::Topic => &[Delete, Alter, Describe, DescribeConfigs, AlterConfigs],
        Resource::Group => &[Describe],
        Resource::TransactionalId | Resource::DelegationToken | Resource::User => &[],
    }
}

fn resource(right: &Right) -> String {
    match (right.resource, right.pattern) {
        (Resource::Cluster, _) => "the cluster".to_owned(),
        (resource, Pattern::Literal) => format!("{resource} `{}`", right.name),
        (resource, Pattern::Prefixed) => format!("{resource} `{}*`", right.name),
    }
}

fn action(acl: &Acl) -> String {
    let from = if acl.host == "*" { String::new() } else { format!(" from {}", acl.host) };
    format!("{:?} on {}{from}", acl.right.operation, resource(&acl.right))
}
