//! The released desired and observed state.
//!
//! Neither struct can gain a field, and no other value accompanies it through the released functions. So a member that
//! can grow carries the rest of the original: all that the released fields do not show.

use std::collections::{BTreeMap, BTreeSet};
use std::mem::take;

use serde::{Deserialize, Serialize};
use topology::Topology;
use topology::internal::bridge::{self as ir, Node as _};
use topology::ir::Environment;
use topology::name::TopicName;
use topology::platform::Platform;
use topology::source::Sources;

use crate::resource::acl::model::ObservedAccess;
use crate::resource::connector::model::{DesiredConnector, ObservedConnect};
use crate::resource::external::External;
use crate::resource::ownership::Claimant;
use crate::resource::ownership::origin::{DesiredEnvironment, Origin};
use crate::resource::replica::model::Placement;
use crate::resource::state::{self as model, DesiredAccess, ObservedClients};
use crate::resource::subject::model::{DesiredSubject, ObservedRegistry, Subject};
use crate::resource::subject::partitioning::Partitioning;
use crate::resource::topic::model::{DesiredReader, DesiredTopic, ObservedGroup, ObservedTopic};
use crate::resource::topic::rename::ObservedRename;

/// Everything that the manifest declares for a cluster and a registry.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Desired {
    /// The topics by name.
    pub topics: BTreeMap<TopicName, DesiredTopic>,
    /// The subjects by name.
    pub subjects: BTreeMap<Subject, DesiredSubject>,
    /// The ACLs, users and quotas; `None` if the manifest does not manage them.
    pub access: Option<DesiredAccess>,
    /// The previous name of each renamed topic.
    pub renamed: BTreeMap<TopicName, TopicName>,
    /// The connectors by name. They depend on an environment, so only [`Desired::for_environment`] has them.
    pub connectors: BTreeMap<String, DesiredConnector>,
    /// How connectors are treated. These are options of the command, so they are not part of the digest.
    ///
    /// Set its fields instead of replacing it: it also stores the declarations that this struct has no field for.
    pub connector_rules: ConnectorRules,
    /// The services whose consumer group is derived from their name. Nothing is applied for them, so they are not part
    /// of the digest.
    pub readers: Vec<DesiredReader>,
    /// The aggregate of each command topic and event topic. Not part of the digest.
    pub aggregates: BTreeMap<TopicName, String>,
    /// The key schemas whose ids determine how state is partitioned. They follow from the flows, so they are not part
    /// of the digest.
    pub partitioning: Partitioning,
    /// The topics and subjects that other teams manage. Nothing is applied for them, so they are not part of the digest.
    pub external: External,
    /// The owning manifest, if ownership is recorded. Not part of the digest.
    pub claimant: Option<Claimant>,
    /// The `profile` of the environment. Not part of the digest.
    pub platform: Option<Platform>,
    /// Where the manifest is applied from. If set, it distinguishes manifests of the same name.
    pub origin: Option<Origin>,
    /// The environment that is applied. If set, ownership records store it.
    pub environment: Option<DesiredEnvironment>,
}

/// How a plan treats connectors. The default suits a plan that someone reviews.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ConnectorRules {
    /// Whether removed connectors are deleted even if nothing else is. Their offsets stay.
    pub deletes_removed: bool,
    /// If set, a step that may lose the offsets of any other connector is a problem instead of a risk.
    pub may_reread: Option<BTreeSet<String>>,
    rest: Box<model::Desired>,
}

/// The current state of a cluster and a registry.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Observed {
    /// The cluster id.
    pub cluster_id: String,
    /// The number of live brokers.
    pub brokers: u32,
    /// The number of offline partitions.
    pub leaderless: usize,
    /// The number of under-replicated partitions.
    pub under_replicated: usize,
    /// Every topic by name. Configs are read only for declared topics.
    pub topics: BTreeMap<String, ObservedTopic>,
    /// The topics of the manifest that this principal may not describe. They may or may not exist.
    pub hidden_topics: BTreeSet<String>,
    /// The external topics that this principal may not describe.
    pub hidden_external_topics: BTreeSet<String>,
    /// The registry, unless the environment has none.
    pub registry: Option<ObservedRegistry>,
    /// The consumer groups that follow this topology's naming pattern; empty if the cluster refuses to list them.
    pub groups: Vec<ObservedGroup>,
    /// The ACLs; `None` if the manifest does not manage them.
    pub access: Option<ObservedAccess>,
    /// How the cluster applies its ACLs; the default if they were not read.
    pub authorizer: ObservedAuthorizer,
    /// The replica assignment of topics whose replication differs from the manifest.
    pub placement: Placement,
    /// The users and quotas, if requested.
    pub clients: ObservedClients,
    /// The renamed topics whose old topic still exists.
    pub renames: BTreeMap<String, ObservedRename>,
    /// The Connect cluster, if the manifest declares or owns a connector.
    pub connect: ObservedConnect,
}

