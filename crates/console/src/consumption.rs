//! Determines which consumer groups have consumed a record, from their polled offsets.
//!
//! A group has consumed a record once it has committed a later offset. Kafka does not record whether the group
//! processed the record or was reset past it.

use std::collections::BTreeMap;

use monitoring::messages::DETAILS;
use monitoring::search::TRANSACTION;
use provision::GroupStatus;
use schema::internal::CollectMap as _;
use serde::Serialize;
use serde_json::Value;
use topology::internal::ir::Topology;

/// The groups that read the topics of a timeline, declared or not.
#[derive(Debug)]
pub(crate) struct Readers<'a> {
    /// The groups of each topic. A declared group that the poll did not return has no status.
    topics: BTreeMap<&'a str, BTreeMap<String, Option<&'a GroupStatus>>>,
    /// Why groups may be missing.
    pub(crate) problem: Option<String>,
}

/// The progress of one group relative to one record.
#[derive(Debug, Serialize)]
pub(crate) struct Consumption<'a> {
    pub(crate) group: &'a str,
    pub(crate) state: ConsumptionState,
}

/// The states, with those that need attention first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ConsumptionState {
    /// The committed offset is at or before the record.
    Pending,
    /// The group has committed nothing in the record's partition.
    NoCommit,
    Unknown,
    Consumed,
}

impl<'a> Readers<'a> {
    pub(crate) fn new(
        topics: impl Iterator<Item = &'a str>,
        topology: Option<&Topology>,
        groups: &'a Result<Vec<GroupStatus>, String>,
        listing_problem: Option<&String>,
    ) -> Self {
        let polled = groups.as_deref().unwrap_or_default();
        let mut topics: BTreeMap<&str, BTreeMap<_, _>> = topics.map(|topic| (topic, BTreeMap::new())).collect_map();
        for (topic, group) in topology.into_iter().flat_map(subscriptions) {
            if let Some(readers) = topics.get_mut(topic.as_str()) {
                readers.insert(group.clone(), polled.iter().find(|status| status.group == group));
            }
        }
        for status in polled {
            for partitions in status.partitions.chunk_by(|one, other| one.topic == other.topic) {
                let topic = partitions[0].topic.as_str();
                // The group of dead-letter replays only stores which records were replayed.
                let queue = status.group.strip_suffix("-replay");
                let is_replay = queue.is_some_and(|queue| queue == topic || queue.ends_with("-dead-letters"));
                if let Some(readers) = topics.get_mut(topic).filter(|_| !is_replay) {
                    readers.insert(status.group.clone(), Some(status));
                }
            }
        }
        let unreadable = polled.iter().find(|status| status.partitions.is_empty() && status.problem.is_some());
        let unreadable = unreadable.map(|status| format!("the offsets of group {} cannot be read", status.group));
        Self { topics, problem: groups.as_ref().err().or(listing_problem).cloned().or(unreadable) }
    }

    /// The state of each group that reads the topic of a record.
    pub(crate) fn of(&self, record: &Value) -> Vec<Consumption<'_>> {
        let groups = record["topic"].as_str().and_then(|topic| self.topics.get(topic)).into_iter().flatten();
        let mut all: Vec<_> =
            groups.map(|(group, status)| Consumption { group, state: state(*status, record) }).collect();
        all.sort_by_key(|consumption| consumption.state);
        all
    }
}

/// The topics that the services and the sink connectors read, each with the group that reads it.
fn subscriptions(topology: &Topology) -> impl Iterator<Item = (String, String)> {
    let of_sinks = topology.sinks().flat_map(move |(sink, group)| {
        sink.reads().map(move |topic| (topology[topic.value].name.to_string(), group.to_string()))
    });
    let of_services = topology.services.iter().filter_map(|service| Some((service, service.group()?))).flat_map(
        move |(service, group)| {
            service.reads().map(move |topic| (topology[topic.value].name.to_string(), group.to_string()))
        },
    );
    of_services.chain(of_sinks)
}

fn state(status: Option<&GroupStatus>, record: &Value) -> ConsumptionState {
    let (Some(status), Some(offset)) = (status, record["offset"].as_i64()) else { return ConsumptionState::Unknown };
    let own = status.partitions.iter().find(|own| record["topic"] == own.topic && record["partition"] == own.partition);
    let end = own.and_then(|own| own.end);
    match own.and_then(|own| own.committed) {
        // The poll is older than the record.
        _ if end.is_some_and(|end| end <= offset) => ConsumptionState::Unknown,
        None if status.problem.is_some() => ConsumptionState::Unknown,
        None => ConsumptionState::NoCommit,
        Some(committed) if committed <= offset => ConsumptionState::Pending,
        // An offset beyond the end does not come from reading this log.
        Some(committed) if end.is_some_and(|end| committed > end) => ConsumptionState::Unknown,
        // Whether a group receives an aborted record depends on its isolation level, which brokers do not report.
        Some(_) if record[DETAILS][TRANSACTION] == "aborted" => ConsumptionState::Unknown,
        Some(_) => ConsumptionState::Consumed,
    }
}
