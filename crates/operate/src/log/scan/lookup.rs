//! Resolves the requested range of each partition to offsets, and records which of them cannot be read.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use monitoring::omission::OmissionReason;
use monitoring::search::Isolation;
use provision::log::{LogClient, LogError, Visibility};
use records::Point;
use records::partitions::PartitionId;
use tokio::task::JoinSet;
use tokio::time::sleep;

use super::PartitionScan;

pub(super) const NO_LEADER: &str = "the partition is offline";

/// How long a lookup waits for a partition to get a leader, as it does shortly after its creation or a failover.
const ELECTION_TIMEOUT: Duration = Duration::from_secs(2);

/// How long a lookup waits for open transactions to end. An exactly-once producer always has a short one open.
const COMMIT_TIMEOUT: Duration = Duration::from_millis(600);

const RETRY_BACKOFF: Duration = Duration::from_millis(150);

/// The requested range of one partition.
#[derive(Clone, Debug)]
pub(crate) struct Selection {
    pub(crate) id: PartitionId,
    pub(crate) start: Point,
    /// The exclusive end; `i64::MAX` for the end of the log.
    pub(crate) end: i64,
}

impl Selection {
    /// The start, if it is known without a lookup.
    pub(crate) fn first_offset(&self) -> Option<i64> {
        if let Point::Offset(offset) = self.start { Some(offset) } else { None }
    }
}

#[derive(Clone, Copy)]
struct LogOffsets {
    leader: i32,
    start: i64,
    stable: i64,
    end: i64,
    /// The first offset at or after the start time, or -1 if there is none.
    at_time: i64,
}

/// Looks up these partitions, in order. One that cannot be looked up is returned as abandoned.
pub(crate) async fn look_up(client: LogClient, isolation: Isolation, selections: Vec<Selection>) -> Vec<PartitionScan> {
    let offline = Err(LogError::Unavailable(NO_LEADER.to_owned()));
    let mut found = vec![offline; selections.len()];
    let deadline = Instant::now() + ELECTION_TIMEOUT;
    loop {
        attempt(&client, &selections, &mut found).await;
        if Instant::now() >= deadline || !found.iter().any(is_retriable) {
            break;
        }
        sleep(RETRY_BACKOFF).await;
    }
    let scan = |(selection, found): (Selection, Result<LogOffsets, LogError>)| {
        let mut partition = PartitionScan::new(selection.id.clone());
        match found {
            Ok(offsets) => select(&mut partition, &selection, offsets, isolation),
            Err(error) => partition.abandon(error),
        }
        partition
    };
    selections.into_iter().zip(found).map(scan).collect()
}

fn is_retriable(found: &Result<LogOffsets, LogError>) -> bool {
    matches!(found, Err(LogError::Unavailable(_)))
}

/// Asks the current leaders about the partitions that have no result yet.
async fn attempt(client: &LogClient, selections: &[Selection], found: &mut [Result<LogOffsets, LogError>]) {
    let open: Vec<usize> = (0..found.len()).filter(|index| is_retriable(&found[*index])).collect();
    let topics: BTreeSet<String> = open.iter().map(|index| selections[*index].id.0.clone()).collect();
    if topics.is_empty() {
        return;
    }
    let leaders = client.leaders(&Vec::from_iter(topics)).await;
    let mut led: BTreeMap<i32, Vec<usize>> = BTreeMap::new();
    for index in open {
        match leaders.as_ref().map(|leaders| leaders.get(&selections[index].id).copied().flatten()) {
            Ok(Some(leader)) => led.entry(leader).or_default().push(index),
            Ok(None) => found[index] = Err(LogError::Unavailable(NO_LEADER.to_owned())),
            Err(error) => found[index] = Err(error.clone()),
        }
    }
    let mut requests = JoinSet::new();
    for (leader, indexes) in led {
        let (client, own): (_, Vec<_>) =
            (client.clone(), indexes.iter().map(|index| selections[*index].clone()).collect());
        requests.spawn(async move { (indexes, ask(&client, leader, &own).await) });
    }
    for (indexes, response) in requests.join_all().await {
        for (position, index) in indexes.into_iter().enumerate() {
            found[index] = response.as_ref().map_err(LogError::clone).and_then(|offsets| offsets[position].clone());
        }
    }
}

