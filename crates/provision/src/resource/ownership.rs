//! Defines the ownership records of a cluster, and their stored format.
//!
//! An ownership record, a [`Claim`], says which manifest created or adopted a resource. Without it, a topic that was
//! removed from a manifest could not be distinguished from another team's topic. Each resource has one record in the
//! compacted topic [`CLAIMS_TOPIC`], so that several manifests can share a cluster. `engine::ownership` has the rules.

pub(crate) mod baseline;
pub(crate) mod external;
pub(crate) mod history;
pub(crate) mod wanted_flows;
pub(crate) mod origin;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use self::external::ExternalUse;
use super::run::Run;
use super::state::{Desired, Observed};
use super::topic::model::{DesiredTopic, ObservedTopic, TopicUse, has_replicas};
use super::{Applied, Claimed};
use crate::client::cluster::ownership_log::CLAIMS_TOPIC;
use crate::model::config::same_config;
use crate::model::packing::SharedMap;
use crate::model::run::RunId;

/// The version of the stored format. It is incremented when an older reader would misinterpret a record.
const FORMAT_VERSION: u32 = 1;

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
    /// The settings as last applied, for the kinds of resource that [`Applied`] lists.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub applied: Option<Applied>,
    /// The other manifests that declare the resource. One of them becomes its owner when this manifest releases it.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub needed_by: BTreeSet<String>,
    /// The parties that last applied the topic as `protected`: other manifests by name, and each environment as
    /// `MANIFEST/ENVIRONMENT`.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub protected_by: BTreeSet<String>,
    /// Distinguishes manifests of the same name; see [`Origin`](crate::plan::Origin). Earlier releases omit it.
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
    Told(SharedMap<Claimed, Claim>),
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

/// The ownership change that accompanies a step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlannedClaim {
    /// The [`id`](crate::plan::Step::id) of the step.
    pub step: String,
    /// The resource.
    pub claimed: Claimed,
    /// The ownership record before the step.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<Claim>,
    /// The ownership record after the step; `None` if the resource then has no owner.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<Claim>,
}

/// A correction of an ownership record.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClaimRepair {
    /// The resource.
    pub claimed: Claimed,
    /// The new ownership record. If `None`, the record is deleted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<Claim>,
}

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

    /// Whether this record belongs to the current topic of its name. An interrupted run has not recorded the topic id.
    /// The topic then counts as the same only if it has exactly the settings that the run was about to create.
    pub(crate) fn is_about(&self, topic: &ObservedTopic) -> bool {
        let is_as_created = |created: &DesiredTopic| {
            created.partitions == topic.partitions
                && has_replicas(topic.replication_factor, created.replication_factor)
                && same_config(&created.config, &topic.config)
        };
        match (&self.topic_id, &topic.id) {
            (_, None) => true,
            (Some(claimed), Some(seen)) => claimed == seen,
            (None, Some(_)) => self.topic.as_ref().is_none_or(is_as_created),
        }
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

    /// The manifest in the ownership record of a resource.
    #[doc(hidden)]
    pub fn owner_of(&self, claimed: &Claimed) -> Option<&str> {
        Some(&self.available()?.get(claimed)?.manifest)
    }

    /// All ownership records, if they were read.
    pub(crate) fn available(&self) -> Option<&SharedMap<Claimed, Claim>> {
        if let Self::Told(claims) = self { Some(claims) } else { None }
    }

    /// The resources that this manifest owns and no longer declares. A partial plan sees only the selected ones.
    pub(crate) fn removed<'l>(&'l self, desired: &'l Desired) -> impl Iterator<Item = (&'l Claimed, &'l Claim)> {
        let manifest = desired.claimant.as_ref().map(|claimant| claimant.manifest.as_str());
        let is_ours = move |claim: &Claim| manifest == Some(claim.manifest.as_str());
        self.available().into_iter().flatten().filter(move |(claimed, claim)| {
            is_ours(claim) && !claimed.is_declared(desired) && !desired.is_external(claimed) && desired.selects(claimed)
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