/// The settings of the authorizer that determine the effect of an ACL.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObservedAuthorizer {
    /// The principal of this connection, derived from its login; absent if the ACLs were not read.
    pub principal: Option<String>,
    /// Whether `allow.everyone.if.no.acl.found=true` could not be ruled out.
    pub may_allow_everyone: bool,
    #[serde(skip)]
    rest: Box<model::Observed>,
}

/// Converts a state both ways. The listed fields convert with `into`, and those of the carrier have the same type.
macro_rules! conversions {
    ($state:ident { $($field:ident),* }, $member:ident: $carrier:ident { $($own:ident),* }) => {
        impl $state {
            pub(crate) fn of_model(mut model: model::$state) -> Self {
                Self {
                    $($field: take(&mut model.$field).into(),)*
                    $member: $carrier { $($own: take(&mut model.$member.$own),)* rest: Box::new(model) },
                }
            }

            pub(crate) fn into_model(self) -> model::$state {
                let mut model = *self.$member.rest;
                $(model.$field = self.$field.into();)*
                $(model.$member.$own = self.$member.$own;)*
                model
            }

            pub(crate) fn to_model(&self) -> model::$state {
                self.clone().into_model()
            }
        }

        impl Serialize for $state {
            fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                self.to_model().serialize(serializer)
            }
        }

        impl<'de> Deserialize<'de> for $state {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                model::$state::deserialize(deserializer).map(Self::of_model)
            }
        }
    };
}

conversions! {
    Desired {
        topics, subjects, access, renamed, connectors, readers, aggregates, partitioning, external, claimant, platform,
        origin, environment
    },
    connector_rules: ConnectorRules { deletes_removed, may_reread }
}

conversions! {
    Observed {
        cluster_id, brokers, leaderless, under_replicated, topics, hidden_topics, hidden_external_topics, registry,
        groups, access, placement, clients, renames, connect
    },
    authorizer: ObservedAuthorizer { principal, may_allow_everyone }
}

/// The conversions that the facades of other crates need.
pub mod bridge {
    use super::{Desired, Observed, model};

    /// The released form of a pair of states.
    pub fn released(desired: model::Desired, observed: model::Observed) -> (Desired, Observed) {
        (Desired::of_model(desired), Observed::of_model(observed))
    }

    /// The inverse of [`released`].
    pub fn models(desired: Desired, observed: Observed) -> (model::Desired, model::Observed) {
        (desired.into_model(), observed.into_model())
    }
}

impl Desired {
    /// The desired state of a topology.
    pub fn of(topology: &Topology) -> Self {
        Self::of_model(model::Desired::of(&ir::model(topology)))
    }

    /// The desired state of a topology in an environment.
    pub fn for_environment(topology: &Topology, environment: &Environment) -> Self {
        let topology = ir::model(topology);
        Self::of_model(model::Desired::for_environment(&topology, &environment.within(&topology)))
    }

    /// The empty desired state, which deletes all resources that the manifest owns.
    pub fn nothing_of(topology: &Topology, accepted: BTreeSet<String>) -> Self {
        Self::of_model(model::Desired::nothing_of(&ir::model(topology), accepted))
    }

    /// The external subjects and all that they reference, as the desired state of a cluster without their owners.
    pub fn subject_stand_ins(topology: &Topology) -> Self {
        Self::of_model(model::Desired::subject_stand_ins(&ir::model(topology)))
    }

    /// Records ownership for this manifest, so that resources that are removed from it can be detected.
    #[must_use]
    pub fn claimed_by(self, topology: &Topology) -> Self {
        Self::of_model(self.into_model().claimed_by(&ir::model(topology)))
    }

    /// Adds the ACLs that the manifest implies, if it manages access.
    #[must_use]
    pub fn with_access(self, topology: &Topology, sources: &Sources) -> Self {
        Self::of_model(self.into_model().with_access(&ir::model(topology), sources))
    }

    /// Also deletes resources that the manifest owns and no longer declares.
    #[must_use]
    pub fn deleting(self, accepted: BTreeSet<String>) -> Self {
        Self::of_model(self.into_model().deleting(accepted))
    }

    /// Makes the permitted deletions of these subjects permanent, or of all subjects if none is named.
    #[must_use]
    pub fn purging(self, subjects: BTreeSet<String>) -> Self {
        Self::of_model(self.into_model().purging(subjects))
    }

    /// Also deletes the ACLs that the manifest's principals do not need.
    #[must_use]
    pub fn revoking(self) -> Self {
        Self::of_model(self.into_model().revoking())
    }

    /// Removes the users, for a cluster without authentication.
    #[must_use]
    pub fn without_users(self) -> Self {
        Self::of_model(self.into_model().without_users())
    }

    /// The SHA-256 of all declarations, in lower-case hexadecimal.
    pub fn digest(&self) -> String {
        self.to_model().digest()
    }
}
