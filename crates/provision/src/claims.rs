//! The ownership records of a cluster.
//!
//! A claim records which manifest created or adopted a topic, subject, ACL, user or quota. Without claims, a topic that
//! was removed from a manifest could not be distinguished from another team's topic. Each resource has one record in
//! the compacted topic [`CLAIMS_TOPIC`], so that several manifests can share a cluster. This module defines claims and
//! their format; `cluster` reads and writes the topic.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};

use topology::ir::Clients;

use crate::desired::{Desired, DesiredTopic};
use crate::observed::{Observed, ObservedRight, ObservedTopic};
use crate::runs::{Run, RunId};
use crate::setting::same_config;

mod applied;
mod external;

pub use applied::Applied;
pub use external::ExternalUse;

/// The topic of the ownership records. Earlier releases treat this name as internal to Kafka, and ignore it.
pub const CLAIMS_TOPIC: &str = topology::ir::Topic::OWNERSHIP_RECORDS;

/// The version of the stored format. It is incremented when an older reader would misinterpret a record.
const FORMAT_VERSION: u32 = 1;

/// Identifies a resource that a manifest can own. Its serialized form is a record key, and must never change.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Claimed {
    /// A topic, by its name.
    Topic(String),
    /// A subject of the registry, by its name.
    Subject(String),
    /// An ACL.
    Right(ObservedRight),
    /// A user, by its name.
    User(String),
    /// A client quota.
    Quota(Clients),
}

/// The ownership record of a resource.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Claim {
    /// The name of the topology that created or adopted the resource.
    pub manifest: String,
    /// Whether the resource is protected from deletion.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub protected: bool,
    /// Kafka's topic id. A recreated topic has another id, so this record does not apply to it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topic_id: Option<String>,
    /// The topic as last applied.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topic: Option<DesiredTopic>,
    /// The user or quota as last applied.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub applied: Option<Applied>,
    /// The other manifests that declare the resource. One of them becomes its owner when this manifest releases it.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub needed_by: BTreeSet<String>,
    /// The parties that last applied the topic as `protected`: other manifests by name, and each environment as
    /// `MANIFEST/ENVIRONMENT`.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub protected_by: BTreeSet<String>,
    /// Distinguishes manifests of the same name; see [`Origin`](crate::plan::Origin). Absent in records of earlier
    /// releases.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<String>,
    /// The environments of the manifest that have applied the resource. Empty in records of earlier releases.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub environments: BTreeSet<String>,
}

/// The result of reading the ownership records.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum ClaimLog {
    /// Not requested.
    #[default]
    Unasked,
    /// Available: all ownership records. Empty if no manifest has been applied yet.
    Told(BTreeMap<Claimed, Claim>),
    /// Unavailable to this principal, with the reason.
    Withheld(String),
    /// A newer release wrote some of the records.
    Later,
}

/// The ownership records of a cluster, and the state of resources that were removed from their manifest.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Claims {
    /// The owner of each resource.
    pub log: ClaimLog,
    /// The resources whose ownership record cannot be read.
    pub damaged: BTreeSet<Claimed>,
    /// The topics that manifests declare as external.
    pub external: BTreeSet<ExternalUse>,
    /// The records and consumers of topics that may be deleted, if requested.
    pub uses: BTreeMap<String, TopicUse>,
    /// The removed subjects that the registry still has.
    pub subjects: BTreeSet<String>,
    /// The base URL of that registry.
    pub registry: Option<String>,
    /// Why the registry refused to list its subjects, if it did.
    pub subjects_withheld: Option<String>,
    /// The unfinished runs of this manifest.
    pub unfinished: Vec<Run>,
    /// The most recently started run, of any manifest.
    pub last_run: Option<RunId>,
}

/// The size and the consumers of a topic.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TopicUse {
    /// The approximate number of records.
    pub records: u64,
    /// The groups that consume it or have committed offsets for it.
    pub readers: Vec<TopicReader>,
    /// The groups that this principal may not describe. Any of them may consume it.
    pub hidden_groups: Vec<String>,
}

impl TopicUse {
    /// The groups that have active members on the topic.
    pub(crate) fn reading(&self) -> impl Iterator<Item = &TopicReader> {
        self.readers.iter().filter(|reader| reader.members > 0)
    }

    /// Describes the records and committed offsets that would be deleted with the topic.
    pub(crate) fn loss(&self) -> Option<String> {
        let records = match self.records {
            0 => None,
            1 => Some("it has 1 record".to_owned()),
            count => Some(format!("it has about {count} records")),
        };
        let readers: Vec<String> = self.readers.iter().map(|reader| format!("`{}`", reader.group)).collect();
        let readers = (!readers.is_empty()).then(|| format!("it was recently read by {}", readers.join(", ")));
        let phrases: Vec<String> = records.into_iter().chain(readers).collect();
        (!phrases.is_empty()).then(|| phrases.join(", and "))
    }
}

/// A consumer group that uses a topic.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TopicReader {
    /// Its id.
    pub group: String,
    /// The number of members that are assigned partitions of the topic.
    pub members: usize,
}

/// The manifest on whose behalf a cluster is changed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Claimant {
    /// The name of the topology.
    pub manifest: String,
    /// The topics that it protects.
    pub protected: BTreeSet<String>,
    /// The permitted deletions; `None` if nothing may be deleted.
    pub deletion: Option<Deletion>,
}

/// The deletions that a plan may include.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Deletion {
    /// The topics for which the loss of records and committed offsets is accepted.
    pub accepted: BTreeSet<String>,
    /// Whether all resources that the manifest owns are deleted, including declared ones.
    pub everything: bool,
}

