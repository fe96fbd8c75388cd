//! The last applied state of users and quotas, as stored in their claims.

use serde::{Deserialize, Serialize};
use topology::ir::{Credentials, Limits};

use super::{Claim, Claimed};
use crate::desired::Desired;
use crate::observed::Observed;

/// A user or a quota as last applied.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Applied {
    /// A user.
    User {
        /// Its SCRAM mechanisms and iterations.
        credentials: Credentials,
        /// The revision of its password, if the manifest declares one.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        revision: Option<u32>,
    },
    /// A client quota.
    Quota {
        /// The limits.
        limits: Limits,
    },
}

impl Applied {
    /// The password revision in a user's ownership record.
    pub(crate) fn revision_of(claim: &Claim) -> Option<u32> {
        match &claim.applied {
            Some(Self::User { revision, .. }) => *revision,
            _ => None,
        }
    }

    /// The declared state of a resource.
    pub(crate) fn declared(claimed: &Claimed, desired: &Desired) -> Option<Self> {
        let access = desired.access.as_ref()?;
        match claimed {
            Claimed::User(name) => {
                let user = access.users.get(&name.parse().ok()?)?;
                Some(Self::User { credentials: user.credentials.clone(), revision: user.revision })
            }
            Claimed::Quota(clients) => {
                let quota = access.quotas.iter().find(|quota| quota.clients == *clients)?;
                Some(Self::Quota { limits: quota.limits.clone() })
            }
            _ => None,
        }
    }

    /// The current state of a resource; `None` if it does not exist or was not read.
    pub(crate) fn seen(claimed: &Claimed, observed: &Observed) -> Option<Self> {
        let clients = &observed.clients;
        match claimed {
            Claimed::User(name) => {
                let credentials = clients.users.available()?.get(name)?.clone();
                Some(Self::User { credentials, revision: None })
            }
            Claimed::Quota(wanted) => {
                let quota = clients.quotas.available()?.iter().find(|quota| quota.clients == *wanted)?;
                Some(Self::Quota { limits: quota.limits.clone() })
            }
            _ => None,
        }
    }
}
