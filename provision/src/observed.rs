//! What a cluster and a registry have, as plain data.
//!
//! `observe` and `status` read it, `contracts` and `plan` compare it with what is declared. Nothing here talks to a
//! server or decides anything: each kind of resource has a file of its own.
//!
//! * `topics`: topics with their settings; `renames`: how much of those with an earlier name has been copied.
//! * `subjects`: subjects of the registry with their versions.
//! * `groups`: consumer groups and how far they are.
//! * `access`: who may do what; `authorizer`: how that is decided;
//!   `clients`: who can log in, and how much they may use.
//! * `layout`: brokers, and what each of them has; `placement`: the same, as far as a plan has to know it;
//!   `pulse`: whether they answer.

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
mod pulse;
mod renames;

pub use access::{Decision, ObservedAccess, ObservedRight, decision};
pub(crate) use authorizer::NO_AUTHORIZER;
pub use authorizer::ObservedAuthorizer;
pub use clients::{ObservedClients, Reply};
pub use groups::{GroupMember, GroupStatus, ObservedGroup, PartitionLag};
pub use layout::{Broker, Controllers, Folder, Layout, Partition, Reassignment};
pub use placement::{PlacedBroker, PlacedPartition, Placement};
pub use pulse::{BrokerPulse, Pulse};
pub use renames::{ObservedRename, Stretch};
pub use subjects::{Earlier, EarlierReference, ObservedRegistry, ObservedSubject, Registered, Verdict};
pub use topics::{Defaults, ObservedTopic, TopicLog};

/// What a cluster and a registry have.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Observed {
    /// The cluster's own id.
    pub cluster_id: String,
    /// The number of live brokers.
    pub brokers: u32,
    /// How many partitions nobody leads.
    #[serde(default)]
    pub leaderless: usize,
    /// How many partitions a broker lacks records of that shall have them.
    #[serde(default)]
    pub under_replicated: usize,
    /// Every topic by name; settings only of declared ones.
    pub topics: BTreeMap<String, ObservedTopic>,
    /// The topics of the manifest that this principal may not describe. They may or may not exist.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub hidden_topics: BTreeSet<String>,
    /// The registry, unless the environment has none.
    pub registry: Option<ObservedRegistry>,
    /// The consumer groups that are called as this topology calls them; empty if the cluster does not tell.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<ObservedGroup>,
    /// Who may do what; absent where the manifest does not decide that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub access: Option<ObservedAccess>,
    /// How the cluster applies its ACLs; the default if they were not read.
    #[serde(default)]
    pub authorizer: ObservedAuthorizer,
    /// Which brokers have the topics whose replicas are not as declared.
    #[serde(default)]
    pub placement: Placement,
    /// Who can log in, and how much they may use; only what was asked.
    #[serde(default)]
    pub clients: ObservedClients,
    /// The declared topics whose earlier name is still there.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub renames: BTreeMap<String, ObservedRename>,
}
