//! The fields of the notices about the encoding of existing records.

use serde::{Deserialize, Serialize};

/// A declared encoding that differs from that of the records.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ChangedEncoding {
    /// The topic.
    pub topic: String,
    /// `key` or `value`.
    pub side: String,
    /// The change, its consequences and a remedy, in full sentences.
    pub risk: String,
}

/// Topics whose last records were not read in time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct UncheckedEncodings {
    /// Their names, sorted.
    pub topics: Vec<String>,
}
