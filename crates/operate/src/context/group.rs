//! Resolves names to consumer groups, and fetches their members and committed offsets.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use provision::GroupStatus;
use records::offsets::Position;
use records::partitions::PartitionId;
use schema::internal::CollectMap as _;
use schema::suggest::nearest;
use topology::internal::ir::{Connector, FailureRole, Processor, Service, Start, Topology};
use topology::name::GroupId;

use super::ClusterContext;
use crate::failure::Failure;
use crate::interrupt;

/// The current state of a consumer group.
#[derive(Debug)]
pub struct Group {
    /// The service that uses the group.
    pub owner: Owner,
    /// The state and the members.
    pub status: GroupStatus,
    /// The offsets in every partition that the service reads, including internal topics, and in any other partition
    /// with a committed offset.
    pub positions: BTreeMap<PartitionId, Position>,
    /// The source topics of the service; empty for a group that is not in the manifest.
    topics: BTreeSet<String>,
}

impl Group {
    /// The group's id.
    pub fn id(&self) -> &str {
        self.owner.group.as_str()
    }

    /// The display name: the service name, or else the group id.
    pub fn name(&self) -> &str {
        self.owner.name()
    }

    /// Whether `topic` is a source topic of the service. Always true for a group that is not in the manifest.
    pub fn reads(&self, topic: &str) -> bool {
        self.topics.is_empty() || self.topics.contains(topic)
    }

    /// The positions, without internal partitions that have neither records nor a committed offset.
    pub fn relevant(&self) -> impl Iterator<Item = (&PartitionId, &Position)> {
        self.positions.iter().filter(|((topic, _), position)| {
            self.reads(topic) || position.committed.is_some() || position.bounds.first < position.bounds.end
        })
    }
}

/// A consumer group id and the service that uses it.
#[derive(Clone, Debug)]
pub struct Owner {
    /// The service or the sink connector; `None` for a group that is not in the manifest.
    pub service: Option<String>,
    /// The group id.
    pub group: GroupId,
}

impl Owner {
    /// The display name: the service name, or else the group id.
    pub fn name(&self) -> &str {
        self.service.as_deref().unwrap_or(self.group.as_str())
    }

    /// The dead-letter topic of the group, unless its service declares another one.
    pub fn dead_letter_topic(&self) -> String {
        format!("{}{}", self.group, FailureRole::DeadLetters.suffix())
    }

    /// The retry topic without a delay, which receives replayed records.
    pub fn retry_topic(&self) -> String {
        format!("{}{}", self.group, FailureRole::Retry(Duration::ZERO).suffix())
    }
}

impl ClusterContext {
    /// Every service that has a consumer group.
    pub fn owners(&self) -> Vec<Owner> {
        let services = self.services().iter();
        let owner = |service: &Service| {
            Some(Owner { service: Some(service.name.to_string()), group: service.group()?.clone() })
        };
        services.filter_map(owner).collect()
    }

    /// Like [`Self::owners`], followed by every sink connector.
    fn owners_and_sinks(&self) -> Vec<Owner> {
        let sinks = self.manifest().into_iter().flat_map(Topology::sinks);
        let sinks = sinks.map(|(sink, group)| Owner { service: Some(sink.name.to_string()), group });
        self.owners().into_iter().chain(sinks).collect()
    }

    /// The dead-letter topic of a group.
    pub(crate) fn dead_letter_topic(&self, owner: &Owner) -> String {
        let of_service = self.service_of(owner).and_then(Service::dead_letters);
        let declared = of_service.or_else(|| self.sink_of(owner)?.dead_letters.as_ref());
        let declared = self.manifest().zip(declared).map(|(topology, topic)| topology[topic.value].name.to_string());
        declared.unwrap_or_else(|| owner.dead_letter_topic())
    }

    /// The sink connector that uses a group, if the manifest declares it.
    pub(crate) fn sink_of(&self, owner: &Owner) -> Option<&Connector> {
        self.manifest()?.sink_of_group(owner.group.as_str())
    }

