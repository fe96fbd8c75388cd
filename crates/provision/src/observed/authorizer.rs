//! How a cluster authorizes requests, as far as a client can find out.

use serde::{Deserialize, Serialize};

/// The reason in [`ObservedAccess::Withheld`] when the cluster has no authorizer.
pub(crate) const NO_AUTHORIZER: &str = "the cluster has no authorizer, so every client has full access";

/// The settings of the authorizer that determine the effect of an ACL.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ObservedAuthorizer {
    /// The principal of this connection, derived from its login; absent if the ACLs were not read.
    pub principal: Option<String>,
    /// Whether `allow.everyone.if.no.acl.found=true` could not be ruled out. Apache Kafka reports that the setting is present,
    /// but not its value.
    pub may_allow_everyone: bool,
}
