//! The fields of the notices about other manifests that a plan affects.

use serde::{Deserialize, Serialize};

use crate::resource::subject::model::Subject;

/// Subjects that another manifest also declares.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct SharedSubjects {
    /// The name of its topology.
    pub manifest: String,
    /// The subjects, sorted.
    pub subjects: Vec<String>,
}

/// ACLs that match topics of another manifest.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ForeignTopicAcls {
    /// The name of its topology.
    pub manifest: String,
    /// The topics, sorted.
    pub topics: Vec<String>,
    /// Each ACL as a sentence without a period.
    pub acls: Vec<String>,
}

/// Another manifest that a new schema breaks, or may break.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct AffectedReader {
    /// The name of its topology.
    pub manifest: String,
    /// The topic that it declares.
    pub topic: String,
    /// The subject that gets a new version.
    pub subject: Subject,
    /// The reason.
    pub why: String,
}

/// Another manifest that can read a new schema.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct UnaffectedReader {
    /// The name of its topology.
    pub manifest: String,
    /// The topic that it declares.
    pub topic: String,
    /// The subject that gets a new version.
    pub subject: Subject,
}