    /// Resolves the name of a service or a sink connector, or a group id, without checking that the group exists.
    pub fn owner(&self, name: &str) -> Result<Owner, Failure> {
        let (owners, connector) =
            (self.owners_and_sinks(), self.manifest().and_then(|topology| topology.connector(name)));
        let full_name = connector.map_or(name, |connector| connector.name.as_str());
        let named = owners.iter().find(|owner| owner.name() == full_name);
        let id = self.manifest().map_or_else(|| name.to_owned(), |topology| topology.group_on_cluster(name));
        if let Some(owner) = named.or_else(|| owners.iter().find(|owner| owner.group.as_str() == id)) {
            return Ok(owner.clone());
        }
        if let Some(service) = self.services().iter().find(|service| service.name.as_str() == name) {
            if service.is_broadcast() {
                let problem = format!("`{name}` is a broadcast consumer, so it has no consumer group and no offsets");
                return Err(
                    Failure::usage(problem).help("restart it to begin at its `start` again; `/ready` has its lag")
                );
            }
            return Err(Failure::usage(format!("`{name}` is a producer, so it has no consumer group")));
        }
        if connector.is_some() {
            return Err(Failure::usage(format!("`{name}` is a source connector, so it has no consumer group"))
                .help(format!("use `topology connectors offsets {name}`")));
        }
        let group = GroupId::existing(&id).ok_or_else(|| self.unknown(name))?;
        Ok(Owner { service: None, group })
    }

    /// Fetches a group by service name or group id.
    pub fn group(&self, name: &str) -> Result<Group, Failure> {
        let owner = self.owner(name)?;
        let status = self.group_status(&owner.group)?;
        let group = self.observed(owner, status)?;
        let exists = group.owner.service.is_some() || group.status.state != "Absent" || !group.positions.is_empty();
        if exists { Ok(group) } else { Err(self.unknown(name)) }
    }

    /// Fetches the named group, or else the groups of all services and sink connectors.
    pub fn groups(&self, name: Option<&str>) -> Result<Vec<Group>, Failure> {
        if let Some(name) = name {
            return Ok(vec![self.group(name)?]);
        }
        let owners = self.owners_and_sinks();
        if owners.is_empty() {
            return Err(Failure::usage("no service in the manifest has a consumer group").help("name a consumer group"));
        }
        let ids: Vec<GroupId> = owners.iter().map(|owner| owner.group.clone()).collect();
        let statuses = self.group_statuses(&ids)?;
        owners.into_iter().zip(statuses).map(|(owner, status)| self.observed(owner, status)).collect()
    }

    fn services(&self) -> &[Service] {
        self.manifest().map_or(&[], |topology| &topology.services)
    }

    fn unknown(&self, name: &str) -> Failure {
        if let Some(Err(absent)) = self.manifest().map(|topology| super::require_in_environment(topology, name)) {
            return absent;
        }
        let owners = self.owners_and_sinks();
        let known: Vec<&str> = owners.iter().map(Owner::name).collect();
        let failure = Failure::usage(format!("no service or consumer group is named `{name}`"));
        match nearest(name, &known) {
            Some(near) => failure.help(format!("did you mean `{near}`?")),
            None if known.is_empty() => failure.help("pass the id of a consumer group"),
            None => failure.help(format!("services with a consumer group: {}", known.join(", "))),
        }
    }

    /// Fails for a service without generated code and without a dead-letter queue, because it reads no retry topic,
    /// even if an earlier version of the service left one behind.
    pub(crate) fn require_retry_support(&self, name: &str) -> Result<(), Failure> {
        let mut others = self.services().iter().filter(|service| {
            !service.has_generated_code() && service.reading().is_none_or(|reading| reading.failure_names().is_empty())
        });
        let is_sink = self.manifest().is_some_and(|topology| topology.connector(name).is_some());
        if !is_sink && others.all(|service| service.name.as_str() != name) {
            return Ok(());
        }
        Err(Failure::usage(format!("cannot replay single records for `{name}`: it reads no retry topic"))
            .help(format!("rewind its offsets with `topology replay {name} --from POINT`, without `--to`")))
    }

