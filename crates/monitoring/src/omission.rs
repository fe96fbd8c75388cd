//! What a reader of a topic did not read, and why. Pages, JSON and the command line all use these sentences.

use serde::Serialize;

/// How many partitions a message names.
const MAX_NAMED: usize = 3;

/// The offsets of one topic that were omitted for one reason.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Omission {
    /// The topic.
    pub topic: String,
    /// Why they were omitted.
    pub reason: OmissionReason,
    /// The number of offsets; 0 if it is unknown.
    pub count: u64,
    /// Whether the result is incomplete because of it.
    pub may_hide_matches: bool,
    /// The explanation, in full sentences.
    pub message: String,
    /// The affected partitions.
    pub partitions: Vec<OmittedOffsets>,
}

/// The omitted offsets of one partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct OmittedOffsets {
    /// The partition.
    pub partition: i32,
    /// The first omitted offset.
    pub start: i64,
    /// The offset after the last omitted one.
    pub end: i64,
    /// The number of omitted offsets in that range; 0 if the range is unknown.
    pub count: u64,
}

/// Why offsets were omitted, most serious first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum OmissionReason {
    /// Reading failed permanently.
    Failed,
    /// The partition has no reachable leader.
    Offline,
    /// The leader did not return records in time.
    Timeout,
    /// The offsets are at or after the first record of an open transaction.
    OpenTransaction,
    /// The requested range reaches below the log start offset.
    Deleted,
    /// A tail found its start by timestamp, because the partition was unavailable when the tail began.
    EstimatedStart,
    /// The records could not be tested, because they cannot be decoded.
    Undecodable,
    /// A live tail skipped the records, because they arrived too fast.
    RateLimit,
    /// The page is full.
    Limit,
    /// The search starts at the log start offset, and earlier records have been deleted.
    Retention,
    /// Compaction has removed the records.
    Compacted,
    /// The records belong to aborted transactions.
    Aborted,
    /// The offsets hold transaction markers.
    TransactionMarker,
    /// The requested offset has not been written.
    BeyondEnd,
}

impl Omission {
    /// Describes the omitted offsets of a topic. `cause` is the error behind a failure, if there is one.
    pub fn new(topic: &str, reason: OmissionReason, partitions: Vec<OmittedOffsets>, cause: Option<&str>) -> Self {
        let count = partitions.iter().fold(0, |sum, omitted| omitted.count.saturating_add(sum));
        let cause = cause.map_or_default(|cause| format!(" Cause: {cause}."));
        let message = format!("{}{cause}", message(reason, count, &partitions));
        let may_hide_matches = reason <= OmissionReason::Limit;
        Self { topic: topic.to_owned(), reason, count, may_hide_matches, message, partitions }
    }

    /// Whether a partition could not be read.
    pub fn is_failure(&self) -> bool {
        self.reason <= OmissionReason::Timeout
    }
}

impl OmittedOffsets {
    /// Adds further offsets of the same partition.
    pub fn add(&mut self, other: Self) {
        let known = if self.count == 0 { other } else { *self };
        let (start, end) = (known.start.min(other.start), known.end.max(other.end));
        *self = Self { start, end, count: self.count + other.count, ..other };
    }
}

fn message(reason: OmissionReason, count: u64, partitions: &[OmittedOffsets]) -> String {
    let counted = |noun: &str| format!("{} {noun}{}", separated(count), if count == 1 { "" } else { "s" });
    let places = places(partitions, range);
    match reason {
        OmissionReason::Failed => format!("Reading failed in {places}."),
        OmissionReason::Offline => format!("Not read, because no leader is available: {places}."),
        OmissionReason::Timeout => format!("Not read, because the leader timed out: {places}."),
        OmissionReason::OpenTransaction => format!(
            "An open transaction hides {} in {places}. With read_committed, reading stops at the last stable offset \
             until the transaction commits or aborts.",
            counted("offset")
        ),
        OmissionReason::Deleted => {
            format!("The requested range reaches records that retention or a delete request has removed: {places}.")
        }
        OmissionReason::EstimatedStart => format!(
            "The start offset is estimated from timestamps, because the leader was unavailable when the tail began: \
             {places}. A record that was written since then with an earlier timestamp may have been skipped; start at \
             an offset to be sure."
        ),
        OmissionReason::Undecodable => {
            format!("{} of the scanned records cannot be decoded, and may match too.", separated(count))
        }
        OmissionReason::RateLimit => "Some records were skipped, because they arrive too fast to display.".to_owned(),
        OmissionReason::Limit => format!("The limit of the page leaves {} for the next pages.", counted("offset")),
        OmissionReason::Retention => {
            format!("Older records have been deleted by retention or a delete request: {places}.")
        }
        OmissionReason::Compacted => format!("Compaction has removed {}.", counted("record")),
        OmissionReason::Aborted => format!("Skipped {} of aborted transactions.", counted("record")),
        OmissionReason::TransactionMarker => format!("Skipped {}.", counted("transaction marker")),
        OmissionReason::BeyondEnd => {
            let end = |omitted: &OmittedOffsets| format!(" is {}", separated(omitted.start.unsigned_abs()));
            format!("That offset has not been written: the end offset of {}.", self::places(partitions, end))
        }
    }
}

/// Names the first partitions, each followed by its `detail`.
fn places(partitions: &[OmittedOffsets], detail: impl Fn(&OmittedOffsets) -> String) -> String {
    let named = partitions.iter().take(MAX_NAMED);
    let mut places: Vec<_> =
        named.map(|omitted| format!("partition {}{}", omitted.partition, detail(omitted))).collect();
    if partitions.len() > MAX_NAMED {
        places.push(format!("and {} more", partitions.len() - MAX_NAMED));
    }
    places.join(", ")
}

fn range(omitted: &OmittedOffsets) -> String {
    let first = separated(omitted.start.unsigned_abs());
    match omitted.count {
        0 => String::new(),
        1 => format!(" (offset {first})"),
        _ => format!(" (offsets {first} to {})", separated((omitted.end - 1).unsigned_abs())),
    }
}

/// A number with thousands separators.
fn separated(number: u64) -> String {
    if number < 1000 { number.to_string() } else { format!("{},{:03}", separated(number / 1000), number % 1000) }
}
