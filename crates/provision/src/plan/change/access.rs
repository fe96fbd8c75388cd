//! Changes to SCRAM users and client quotas.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use topology::ir::{Clients, Credentials, Limit, PasswordSource, ScramMechanism, Usage};

/// A user to create, update or delete.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetUser {
    /// Its name.
    pub user: String,
    /// The current credentials; empty if the user does not exist.
    #[serde(default, skip_serializing_if = "Credentials::is_empty")]
    pub earlier: Credentials,
    /// The new credentials; empty if the user is deleted.
    #[serde(default, skip_serializing_if = "Credentials::is_empty")]
    pub credentials: Credentials,
    /// The source of the new password for all mechanisms. If absent, the password is unchanged.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password: Option<PasswordSource>,
    /// The revision of the password, as the manifest declares it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<u32>,
}

/// A client quota to change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetQuota {
    /// The quota entity.
    pub clients: Clients,
    /// The changed limits.
    pub limits: BTreeMap<Usage, LimitChange>,
}

/// A limit before and after. Without a limit, the next less specific quota applies.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LimitChange {
    /// The current value.
    pub before: Option<Limit>,
    /// The new value.
    pub after: Option<Limit>,
}

impl SetUser {
    /// Whether the user is created.
    pub fn adds(&self) -> bool {
        self.earlier.is_empty()
    }

    /// Whether the user is deleted.
    pub fn destroys(&self) -> bool {
        self.credentials.is_empty()
    }

    /// The mechanisms whose credentials are removed.
    pub(crate) fn lost(&self) -> impl Iterator<Item = ScramMechanism> {
        self.earlier.keys().copied().filter(|known| !self.credentials.contains_key(known))
    }
}

impl SetQuota {
    /// Whether the quota is created.
    pub fn adds(&self) -> bool {
        self.limits.values().all(|limit| limit.before.is_none())
    }

    /// Whether the quota is deleted.
    pub fn destroys(&self) -> bool {
        self.limits.values().all(|limit| limit.after.is_none())
    }
}
