//! The inverse of creating or deleting an ACL.

use topology::internal::access::Acl;

use super::model::ObservedAccess;
use crate::resource::change::Change;
use crate::resource::revert::{Reversal, RevertState};
use crate::resource::state::Observed;

pub(crate) fn creation(acl: &Acl) -> Reversal {
    Reversal::by(Change::RevokeRight(acl.clone()))
}

pub(crate) fn deletion(acl: &Acl) -> Reversal {
    Reversal::by(Change::GrantRight(acl.clone()))
}

pub(crate) fn check_creation(acl: Acl, observed: &Observed) -> RevertState {
    if exists(&acl, observed) { RevertState::Reverted } else { RevertState::Pending(Change::GrantRight(acl)) }
}

pub(crate) fn check_deletion(acl: Acl, observed: &Observed) -> RevertState {
    if exists(&acl, observed) { RevertState::Pending(Change::RevokeRight(acl)) } else { RevertState::Reverted }
}

fn exists(acl: &Acl, observed: &Observed) -> bool {
    matches!(&observed.access, Some(ObservedAccess::Told(acls)) if acls.contains(acl))
}
