//! The cluster metadata: brokers, topics, partitions, configs, ACLs, SCRAM credentials and quotas.
//!
//! Durable metadata changes only through a [`Change`], so replaying the [`Journal`](journal::Journal) restores it.

pub(crate) mod acl;
pub(crate) mod scram;
pub(crate) mod change;
pub(crate) mod journal;
mod snapshot;

use std::collections::{BTreeMap, HashMap};

use change::Change;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::storage::metadata::acl::Acls;
use crate::storage::metadata::scram::ScramCredential;

/// Identifies a partition by topic id and partition index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct TopicPartition {
    pub(crate) topic: Uuid,
    pub(crate) partition: i32,
}

/// The resource that a dynamic config applies to.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub(crate) struct ConfigResource {
    /// Kafka's `ConfigResource.Type`: 2 topic, 4 broker, 8 broker logger, 16 client metrics, 32 group.
    pub(crate) kind: i8,
    /// The name of the topic, group or subscription, or the broker id. Empty for the cluster-wide broker default.
    pub(crate) name: String,
}

impl ConfigResource {
    pub(crate) const TOPIC: i8 = 2;
    pub(crate) const BROKER: i8 = 4;
    pub(crate) const BROKER_LOGGER: i8 = 8;
    pub(crate) const CLIENT_METRICS: i8 = 16;
    pub(crate) const GROUP: i8 = 32;

    pub(crate) fn topic(name: &str) -> Self {
        Self { kind: Self::TOPIC, name: name.to_owned() }
    }
}

/// The entity of a quota: pairs of an entity type (`user`, `client-id` or `ip`) and a name, sorted by type. A name of
/// `None` is the default for that type.
pub(crate) type QuotaEntity = Vec<(String, Option<String>)>;

/// A broker's registration. It applies only to the current run, and is never written to the journal.
#[derive(Clone, Debug)]
pub(crate) struct Broker {
    pub(crate) id: i32,
    pub(crate) rack: Option<String>,
    /// The advertised host and port of each listener.
    pub(crate) endpoints: BTreeMap<String, (String, u16)>,
    pub(crate) alive: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct Topic {
    pub(crate) id: Uuid,
    pub(crate) name: String,
    pub(crate) partitions: Vec<Partition>,
}

impl Topic {
    /// Whether this is one of Kafka's internal topics, to which clients must not produce.
    pub(crate) fn is_internal(&self) -> bool {
        is_internal(&self.name)
    }
}

pub(crate) fn is_internal(name: &str) -> bool {
    matches!(name, "__consumer_offsets" | "__transaction_state" | "__share_group_state")
}

/// The replica assignment and leadership of a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(clippy::struct_field_names, reason = "`partition_epoch` is Kafka's name, like `leader_epoch`")]
pub(crate) struct Partition {
    pub(crate) replicas: Vec<i32>,
    pub(crate) isr: Vec<i32>,
    /// −1 if the partition has no leader.
    pub(crate) leader: i32,
    pub(crate) leader_epoch: i32,
    pub(crate) partition_epoch: i32,
    pub(crate) adding: Vec<i32>,
    pub(crate) removing: Vec<i32>,
}

impl Partition {
    pub(crate) fn new(replicas: &[i32]) -> Self {
        Self {
            replicas: replicas.to_vec(),
            isr: replicas.to_vec(),
            leader: replicas.first().copied().unwrap_or(-1),
            leader_epoch: 0,
            partition_epoch: 0,
            adding: Vec::new(),
            removing: Vec::new(),
        }
    }
}

/// The current metadata of the cluster, like Kafka's `MetadataImage`.
#[derive(Clone, Debug, Default)]
pub(crate) struct Metadata {
    pub(crate) cluster_id: String,
    pub(crate) brokers: BTreeMap<i32, Broker>,
    topics: HashMap<Uuid, Topic>,
    names: BTreeMap<String, Uuid>,
    /// The dynamic configs. The static configs are in [`Settings`](crate::storage::config::Settings).
    pub(crate) configs: BTreeMap<ConfigResource, BTreeMap<String, String>>,
    pub(crate) acls: Acls,
    /// The SCRAM credentials, by user and mechanism (1 for SCRAM-SHA-256, 2 for SCRAM-SHA-512).
    pub(crate) scram: BTreeMap<(String, i8), ScramCredential>,
    pub(crate) quotas: BTreeMap<QuotaEntity, BTreeMap<String, f64>>,
    pub(crate) features: BTreeMap<String, i16>,
    /// The number of changes to feature levels.
    pub(crate) features_epoch: i64,
    pub(crate) next_producer_id: i64,
    /// The number of changes applied since startup, which stands in for the `KRaft` log end offset.
    pub(crate) applied: i64,
}

impl Metadata {
    pub(crate) fn topic(&self, name: &str) -> Option<&Topic> {
        self.topics.get(self.names.get(name)?)
    }

