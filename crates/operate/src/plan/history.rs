//! Refuses a new stateful processor whose source topic has records from before its partition count was raised.
//!
//! Those records are not in the current partitions of their keys, so a key's state would be split between two tasks.
//! Kafka does not record earlier partition counts, so they are inferred from the first records of each partition. This
//! works only if the producers partition by murmur2.

use std::collections::{BTreeMap, BTreeSet};

use provision::Connection;
use provision::internal::Observed;
use provision::plan::Problem;
use records::Record;
use topology::internal::ir::{Input, Operation, Part, Processor, Service, Start, Topic, Topology};

use super::sample;
use crate::log::backlog;
use crate::operations::context::key_placement::partition_by;

/// If this many keys match an earlier partition count, the chance of a coincidence is below one in a million.
const MIN_KEYS: usize = 32;

type Sample = BTreeMap<i32, Vec<Record>>;

pub(super) async fn problems(topology: &Topology, observed: &Observed, connection: &Connection) -> Vec<Problem> {
    let mut problems = Vec::new();
    for (service, processor) in topology.processors().filter(|(service, _)| !service.is_aggregate()) {
        for topic in new_sources(topology, (service, processor), observed) {
            let (name, Some(found)) = (topic.name.as_str(), observed.topics.get(topic.name.as_str())) else { continue };
            let count = i32::try_from(found.partitions.max(topic.partitions.value.get())).unwrap_or(i32::MAX);
            let sample = sample::first_records(name, observed, connection).await;
            let Some(earlier) = earlier_count(topic, &sample, count) else { continue };
            // Only a group without committed offsets reads the old records. If the offsets are unknown, do not block.
            let committed = backlog::committed(&processor.reading.group, connection).await;
            if committed.is_ok_and(|committed| committed.keys().all(|(topic, _)| topic != name)) {
                problems.push(problem(service, name, (earlier, count)));
            }
        }
    }
    problems
}

/// The topics that stateful sub-topologies read from the beginning, if this plan creates or grows their changelogs.
fn new_sources<'t>(
    topology: &'t Topology,
    (service, processor): (&Service, &Processor),
    observed: &Observed,
) -> Vec<&'t Topic> {
    let topics = topology.flow_topics(service);
    let is_new = |part: &Part| {
        let mut changelogs = topics.iter().filter(|topic| topic.role.is_changelog() && part.has(topic.role, processor));
        changelogs.any(|topic| {
            let found = observed.topics.get(topic.name.as_str());
            found.is_none_or(|found| !topic.keeps_partitions && found.partitions < topic.partitions.get())
        })
    };
    let reads_history = |part: &Part| {
        let is_table = |stage| matches!(processor.stage(stage).operation, Operation::Table { .. });
        processor.reading.start == Start::Earliest || part.stages.iter().copied().any(is_table)
    };
    let inputs =
        processor.parts().into_iter().filter(|part| is_new(part) && reads_history(part)).flat_map(|part| part.inputs);
    inputs.filter_map(|input| if let Input::Topic(topic, _) = input { Some(&topology[topic]) } else { None }).collect()
}

/// Infers the earlier partition count from the first records. `None` unless some of their keys have moved since.
fn earlier_count(topic: &Topic, sample: &Sample, count: i32) -> Option<i32> {
    let partition_of = |key: &[u8], count: i32| partition_by(topic.partitioner(), key, count);
    let keys = |partition: i32| sample.get(&partition).into_iter().flatten().filter_map(|record| record.key.as_deref());
    let placed_by = |count: i32| {
        let first =
            |&partition: &i32| keys(partition).take_while(move |key| partition_of(key, count) == Some(partition));
        (count, sample.keys().flat_map(first).collect::<BTreeSet<&[u8]>>())
    };
    let (earlier, old) = (1..count).map(placed_by).max_by_key(|(_, old)| old.len())?;
    let mut moved = old.iter().filter(|key| partition_of(key, count) != partition_of(key, earlier)).peekable();
    // Any partitioner matches an earlier count of 1, so in that case check the other partitions too.
    let mut added = sample.range(1..).flat_map(|(&own, _)| keys(own).map(move |key| (key, own))).peekable();
    let is_hashed =
        earlier > 1 || (added.peek().is_some() && added.all(|(key, own)| partition_of(key, count) == Some(own)));
    let is_split = |key: &&[u8]| partition_of(key, count).is_some_and(|new| keys(new).any(|other| other == *key));
    (is_hashed && moved.peek().is_some() && (old.len() >= MIN_KEYS || moved.any(is_split))).then_some(earlier)
}

fn problem(service: &Service, topic: &str, (earlier, count): (i32, i32)) -> Problem {
    let name = &service.name;
    Problem {
        about: format!("topic/{topic}"),
        what: format!("`{name}` would read records that `{topic}` has placed in {earlier} partitions instead of {count}"),
        why: "The earlier and the later records of a key are in different partitions, so its state would be split between two tasks."
            .into(),
        help: format!(
            "add a stage `key_by: key` between the source and the stateful stages of `{name}`; in place of `table`, write `source`, \
             `key_by: key` and `to_table`. Without a table, `start: latest` skips those records instead"
        ),
        details: Vec::new(),
    }
}
