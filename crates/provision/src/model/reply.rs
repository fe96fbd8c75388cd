//! The result of a request that a cluster may deny without failing the plan.

use serde::{Deserialize, Serialize};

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

    /// The same result without the content of the response.
    pub(crate) fn status(&self) -> Reply<()> {
        match self {
            Self::Unasked => Reply::Unasked,
            Self::Told(_) => Reply::Told(()),
            Self::Withheld(why) => Reply::Withheld(why.clone()),
        }
    }
}
