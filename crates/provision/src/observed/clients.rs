//! The SCRAM users and client quotas of a cluster.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use topology::ir::{Credentials, Quota};

/// The SCRAM users and client quotas of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObservedClients {
    /// The SCRAM users. A cluster never returns passwords.
    pub users: Reply<BTreeMap<String, Credentials>>,
    /// The quotas of users and client ids.
    pub quotas: Reply<Vec<Quota>>,
}

/// The result of an optional request.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reply<T> {
    /// Not requested.
    #[default]
    Unasked,
    /// Available: the complete response.
    Told(T),
    /// Unavailable to this principal, with the reason.
    Withheld(String),
}

impl<T> Reply<T> {
    /// The response, if there is one.
    pub fn available(&self) -> Option<&T> {
        if let Self::Told(told) = self { Some(told) } else { None }
    }
}
