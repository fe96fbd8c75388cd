//! Compares the ACLs of the principals that the manifest names. Other principals are ignored.
//!
//! An unneeded ACL of such a principal is listed. It is deleted only on request, and only if this manifest created or
//! adopted it: any other was granted by an operator or another tool, and an application may depend on it.

use std::collections::BTreeSet;

use topology::internal::access::Acl;

use super::model::ObservedAccess;
use crate::resource::Claimed;
use crate::resource::change::Change;
use crate::resource::notice::Notice;
use crate::resource::ownership::ClaimLog;
use crate::resource::state::{Desired, DesiredAccess, Observed};
use crate::resource::step::{Findings, Step};

const NOT_NEEDED: &str = "nothing in the manifest needs it";

pub(crate) fn compare(desired: &Desired, observed: &Observed, log: &ClaimLog, findings: &mut Findings) {
    let Some(wanted) = &desired.access else { return };
    match &observed.access {
        Some(ObservedAccess::Told(seen)) => compare_acls(wanted, seen, log, findings),
        Some(ObservedAccess::Withheld(why)) => findings.notices.push(Notice::AccessNotCompared { why: why.clone() }),
        None => {}
    }
}

fn compare_acls(wanted: &DesiredAccess, seen: &[Acl], log: &ClaimLog, findings: &mut Findings) {
    let (present, others): (Vec<&Acl>, Vec<&Acl>) = seen.iter().partition(|existing| wanted.declares(existing));
    let present: BTreeSet<&Acl> = present.into_iter().collect();
    // A DENY ACL that the manifest declares is intended, so only the others are reported.
    let denials: Vec<&Acl> = others.iter().copied().filter(|existing| existing.is_denial).collect();
    for (acl, reason) in wanted.all() {
        if !acl.is_denial && denials.iter().any(|existing| existing.keeps(&acl.principal, &acl.right)) {
            findings.notices.push(Notice::RightDenied { right: acl.to_string(), reason: reason.to_owned() });
        }
        if present.contains(&&acl) {
            findings.unchanged_acls += 1;
        } else {
            findings.steps.push(step("grant", reason, acl, Change::GrantRight));
        }
    }
    let principals = wanted.principals();
    let surplus =
        others.into_iter().filter(|existing| !existing.is_denial && principals.contains(existing.principal.as_str()));
    let (surplus, unowned): (Vec<_>, Vec<_>) = surplus.partition(|existing| has_owner(existing, log));
    if !unowned.is_empty() {
        findings.notices.push(Notice::AclsNotOwned { acls: unowned.iter().map(ToString::to_string).collect() });
    }
    if wanted.revokes {
        let revoke = |existing: &Acl| step("revoke", NOT_NEEDED, existing.clone(), Change::RevokeRight);
        findings.steps.extend(surplus.into_iter().map(revoke));
        return;
    }
    let rights: Vec<String> = surplus.into_iter().map(ToString::to_string).collect();
    if !rights.is_empty() {
        findings.notices.push(Notice::SurplusRights { rights });
    }
}

/// Whether any manifest owns an ACL; the ownership rules later exclude the ACLs of other manifests. A caller that does
/// not track ownership manages every ACL of the principals that it names.
fn has_owner(acl: &Acl, log: &ClaimLog) -> bool {
    *log == ClaimLog::Unasked || log.available().is_some_and(|claims| claims.contains_key(&Claimed::Right(acl.clone())))
}

fn step(verb: &str, reason: &str, acl: Acl, change: fn(Acl) -> Change) -> Step {
    Step::new(format!("access/{verb}/{acl}"), reason, change(acl))
}
