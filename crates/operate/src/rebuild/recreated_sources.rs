//! Finds the sources that were recreated after a processor had read them, from their [ids](codec::source_ids).

use std::collections::{BTreeMap, BTreeSet};

use codec::source_ids;
use records::Record;
use records::partitions::{Bounds, PartitionId};
use records::read::Range;
use schema::internal::CollectMap as _;
use topology::internal::ir::{Service, Topology};

use crate::failure::Failure;
use crate::operations::context::ClusterContext;
use crate::{interrupt, log};

/// The sources whose earlier topic has contributed to the state.
pub(super) fn find(
    context: &ClusterContext,
    topology: &Topology,
    service: &Service,
) -> Result<BTreeSet<String>, Failure> {
    let mut topics = earlier(context, topology, service)?;
    topics.retain(|name| service.reads_as_group().any(|topic| topology[topic.value].name.as_str() == name));
    Ok(topics)
}

/// Those sources, and the topics that are no longer sources. Reads all of partition 0 of each changelog.
pub(super) fn earlier(
    context: &ClusterContext,
    topology: &Topology,
    service: &Service,
) -> Result<BTreeSet<String>, Failure> {
    let mut partitions: Vec<PartitionId> = Vec::new();
    for topic in topology.flow_topics(service).iter().filter(|topic| topic.role.is_changelog()) {
        partitions.extend(context.client.of(topic.name.as_str())?.map(|_| (topic.name.to_string(), 0)));
    }
    if partitions.is_empty() {
        return Ok(BTreeSet::new());
    }
    let whole =
        |(partition, bounds): (PartitionId, Bounds)| (partition, Range { from: bounds.first, to: Some(bounds.end) });
    let ranges: BTreeMap<PartitionId, Range> = context.client.bounds(&partitions)?.into_iter().map(whole).collect_map();
    let sources: BTreeSet<String> =
        service.reads_as_group().map(|topic| topology[topic.value].name.to_string()).collect();
    interrupt::block_on(async {
        let topics = provision::internal::placement(&context.connection, &sources).await?.topics;
        let current = |topic: &str| u128::from_str_radix(topics.get(topic)?.id.as_deref()?, 16).ok();
        let (mut reader, mut recreated) = (log::read(&context.cluster, ranges)?, BTreeSet::new());
        while let Some(Record { key, value, place, .. }) = reader.next().await? {
            let Some((topic, id)) = key.as_deref().and_then(source_ids::parse_key) else { continue };
            if !sources.contains(topic) || current(topic).is_some_and(|current| current != id) {
                let entry = (topic.to_owned(), id, place.topic);
                _ = if value.is_some() { recreated.insert(entry) } else { recreated.remove(&entry) };
            }
        }
        Ok(recreated.into_iter().map(|(topic, ..)| topic).collect())
    })
}
