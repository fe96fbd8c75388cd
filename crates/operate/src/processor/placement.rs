//! Finds records that were written before their topic got more partitions.
//!
//! Such a record may no longer be in its key's partition, so reprocessing it would split the key's state across tasks.

use std::collections::BTreeMap;

use codec::placement::{self, Placement};
use records::Record;
use records::partitions::PartitionId;
use records::read::Range;
use schema::internal::CollectMap as _;
use topology::internal::ir::{Input, Service, Topology};

use crate::failure::Failure;
use crate::offsets::Offsets;
use crate::operations::context::key_placement::partition_by;
use crate::operations::context::{ClusterContext, Group};
use crate::{interrupt, log};

/// How many offsets of a partition are read. Records from before the partition count was raised come first.
const SAMPLE_OFFSETS: i64 = 100_000;

/// Fails if a stateful stage that starts at `offsets` would read a record that is not in its key's partition.
pub(super) fn check(
    context: &ClusterContext,
    (topology, service): (&Topology, &Service),
    group: &Group,
    offsets: &Offsets,
) -> Result<(), Failure> {
    let Some(processor) = service.processor() else { return Ok(()) };
    let topics = topology.flow_topics(service);
    for part in processor.parts() {
        let changelog = topics.iter().find(|topic| topic.role.is_changelog() && part.has(topic.role, processor));
        let Some(changelog) = changelog else { continue };
        for input in &part.inputs {
            let Input::Topic(topic, _) = input else { continue };
            let (topic, partitioner) = (topology[*topic].name.as_str(), topology[*topic].partitioner());
            let partitions = group.positions.iter().filter(|((name, _), _)| name == topic);
            let count = i32::try_from(partitions.clone().count()).unwrap_or(i32::MAX);
            let ranges = partitions.filter_map(|(partition, position)| {
                let from = *offsets.get(partition)?;
                Some((partition.clone(), Range { from, to: Some(position.bounds.end.min(from + SAMPLE_OFFSETS)) }))
            });
            let is_misplaced = |record: &Record| {
                let own = record.key.as_ref().and_then(|key| partition_by(partitioner, key, count));
                own.is_some_and(|own| own != record.place.partition)
            };
            // Misplaced records alone prove nothing: a topic that has not grown may have a custom partitioner.
            if let Some(record) = find(context, ranges.collect_map(), is_misplaced, 1)?.pop()
                && has_grown(context, changelog.name.as_str(), count)?
            {
                return Err(refusal(&record));
            }
        }
    }
    Ok(())
}

/// Whether the changelog records that its state was moved, or was written with another partition count.
fn has_grown(context: &ClusterContext, changelog: &str, count: i32) -> Result<bool, Failure> {
    // The changelog may have been deleted. That is not an error, because a reset recreates it.
    if context.client.of(changelog)?.is_none() {
        return Ok(false);
    }
    let bounds = context.client.bounds(&[(changelog.to_owned(), 0)])?;
    let all =
        bounds.into_iter().map(|(partition, bounds)| (partition, Range { from: bounds.first, to: Some(bounds.end) }));
    let recorded =
        find(context, all.collect_map(), |record| record.key.as_deref() == Some(placement::KEY), usize::MAX)?;
    let latest = recorded.last().and_then(|record| Placement::read(record.value.as_deref()?));
    Ok(latest.is_some_and(|latest| latest.has_grown(count)))
}

/// The first `limit` matching records. Returns none without the Read ACL, which a reset does not require.
fn find(
    context: &ClusterContext,
    ranges: BTreeMap<PartitionId, Range>,
    matches: impl Fn(&Record) -> bool,
    limit: usize,
) -> Result<Vec<Record>, Failure> {
    let read = async {
        let (mut reader, mut found) = (log::read(&context.cluster, ranges)?, Vec::new());
        while found.len() < limit
            && let Some(record) = reader.next().await?
        {
            found.extend(Some(record).filter(&matches));
        }
        Ok::<_, records::Error>(found)
    };
    interrupt::block_on(async {
        match read.await {
            Err(error) if error.is_unauthorized() => Ok(Vec::new()),
            found => Ok(found?),
        }
    })
}

fn refusal(record: &Record) -> Failure {
    let place = &record.place;
    Failure::environment(format!(
        "the record at offset {} of partition {} of `{}` is from before the topic got more partitions: reading it again would split \
         the state of its key",
        place.offset, place.partition, place.topic
    ))
    .help("pass a later `--to`; or add a stage `key_by: key` after that source, and use `topology replay`. Nothing was changed")
}
