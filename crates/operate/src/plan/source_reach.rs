//! Finds how far back the sources of a backfill reach, and reports that for the stores to which an edit applies from now.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use codec::TimestampMillis;
use provision::internal::{Observed, backfill_available};
use provision::{Connection, Plan};
use records::partitions::PartitionId;
use topology::internal::compatibility::BackfillScope;
use topology::internal::ir::Topology;

use super::migration::stages_from_now;
use super::read;
use crate::log;

const READ_TIMEOUT: Duration = Duration::from_secs(5);
/// How many offsets are searched for the first record of a partition.
const SAMPLE_OFFSETS: i64 = 10;

pub(crate) struct SourceReach {
    pub(crate) topic: String,
    pub(crate) is_truncated: bool,
    /// The latest timestamp with which a truncated partition starts, if all of them have a readable record.
    since: Option<i64>,
}

pub(super) async fn check(topology: &Topology, observed: &Observed, connection: &Connection, plan: &mut Plan) {
    for (service, _) in topology.processors() {
        let stages = stages_from_now(plan, topology, service);
        let Some(scope) = BackfillScope::downstream_of(topology, service, &stages) else { continue };
        let partitions = read::partitions(scope.sources().into_iter(), observed, usize::MAX);
        // An error does not fail the plan, because the backfill repeats this check.
        let sources = read(&partitions, connection).await.unwrap_or_default();
        if !sources.is_empty() {
            let reach = sources.iter().map(ToString::to_string).collect();
            plan.notices.push(backfill_available(service.name.as_str(), reach));
        }
    }
}

/// The reach of each topic of these partitions.
pub(crate) async fn read(
    partitions: &[PartitionId],
    connection: &Connection,
) -> Result<Vec<SourceReach>, records::Error> {
    if partitions.is_empty() {
        return Ok(Vec::new());
    }
    let bounds = log::bounds(partitions, connection)?.into_iter();
    let truncated: Vec<PartitionId> = bounds.filter(|(_, bounds)| bounds.first > 0).map(|(id, _)| id).collect();
    let mut times = BTreeMap::new();
    if !truncated.is_empty() {
        let search = async {
            let mut reader =
                log::read_within(&truncated, connection, |_, it| it.first..it.end.min(it.first + SAMPLE_OFFSETS))?;
            while let Some(record) = reader.next().await? {
                times.entry((record.place.topic, record.place.partition)).or_insert(record.timestamp);
            }
            Ok::<_, records::Error>(())
        };
        // Planning must work without the Read ACL.
        tokio::time::timeout(READ_TIMEOUT, search).await.ok();
    }
    let reach = partitions.chunk_by(|one, next| one.0 == next.0).map(|own| {
        let lost: Vec<_> = own.iter().filter(|id| truncated.contains(id)).collect();
        let since = lost.iter().try_fold(i64::MIN, |since, id| Some(since.max((*times.get(*id)?)?)));
        SourceReach { topic: own[0].0.clone(), is_truncated: !lost.is_empty(), since }
    });
    Ok(reach.collect())
}

impl fmt::Display for SourceReach {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let topic = &self.topic;
        match self.since {
            _ if !self.is_truncated => write!(f, "`{topic}` reaches back to its first record"),
            Some(time) => write!(f, "`{topic}` reaches back only to {}", TimestampMillis(time)),
            None => write!(f, "`{topic}` has lost its earliest records"),
        }
    }
}
