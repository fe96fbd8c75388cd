//! The desired state and the observed state of all kinds of resource, as plain data.
//!
//! The desired state is extracted from the IR up front. Planning sees only names, numbers and strings, so it can be
//! tested without a manifest, and a saved plan can identify its input.

use std::collections::{BTreeMap, BTreeSet};

use digest_io::IoWrapper;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use topology::internal::access::{Acl, DeclaredAcl, GRANTED, Need, Right, listed, needs};
use topology::internal::ir::{
    Access, ApplyDefaults, Cluster, Credentials, Environment, Quota, Registry, Side, Topology,
};
use topology::name::{PrincipalName, TopicName, UserName};
use topology::platform::Platform;
use topology::source::{Location, Sources};

use super::acl::model::{DesiredAcl, ObservedAccess, ObservedAuthorizer};
use super::connector::model::{ConnectorRules, DesiredConnector, ObservedConnect};
use super::external::External;
use super::ownership::baseline::Baselines;
use super::ownership::history::AppliedHistories;
use super::ownership::origin::{DesiredEnvironment, Origin};
use super::ownership::wanted_flows::WantedDigests;
use super::ownership::{Claimant, Deletion};
use super::replica::model::Placement;
use super::selection::Selection;
use super::subject::deletion::DeletableSubjects;
use super::subject::model::{DesiredSubject, ObservedRegistry, Subject};
use super::subject::partitioning::Partitioning;
use super::topic::model::{DesiredReader, DesiredTopic, ObservedGroup, ObservedTopic, validation_configs};
use super::topic::rename::ObservedRename;
use super::user::model::DesiredUser;
use crate::model::packing::{SharedMap, shrink_to_fit};
use crate::model::reply::Reply;
use crate::model::revision::CommitId;

/// Everything that the manifest declares for a cluster and a registry.
///
/// Its serialized form is hashed into saved plans, so a new field must be skipped while it has its default.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Desired {
    /// The topics by name.
    pub topics: SharedMap<TopicName, DesiredTopic>,
    /// The subjects by name.
    pub subjects: BTreeMap<Subject, DesiredSubject>,
    /// The ACLs, users and quotas; `None` if the manifest does not manage them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub access: Option<DesiredAccess>,
    /// The previous name of each renamed topic.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub renamed: BTreeMap<TopicName, TopicName>,
    /// The connectors by name. They depend on an environment, so only [`Desired::for_environment`] has them.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub connectors: BTreeMap<String, DesiredConnector>,
    /// The versions of subjects that are pinned. Saved plans have a digest with this name for them.
    #[serde(rename = "extension", default, skip_serializing_if = "PinnedVersions::is_empty")]
    pub pinned: PinnedVersions,
    /// How connectors are treated. These are options of the command, so they are not part of the digest.
    #[serde(skip)]
    pub connector_rules: ConnectorRules,
    /// The services whose consumer group is derived from their name. Nothing is applied for them, so they are not part
    /// of the digest.
    #[serde(skip)]
    pub readers: Vec<DesiredReader>,
    /// The aggregate of each command topic and event topic. Not part of the digest.
    #[serde(skip)]
    pub aggregates: BTreeMap<TopicName, String>,
    /// The key schemas whose ids determine how state is partitioned. They follow from the flows, so they are not part
    /// of the digest.
    #[serde(skip)]
    pub partitioning: Partitioning,
    /// The topics and subjects that other teams manage. Nothing is applied for them, so they are not part of the digest.
    #[serde(skip)]
    pub external: External,
    /// The owning manifest, if ownership is recorded. Not part of the digest.
    #[serde(skip)]
    pub claimant: Option<Claimant>,
    /// The `profile` of the environment. Not part of the digest.
    #[serde(skip)]
    pub platform: Option<Platform>,
    /// Where the manifest is applied from. If set, it distinguishes manifests of the same name.
    #[serde(skip)]
    pub origin: Option<Origin>,
    /// The environment that is applied. If set, ownership records store it.
    #[serde(skip)]
    pub environment: Option<DesiredEnvironment>,
    /// The resources to which the plan is limited. It is an option of the command.
    #[serde(skip)]
    pub selection: Option<Selection>,
    /// The subjects to delete permanently; empty for all that are deleted. It is an option of the command.
    #[serde(skip)]
    pub purge: Option<BTreeSet<String>>,
    /// What `apply` does without being asked. Not part of the digest.
    #[serde(skip)]
    pub defaults: ApplyDefaults,
    /// The subjects of internal topics. They follow from the topics, so they are not part of the digest.
    #[serde(skip)]
    pub internal_subjects: BTreeSet<String>,
}

