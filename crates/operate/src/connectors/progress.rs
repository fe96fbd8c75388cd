//! Finds when the offsets of each source last moved, and which sources have stalled.
//!
//! The REST API has no times, but the records of the workers' offset topic do. If that topic cannot be read, the newest
//! record of a source with heartbeats stands in. Only such a source can be told from an idle one, because each heartbeat
//! commits its offset again. What cannot be read stays unknown, and is never a stall.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use provision::Connection;
use provision::log::LogRecord;
use records::timestamp;
use schema::internal::CollectMap as _;
use serde_json::Value;
use topology::internal::ir::{Connector, ConnectorKind, SourceTopicRole, Topology};

use super::{ConnectorHealth, ConnectorSummary};
use crate::failure::Failure;
use crate::interrupt;
use crate::log::tails::Tails;

const TIMEOUT: Duration = Duration::from_secs(5);
/// How far back each partition of an offset topic is read. Sources share it, and its newest segment is not compacted.
const COMMITS: i64 = 5_000;
/// Enough offsets to reach a record behind the markers of transactions.
const LAST_RECORD: i64 = 3;

/// Adds to each declared source when its offsets last moved, and whether it has stalled.
pub fn add_progress(
    connection: &Connection,
    topology: &Topology,
    summaries: &mut [ConnectorSummary],
) -> Result<(), Failure> {
    interrupt::block_on(async {
        SourceProgress::new(connection).update(topology, summaries).await;
        Ok(())
    })
}

/// The newest timestamps seen so far, so that a further update reads only new records.
pub(crate) struct SourceProgress {
    tails: Tails,
    /// By offset topic and connector.
    commits: BTreeMap<(String, String), i64>,
    /// By topic.
    records: BTreeMap<String, i64>,
}

struct Source<'s> {
    summary: &'s mut ConnectorSummary,
    offset_topic: String,
    /// The heartbeat topic, and the time since which the offsets must have moved.
    heartbeats: Option<(String, i64)>,
    table_topics: Vec<String>,
}

impl SourceProgress {
    pub(crate) fn new(connection: &Connection) -> Self {
        Self { tails: Tails::new(connection), commits: BTreeMap::new(), records: BTreeMap::new() }
    }

    pub(crate) async fn update(&mut self, topology: &Topology, summaries: &mut [ConnectorSummary]) {
        let declared = topology.existing_connectors().filter(|connector| connector.kind == ConnectorKind::Source);
        let declared: BTreeMap<&str, &Connector> = declared.map(|source| (source.name.as_str(), source)).collect_map();
        let existing = summaries.iter_mut().filter(|summary| summary.status != ConnectorHealth::Missing);
        let sources =
            existing.filter_map(|it| Some(Source::new(topology, declared.get(it.name.as_str()).copied()?, it)));
        tokio::time::timeout(TIMEOUT, self.assess(sources.collect())).await.unwrap_or_default();
    }

    async fn assess(&mut self, sources: Vec<Source<'_>>) {
        let offset_topics = self.read_commits(sources.iter().map(|it| it.offset_topic.clone()).collect()).await;
        let heartbeat_topics = sources.iter().filter_map(|it| Some(it.heartbeats.clone()?.0));
        let heartbeat_topics = self.read_records(heartbeat_topics.collect()).await;
        for Source { summary, offset_topic, heartbeats, table_topics } in sources {
            let is_current = offset_topics.contains(&offset_topic);
            let mut moved = self.commits.get(&(offset_topic, summary.name.clone())).copied().filter(|_| is_current);
            // If the topic has never had a record, heartbeats may be filtered out, or not applied yet.
            if let Some((topic, deadline)) = heartbeats.filter(|(topic, _)| heartbeat_topics.contains(topic)) {
                let has_commit = moved.is_some();
                moved = moved.or(self.records.get(&topic).copied());
                if !has_commit && moved < Some(deadline) {
                    // A snapshot writes rows, and no heartbeats.
                    let read = self.read_records(BTreeSet::from_iter(table_topics)).await;
                    moved = moved.max(read.iter().filter_map(|topic| self.records.get(topic).copied()).max());
                }
                if summary.status == ConnectorHealth::Running && moved < Some(deadline) {
                    summary.status = ConnectorHealth::Stalled;
                }
            }
            summary.offsets_moved_at = moved.and_then(|millis| u64::try_from(millis).ok());
        }
    }

    async fn read_commits(&mut self, topics: BTreeSet<String>) -> BTreeSet<String> {
        let mut each = |topic: &str, record: &LogRecord<'_>| {
            // The key is `["CONNECTOR", PARTITION]`.
            let key: Value = serde_json::from_slice(record.key().unwrap_or_default()).unwrap_or_default();
            if let Some(name) = key[0].as_str() {
                raise(self.commits.entry((topic.to_owned(), name.to_owned())).or_default(), record);
            }
        };
        self.tails.read(topics, COMMITS, &mut each).await
    }

    async fn read_records(&mut self, topics: BTreeSet<String>) -> BTreeSet<String> {
        let mut each =
            |topic: &str, record: &LogRecord<'_>| raise(self.records.entry(topic.to_owned()).or_default(), record);
        self.tails.read(topics, LAST_RECORD, &mut each).await
    }
}

impl<'s> Source<'s> {
    fn new(topology: &Topology, connector: &Connector, summary: &'s mut ConnectorSummary) -> Self {
        let model = topology.source_model(connector);
        let heartbeats = model.topic(SourceTopicRole::Heartbeat).zip(topology.stall_timeout(connector));
        let written = connector.writes().map(|topic| topology[topic.value].name.to_string());
        Self {
            summary,
            offset_topic: topology.source_offset_topic(connector),
            heartbeats: heartbeats.map(|(topic, timeout)| (topic.to_owned(), timestamp::ago(timeout))),
            table_topics: written.filter(|name| model.helpers().all(|helper| helper.name != *name)).collect(),
        }
    }
}

fn raise(newest: &mut i64, record: &LogRecord<'_>) {
    *newest = record.timestamp().unwrap_or_default().max(*newest);
}
