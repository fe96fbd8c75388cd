//! Derives the [flow record](FlowRecord) of each processor, which places its flow among those of the other processors.
//!
//! A lookup in a table does not link the table's topic to a sink, because its rows produce no results of their own.

use std::collections::{BTreeMap, BTreeSet};

use codec::flow_record::{FlowRecord, Link, TopicGraph};
use schema::internal::CollectMap as _;

use crate::internal::ir::{
    Environment, FlowRole, Gives, Join, Operation, Processor, Service, StageId, Start, TopicId, Topology,
};
use crate::kafka::acl::{self, Acl, Resource};
use crate::name::ServiceName;

impl Topology {
    /// The flow record of each processor, as generated code declares it: without a prefix and without identities.
    pub fn flow_records(&self) -> BTreeMap<ServiceName, FlowRecord> {
        let topology = self.as_declared();
        let flows = topology.processors().map(|(service, own)| (service, without_links(topology, service, own)));
        let (flows, mut links) = (flows.collect::<Vec<_>>(), links(topology));
        // An upstream processor learns only from links that a store reads its output.
        for (_, flow) in &flows {
            let Some(changelog) = flow.changelogs.first() else { continue };
            for (_, input) in &flow.stage_sources {
                if !links.iter().any(|link| link.group == flow.group && link.input == *input) {
                    let (input, output, group) = (input.clone(), changelog.clone(), flow.group.clone());
                    links.push(Link { input, output, group, starts_at_end: flow.starts_at_end });
                }
            }
        }
        let (upstream, downstream) = (TopicGraph::upstream(&links), TopicGraph::downstream(&links));
        let renamed = topology.topics.iter().filter_map(|topic| Some((topic.was.as_ref()?, topic.name.as_str())));
        let renamed: Vec<(&str, &str)> = renamed.map(|(was, name)| (was.value.as_str(), name)).collect();
        let mut stores = BTreeMap::<String, BTreeSet<(String, String)>>::new();
        for (_, flow) in &flows {
            let Some(changelog) = flow.changelogs.first() else { continue };
            for topic in upstream.reachable(flow.stage_sources.iter().map(|(_, topic)| topic.as_str())) {
                stores.entry(topic.to_owned()).or_default().insert((topic.to_owned(), changelog.clone()));
            }
        }
        let records = flows.into_iter().map(|(service, own)| {
            let fed = own.sinks.iter().filter_map(|sink| stores.get(sink)).flatten();
            let downstream_stores: BTreeSet<_> = fed.filter(|(_, it)| !own.changelogs.contains(it)).cloned().collect();
            let has_derived_acls = has_only_derived_acls(topology, service);
            let inputs = links.iter().filter(|link| link.group == own.group).map(|link| link.input.as_str());
            let origins = upstream.reachable(inputs.chain(own.stage_sources.iter().map(|(_, topic)| topic.as_str())));
            let related = downstream.reachable(origins.into_iter().chain(own.sinks.iter().map(String::as_str)));
            let links =
                links.iter().filter(|link| related.contains(link.input.as_str()) || own.sinks.contains(&link.output));
            let renames = renamed.iter().filter(|(_, name)| related.contains(name) || own.sources.contains(*name));
            let renames = renames.map(|&(was, name)| (was.to_owned(), name.to_owned())).collect_map();
            let links = links.cloned().collect();
            (service.name.clone(), FlowRecord { links, renames, downstream_stores, has_derived_acls, ..own })
        });
        records.collect_map()
    }

    /// Adds the identities that the stores of a processor have in an environment to its flow record.
    pub fn add_identities(&self, record: &mut FlowRecord, environment: Option<&Environment>) {
        let (topology, group) = (self.as_declared(), record.group.clone());
        let Some((service, _)) = topology.processors().find(|(_, own)| own.reading.group.as_str() == group) else {
            return;
        };
        let mut identities = topology.state_identities(service, environment);
        for topic in topology.flow_topics(service) {
            if let FlowRole::Changelog(id) = topic.role
                && let Some(identity) = identities.remove(&id)
            {
                record.add_identity((topic.name.as_str(), &group), identity);
            }
        }
    }
}

