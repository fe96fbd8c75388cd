//! Finds the data records that a consumer group has not read. Lag alone also counts transaction markers and watermarks.

use std::collections::BTreeMap;
use std::time::Duration;

use provision::Connection;
use records::Record;
use records::partitions::{Bounds, PartitionId};
use schema::internal::CollectMap as _;
use topology::name::GroupId;

use crate::log;

/// The time limit of the search for an unread record.
const READ_TIMEOUT: Duration = Duration::from_secs(20);

/// The lag of the group in these partitions, if any unread offset is a data record.
pub(crate) async fn unread(
    group: &GroupId,
    partitions: &[PartitionId],
    connection: &Connection,
) -> Result<Option<i64>, String> {
    unread_where(group, partitions, connection, |record| !record.is_watermark()).await
}

/// The lag of the group in these partitions, if any unread record matches.
pub(crate) async fn unread_where(
    group: &GroupId,
    partitions: &[PartitionId],
    connection: &Connection,
    matches: fn(&Record) -> bool,
) -> Result<Option<i64>, String> {
    let committed = committed(group, connection).await?;
    let unread = tokio::time::timeout(READ_TIMEOUT, search(partitions, &committed, connection, matches)).await;
    unread
        .map_err(|_| format!("it was not read within {} s", READ_TIMEOUT.as_secs()))?
        .map_err(|error| error.to_string())
}

pub(crate) async fn committed(group: &GroupId, connection: &Connection) -> Result<BTreeMap<PartitionId, i64>, String> {
    let statuses = provision::groups(connection, std::slice::from_ref(group)).await;
    let statuses = statuses.map_err(|error| error.to_string())?;
    if let Some(problem) = statuses.iter().find_map(|status| status.problem.clone()) {
        return Err(problem);
    }
    let partitions = statuses.iter().flat_map(|status| &status.partitions);
    Ok(partitions.filter_map(|lag| Some(((lag.topic.clone(), lag.partition), lag.committed?))).collect_map())
}

async fn search(
    partitions: &[PartitionId],
    committed: &BTreeMap<PartitionId, i64>,
    connection: &Connection,
    matches: fn(&Record) -> bool,
) -> Result<Option<i64>, records::Error> {
    let mut offsets = 0;
    let mut reader = log::read_from(partitions, connection, |partition, Bounds { first, end }| {
        // A committed offset outside the log has expired, or belongs to a deleted topic of the same name.
        let from = committed.get(partition).copied().filter(|offset| (first..=end).contains(offset)).unwrap_or(first);
        offsets += end - from;
        from
    })?;
    while let Some(record) = reader.next().await? {
        if matches(&record) {
            return Ok(Some(offsets));
        }
    }
    Ok(None)
}
