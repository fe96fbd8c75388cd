//! Checks that join inputs are co-partitioned by sampling records, because no config shows a producer's partitioner.

use std::collections::BTreeSet;

use provision::Connection;
use provision::internal::Observed;
use provision::plan::Notice;
use records::partitioner::partition_of;
use topology::internal::ir::{Input, Part, Service, Topology};

use super::sample::{self, Sample};

/// A notice for each input whose recent records do not follow the default partitioner, if another input follows it.
pub(super) async fn misplaced(topology: &Topology, observed: &Observed, connection: &Connection) -> Vec<Notice> {
    let parts = topology.processors().flat_map(|(service, processor)| {
        let together = processor.parts().into_iter().filter(|part| part.inputs.len() > 1 && part.has_state(processor));
        together.map(move |part| (service, part))
    });
    let parts: Vec<(&Service, Part)> = parts.collect();
    let topics: BTreeSet<&str> = parts.iter().flat_map(|(_, part)| declared(topology, part)).collect();
    let (latest, denied) = sample::records(topics.into_iter(), observed, connection).await;
    let mut notices = Vec::from_iter(denied);
    for (service, part) in &parts {
        let follows = |topic: &str| follows_keys(topic, &latest, observed);
        // Report only if some input is known to use the default partitioner, as internal topics always do. Otherwise
        // all inputs may share a custom partitioner.
        let is_own = |input: &Input| matches!(input, Input::Own(_));
        if part.inputs.iter().any(is_own) || declared(topology, part).any(|topic| follows(topic) == Some(true)) {
            let others = declared(topology, part).filter(|topic| follows(topic) == Some(false));
            let processor = || service.name.to_string();
            notices
                .extend(others.map(|topic| Notice::KeysElsewhere { processor: processor(), topic: topic.to_owned() }));
        }
    }
    notices
}

fn declared<'t>(topology: &'t Topology, part: &'t Part) -> impl Iterator<Item = &'t str> {
    part.inputs.iter().filter_map(|input| match input {
        Input::Topic(topic, _) => Some(topology[*topic].name.as_str()),
        Input::Own(_) => None,
    })
}

/// Whether every sampled record is in the partition that murmur2 assigns to its key; `None` without keyed records.
pub(super) fn follows_keys(topic: &str, latest: &Sample, observed: &Observed) -> Option<bool> {
    let count = i32::try_from(observed.topics.get(topic)?.partitions).ok()?;
    let records = latest.get(topic)?.values().flatten();
    let follows =
        records.filter_map(|record| Some(partition_of(record.key.as_ref()?, count)? == record.place.partition));
    follows.reduce(|all, one| all && one)
}
