//! The requests and reports of the message browser and of the dead-letter page.
//!
//! A record is JSON in the format of `topology topic tail --format json`, with one more field, [`DETAILS`].

use std::ops::Range;
use std::sync::Arc;

use serde::Serialize;
use serde_json::Value;

/// The name of a record's extra field. Where known, it holds `bytes` (the record's size), `type` (the value's type),
/// and `key_schema` and `value_schema` (each with `subject` and `version`).
pub const DETAILS: &str = "details";

/// A scan of topics, as the user typed it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ScanRequest {
    /// The topics.
    pub topics: Vec<String>,
    /// The start position, such as `10m` or `earliest`. If it is empty or `-N`, the scan runs backward from the end.
    pub from: String,
    /// The partitions; empty for all.
    pub partitions: Vec<i32>,
    /// The key, as a string or as JSON; empty for all keys.
    pub key: String,
    /// The filter; empty for all records.
    pub filter: String,
    /// The [`TopicReport::next`] of the previous page; empty for the first page.
    pub cursor: String,
    /// The maximum number of records from each topic.
    pub limit: usize,
}

impl ScanRequest {
    /// The cursor that selects some offsets of one partition. Cursors of several partitions are joined with `_`.
    pub fn cursor_of(partition: i32, offsets: Range<i64>) -> String {
        format!("{partition}.{}.{}", offsets.start, offsets.end)
    }
}

/// The progress and the matches of a scan so far.
#[derive(Clone, Debug, Default, Serialize)]
pub struct ScanReport {
    /// The topics whose offsets have been looked up, in the order of the request.
    pub topics: Vec<TopicReport>,
    /// Whether the scan runs from the newest record to the oldest.
    pub is_backward: bool,
    /// Why schemas could not be fetched.
    pub registry_problem: Option<String>,
}

/// The progress and the matches of a scan in one topic.
#[derive(Clone, Debug, Default, Serialize)]
pub struct TopicReport {
    /// The topic.
    pub topic: String,
    /// Why it cannot be read.
    pub error: Option<String>,
    /// The number of partitions in the scan.
    pub partitions: usize,
    /// The number of offsets in the requested range. Transaction markers and compacted records have offsets too.
    pub offsets: u64,
    /// The number of those offsets that the scan has passed.
    pub offsets_scanned: u64,
    /// The number of records that were read.
    pub records_scanned: u64,
    /// The number of records that could not be tested against the key or the filter, because they cannot be decoded.
    pub undecodable: u64,
    /// The fields of the filter that no scanned record has.
    pub missing_fields: Vec<String>,
    /// Whether older records have been deleted from the log.
    pub has_deleted_records: bool,
    /// Whether the scan of this topic has ended, at the end of the range or at the limit.
    pub is_finished: bool,
    /// The cursor of the next page, if the scan ended at the limit.
    pub next: Option<String>,
    /// The matching records, in the direction of the scan.
    #[serde(skip)]
    pub records: Vec<Arc<Value>>,
}

/// The dead-letter queue of a service, grouped by error.
#[derive(Clone, Debug, Serialize)]
pub struct DlqErrors {
    /// The service.
    pub service: String,
    /// The dead-letter topic.
    pub topic: String,
    /// Whether the whole queue was read before the timeout. If not, the newest dead letters are missing.
    pub is_complete: bool,
    /// The number of records in the topic that lack the headers of a dead letter.
    pub unrecognized: usize,
    /// The groups, most recent failure first.
    pub groups: Vec<ErrorGroup>,
}

/// The dead letters of one kind whose errors differ only in numbers and ids.
#[derive(Clone, Debug, Default, Serialize)]
pub struct ErrorGroup {
    /// A hash of the kind and the pattern.
    pub id: String,
    /// The kind of failure, such as `poison`.
    pub kind: String,
    /// The first line of the error, with `*` for numbers and ids if they vary.
    pub error: String,
    /// The number of dead letters.
    pub count: usize,
    /// The number of dead letters that have not been replayed.
    pub waiting: usize,
    /// The time of the first failure, in RFC 3339 format.
    pub first_failed_at: Option<String>,
    /// The time of the last failure.
    pub last_failed_at: Option<String>,
    /// The original locations, such as `orders:3:1234`, of the oldest dead letters that can be replayed.
    #[serde(skip)]
    pub replayable: Vec<String>,
    /// The newest dead letters, newest first. Each is a record of the dead-letter topic whose field `dead_letter` has
    /// the format of `topology dlq list --format json`.
    pub records: Vec<Value>,
}

/// A selection of dead letters.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DlqQuery {
    /// The service; empty for all.
    pub service: String,
    /// The [`ErrorGroup::id`] of the only group whose records are wanted; empty for a few records of each group.
    pub error: String,
}

/// A record to produce, as the user typed it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ProduceRequest {
    /// The topic.
    pub topic: String,
    /// The key, as a string or as JSON.
    pub key: Option<String>,
    /// The value, as a string or as JSON; `None` for a tombstone.
    pub value: Option<String>,
    /// The headers.
    pub headers: Vec<(String, String)>,
    /// The partition. Default: that of the key.
    pub partition: Option<i32>,
}

/// A record that has passed validation and has not been produced.
#[derive(Clone, Debug)]
pub struct ProducePreview {
    /// The record as consumers would decode it. Its offset and timestamp, and by default its partition, are null.
    pub record: Value,
    /// How services would mishandle it.
    pub warnings: Vec<String>,
    /// The equivalent command.
    pub command: String,
}

/// Whether a decoded key is the one that the user typed: a string as it is, any other type as JSON.
pub fn is_key(key: &Value, typed: &str) -> bool {
    match key {
        Value::Null => false,
        Value::String(key) => key == typed,
        key => serde_json::from_str::<Value>(typed).is_ok_and(|typed| typed == *key),
    }
}