    pub(crate) fn topic_by_id(&self, id: Uuid) -> Option<&Topic> {
        self.topics.get(&id)
    }

    /// Iterates over all topics, sorted by name.
    pub(crate) fn topics(&self) -> impl Iterator<Item = &Topic> {
        self.names.values().filter_map(|id| self.topics.get(id))
    }

    pub(crate) fn partition(&self, key: TopicPartition) -> Option<&Partition> {
        self.topics.get(&key.topic)?.partitions.get(usize::try_from(key.partition).ok()?)
    }

    pub(crate) fn is_alive(&self, broker: i32) -> bool {
        self.brokers.get(&broker).is_some_and(|broker| broker.alive)
    }

    /// Returns the dynamic value that is set on exactly this resource, without fallbacks.
    pub(crate) fn config(&self, kind: i8, resource: &str, key: &str) -> Option<&str> {
        let resource = ConfigResource { kind, name: resource.to_owned() };
        self.configs.get(&resource)?.get(key).map(String::as_str)
    }

    /// Applies a change that a handler has validated, or that was read from the journal.
    pub(crate) fn apply(&mut self, change: &Change) {
        self.applied += 1;
        match change {
            Change::ClusterCreated { cluster_id } => self.cluster_id.clone_from(cluster_id),
            Change::TopicCreated { id, name, partitions } => {
                let partitions = partitions.iter().map(|replicas| Partition::new(replicas)).collect();
                self.topics.insert(*id, Topic { id: *id, name: name.clone(), partitions });
                self.names.insert(name.clone(), *id);
            }
            Change::TopicDeleted { id, name } => {
                self.topics.remove(id);
                self.names.remove(name);
                self.configs.remove(&ConfigResource::topic(name));
            }
            Change::PartitionsAdded { id, partitions, .. } => {
                if let Some(topic) = self.topics.get_mut(id) {
                    topic.partitions.extend(partitions.iter().map(|replicas| Partition::new(replicas)));
                }
            }
            Change::PartitionChanged { id, partition, to } => self.change_partition(*id, *partition, to),
            Change::ConfigChanged { resource, key, value } => self.change_config(resource, key, value.as_deref()),
            Change::AclAdded(binding) => {
                self.acls.insert(binding.clone());
            }
            Change::AclRemoved(binding) => {
                self.acls.remove(binding);
            }
            Change::ScramChanged { user, mechanism, credential } => match credential {
                Some(credential) => {
                    self.scram.insert((user.clone(), *mechanism), credential.clone());
                }
                None => {
                    self.scram.remove(&(user.clone(), *mechanism));
                }
            },
            Change::QuotaChanged { entity, key, value } => self.change_quota(entity, key, *value),
            Change::FeatureChanged { name, level } => {
                self.features.insert(name.clone(), *level);
                self.features_epoch += 1;
            }
            Change::FeaturesCounted { epoch } => self.features_epoch = *epoch,
            Change::PartitionCounted { id, partition, epoch } => {
                let partitions = self.topics.get_mut(id).map(|topic| &mut topic.partitions);
                let index = usize::try_from(*partition).unwrap_or(usize::MAX);
                if let Some(state) = partitions.and_then(|partitions| partitions.get_mut(index)) {
                    state.partition_epoch = *epoch;
                }
            }
            Change::ProducerIdsTaken { next } => self.next_producer_id = *next,
        }
    }

    fn change_partition(&mut self, id: Uuid, partition: i32, to: &change::PartitionState) {
        let Some(topic) = self.topics.get_mut(&id) else { return };
        let Some(state) = usize::try_from(partition).ok().and_then(|index| topic.partitions.get_mut(index)) else {
            return;
        };
        *state = Partition {
            replicas: to.replicas.clone(),
            isr: to.isr.clone(),
            leader: to.leader,
            leader_epoch: to.leader_epoch,
            partition_epoch: state.partition_epoch + 1,
            adding: to.adding.clone(),
            removing: to.removing.clone(),
        };
    }

    fn change_config(&mut self, resource: &ConfigResource, key: &str, value: Option<&str>) {
        let configs = self.configs.entry(resource.clone()).or_default();
        match value {
            Some(value) => {
                configs.insert(key.to_owned(), value.to_owned());
            }
            None => {
                configs.remove(key);
            }
        }
        if configs.is_empty() {
            self.configs.remove(resource);
        }
    }

    fn change_quota(&mut self, entity: &QuotaEntity, key: &str, value: Option<f64>) {
        let quotas = self.quotas.entry(entity.clone()).or_default();
        match value {
            Some(value) => {
                quotas.insert(key.to_owned(), value);
            }
            None => {
                quotas.remove(key);
            }
        }
        if quotas.is_empty() {
            self.quotas.remove(entity);
        }
    }
}
