//! Lists the partitions of topics, and opens them for the checks that read records.

use std::collections::BTreeMap;

use provision::{Connection, Observed};
use records::partitions::{Bounds, PartitionId};
use records::read::Range;
use records::{Partitions, Reader};
use tokio::runtime::{Handle, RuntimeFlavor};

/// The first `limit` partitions of each existing topic.
pub(super) fn partitions<'t>(
    topics: impl Iterator<Item = &'t str>,
    observed: &Observed,
    limit: usize,
) -> Vec<PartitionId> {
    let partitions = topics.filter_map(|name| Some((name, observed.topics.get(name)?))).flat_map(|(name, topic)| {
        (0..).take(limit.min(topic.partitions as usize)).map(move |number| (name.to_owned(), number))
    });
    partitions.collect()
}

/// The log start offsets and end offsets.
pub(super) fn bounds(
    partitions: &[PartitionId],
    connection: &Connection,
) -> Result<BTreeMap<PartitionId, Bounds>, records::Error> {
    let cluster = crate::context::cluster(connection);
    tokio::task::block_in_place(|| Partitions::connect(&cluster, None)?.bounds(partitions))
}

/// Reads each partition from the offset that `start` chooses to its current end.
pub(super) fn open(
    partitions: &[PartitionId],
    connection: &Connection,
    mut start: impl FnMut(&PartitionId, Bounds) -> i64,
) -> Result<Reader, records::Error> {
    open_ranges(partitions, connection, |partition, bounds| start(partition, bounds)..bounds.end)
}

/// Reads the offsets of each partition that `offsets` chooses.
pub(super) fn open_ranges(
    partitions: &[PartitionId],
    connection: &Connection,
    mut offsets: impl FnMut(&PartitionId, Bounds) -> std::ops::Range<i64>,
) -> Result<Reader, records::Error> {
    let range = |(partition, bounds): (PartitionId, Bounds)| {
        let offsets = offsets(&partition, bounds);
        (partition, Range { from: offsets.start, to: Some(offsets.end) })
    };
    let ranges = bounds(partitions, connection)?.into_iter().map(range).collect();
    Reader::open(&crate::context::cluster(connection), ranges)
}

/// Runs blocking registry requests, on either kind of Tokio runtime.
pub(super) fn blocking<T>(requests: impl FnOnce() -> T) -> T {
    let has_workers = Handle::current().runtime_flavor() == RuntimeFlavor::MultiThread;
    if has_workers { tokio::task::block_in_place(requests) } else { requests() }
}