/// The versions of subjects that keys or references are pinned to.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct PinnedVersions {
    /// The subjects that only keys with a `key_version` use.
    #[serde(rename = "pinned_key_subjects", skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) key_subjects: BTreeSet<String>,
    /// The earlier versions of managed subjects, by pinned subject.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) earlier_versions: BTreeMap<Subject, DesiredSubject>,
}

impl PinnedVersions {
    fn is_empty(&self) -> bool {
        self.key_subjects.is_empty() && self.earlier_versions.is_empty()
    }
}

/// The ACLs, users and quotas that a manifest declares.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DesiredAccess {
    /// The ACLs that each principal needs, sorted and deduplicated.
    pub rights: Vec<DesiredAcl>,
    /// The other ACLs of `access.acls`, each with its reason.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty", with = "without_reasons")]
    pub acls: BTreeMap<Acl, String>,
    /// The SCRAM users.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub users: BTreeMap<UserName, DesiredUser>,
    /// The client quotas.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub quotas: Vec<Quota>,
    /// Whether unneeded ACLs of these principals are deleted. This is an option of the command, so it is not part of
    /// the digest.
    #[serde(skip)]
    pub revokes: bool,
}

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
    /// The Connect cluster, if the manifest declares or owns a connector.
    #[serde(default, skip_serializing_if = "ObservedConnect::is_unasked")]
    pub connect: ObservedConnect,
    /// What the ownership topic has besides the ownership records.
    #[serde(skip)]
    pub recorded: Recorded,
    /// The state of the subjects that the plan may delete.
    #[serde(skip)]
    pub deletable: DeletableSubjects,
}

/// What earlier runs have recorded for comparisons.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Recorded {
    /// The last applied commit of the manifest, by environment.
    pub(crate) last_applied: BTreeMap<String, CommitId>,
    pub(crate) baselines: Baselines,
    pub(crate) histories: AppliedHistories,
    pub(crate) wanted_flows: WantedDigests,
}

/// The SCRAM users and client quotas of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObservedClients {
    /// The SCRAM users. A cluster never returns passwords.
    pub users: Reply<BTreeMap<String, Credentials>>,
    /// The quotas of users and client ids.
    pub quotas: Reply<Vec<Quota>>,
}

impl Desired {
    /// The desired state of a topology.
    ///
    /// Each key or value with a schema has a subject, and so does each referenced schema.
    pub fn of(topology: &Topology) -> Self {
        let mut desired =
            Self { partitioning: Partitioning::of(topology), external: External::of(topology), ..Self::default() };
        for topic in topology.managed_topics() {
            desired.topics.insert(topic.name.clone(), DesiredTopic::of(topic));
            desired.renamed.extend(topic.was.as_ref().map(|was| (topic.name.clone(), was.value.clone())));
        }
        for topic in topology.services.iter().flat_map(|service| topology.failure_topics(service)) {
            desired.topics.insert(topic.name.clone(), DesiredTopic::of_failures(topic));
        }
        for topic in topology.services.iter().flat_map(|service| topology.flow_topics(service)) {
            let subjects = [Side::Key, Side::Value].into_iter().flat_map(|side| topic.subjects(topology, side));
            desired.internal_subjects.extend(subjects.map(|(_, name)| name));
            desired.topics.insert(topic.name.clone(), DesiredTopic::of_flow(topic));
        }
        for found in topology.subject_versions().into_iter().filter(|found| found.is_managed) {
            desired.add_version(topology, &found);
        }
        desired.topics.shrink_to_fit();
        shrink_to_fit(&mut desired.subjects);
        desired.require_external_ids(topology);
        for (service, _) in topology.processors().filter(|(service, _)| service.is_aggregate()) {
            let topics = service.reads().chain(service.writes());
            let topics = topics.map(|topic| (topology[topic.value].name.clone(), service.name.to_string()));
            desired.aggregates.extend(topics);
        }
        desired.defaults = topology.apply_defaults;
        desired.pinned.key_subjects = topology.pinned_key_subjects();
        desired.readers = topology.services.iter().filter_map(|service| DesiredReader::of(topology, service)).collect();
        desired
    }

