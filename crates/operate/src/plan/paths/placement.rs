//! Checks that the new source of a store has each key in the partition that has its state.

use codec::flow_record::GroupInput;
use provision::Connection;
use provision::internal::Observed;
use topology::internal::compatibility::PathChange;
use topology::internal::ir::{Input, Operation, Part, TopicId, Topology};

use super::on_cluster;
use crate::operations::plan::partitioning::follows_keys;
use crate::operations::plan::sample;

/// Why keys would be separated from their state. A store behind a repartition topic does not depend on its source.
pub(super) async fn obstacle(
    topology: &Topology,
    change: &PathChange,
    observed: &Observed,
    connection: &Connection,
) -> Option<String> {
    for (service, processor) in topology.processors() {
        let group = processor.reading.group.as_str().strip_prefix(topology.prefix());
        let own =
            |input: &GroupInput| (Some(input.group.as_str()) == group).then(|| on_cluster(topology, &input.topic));
        let old: Vec<String> = change.old.keys().filter_map(own).collect();
        let new: Vec<String> = change.new.keys().filter_map(own).filter(|topic| !old.contains(topic)).collect();
        for part in processor.parts().iter().filter(|_| !old.is_empty()) {
            let mut changelogs = topology.flow_topics(service);
            changelogs.retain(|topic| topic.role.is_changelog() && part.has(topic.role, processor));
            let existing = changelogs.iter().find_map(|topic| Some((topic, observed.topics.get(topic.name.as_str())?)));
            let Some(((declared, state), source)) = existing.zip(source_among(topology, part, &new)) else { continue };
            let name = topology[source].name.as_str();
            let consequence =
                format!("so keys would not reach the partitions that have their state in `{}`", service.name);
            let count = observed.topics.get(name).map_or(0, |topic| topic.partitions).max(declared.partitions.get());
            if count != state.partitions {
                return Some(format!("`{name}` has {count} partitions instead of {}, {consequence}", state.partitions));
            }
            let mut topics = old.iter().map(String::as_str).chain([name]);
            let (latest, denied) = sample::records(topics.clone(), observed, connection).await;
            if denied.is_some() {
                return Some(format!(
                    "the partitioners of `{}` and `{name}` are unknown without Read",
                    old.join("`, `")
                ));
            }
            let other = topics.find(|topic| follows_keys(topic, &latest, observed) == Some(false));
            if let Some(topic) = other.or(has_chosen_partitions(topology, source).then_some(name)) {
                return Some(format!("`{topic}` is not partitioned by the murmur2 hash of its keys, {consequence}"));
            }
        }
    }
    None
}

fn source_among(topology: &Topology, part: &Part, names: &[String]) -> Option<TopicId> {
    part.inputs.iter().find_map(|input| match input {
        Input::Topic(topic, _) if names.iter().any(|name| name == topology[*topic].name.as_str()) => Some(*topic),
        _ => None,
    })
}

/// Whether a sink writes a topic with `partition`.
fn has_chosen_partitions(topology: &Topology, topic: TopicId) -> bool {
    topology.processors().flat_map(|(_, processor)| &processor.flow).any(|stage| {
        matches!(&stage.operation, Operation::Sink(sink) if sink.partition.is_some())
            && stage.operation.sinks().iter().any(|sink| sink.value == topic)
    })
}