    /// Whether a group belongs to a stateful processor.
    pub fn is_stateful(&self, group: &Group) -> bool {
        self.service_of(&group.owner).and_then(Service::processor).is_some_and(Processor::has_state)
    }

    /// Fetches the state and the members of a group.
    pub fn group_status(&self, group: &GroupId) -> Result<GroupStatus, Failure> {
        let status = self.group_statuses(std::slice::from_ref(group))?.pop();
        status.ok_or_else(|| Failure::environment(format!("the cluster returned no description of group `{group}`")))
    }

    fn group_statuses(&self, groups: &[GroupId]) -> Result<Vec<GroupStatus>, Failure> {
        let statuses = interrupt::block_on(async { Ok(provision::groups(&self.connection, groups).await?) })?;
        match statuses.iter().find_map(|status| Some((&status.group, status.problem.as_ref()?))) {
            None => Ok(statuses),
            Some((group, problem)) => {
                Err(Failure::environment(format!("cannot fetch the offsets of group `{group}`: {problem}")))
            }
        }
    }

    fn observed(&self, owner: Owner, status: GroupStatus) -> Result<Group, Failure> {
        let service = self.service_of(&owner);
        let committed = status.partitions.iter().map(|one| ((one.topic.clone(), one.partition), one.committed));
        let committed: BTreeMap<PartitionId, Option<i64>> = committed.collect_map();
        let (topics, sink) = (self.source_topics(&owner), self.manifest().zip(self.sink_of(&owner)));
        let known: BTreeSet<String> = topics.iter().cloned().chain(self.internal_topics(service)).collect();
        let committed_topics = committed.keys().map(|(topic, _)| topic);
        let mut partitions = Vec::new();
        for topic in known.iter().chain(committed_topics).collect::<BTreeSet<_>>() {
            // Committed offsets can outlive their topic.
            let numbers = self.client.of(topic)?.unwrap_or_default();
            let of_topic = numbers.into_iter().map(|number| (topic.clone(), number));
            let is_included = |partition: &PartitionId| known.contains(topic) || committed.contains_key(partition);
            partitions.extend(of_topic.filter(is_included));
        }
        let start = service.and_then(Service::reading).map(|reading| reading.start);
        let starts_late = start.or(sink.map(|(topology, sink)| topology.sink_start(sink))) == Some(Start::Latest);
        let bounds = self.client.bounds(&partitions)?;
        let positions = bounds.into_iter().map(|(partition, bounds)| {
            let committed = committed.get(&partition).copied().flatten();
            let begins = if starts_late && topics.contains(&partition.0) { bounds.end } else { bounds.first };
            (partition, Position { bounds, committed, begins })
        });
        let positions = positions.collect_map();
        Ok(Group { owner, status, positions, topics })
    }

    fn source_topics(&self, owner: &Owner) -> BTreeSet<String> {
        let of_service = self.service_of(owner).into_iter().flat_map(Service::reads_as_group).map(|topic| topic.value);
        let of_sink = self.sink_of(owner).into_iter().flat_map(Connector::reads).map(|topic| topic.value);
        of_service.chain(of_sink).filter_map(|topic| Some(self.manifest()?[topic].name.to_string())).collect()
    }

    /// The retry and repartition topics that a service reads.
    pub(crate) fn internal_topics(&self, service: Option<&Service>) -> Vec<String> {
        let Some((service, topology)) = service.zip(self.manifest()) else { return Vec::new() };
        let failed =
            topology.failure_topics(service).into_iter().filter(|topic| topic.role != FailureRole::DeadLetters);
        let repartition = topology.flow_topics(service).into_iter().filter(|topic| !topic.role.is_changelog());
        failed.map(|topic| topic.name).chain(repartition.map(|topic| topic.name)).map(|name| name.to_string()).collect()
    }
}
