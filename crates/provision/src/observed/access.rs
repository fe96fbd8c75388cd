//! The ACLs of a cluster.

use serde::{Deserialize, Serialize};
use topology::access::{Acl, Right};

/// The result of listing all ACLs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ObservedAccess {
    /// Available: all ACLs.
    Told(Vec<ObservedRight>),
    /// Unavailable to this principal, with the reason.
    Withheld(String),
}

/// An ACL binding on a cluster.
pub type ObservedRight = Acl;

/// The result of authorizing an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Decision {
    /// An ACL allows it, possibly only from some hosts.
    Allowed,
    /// No ACL allows it.
    NotAllowed,
    /// An ACL denies it, which overrides any that allow it.
    Denied,
}

/// Evaluates these ACLs for a principal that is not a super user.
pub fn decision(rights: &[ObservedRight], principal: &str, right: &Right) -> Decision {
    let allows = |row: &ObservedRight| !row.is_denial && row.is_about(principal) && row.right.allows(right);
    if rights.iter().any(|row| row.keeps(principal, right)) {
        Decision::Denied
    } else if rights.iter().any(allows) {
        Decision::Allowed
    } else {
        Decision::NotAllowed
    }
}
