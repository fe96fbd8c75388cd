//! The declared state and the changes of SCRAM users.

use serde::{Deserialize, Serialize};
use topology::internal::ir::{Credentials, PasswordSource, ScramMechanism, User};

/// A user as declared.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DesiredUser {
    /// Its SCRAM mechanisms and iterations.
    pub credentials: Credentials,
    /// The source of its password.
    pub password: PasswordSource,
    /// The revision of its password. If absent, only the initial password is set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<u32>,
}

impl DesiredUser {
    pub(crate) fn of(user: &User) -> Self {
        let User { credentials, password, revision, .. } = user;
        Self { credentials: credentials.clone(), password: password.clone(), revision: *revision }
    }
}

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
