//! A declared change that cannot be made, with the reason and advice.

use serde::{Deserialize, Serialize};

/// A declared change that this version cannot make.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Problem {
    /// The resource, such as `topic/orders`.
    pub about: String,
    /// The problem, with the relevant numbers.
    pub what: String,
    /// Why the change cannot be made, as a sentence.
    pub why: String,
    /// What to do, as an imperative sentence.
    pub help: String,
    /// Further details, such as each incompatibility of a schema.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub details: Vec<String>,
}
