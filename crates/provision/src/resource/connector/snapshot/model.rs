//! The tables of a source, the step that takes their snapshot, and its results.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use schema::internal::CollectMap as _;
use serde::{Deserialize, Serialize};
use topology::internal::ir::{ConfigText, Connector, Topology};

use crate::model::error::Error;
use crate::resource::connector::model::ConnectorDefinition;

/// Why each table needs a snapshot, by the name of the table.
pub type StaleTables = BTreeMap<String, String>;

/// The configuration of a source as it is written.
pub(super) type SourceConfig = BTreeMap<String, ConfigText>;

/// The topics of a source with `tables`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CaptureTopics {
    /// The topic of each table.
    pub(super) tables: BTreeMap<String, String>,
    pub(super) signals: String,
    pub(super) notifications: String,
    pub(super) history: Option<String>,
}

/// A snapshot of the tables of a source that are not in sync.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct SnapshotTables {
    /// The name of the source.
    pub connector: String,
    /// The tables, each with the reason.
    pub tables: BTreeMap<String, String>,
    /// Whether the offsets are deleted first, because the source cannot continue from them.
    pub resets_offsets: bool,
    /// The tables whose topics exist, and for which the plan therefore shows that rows can be deleted.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) may_delete: BTreeSet<String>,
    /// The tables from whose topics this run must delete nothing.
    #[serde(skip)]
    pub(super) unreviewed: BTreeSet<String>,
    pub(super) topics: CaptureTopics,
    pub(super) definition: ConnectorDefinition,
}

/// What the snapshot of a table has written.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct TableSnapshot {
    /// The number of rows that it has read.
    pub rows: u64,
    /// The number of keys that were only in the topic.
    pub tombstones: u64,
    /// The number of keys that it has not seen, and has not deleted because the source copies only some rows.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kept: Option<u64>,
}

/// Why a snapshot has not completed.
#[derive(Debug)]
pub struct SnapshotFailure {
    /// The cause.
    pub why: String,
    /// What to do.
    pub help: String,
}

impl CaptureTopics {
    pub(crate) fn of(topology: &Topology, connector: &Connector) -> Option<Self> {
        let capture = connector.capture.as_ref()?;
        let tables = capture.tables.iter().map(|it| (it.name.to_string(), topology[it.topic].name.to_string()));
        Some(Self {
            tables: tables.collect_map(),
            signals: topology[capture.signals].name.to_string(),
            notifications: topology[capture.notifications].name.to_string(),
            history: capture.history.map(|id| topology[id].name.to_string()),
        })
    }
}

impl SnapshotTables {
    /// Whether a review of `other` covers this snapshot. The reasons change while a plan is applied.
    pub(crate) fn is_covered_by(&self, other: &Self) -> bool {
        self.connector == other.connector
            && (other.resets_offsets || !self.resets_offsets)
            && self.tables.keys().all(|table| other.tables.contains_key(table))
    }
}

impl fmt::Display for TableSnapshot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} read, {} deleted", self.rows, self.tombstones)?;
        self.kept.map_or(Ok(()), |kept| write!(f, ", {kept} kept because the source does not copy every row"))
    }
}

impl SnapshotFailure {
    pub(super) fn new(why: impl Into<String>, remedy: &str) -> Self {
        Self { why: why.into(), help: format!("{remedy}; then run `topology apply`") }
    }
}

impl From<Error> for SnapshotFailure {
    fn from(error: Error) -> Self {
        Self { why: error.to_string(), help: error.help() }
    }
}
