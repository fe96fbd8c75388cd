//! The consumer groups that a manifest declares.

use topology::internal::ir::{Service, Start, Topology};
use topology::name::GroupId;

/// The facts about a consumer group that its lag depends on and that the cluster does not report.
///
/// The cluster knows only the partitions that have a member or a committed offset, so a stopped service would seem to
/// have no lag on the others.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Subscription {
    /// The consumer group.
    pub group: GroupId,
    /// Where it starts on a partition without a committed offset.
    pub start: Start,
    /// The topics that it consumes.
    pub topics: Vec<String>,
}

/// The subscriptions of all consumers and processors, and then of all sink connectors, in manifest order.
pub fn subscriptions(topology: &Topology) -> Vec<Subscription> {
    let of = |service: &Service| {
        let reading = service.membership()?;
        let topics = service.reads_as_group().map(|topic| topology[topic.value].name.to_string());
        Some(Subscription { group: reading.group.clone(), start: reading.start, topics: topics.collect() })
    };
    let sinks = topology.sinks().map(|(sink, group)| {
        let topics = sink.reads().map(|topic| topology[topic.value].name.to_string());
        Subscription { group, start: topology.sink_start(sink), topics: topics.collect() }
    });
    topology.services.iter().filter_map(of).chain(sinks).collect()
}