/// Whether the manifest manages ACLs, and lets the principal of a service read and write only the topics of its flow.
fn has_only_derived_acls(topology: &Topology, service: &Service) -> bool {
    // One build runs in all environments, so this must hold in each.
    let is_managed = topology.environments.iter().all(|environment| topology.access_in(environment).is_some());
    let Some(access) = topology.all_access().filter(|_| is_managed) else { return false };
    let own = topology.principal(service);
    let allows_topic = |Acl { principal, right, is_denial, .. }: &Acl| {
        !is_denial
            && [own.as_str(), "User:*"].contains(&principal.as_str())
            && right.resource == Resource::Topic
            && matches!(right.operation, acl::Operation::Read | acl::Operation::Write | acl::Operation::All)
    };
    topology.services.iter().all(|other| other.name == service.name || topology.principal(other) != own)
        && access.grants.iter().all(|grant| grant.principal.value != own)
        && !access.acls.iter().any(|entry| allows_topic(&entry.value))
}

pub(super) fn without_links(topology: &Topology, service: &Service, processor: &Processor) -> FlowRecord {
    let name = |topic: TopicId| topology[topic].name.to_string();
    let changelogs = topology.flow_topics(service).into_iter().filter(|topic| topic.role.is_changelog());
    let changelogs: BTreeSet<String> = changelogs.map(|topic| topic.name.to_string()).collect();
    let sinks: BTreeSet<String> = service.writes().map(|topic| name(topic.value)).collect();
    let mut holders = topology.pending_results(service, processor).holders;
    holders.retain(|(topic, _)| sinks.contains(topic) || changelogs.contains(topic));
    let mut stage_sources = BTreeSet::new();
    let gives = processor.gives();
    for (index, (stage, sources)) in processor.flow.iter().zip(record_sources(processor)).enumerate() {
        // A repeated row of a table replaces itself, and an aggregate detects repeated commands itself.
        let has_rows =
            matches!(stage.operation, Operation::Table { .. }) || processor.follows_rows(StageId(index), &gives);
        if stage.operation.has_state() && !has_rows && !service.is_aggregate() {
            stage_sources.extend(sources.into_iter().map(|topic| (stage.origin().to_string(), name(topic))));
        }
    }
    FlowRecord {
        topology: topology.name.value.to_string(),
        service: service.name.to_string(),
        group: processor.reading.group.to_string(),
        starts_at_end: processor.reading.start == Start::Latest,
        sources: service.reads_as_group().map(|topic| name(topic.value)).collect(),
        sinks,
        changelogs,
        holders,
        stage_sources,
        ..FlowRecord::default()
    }
}

pub(super) fn links(topology: &Topology) -> Vec<Link> {
    let mut links = Vec::new();
    for (_, processor) in topology.processors() {
        let link = |input: TopicId, output: TopicId| Link {
            input: topology[input].name.to_string(),
            output: topology[output].name.to_string(),
            group: processor.reading.group.to_string(),
            starts_at_end: processor.reading.start == Start::Latest,
        };
        for (stage, sources) in processor.flow.iter().zip(record_sources(processor)) {
            for output in stage.operation.sinks() {
                links.extend(sources.iter().map(|input| link(*input, output.value)));
            }
        }
    }
    links
}

/// For each stage, the topics whose records it processes.
fn record_sources(processor: &Processor) -> Vec<BTreeSet<TopicId>> {
    let gives = processor.gives();
    let mut all: Vec<BTreeSet<TopicId>> = Vec::with_capacity(processor.flow.len());
    for stage in &processor.flow {
        let is_lookup = matches!(stage.operation, Operation::Join(Join { within: None, .. }))
            && stage.inputs.first().is_some_and(|left| gives[left.value.0] == Gives::Records);
        let inputs = stage.inputs.iter().take(if is_lookup { 1 } else { usize::MAX });
        let own = stage.operation.source().filter(|_| !matches!(stage.operation, Operation::Global { .. }));
        let sources =
            inputs.flat_map(|input| &all[input.value.0]).copied().chain(own.map(|topic| topic.value)).collect();
        all.push(sources);
    }
    all
}
