//! Reads the topics that a replay does not compare, to rule out a loss: output streams, and the changelogs of removed
//! stages.
//!
//! The principal may lack the ACLs for them. A topic that cannot be read rules out nothing.

use std::collections::{BTreeMap, BTreeSet};

use tokio::task::block_in_place;
use tokio::time::timeout;
use topology_codec::admin::ReplayRequest;

use crate::admin::driver::Driver;
use crate::admin::reader::{MergingReader, REQUEST_TIMEOUT};
use crate::engine::RawRecord;
use crate::service::Shutdown;
use crate::streams::state::store::RESERVED_PREFIX;

/// A changelog that has had this many entries at a time counts as not empty.
const MAX_KEYS: usize = 200_000;

/// What has been read of each topic. A later question reads only the new records.
#[derive(Default)]
pub(super) struct OtherTopics(BTreeMap<String, Option<(MergingReader, Summary)>>);

#[derive(Default)]
struct Summary {
    /// The partitions whose first records were deleted, and that have no other.
    emptied: BTreeSet<i32>,
    latest: Option<i64>,
    keys: BTreeSet<(i32, Vec<u8>)>,
}

impl OtherTopics {
    /// An upper bound of the timestamps that a stream has had; `None` if it has had no record.
    pub(super) async fn latest_time(&mut self, topic: &str, driver: &Driver<ReplayRequest>) -> Option<i64> {
        let add = |summary: &mut Summary, raw: &RawRecord<'_>| {
            summary.emptied.remove(&raw.partition);
            summary.latest = summary.latest.max(raw.timestamp.or(Some(i64::MAX)));
            true
        };
        let summary = self.read(topic, driver, add).await.filter(|summary| summary.emptied.is_empty());
        summary.map_or(Some(i64::MAX), |summary| summary.latest)
    }

    /// Whether the store with this changelog is known to have no entry.
    pub(super) async fn is_empty(&mut self, changelog: &str, driver: &Driver<ReplayRequest>) -> bool {
        let add = |summary: &mut Summary, raw: &RawRecord<'_>| {
            let key = (raw.partition, raw.key.unwrap_or_default().to_vec());
            if raw.value.is_none() {
                summary.keys.remove(&key);
            } else if !key.1.starts_with(RESERVED_PREFIX) {
                summary.keys.insert(key);
            }
            summary.keys.len() < MAX_KEYS
        };
        self.read(changelog, driver, add).await.is_some_and(|summary| summary.keys.is_empty())
    }

    /// Returns `None` unless the topic was read to its end. `add` returns whether to continue.
    async fn read(
        &mut self,
        topic: &str,
        driver: &Driver<ReplayRequest>,
        add: impl Fn(&mut Summary, &RawRecord<'_>) -> bool,
    ) -> Option<&Summary> {
        let entry = self.0.entry(topic.to_owned()).or_insert_with(|| open(topic.to_owned().leak(), driver));
        let (mut reader, mut summary) = entry.take()?;
        block_in_place(|| reader.extend_to_ends()).ok()?;
        // A denied read must not stop the replay.
        let denial = Shutdown::new();
        while let Some(index) = timeout(REQUEST_TIMEOUT, reader.next(&denial)).await.ok()? {
            if !add(&mut summary, &reader.record(index)?.1) || driver.service.shutdown().is_set() {
                return None;
            }
            reader.advance(index);
        }
        (!denial.is_set()).then(|| &entry.insert((reader, summary)).1)
    }
}

fn open(topic: &'static str, driver: &Driver<ReplayRequest>) -> Option<(MergingReader, Summary)> {
    let partitions = driver.partitions(&[topic]).ok()?;
    let reader = block_in_place(|| MergingReader::open(&driver.config, &partitions)).ok()?;
    let emptied = reader.ends().filter(|(.., start)| *start > 0).map(|(_, partition, _)| partition).collect();
    Some((reader, Summary { emptied, ..Summary::default() }))
}
