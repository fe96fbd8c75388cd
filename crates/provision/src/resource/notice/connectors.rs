//! The fields of the notices about connectors and their databases.

use serde::{Deserialize, Serialize};

/// Keys that a connector's class does not declare.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct UnknownConnectorKeys {
    /// The connector.
    pub connector: String,
    /// A line for each key.
    pub keys: Vec<String>,
}

/// A finding about the database of a connector.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct DatabaseWarning {
    /// What was found, with the names of the connectors.
    pub what: String,
    /// Why it matters, as a sentence.
    pub why: String,
    /// What to do.
    pub help: String,
}
