//! The desired SCRAM users.

use serde::{Deserialize, Serialize};
use topology::ir::{Credentials, PasswordSource, User};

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
    pub(super) fn of(user: &User) -> Self {
        let User { credentials, password, revision, .. } = user;
        Self { credentials: credentials.clone(), password: password.clone(), revision: *revision }
    }
}