    /// For a subject that is named after a renamed topic, that topic and the same subject of the old topic.
    pub(crate) fn predecessor(&self, subject: &Subject) -> Option<(&TopicName, Subject)> {
        let (name, suffix) = subject.as_str().rsplit_once('-')?;
        let (topic, old) = self.renamed.iter().find(|(topic, _)| topic.as_str() == name)?;
        Some((topic, Subject(format!("{old}-{suffix}").into())))
    }

    /// The desired state of a topology in an environment. Enables schema validation (`validate: true`) if the brokers
    /// support it.
    pub fn for_environment(topology: &Topology, environment: &Environment) -> Self {
        let topology = &*topology.with_environment(Some(environment.name.as_str()));
        let mut desired =
            Self { platform: environment.profile.as_ref().map(|profile| profile.value), ..Self::of(topology) };
        desired.connectors = DesiredConnector::all(topology);
        // The subjects of plain JSON only let a registry check changes.
        if matches!(environment.registry, Registry::Absent)
            && !topology.declares_subjects()
            && topology.user_of_schema_ids().is_none()
        {
            desired.subjects.clear();
        }
        if !matches!(environment.cluster, Cluster::Embedded(_)) {
            return desired;
        }
        for topic in topology.topics.iter().filter(|topic| topic.validate.is_some()) {
            for side in [Side::Key, Side::Value] {
                if topology.named(topic, side).is_empty() {
                    continue;
                }
                if let Some(declared) = desired.topics.get_mut(&topic.name) {
                    declared.config.extend(validation_configs(topic, side));
                }
            }
        }
        desired
    }

    /// Records ownership for this manifest, so that resources that are removed from it can be detected.
    #[must_use]
    pub fn claimed_by(mut self, topology: &Topology) -> Self {
        let protected = topology.topics.iter().filter(|topic| topic.protected).map(|topic| topic.name.to_string());
        let (manifest, protected) = (topology.prefixed_name(), protected.collect());
        self.claimant = Some(Claimant { manifest, protected, deletion: None });
        self
    }

    /// Also deletes resources that the manifest owns and no longer declares. Data loss is accepted for the topics in
    /// `accepted`.
    #[must_use]
    pub fn deleting(mut self, accepted: BTreeSet<String>) -> Self {
        if let Some(claimant) = &mut self.claimant {
            claimant.deletion = Some(Deletion { accepted, everything: false });
        }
        self.revoking()
    }

    /// The empty desired state, which deletes all resources that the manifest owns. Data loss is accepted for the
    /// topics in `accepted`.
    pub fn nothing_of(topology: &Topology, accepted: BTreeSet<String>) -> Self {
        let mut nothing = Self { external: External::of(topology), ..Self::default() }.claimed_by(topology);
        if let Some(claimant) = &mut nothing.claimant {
            claimant.deletion = Some(Deletion { accepted, everything: true });
        }
        nothing
    }

    /// Whether a subject gets no further version, because no writer needs the id of its declared schema.
    pub(crate) fn keeps_versions(&self, subject: &Subject) -> bool {
        self.pinned.key_subjects.contains(subject.as_str())
    }

