//! The current state of a cluster and a registry, as plain data.
//!
//! `observe` and `status` read it, and `contracts` and `plan` compare it with the desired state. This module sends no
//! requests and makes no decisions.
//!
//! * `topics`: topics and their configs; `renames`: the copy progress of renamed topics.
//! * `subjects`: registry subjects and their versions.
//! * `groups`: consumer groups and their lag.
//! * `access`: ACLs; `authorizer`: how they are evaluated; `clients`: users and quotas.
//! * `layout`: brokers and their replicas; `placement`: the part of that which a plan needs; `liveness`: broker liveness.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

mod topics;
mod subjects;
mod groups;
mod access;
mod authorizer;
mod clients;
mod layout;
mod placement;
mod liveness;
mod renames;

pub use access::{Decision, ObservedAccess, ObservedRight, decision};
pub(crate) use authorizer::NO_AUTHORIZER;
pub use authorizer::ObservedAuthorizer;
pub use clients::{ObservedClients, Reply};
pub use groups::{GroupMember, GroupStatus, ObservedGroup, PartitionLag};
pub use layout::{Broker, Controllers, Folder, Layout, Partition, Reassignment};
#[doc(hidden)]
pub use liveness::{BrokerLiveness as BrokerPulse, ClusterLiveness as Pulse};
pub use liveness::{BrokerLiveness, ClusterLiveness};
pub use placement::{PlacedBroker, PlacedPartition, Placement};
pub use renames::{ObservedRename, Stretch};
pub use subjects::{Earlier, EarlierReference, ObservedRegistry, ObservedSubject, Registered, Verdict};
pub use topics::{Defaults, ObservedTopic, TopicLog};

/// The current state of a cluster and a registry.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Observed {
    /// The cluster id.
    pub cluster_id: String,
    /// The number of live brokers.
    pub brokers: u32,
    /// The number of offline partitions.
    #[serde(default)]
    pub leaderless: usize,
    /// The number of under-replicated partitions.
    #[serde(default)]
    pub under_replicated: usize,
    /// Every topic by name. Configs are read only for declared topics.
    pub topics: BTreeMap<String, ObservedTopic>,
    /// The topics of the manifest that this principal may not describe. They may or may not exist.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub hidden_topics: BTreeSet<String>,
    /// The external topics that this principal may not describe.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub hidden_external_topics: BTreeSet<String>,
    /// The registry, unless the environment has none.
    pub registry: Option<ObservedRegistry>,
    /// The consumer groups that follow this topology's naming pattern; empty if the cluster refuses to list them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<ObservedGroup>,
    /// The ACLs; `None` if the manifest does not manage them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub access: Option<ObservedAccess>,
    /// How the cluster applies its ACLs; the default if they were not read.
    #[serde(default)]
    pub authorizer: ObservedAuthorizer,
    /// The replica assignment of topics whose replication differs from the manifest.
    #[serde(default)]
    pub placement: Placement,
    /// The users and quotas, if requested.
    #[serde(default)]
    pub clients: ObservedClients,
    /// The renamed topics whose old topic still exists.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub renames: BTreeMap<String, ObservedRename>,
}
