//! Samples the first or the most recent records of topics, for checks that metadata cannot answer.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use provision::Connection;
use provision::internal::Observed;
use provision::plan::Notice;
use records::partitions::{Bounds, PartitionId};
use records::{Reader, Record};

use super::read;
use crate::log;

/// The time limit for the whole sample.
const READ_TIMEOUT: Duration = Duration::from_secs(5);

/// How many offsets are sampled in each partition, and how many partitions in each topic. A few offsets would not do:
/// in a changelog, every commit adds a checkpoint and a transaction marker, even if no state has changed.
const SAMPLE_OFFSETS: i64 = 200;
const SAMPLE_PARTITIONS: usize = 8;

/// The key prefix of the runtime's checkpoints in a changelog. Checkpoints are not part of the stage's state.
pub(super) const CHECKPOINT: &[u8] = b"\xff\xfftopology-";

/// Records by topic and partition, in offset order.
pub(super) type Sample = BTreeMap<String, BTreeMap<i32, Vec<Record>>>;

/// Samples recent records of each existing topic. A missing Read ACL is not an error, but returns a notice.
pub(super) async fn records<'t>(
    topics: impl Iterator<Item = &'t str>,
    observed: &Observed,
    connection: &Connection,
) -> (Sample, Option<Notice>) {
    let (partitions, mut latest) = (read::partitions(topics, observed, SAMPLE_PARTITIONS), Sample::new());
    if partitions.is_empty() {
        return (latest, None);
    }
    let result = tokio::time::timeout(READ_TIMEOUT, sample(&partitions, connection, &mut latest)).await;
    let is_denied = matches!(result, Ok(Err(error)) if error.is_unauthorized());
    let topics: BTreeSet<String> = partitions.into_iter().map(|(topic, _)| topic).collect();
    (latest, is_denied.then(|| Notice::RecordsNotChecked { topics: Vec::from_iter(topics) }))
}

/// Whether the first partition has records before those in the sample.
pub(super) fn is_partial(partitions: &BTreeMap<i32, Vec<Record>>) -> bool {
    partitions.get(&0).and_then(|records| records.first()).is_some_and(|first| first.place.offset > 0)
}

/// The last value of a key in the first partition of each topic; empty if the topics cannot be read in time.
pub(super) async fn search(
    key: &[u8],
    topics: Vec<&str>,
    observed: &Observed,
    connection: &Connection,
) -> BTreeMap<String, Vec<u8>> {
    let (partitions, mut found) = (read::partitions(topics.into_iter(), observed, 1), BTreeMap::new());
    if partitions.is_empty() {
        return found;
    }
    let search = async {
        let mut reader = log::read_from(&partitions, connection, |_, bounds| bounds.first)?;
        while let Some(record) = reader.next().await? {
            let value = record.value.filter(|_| record.key.as_deref() == Some(key));
            found.extend(value.map(|value| (record.place.topic, value)));
        }
        Ok::<_, records::Error>(found)
    };
    tokio::time::timeout(READ_TIMEOUT, search).await.ok().and_then(Result::ok).unwrap_or_default()
}

/// The first records of a topic's first partitions. After an error or a timeout, the sample is incomplete.
pub(super) async fn first_records(
    topic: &str,
    observed: &Observed,
    connection: &Connection,
) -> BTreeMap<i32, Vec<Record>> {
    let (partitions, mut first) =
        (read::partitions([topic].into_iter(), observed, SAMPLE_PARTITIONS), BTreeMap::<_, Vec<_>>::new());
    let search = async {
        let range = |_: &PartitionId, bounds: Bounds| bounds.first..bounds.end.min(bounds.first + SAMPLE_OFFSETS);
        let mut reader = log::read_within(&partitions, connection, range)?;
        while let Some(record) = reader.next().await? {
            first.entry(record.place.partition).or_default().push(record);
        }
        Ok::<_, records::Error>(())
    };
    // Ignore errors, because planning must work without the Read ACL.
    tokio::time::timeout(READ_TIMEOUT, search).await.ok();
    first
}

/// Whether these changelogs have recent records but no recent checkpoint. Release 0.1.0 wrote no checkpoints.
pub(super) async fn lack_checkpoints<'t>(
    changelogs: impl Iterator<Item = &'t str>,
    observed: &Observed,
    connection: &Connection,
) -> bool {
    let partitions = read::partitions(changelogs, observed, SAMPLE_PARTITIONS);
    let search = async {
        let (mut reader, mut has_records) = (open(&partitions, connection)?, false);
        while let Some(record) = reader.next().await? {
            if record.key.as_deref().is_some_and(|key| key.starts_with(CHECKPOINT)) {
                return Ok(false);
            }
            has_records = true;
        }
        Ok::<_, records::Error>(has_records)
    };
    matches!(tokio::time::timeout(READ_TIMEOUT, search).await, Ok(Ok(true)))
}

fn open(partitions: &[PartitionId], connection: &Connection) -> Result<Reader, records::Error> {
    log::read_from(partitions, connection, |_, bounds| bounds.first.max(bounds.end - SAMPLE_OFFSETS))
}

async fn sample(
    partitions: &[PartitionId],
    connection: &Connection,
    latest: &mut Sample,
) -> Result<(), records::Error> {
    let mut reader = open(partitions, connection)?;
    while let Some(record) = reader.next().await? {
        latest.entry(record.place.topic.clone()).or_default().entry(record.place.partition).or_default().push(record);
    }
    Ok(())
}