    pub(crate) fn topic(&self, name: &str) -> Option<&DesiredTopic> {
        self.topics.get(&name.parse().ok()?)
    }

    /// The SHA-256 of all declarations, in lower-case hexadecimal. Two digests are equal exactly if the declarations
    /// are.
    ///
    /// # Panics
    ///
    /// Never: maps with string keys can always be serialized to JSON.
    pub fn digest(&self) -> String {
        let mut hash = IoWrapper(Sha256::new());
        // Serializing directly into the hash avoids a second copy of thousands of schemas in memory.
        serde_json::to_writer(&mut hash, self).expect("maps with string keys serialize");
        hex::encode(hash.0.finalize())
    }

    /// Adds the ACLs that the manifest implies, if it manages access.
    #[must_use]
    pub fn with_access(self, topology: &Topology, sources: &Sources) -> Self {
        let access = topology.access.as_ref().map(|access| DesiredAccess::of(topology, access, sources));
        Self { access, ..self }
    }

    /// Removes the users, for a cluster without authentication.
    #[must_use]
    pub fn without_users(mut self) -> Self {
        if let Some(access) = &mut self.access {
            access.users.clear();
        }
        self
    }

    /// Also deletes the ACLs that the manifest's principals do not need.
    #[must_use]
    pub fn revoking(mut self) -> Self {
        if let Some(access) = &mut self.access {
            access.revokes = true;
        }
        self
    }

    /// Whether the plan deletes everything that the manifest owns.
    pub(crate) fn destroys(&self) -> bool {
        let deletion = self.claimant.as_ref().and_then(|claimant| claimant.deletion.as_ref());
        deletion.is_some_and(|deletion| deletion.everything)
    }
}

impl DesiredAccess {
    /// Every ALLOW ACL, and whether a service or a connector needs it.
    pub(crate) fn allowed(&self) -> impl Iterator<Item = (Acl, bool)> {
        let needed = self
            .rights
            .iter()
            .map(|need| (Acl::granted(need.principal.as_str(), need.right.clone()), !need.reason.starts_with(GRANTED)));
        needed.chain(self.acls.keys().filter(|acl| !acl.is_denial).map(|acl| (acl.clone(), false)))
    }

    fn of(topology: &Topology, access: &Access, sources: &Sources) -> Self {
        let with_line = |reason: &str, place: Location| {
            let line = sources.line_column(place).line;
            if place.file == topology.name.location.file {
                format!("{reason} (line {line})")
            } else {
                format!("{reason} ({}, line {line})", sources.get(place.file).path())
            }
        };
        let mut reasons: BTreeMap<(PrincipalName, Right), String> = BTreeMap::new();
        for Need { principal, right, reason, place, .. } in needs(topology) {
            reasons.entry((principal, right)).or_insert_with(|| with_line(&reason, place));
        }
        let acls = reasons.into_iter().map(|((principal, right), reason)| DesiredAcl { principal, right, reason });
        let users = access.users.iter().map(|user| (user.name.value.clone(), DesiredUser::of(user)));
        let quotas = access.quotas.iter().map(|quota| quota.value.clone());
        let mut desired =
            Self { rights: acls.collect(), users: users.collect(), quotas: quotas.collect(), ..Self::default() };
        for DeclaredAcl { acl, reason, place } in listed(topology) {
            if !desired.declares(&acl) {
                desired.acls.insert(acl, with_line(&reason, place));
            }
        }
        desired
    }
}

/// Serializes ACLs as a list. Their reasons change when lines move, so they are not part of the digest.
mod without_reasons {
    use std::collections::BTreeMap;

    use serde::{Deserialize as _, Deserializer, Serializer};
    use topology::internal::access::Acl;

    pub(crate) fn serialize<S: Serializer>(acls: &BTreeMap<Acl, String>, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(acls.keys())
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<BTreeMap<Acl, String>, D::Error> {
        Ok(Vec::<Acl>::deserialize(deserializer)?.into_iter().map(|acl| (acl, String::new())).collect())
    }
}
