//! Reads the logs of partitions, and the lag of the groups that consume them.
//!
//! [`read`] delivers the records of offset ranges as a `read_committed` consumer does, and is the reader to use unless
//! one of these fits:
//!
//! * [`scan`]: also reports every offset that it does not deliver, for searches and live tails.
//! * [`tails`]: the newest records of many topics.
//! * [`lag`]: how many records groups have not read; [`backlog`]: whether any of those is of a certain kind.
//!
//! The clients are in `records` and `provision`, because the console needs lag without librdkafka.

pub(crate) mod scan;
pub(crate) mod tails;
pub(crate) mod lag;
pub(crate) mod backlog;

use std::collections::BTreeMap;

use provision::Connection;
use records::partitions::{Bounds, PartitionId};
use records::read::Range;
use records::{Cluster, Partitions, Reader, Record};
use schema::internal::CollectMap as _;

use crate::failure::Failure;
use crate::interrupt;
use crate::operations::context::ClusterContext;

/// Reads a range of each partition.
pub(crate) fn read(cluster: &Cluster, ranges: BTreeMap<PartitionId, Range>) -> Result<Reader, records::Error> {
    Reader::open(cluster, ranges)
}

/// The log start offsets and end offsets.
pub(crate) fn bounds(
    partitions: &[PartitionId],
    connection: &Connection,
) -> Result<BTreeMap<PartitionId, Bounds>, records::Error> {
    let cluster = crate::operations::context::cluster(connection);
    tokio::task::block_in_place(|| Partitions::connect(&cluster, None)?.bounds(partitions))
}

/// Reads each partition from the offset that `start` chooses to its current end.
pub(crate) fn read_from(
    partitions: &[PartitionId],
    connection: &Connection,
    mut start: impl FnMut(&PartitionId, Bounds) -> i64,
) -> Result<Reader, records::Error> {
    read_within(partitions, connection, |partition, bounds| start(partition, bounds)..bounds.end)
}

/// Reads the offsets of each partition that `offsets` chooses.
pub(crate) fn read_within(
    partitions: &[PartitionId],
    connection: &Connection,
    mut offsets: impl FnMut(&PartitionId, Bounds) -> std::ops::Range<i64>,
) -> Result<Reader, records::Error> {
    let range = |(partition, bounds): (PartitionId, Bounds)| {
        let offsets = offsets(&partition, bounds);
        (partition, Range { from: offsets.start, to: Some(offsets.end) })
    };
    let ranges = bounds(partitions, connection)?.into_iter().map(range).collect_map();
    read(&crate::operations::context::cluster(connection), ranges)
}

impl ClusterContext {
    /// The first record in an offset range, or `None` if the range has only gaps.
    pub(crate) fn first_record(&self, partition: &PartitionId, range: Range) -> Result<Option<Record>, Failure> {
        let ranges = BTreeMap::from([(partition.clone(), range)]);
        interrupt::block_on(async { Ok(read(&self.cluster, ranges)?.next().await?) })
    }
}
