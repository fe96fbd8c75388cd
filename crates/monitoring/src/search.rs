//! A search of topics: a scan with an end, an isolation level and deserializers, and a report of what it did not read.

use serde::Serialize;
use serde_json::Value;

use crate::messages::{ScanReport, ScanRequest};
use crate::omission::Omission;

/// The field in a record's [`DETAILS`](crate::messages::DETAILS) that holds its [`TransactionState`], if it has one.
pub const TRANSACTION: &str = "transaction";

/// A search or a live tail.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct SearchRequest {
    /// The topics, the start, the key and the filter.
    pub scan: ScanRequest,
    /// The last time or offset to include, in the syntax of the start; empty for the end of the log.
    pub to: String,
    /// Which records of transactions are read.
    pub isolation: Isolation,
    /// The IANA time zone of the times in the filter that have no UTC offset; empty for UTC.
    pub zone: String,
    /// The names of the deserializers for keys, values and headers; empty to detect the format.
    pub deserializers: [String; 3],
    /// Which matches are kept if there are more than the limit.
    pub order: MatchOrder,
}

/// The order in which matches fill a page.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum MatchOrder {
    /// By offset within each partition, so that the next page continues where this one ends.
    #[default]
    Offset,
    /// By timestamp, so that a timeline has no holes. This reads the whole range, and the next page can repeat records.
    Timestamp,
}

/// The `isolation.level` of a search.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Isolation {
    /// Stop at the first open transaction, and skip aborted records.
    #[default]
    ReadCommitted,
    /// Read all records, and label those that `ReadCommitted` would not return.
    ReadUncommitted,
}

/// Why a `read_committed` consumer did not receive a record at the time of the search.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum TransactionState {
    /// Its transaction was aborted.
    Aborted,
    /// It belongs to a transaction and is past the last stable offset, so the broker does not report the outcome yet.
    Undecided,
    /// It belongs to no transaction, but follows one that is open.
    BehindOpen,
}

/// The progress and the matches of a search so far.
#[derive(Clone, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct SearchReport {
    /// The matches, and the progress in each topic.
    #[serde(flatten)]
    pub scan: ScanReport,
    /// What was not read or not tested, and why.
    pub omissions: Vec<Omission>,
    /// The earliest timestamp to include, in epoch milliseconds.
    pub from_ms: Option<i64>,
    /// The latest timestamp to include.
    pub to_ms: Option<i64>,
    /// Why a part of the filter did not apply to some records.
    pub filter_warning: Option<String>,
}

/// An event of a live tail.
#[derive(Clone, Debug)]
pub enum TailUpdate {
    /// A matching record arrived.
    Record {
        /// The record, in the format of a scan.
        record: Value,
        /// Its approximate size.
        bytes: usize,
    },
    /// The status, which is sent every second and lets the receiver stop the tail.
    Status(TailStatus),
}

/// Why a live tail may lack records.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct TailStatus {
    /// What the tail has not read or not tested so far.
    pub omissions: Vec<Omission>,
    /// Why the filter has applied to no record so far.
    pub filter_error: Option<String>,
    /// Why a part of the filter did not apply to some records.
    pub filter_warning: Option<String>,
}

impl From<ScanRequest> for SearchRequest {
    fn from(scan: ScanRequest) -> Self {
        Self { scan, ..Self::default() }
    }
}

impl From<ScanReport> for SearchReport {
    fn from(scan: ScanReport) -> Self {
        Self { scan, ..Self::default() }
    }
}
