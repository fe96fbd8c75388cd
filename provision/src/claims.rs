//! What manifests have made on a cluster, as the cluster itself remembers it.
//!
//! A claim says which manifest has made a topic, a subject or a right, or has adopted it. Without claims, a topic that
//! left a manifest could not be told from somebody else's. They are records of the compacted topic [`CLAIMS_TOPIC`], one
//! for each thing, so that several manifests share a cluster.
//! This module knows what claims mean and how they are written; `cluster` reads and writes the topic.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};

use topology::ir::Clients;

use crate::desired::{Desired, DesiredTopic};
use crate::observed::{Observed, ObservedRight, ObservedTopic};
use crate::runs::stored::Key as RunKey;
use crate::runs::{Run, RunId};
use crate::setting::same_config;

mod applied;

pub use applied::Applied;

/// Where claims are: a name that earlier releases take for one of Kafka's own, and leave alone.
pub const CLAIMS_TOPIC: &str = "__topology_claims";

/// The version of a claim's stored form. It grows when a reader of the old form would misunderstand the new one.
const FORMAT_VERSION: u32 = 1;

/// Something that a manifest has made. Its stored form is the key of a record: it never changes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Claimed {
    /// A topic, by its name.
    Topic(String),
    /// A subject of the registry, by its name.
    Subject(String),
    /// A right.
    Right(ObservedRight),
    /// A user, by its name.
    User(String),
    /// The quota of some clients.
    Quota(Clients),
}

/// Whose something is.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Claim {
    /// The name of the topology whose manifest has made or adopted it.
    pub manifest: String,
    /// Whether it is never deleted.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub protected: bool,
    /// Kafka's id of the topic. Another topic of the same name has another, and is somebody else's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topic_id: Option<String>,
    /// The topic as it was applied last.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topic: Option<DesiredTopic>,
    /// The user or the quota as it was applied last.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub applied: Option<Applied>,
    /// The other manifests that declare it too. It becomes one of theirs when this one gives it up.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub needed_by: BTreeSet<String>,
    /// Those of them that declare it `protected`, so that it is protected from the moment it becomes theirs.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub protected_by: BTreeSet<String>,
    /// Tells manifests of the same name apart; see [`Origin`](crate::plan::Origin). Absent in claims of earlier releases.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<String>,
}

/// What a cluster says of claims.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum ClaimLog {
    /// Nobody has asked.
    #[default]
    Unasked,
    /// These are all; none where no manifest has been applied yet.
    Told(BTreeMap<Claimed, Claim>),
    /// Nothing for this principal, for this reason: a phrase.
    Withheld(String),
    /// A later release has written some of them.
    Later,
}

/// The claims of a cluster, and what there is to know of things that left their manifest.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Claims {
    /// Whose everything is.
    pub log: ClaimLog,
    /// What is claimed by a record that cannot be read.
    pub damaged: BTreeSet<Claimed>,
    /// What would be lost with topics that may go, if that was asked.
    pub uses: BTreeMap<String, TopicUse>,
    /// The subjects among them that the registry still has.
    pub subjects: BTreeSet<String>,
    /// The base URL of that registry.
    pub registry: Option<String>,
    /// Why the registry does not tell which subjects it has, if that is so: a phrase.
    pub subjects_withheld: Option<String>,
    /// The runs of this manifest that have not come to their end.
    pub unfinished: Vec<Run>,
    /// The run that began last, whoever's it is.
    pub last_run: Option<RunId>,
}

/// What is in a topic, and who reads it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TopicUse {
    /// How many records it has, about.
    pub records: u64,
    /// The groups that read it now, or have a position in it.
    pub readers: Vec<TopicReader>,
    /// The groups that this principal may not look at. Any of them may read it.
    pub hidden_groups: Vec<String>,
}

impl TopicUse {
    /// The groups that read it now.
    pub(crate) fn reading(&self) -> impl Iterator<Item = &TopicReader> {
        self.readers.iter().filter(|reader| reader.members > 0)
    }

    /// What is lost with the topic besides itself: a phrase.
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

/// A consumer group that has to do with a topic.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TopicReader {
    /// Its id.
    pub group: String,
    /// How many of its consumers have partitions of the topic.
    pub members: usize,
}

