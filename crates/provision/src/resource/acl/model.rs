//! The declared and the observed ACLs, and the settings of the authorizer that evaluates them.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use topology::internal::access::{Acl, Right};
use topology::name::PrincipalName;

use super::authorization::Authorization;
use crate::resource::state::DesiredAccess;

/// The reason in [`ObservedAccess::Withheld`] when the cluster has no authorizer.
pub(crate) const NO_AUTHORIZER: &str = "the cluster has no authorizer, so every client has full access";

/// An ACL that a principal needs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DesiredAcl {
    /// The principal.
    pub principal: PrincipalName,
    /// The operation and the resource.
    #[serde(flatten)]
    pub right: Right,
    /// Why it is needed, with the line of the manifest. Lines can move, so this is not part of the digest.
    #[serde(skip)]
    pub reason: String,
}

/// An ACL binding on a cluster.
pub type ObservedAcl = Acl;

/// The result of listing all ACLs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ObservedAccess {
    /// Available: all ACLs.
    Told(Vec<Acl>),
    /// Unavailable to this principal, with the reason.
    Withheld(String),
}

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
pub fn decision(acls: &[Acl], principal: &str, right: &Right) -> Decision {
    match Authorization::of(acls, principal, right) {
        Authorization::Denied => Decision::Denied,
        Authorization::NotAllowed => Decision::NotAllowed,
        Authorization::Allowed | Authorization::AllowedExcept(_) | Authorization::AllowedFrom(_) => Decision::Allowed,
    }
}

/// The settings of the authorizer that determine the effect of an ACL.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObservedAuthorizer {
    /// The principal of this connection, derived from its login; absent if the ACLs were not read.
    pub principal: Option<String>,
    /// Whether `allow.everyone.if.no.acl.found=true` could not be ruled out. Apache Kafka reports that the setting is present,
    /// but not its value.
    pub may_allow_everyone: bool,
}

impl DesiredAccess {
    /// Every desired ACL once, with its reason: first those of services and grants, then the explicitly listed ones.
    pub fn all(&self) -> impl Iterator<Item = (Acl, &str)> {
        let needed = self.rights.iter();
        let needed = needed.map(|need| (Acl::granted(need.principal.as_str(), need.right.clone()), &*need.reason));
        needed.chain(self.acls.iter().map(|(acl, reason)| (acl.clone(), reason.as_str())))
    }

    /// Whether the manifest declares exactly this ACL.
    pub fn declares(&self, acl: &Acl) -> bool {
        self.acls.contains_key(acl) || (acl.is_plain() && self.needs(&acl.principal, &acl.right))
    }

    /// The principals that have an ALLOW ACL in the manifest. A DENY ACL alone does not make the manifest responsible
    /// for the other ACLs of its principal.
    pub fn principals(&self) -> BTreeSet<&str> {
        let listed = self.acls.keys().filter(|acl| !acl.is_denial).map(|acl| acl.principal.as_str());
        self.rights.iter().map(|need| need.principal.as_str()).chain(listed).collect()
    }

    /// Whether a service or a grant needs exactly this ACL.
    fn needs(&self, principal: &str, right: &Right) -> bool {
        self.rights.binary_search_by(|known| (known.principal.as_str(), &known.right).cmp(&(principal, right))).is_ok()
    }
}
