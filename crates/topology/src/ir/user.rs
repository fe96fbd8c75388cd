//! SCRAM users.
//!
//! A topology contains the source of a password, never the password itself.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::name::UserName;
use crate::source::Spanned;

/// A user that the manifest declares.
#[derive(Clone, Debug, PartialEq)]
pub struct User {
    /// The user name.
    pub name: Spanned<UserName>,
    /// The source of its password.
    pub password: PasswordSource,
    /// Its SCRAM mechanisms; never empty.
    pub credentials: Credentials,
    /// The revision of the password. Changing it makes `apply` set the password again. Without a revision, the password
    /// is set only when the user is created.
    pub revision: Option<u32>,
}

/// The SCRAM mechanisms of a user, each with its iteration count from 4096 to 16384.
pub type Credentials = BTreeMap<ScramMechanism, u32>;

/// The source from which a password is read when it is needed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PasswordSource {
    /// An environment variable.
    Variable(String),
    /// A file, by its path relative to the manifest.
    File(String),
}

/// A SCRAM mechanism (RFC 5802).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum ScramMechanism {
    /// With SHA-256.
    #[serde(rename = "scram-sha-256")]
    Sha256,
    /// With SHA-512.
    #[serde(rename = "scram-sha-512")]
    Sha512,
}

impl fmt::Display for PasswordSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Variable(name) => write!(f, "variable {name}"),
            Self::File(path) => write!(f, "file {path}"),
        }
    }
}

impl ScramMechanism {
    /// Its name in the manifest.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Sha256 => "scram-sha-256",
            Self::Sha512 => "scram-sha-512",
        }
    }
}
