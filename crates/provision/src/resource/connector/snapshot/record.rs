//! Stores which snapshots of a source were requested and have completed, in the topic of the ownership records.
//!
//! The record of a source outlives it, as its offsets do. One that cannot be read has no table in sync.

use std::collections::BTreeMap;

use database::internal::Catalog;
use serde::{Deserialize, Serialize};

use crate::client::cluster::Cluster;
use crate::client::cluster::errors::failed;
use crate::client::cluster::ownership_log::{CLAIMS_TOPIC, LogEntry};
use crate::client::connection::Connection;
use crate::client::log::LogRecord;
use crate::model::error::Error;

const FORMAT: u32 = 1;
pub(super) const STORE: &str = "store the state of a snapshot";

/// The snapshots of one source.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct SourceRecord {
    /// The tables whose snapshot has completed.
    pub(super) completed: BTreeMap<String, TableIdentity>,
    pub(super) request: Option<SnapshotRequest>,
    pub(super) suspension: Option<Suspension>,
}

/// Why a command has stopped or paused the source. If it is interrupted, the next `apply` resumes the source.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Suspension {
    Reset,
    Sweep,
}

/// A table and its topic at the start of a snapshot. `None` stands for unknown.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct TableIdentity {
    pub(super) topic_id: Option<String>,
    pub(super) fingerprint: Option<String>,
}

/// A snapshot that has not completed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct SnapshotRequest {
    pub(super) trigger: SnapshotTrigger,
    /// The id of the notification topic.
    pub(super) notifications_id: Option<String>,
    /// Its end offset before the snapshot.
    pub(super) notifications_from: i64,
    pub(super) tables: BTreeMap<String, RequestedTable>,
}

/// What makes the source take a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum SnapshotTrigger {
    Signal,
    /// It starts without offsets.
    Start,
    /// It has started without offsets when another tool deployed it.
    Deployment,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct RequestedTable {
    pub(super) identity: TableIdentity,
    /// The end offset of each partition before the snapshot.
    pub(super) starts: Vec<i64>,
    /// Whether the database was known to show the source all rows at that time.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_visible: bool,
}

#[derive(Serialize, Deserialize)]
struct SourceKey {
    snapshots: String,
}

#[derive(Serialize, Deserialize)]
struct StoredSource {
    snapshot_format: u32,
    #[serde(flatten)]
    record: SourceRecord,
}

/// Records that no table of a source is in sync. Call it before the offsets of the source change.
///
/// # Errors
///
/// If the record cannot be written.
pub async fn forget_snapshots(connection: &Connection, name: &str) -> Result<(), Error> {
    let cluster = Box::pin(Cluster::connect(connection)).await?;
    Box::pin(cluster.append(vec![SourceRecord::default().entry(name)], STORE)).await
}

/// The record of every source, by its name.
pub(super) async fn read_all(cluster: &Cluster) -> Result<BTreeMap<String, SourceRecord>, Error> {
    let mut sources = BTreeMap::new();
    // This run may have created the topic since it has read the metadata.
    if cluster.has_ownership_log() || !cluster.topic_ids(&[CLAIMS_TOPIC]).await.is_empty() {
        let parse = |it: &LogRecord<'_>| SourceRecord::parse(it.key()?, it.value()?);
        let scanned = cluster.scan(&mut |record| sources.extend(parse(record))).await;
        scanned.map_err(|error| failed("return the state of the snapshots", error))?;
    }
    Ok(sources)
}

impl SourceRecord {
    pub(super) fn entry(&self, name: &str) -> LogEntry {
        let key = serde_json::to_vec(&SourceKey { snapshots: name.to_owned() });
        let value = serde_json::to_vec(&StoredSource { snapshot_format: FORMAT, record: self.clone() });
        (key.expect("a name is a string"), Some(value.expect("all keys are strings")))
    }

    fn parse(key: &[u8], value: &[u8]) -> Option<(String, Self)> {
        let key: SourceKey = serde_json::from_slice(key).ok().filter(|_| key.starts_with(b"{"))?;
        let stored = serde_json::from_slice::<StoredSource>(value).ok().filter(|it| it.snapshot_format == FORMAT);
        Some((key.snapshots, stored.map_or_default(|it| it.record)))
    }
}

impl TableIdentity {
    /// Whether the table's definition is known, but not its files.
    pub(super) fn lacks_storage(&self) -> bool {
        self.fingerprint.as_deref().is_some_and(|it| !Catalog::has_storage(it))
    }

    /// Why a snapshot with this identity no longer holds.
    pub(super) fn change(&self, now: &Self) -> Option<&'static str> {
        if self.topic_id != now.topic_id {
            return Some("its topic has been recreated");
        }
        Catalog::has_changed(self.fingerprint.as_ref()?, now.fingerprint.as_ref()?)
            .then_some("it has been truncated, altered or recreated since its snapshot")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_is_read_and_a_later_format_has_no_table_in_sync() {
        let key = br#"{"snapshots":"shop"}"#;
        let value = concat!(
            r#"{"snapshot_format":1,"completed":{"s.a":{"topic_id":"A","fingerprint":"f"}},"request":{"trigger":"signal","#,
            r#""notifications_id":"N","notifications_from":4,"tables":{"s.b":{"identity":{"topic_id":"B","#,
            r#""fingerprint":null},"starts":[0,7]}}},"suspension":"sweep"}"#
        );
        let (name, record) = SourceRecord::parse(key, value.as_bytes()).unwrap();
        assert_eq!(record.entry(&name), (key.to_vec(), Some(value.as_bytes().to_vec())));
        let visible = value.replace("[0,7]", r#"[0,7],"is_visible":true"#);
        let (_, record) = SourceRecord::parse(key, visible.as_bytes()).unwrap();
        assert!(record.request.unwrap().tables["s.b"].is_visible);
        let later = value.replacen('1', "2", 1);
        assert_eq!(SourceRecord::parse(key, later.as_bytes()), Some((name, SourceRecord::default())));
    }
}
