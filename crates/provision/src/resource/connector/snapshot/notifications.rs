//! Follows a snapshot through Debezium's notifications.
//!
//! They do not name the signal that has caused a snapshot, and a task that starts with offsets reports a skipped one.

use std::collections::BTreeMap;

use serde_json::Value;

use super::sweep::scan;
use crate::client::cluster::Cluster;
use crate::model::error::Error;

/// What has become of the first snapshot after an offset.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum SnapshotPhase {
    #[default]
    Awaited,
    /// The task has started without one.
    Skipped,
    Running,
    Completed,
    /// It has not completed, or another has followed. That may be a new start, which omits the deletions in between.
    Interrupted,
}

/// The notifications from an offset on.
#[derive(Debug, Default)]
pub(super) struct Notifications {
    pub(super) position: i64,
    pub(super) phase: SnapshotPhase,
    /// The number of rows of each table that has been read completely.
    pub(super) rows: BTreeMap<String, u64>,
    /// Whether any snapshot is running.
    pub(super) is_busy: bool,
    /// Whether the task has restarted since the snapshot completed.
    pub(super) has_restarted: bool,
}

impl Notifications {
    pub(super) fn starting_at(position: i64) -> Self {
        Self { position, ..Self::default() }
    }

    pub(super) async fn catch_up(&mut self, cluster: &Cluster, topic: &str) -> Result<(), Error> {
        let end = cluster.end_offset(topic, 0).await?;
        let offsets = self.position..end;
        scan(cluster, (topic, 0), offsets, &mut |record| self.add(record.value.as_deref().unwrap_or_default())).await?;
        self.position = end;
        Ok(())
    }

    fn add(&mut self, value: &[u8]) {
        use SnapshotPhase::{Awaited, Completed, Interrupted, Running, Skipped};
        let document: Value = serde_json::from_slice(value).unwrap_or_default();
        let notification = document.get("payload").unwrap_or(&document);
        if notification["aggregate_type"] != "Initial Snapshot" {
            return;
        }
        let kind = notification["type"].as_str().unwrap_or_default();
        self.is_busy = !matches!(kind, "COMPLETED" | "ABORTED" | "SKIPPED");
        self.has_restarted |= self.phase == Completed && kind == "SKIPPED";
        self.phase = match (self.phase, kind) {
            (Awaited | Skipped, "STARTED") => Running,
            (Awaited, "SKIPPED") => Skipped,
            (Running, "COMPLETED") => Completed,
            (Running, "SKIPPED") | (_, "STARTED" | "ABORTED") => Interrupted,
            (phase, _) => phase,
        };
        let data = &notification["additional_data"];
        if self.phase == Running && kind == "TABLE_SCAN_COMPLETED" && data["status"] == "SUCCEEDED" {
            let rows = data["total_rows_scanned"].as_str().and_then(|rows| rows.parse::<u64>().ok());
            self.rows.extend(data["scanned_collection"].as_str().map(str::to_owned).zip(rows));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_one_uninterrupted_snapshot_completes() {
        for (kinds, phase) in [
            ("COMPLETED", SnapshotPhase::Awaited),
            ("SKIPPED STARTED IN_PROGRESS COMPLETED SKIPPED", SnapshotPhase::Completed),
            ("STARTED SKIPPED", SnapshotPhase::Interrupted),
            ("STARTED ABORTED", SnapshotPhase::Interrupted),
            ("STARTED STARTED COMPLETED", SnapshotPhase::Interrupted),
            ("STARTED COMPLETED STARTED COMPLETED", SnapshotPhase::Interrupted),
        ] {
            let mut notifications = Notifications::default();
            for kind in kinds.split(' ') {
                notifications.add(format!(r#"{{"aggregate_type":"Initial Snapshot","type":"{kind}"}}"#).as_bytes());
            }
            assert_eq!((notifications.phase, notifications.is_busy), (phase, false), "{kinds}");
        }
    }
}
