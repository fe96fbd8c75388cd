//! The changes that can be made to the metadata. The journal stores them as JSON.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::{ConfigResource, Partition};
use crate::storage::metadata::QuotaEntity;
use crate::storage::metadata::acl::AclBinding;
use crate::storage::metadata::scram::ScramCredential;

/// One change to the metadata, like a record of the `KRaft` metadata log.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Change {
    ClusterCreated {
        cluster_id: String,
    },
    TopicCreated {
        id: Uuid,
        name: String,
        /// Each partition's replicas, the preferred leader first.
        partitions: Vec<Vec<i32>>,
    },
    TopicDeleted {
        id: Uuid,
        name: String,
    },
    PartitionsAdded {
        id: Uuid,
        /// The index of the first new partition.
        first: i32,
        partitions: Vec<Vec<i32>>,
    },
    PartitionChanged {
        id: Uuid,
        partition: i32,
        to: PartitionState,
    },
    /// A `value` of `None` removes the override.
    ConfigChanged {
        resource: ConfigResource,
        key: String,
        value: Option<String>,
    },
    AclAdded(AclBinding),
    AclRemoved(AclBinding),
    ScramChanged {
        user: String,
        mechanism: i8,
        credential: Option<ScramCredential>,
    },
    QuotaChanged {
        entity: QuotaEntity,
        key: String,
        value: Option<f64>,
    },
    FeatureChanged {
        name: String,
        level: i16,
    },
    /// Restores the features epoch. Appears only in snapshots.
    FeaturesCounted {
        epoch: i64,
    },
    /// Restores a partition epoch. Appears only in snapshots.
    PartitionCounted {
        id: Uuid,
        partition: i32,
        epoch: i32,
    },
    /// The producer ids below `next` have been allocated.
    ProducerIdsTaken {
        next: i64,
    },
}

/// The new state of a partition. Applying it increments the partition epoch.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PartitionState {
    pub(crate) replicas: Vec<i32>,
    pub(crate) isr: Vec<i32>,
    pub(crate) leader: i32,
    pub(crate) leader_epoch: i32,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) adding: Vec<i32>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) removing: Vec<i32>,
}

impl From<&Partition> for PartitionState {
    fn from(partition: &Partition) -> Self {
        Self {
            replicas: partition.replicas.clone(),
            isr: partition.isr.clone(),
            leader: partition.leader,
            leader_epoch: partition.leader_epoch,
            adding: partition.adding.clone(),
            removing: partition.removing.clone(),
        }
    }
}