async fn ask(
    client: &LogClient,
    leader: i32,
    selections: &[Selection],
) -> Result<Vec<Result<LogOffsets, LogError>>, LogError> {
    let times = |time: &dyn Fn(Point) -> i64| -> Vec<_> {
        selections.iter().map(|selection| (selection.id.clone(), time(selection.start))).collect()
    };
    let (earliest, latest) = (times(&|_| LogClient::EARLIEST), times(&|_| LogClient::LATEST));
    // Brokers cannot look up a time before 1970, and 0 would skip the records that have one.
    let requested = times(&|start| if let Point::Time(millis @ 0..) = start { millis } else { LogClient::EARLIEST });
    let starts = client.offsets(leader, &earliest, Visibility::All).await?;
    let ends = client.offsets(leader, &latest, Visibility::All).await?;
    let at_times = if requested == earliest {
        starts.clone()
    } else {
        client.offsets(leader, &requested, Visibility::All).await?
    };
    let deadline = Instant::now() + COMMIT_TIMEOUT;
    let stables = loop {
        let stables = client.offsets(leader, &latest, Visibility::Stable).await?;
        let is_open = stables.iter().zip(&ends).any(|pair| matches!(pair, (Ok(stable), Ok(end)) if stable < end));
        if !is_open || Instant::now() >= deadline {
            break stables;
        }
        sleep(RETRY_BACKOFF).await;
    };
    let offsets = |index: usize| {
        let (start, end) = (starts[index].clone()?, ends[index].clone()?);
        let stable = stables[index].clone()?.min(end).max(start);
        Ok(LogOffsets { leader, start, stable, end, at_time: at_times[index].clone()? })
    };
    Ok((0..selections.len()).map(offsets).collect())
}

/// Divides the requested range into the offsets that can be read and those that cannot.
fn select(partition: &mut PartitionScan, selection: &Selection, log: LogOffsets, isolation: Isolation) {
    let visible_end = if isolation == Isolation::ReadCommitted { log.stable } else { log.end };
    let wanted = match selection.start {
        Point::Earliest => log.start,
        Point::Latest => visible_end,
        Point::Offset(offset) => offset,
        Point::Relative(count) => visible_end.saturating_add(count.min(0)),
        Point::Time(_) if log.at_time < 0 => log.end,
        Point::Time(_) => log.at_time,
    };
    let (start, end) = (wanted.max(log.start).min(log.end), selection.end.min(log.end));
    let deleted = match selection.start {
        Point::Offset(_) => (OmissionReason::Deleted, wanted),
        // No retained record is older than the start time, so deleted ones may have been in the range.
        Point::Time(_) if wanted <= log.start => (OmissionReason::Deleted, 0),
        _ if wanted <= log.start && selection.end <= log.start => (OmissionReason::Deleted, 0),
        Point::Earliest | Point::Relative(_) if wanted <= log.start => (OmissionReason::Retention, 0),
        _ => (OmissionReason::Retention, log.start),
    };
    let hidden = (OmissionReason::OpenTransaction, start.max(visible_end)..end);
    for (reason, offsets) in [(deleted.0, deleted.1..log.start.min(selection.end)), hidden] {
        if !offsets.is_empty() {
            partition.omit(reason, offsets);
        }
    }
    let is_one_offset = selection.end == wanted.saturating_add(1);
    if matches!(selection.start, Point::Offset(_)) && (wanted > log.end || (wanted == log.end && is_one_offset)) {
        partition.omit(OmissionReason::BeyondEnd, log.end..log.end);
    }
    partition.future_start = match selection.start {
        Point::Offset(offset) if offset > log.end => Some(selection.start),
        Point::Time(0..) if log.at_time < 0 => Some(selection.start),
        Point::Relative(count @ 1..) => Some(Point::Offset(visible_end.saturating_add(count))),
        _ => None,
    };
    partition.leader = Some(log.leader);
    (partition.start, partition.stable, partition.end) = (log.start, log.stable, log.end);
    partition.readable = Some(start..end.min(visible_end).max(start));
}
