//! Records which manifests declare a topic as external or without an owner, so that an owner cannot delete it
//! unknowingly.
//!
//! Each pair of a topic and a manifest has its own record in the ownership topic. That record therefore exists without
//! an ownership record, never confers ownership, and cannot overwrite another manifest's record. Earlier releases skip
//! its key.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::baseline::PlannedBaselines;
use crate::resource::subject::reader::ReaderSchemas;

/// The version of the stored format. It is not called `format_version`, which earlier releases would read as the
/// version of an ownership record.
const EXTERNAL_FORMAT: u32 = 1;

/// Takes the place of the topic in the record that lists a manifest's external schemas. No topic can have this name.
pub(crate) const EXTERNAL_SCHEMAS: &str = "(external schemas)";

/// A record that a manifest declares a topic with `external: true`, or declares a topic that has no owner.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ExternalUse {
    /// The topic.
    pub topic: String,
    /// The name of the topology that declares it.
    pub manifest: String,
    /// Distinguishes manifests of the same name, as [`Claim::origin`](crate::claims::Claim::origin) does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<String>,
    /// The subjects of the schemas that it declares for the topic. Not every strategy names them after the topic.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub subjects: BTreeSet<String>,
    /// Whether the topic is declared without `external`. Once the topic has an ownership record, that record lists the
    /// manifest instead.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unowned: bool,
    /// The manifest's copies of the schemas of `subjects`.
    #[serde(default, skip_serializing_if = "ReaderSchemas::is_empty")]
    pub(crate) readers: ReaderSchemas,
    /// In the record for [`EXTERNAL_SCHEMAS`]: the external subjects that belong to none of the manifest's topics.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) shared_types: BTreeSet<String>,
}

/// The record key: a topic and a manifest. Its stored form never changes.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Key {
    External(String, String),
}

#[derive(Default, Serialize, Deserialize)]
struct Value {
    external_format: u32,
    origin: Option<String>,
    #[serde(default)]
    subjects: BTreeSet<String>,
    #[serde(default)]
    unowned: bool,
    #[serde(default, skip_serializing_if = "ReaderSchemas::is_empty")]
    readers: ReaderSchemas,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    shared_types: BTreeSet<String>,
}

impl ExternalUse {
    /// The record of a manifest that declares a topic without an owner.
    pub(crate) fn of_unowned(topic: &str, manifest: &str) -> Self {
        Self { topic: topic.to_owned(), manifest: manifest.to_owned(), unowned: true, ..Self::default() }
    }

    /// Parses a record; `None` if it is of another kind. The key alone protects the topic if the value is damaged.
    pub(crate) fn read(key: &[u8], value: &[u8]) -> Option<Self> {
        let Key::External(topic, manifest) = serde_json::from_slice(key).ok()?;
        let Value { origin, subjects, unowned, readers, shared_types, .. } =
            serde_json::from_slice(value).unwrap_or_default();
        Some(Self { topic, manifest, origin, subjects, unowned, readers, shared_types })
    }

    pub(crate) fn key(&self) -> Vec<u8> {
        serde_json::to_vec(&Key::External(self.topic.clone(), self.manifest.clone())).expect("strings serialize")
    }

    pub(crate) fn value(&self) -> Vec<u8> {
        let Self { origin, subjects, unowned, readers, shared_types, .. } = self.clone();
        let value = Value { external_format: EXTERNAL_FORMAT, origin, subjects, unowned, readers, shared_types };
        serde_json::to_vec(&value).expect("strings and numbers serialize")
    }
}

/// The changes to the records of external topics. They accompany a plan and are not steps.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ExternalUses {
    /// The records to write.
    pub added: Vec<ExternalUse>,
    /// The records to delete.
    pub removed: Vec<ExternalUse>,
    /// The plan's baselines, for which the released `Plan` has no field.
    #[serde(skip)]
    pub(crate) baselines: PlannedBaselines,
}

impl ExternalUses {
    /// Whether no record changes.
    pub fn is_empty(&self) -> bool {
        self.added.is_empty() && self.removed.is_empty()
    }
}
