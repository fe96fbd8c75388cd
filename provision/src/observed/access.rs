//! Who may do what on a cluster, as it says itself.

use serde::{Deserialize, Serialize};
use topology::access::{Acl, Right};

/// What a cluster says when it is asked for all rights.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ObservedAccess {
    /// These are all.
    Told(Vec<ObservedRight>),
    /// Nothing, for this reason: a phrase.
    Withheld(String),
}

/// An ACL binding on a cluster.
pub type ObservedRight = Acl;

/// What somebody can do on a cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Decision {
    /// It is allowed, though maybe only from some addresses.
    Allowed,
    /// Nothing allows it.
    NotAllowed,
    /// It is denied, whatever allows it.
    Denied,
}

/// What a cluster with these rights decides, for a principal that is no super user.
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