/// On whose behalf a cluster is changed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Claimant {
    /// The name of the topology.
    pub manifest: String,
    /// The topics that it protects.
    pub protected: BTreeSet<String>,
    /// What may be deleted; absent where nothing goes.
    pub deletion: Option<Deletion>,
}

/// What may be deleted.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Deletion {
    /// The topics that may go with their records and the positions of groups.
    pub accepted: BTreeSet<String>,
    /// Whether nothing stays that the manifest has made, declared or not.
    pub everything: bool,
}

/// The stored form of a claim.
#[derive(Serialize)]
struct Stored {
    format_version: u32,
    #[serde(flatten)]
    claim: Claim,
}

/// What a record of the topic says.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Entry {
    Claim(Claimed, Claim),
    /// It is of a later release.
    Later,
    /// It is about this, and cannot be read.
    Damaged(Claimed),
    /// It is no claim at all.
    Foreign,
}

impl Claim {
    /// Writes a claim as a record's value.
    pub(crate) fn to_bytes(&self) -> Vec<u8> {
        let stored = Stored { format_version: FORMAT_VERSION, claim: self.clone() };
        serde_json::to_vec(&stored).expect("texts and numbers have a JSON form")
    }
}

impl Claimed {
    /// Writes it as a record's key.
    pub(crate) fn to_bytes(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("texts have a JSON form")
    }
}

impl Entry {
    pub(crate) fn read(key: &[u8], value: &[u8]) -> Self {
        #[derive(Deserialize)]
        struct Head {
            format_version: u32,
        }
        // Runs are most of the topic's bytes.
        if serde_json::from_slice::<RunKey>(key).is_ok() {
            return Self::Foreign;
        }
        let version = serde_json::from_slice::<Head>(value).ok().map(|head| head.format_version);
        if version.is_some_and(|version| version > FORMAT_VERSION) {
            return Self::Later;
        }
        let Ok(claimed) = serde_json::from_slice(key) else { return Self::Foreign };
        // The version is one field more than a claim has, and skipping it is much quicker than taking the two apart.
        match version.and_then(|_| serde_json::from_slice(value).ok()) {
            Some(claim) => Self::Claim(claimed, claim),
            None => Self::Damaged(claimed),
        }
    }
}

impl ClaimLog {
    /// Why claims are not known although somebody has asked: a phrase.
    pub(crate) fn why_unknown(&self) -> Option<&str> {
        match self {
            Self::Unasked | Self::Told(_) => None,
            Self::Withheld(why) => Some(why),
            Self::Later => Some("some ownership records were written by a newer version of topology"),
        }
    }

    /// Every claim, if they are told.
    pub(crate) fn told(&self) -> Option<&BTreeMap<Claimed, Claim>> {
        if let Self::Told(claims) = self { Some(claims) } else { None }
    }

    /// What this manifest has made and does not declare any more.
    pub(crate) fn left<'l>(&'l self, desired: &'l Desired) -> impl Iterator<Item = (&'l Claimed, &'l Claim)> {
        let manifest = desired.claimant.as_ref().map(|claimant| claimant.manifest.as_str());
        let is_ours = move |claim: &Claim| manifest == Some(claim.manifest.as_str());
        self.told()
            .into_iter()
            .flatten()
            .filter(move |(claimed, claim)| is_ours(claim) && !claimed.is_declared(desired))
    }
}

impl Claims {
    /// The topics that this manifest has made, does not declare any more, and that are still the same.
    pub(crate) fn left_topics<'l>(
        &'l self,
        desired: &'l Desired,
        observed: &'l Observed,
    ) -> impl Iterator<Item = (&'l str, &'l Claim, &'l ObservedTopic)> {
        self.log.left(desired).filter_map(|(claimed, claim)| {
            let Claimed::Topic(name) = claimed else { return None };
            let topic = observed.topics.get(name)?;
            claim.is_about(topic).then_some((name.as_str(), claim, topic))
        })
    }
}

impl Claim {
    /// Whether the topic of this name is still the one that was claimed. A run that was cut off has not learned its id; then
    /// it is the one only if it is exactly what that run was about to make.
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