/// The stored form of an ownership record.
#[derive(Serialize)]
struct Stored {
    format_version: u32,
    #[serde(flatten)]
    claim: Claim,
}

/// A parsed record of the ownership topic.
#[derive(Debug, PartialEq, Eq)]
#[expect(clippy::large_enum_variant, reason = "nearly every record is an ownership record")]
pub(crate) enum ClaimRecord {
    Claim(Claimed, Claim),
    /// A newer release wrote the record.
    NewerFormat,
    /// The key names this resource, but the value cannot be read.
    Damaged(Claimed),
    /// The record is of another kind, such as a run record.
    Other,
}

impl Claim {
    /// Serializes the ownership record as a record value.
    pub(crate) fn to_bytes(&self) -> Vec<u8> {
        let stored = Stored { format_version: FORMAT_VERSION, claim: self.clone() };
        serde_json::to_vec(&stored).expect("strings and numbers serialize")
    }
}

impl Claimed {
    /// Serializes the resource as a record key.
    pub(crate) fn to_bytes(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("strings serialize")
    }
}

impl ClaimRecord {
    pub(crate) fn read(key: &[u8], value: &[u8]) -> Self {
        #[derive(Deserialize)]
        struct Head {
            format_version: u32,
        }
        let version = serde_json::from_slice::<Head>(value).ok().map(|head| head.format_version);
        if version.is_some_and(|version| version > FORMAT_VERSION) {
            return Self::NewerFormat;
        }
        let Ok(claimed) = serde_json::from_slice(key) else { return Self::Other };
        // Parsing a `Claim` and ignoring the version field is much faster than parsing the flattened `Stored`.
        match version.and_then(|_| serde_json::from_slice(value).ok()) {
            Some(claim) => Self::Claim(claimed, claim),
            None => Self::Damaged(claimed),
        }
    }
}

impl ClaimLog {
    /// Why the ownership records could not be read.
    pub(crate) fn why_unknown(&self) -> Option<&str> {
        match self {
            Self::Unasked | Self::Told(_) => None,
            Self::Withheld(why) => Some(why),
            Self::Later => Some("some ownership records were written by a newer version of topology"),
        }
    }

    /// All ownership records, if they were read.
    pub(crate) fn available(&self) -> Option<&BTreeMap<Claimed, Claim>> {
        if let Self::Told(claims) = self { Some(claims) } else { None }
    }

    /// The resources that this manifest owns and no longer declares.
    pub(crate) fn removed<'l>(&'l self, desired: &'l Desired) -> impl Iterator<Item = (&'l Claimed, &'l Claim)> {
        let manifest = desired.claimant.as_ref().map(|claimant| claimant.manifest.as_str());
        let is_ours = move |claim: &Claim| manifest == Some(claim.manifest.as_str());
        self.available().into_iter().flatten().filter(move |(claimed, claim)| {
            is_ours(claim) && !claimed.is_declared(desired) && !desired.is_external(claimed)
        })
    }
}

impl Claims {
    /// The topics that this manifest owns and no longer declares, unless they were deleted or recreated since.
    pub(crate) fn removed_topics<'l>(
        &'l self,
        desired: &'l Desired,
        observed: &'l Observed,
    ) -> impl Iterator<Item = (&'l str, &'l Claim, &'l ObservedTopic)> {
        self.log.removed(desired).filter_map(|(claimed, claim)| {
            let Claimed::Topic(name) = claimed else { return None };
            let topic = observed.topics.get(name)?;
            // Earlier releases let a manifest adopt the topic of the ownership records.
            (name != CLAIMS_TOPIC && claim.is_about(topic)).then_some((name.as_str(), claim, topic))
        })
    }
}

impl Claim {
    /// Whether this record belongs to the current topic of its name. An interrupted run has not recorded the topic id.
    /// The topic then counts as the same only if it has exactly the settings that the run was about to create.
    pub(crate) fn is_about(&self, topic: &ObservedTopic) -> bool {
        let is_as_made = |made: &DesiredTopic| {
            (made.partitions, made.replication_factor) == (topic.partitions, topic.replication_factor)
                && same_config(&made.config, &topic.config)
        };
        match (&self.topic_id, &topic.id) {
            (_, None) => true,
            (Some(claimed), Some(seen)) => claimed == seen,
            (None, Some(_)) => self.topic.as_ref().is_none_or(is_as_made),
        }
    }
}

impl Claimed {
    /// The name of a topic or a subject.
    pub(crate) fn name(&self) -> Option<&String> {
        match self {
            Self::Topic(name) | Self::Subject(name) => Some(name),
            Self::Right(_) | Self::User(_) | Self::Quota(_) => None,
        }
    }

    pub(crate) fn is_declared(&self, desired: &Desired) -> bool {
        match self {
            Self::Topic(name) => desired.topic(name).is_some(),
            Self::Subject(name) => {
                desired.subjects.contains_key(name.as_str()) || desired.partitioning.pins.contains_key(name.as_str())
            }
            Self::Right(right) => desired.access.as_ref().is_some_and(|access| access.declares(right)),
            Self::User(_) | Self::Quota(_) => Applied::declared(self, desired).is_some(),
        }
    }
}

impl fmt::Display for Claimed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Topic(name) => write!(f, "topic {name}"),
            Self::Subject(name) => write!(f, "subject {name}"),
            Self::Right(right) => write!(f, "{right}"),
            Self::User(name) => write!(f, "user {name}"),
            Self::Quota(clients) => write!(f, "quota of {clients}"),
        }
    }
}
