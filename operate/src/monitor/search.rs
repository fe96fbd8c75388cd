//! Searches a topic for the records that match a filter.

use std::time::Duration;

use monitoring::{RecordQuery, SearchResult};
use records::Point;
use records::filter::Filter;
use serde_json::Value;
use tokio::time::timeout;

use super::decoding;
use crate::context::ClusterContext;
use crate::failure::Failure;
use crate::interrupt;
use crate::topic::TopicScan;

/// The maximum number of records in a result.
const MAX_RECORDS: usize = 100;

/// The maximum size of a result, unless it is a single record.
const MAX_BYTES: usize = 32_000_000;

/// The default start, relative to the end of each partition.
const DEFAULT_START: i64 = -50;

/// The maximum duration of a search.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(5);

/// The matching records so far.
#[derive(Default)]
struct Matches {
    /// Each record with its size in bytes.
    records: Vec<(usize, Value)>,
    /// The number of matches, including those that were dropped.
    count: usize,
}

enum StopReason {
    /// All records were read.
    EndOfTopic,
    /// The result is full.
    LimitReached,
    /// The search timed out.
    TimedOut,
}

/// Returns the matching records, oldest first.
pub fn search(context: &ClusterContext, topic: &str, query: &RecordQuery) -> Result<SearchResult, String> {
    let (from, filter) = (point(query)?, filter(query)?);
    let (mut found, reason) = find(context, topic, from, filter.as_ref()).map_err(|failure| failure.sentence())?;
    // The last records of every partition were read; keep the last ones of the whole topic.
    found.keep_last();
    let Matches { records, count } = found;
    let note = match reason {
        StopReason::TimedOut => {
            Some(format!("The search stopped after {} s; there may be more records.", SEARCH_TIMEOUT.as_secs()))
        }
        StopReason::LimitReached => {
            Some(format!("The search stopped at the first {count} records; there may be more."))
        }
        StopReason::EndOfTopic if count > records.len() => {
            Some(format!("These are the last {} of {count}.", records.len()))
        }
        StopReason::EndOfTopic => None,
    };
    Ok(SearchResult { records: records.into_iter().map(|(_, record)| record.into()).collect(), note })
}

/// Parses the start position.
pub(super) fn point(query: &RecordQuery) -> Result<Point, String> {
    match query.from.trim() {
        "" => Ok(Point::Relative(DEFAULT_START)),
        from => from.parse().map_err(|error| format!("`{from}` is not a valid start position: {error}")),
    }
}

/// Parses the filter.
pub(super) fn filter(query: &RecordQuery) -> Result<Option<Filter>, String> {
    match query.filter.trim() {
        "" => Ok(None),
        filter => filter.parse().map(Some).map_err(|error| format!("cannot parse the filter: {error}")),
    }
}

fn find(
    context: &ClusterContext,
    topic: &str,
    from: Point,
    filter: Option<&Filter>,
) -> Result<(Matches, StopReason), Failure> {
    let scan = TopicScan::new(context, topic, &[], from)?;
    let wants_last = matches!(from, Point::Relative(_));
    let mut decoder = decoding::decoder(context)?;
    let mut found = Matches::default();
    let reason = interrupt::runtime()?.block_on(async {
        let mut reader = scan.open()?;
        let reading = async {
            while wants_last || !found.is_full() {
                let Some(record) = reader.next().await? else {
                    return Ok::<StopReason, Failure>(StopReason::EndOfTopic);
                };
                let record = decoding::decode(context, &mut decoder, &record)?;
                if filter.is_none_or(|filter| filter.admits(&record.1)) {
                    found.records.push(record);
                    found.count += 1;
                }
                if wants_last && (found.records.len() >= 4 * MAX_RECORDS || found.bytes() >= 2 * MAX_BYTES) {
                    found.keep_last();
                }
            }
            Ok(StopReason::LimitReached)
        };
        timeout(SEARCH_TIMEOUT, reading).await.unwrap_or(Ok(StopReason::TimedOut))
    })?;
    Ok((found, reason))
}

impl Matches {
    fn is_full(&self) -> bool {
        self.records.len() >= MAX_RECORDS || self.bytes() >= MAX_BYTES
    }

    fn bytes(&self) -> usize {
        self.records.iter().map(|(bytes, _)| bytes).sum()
    }

    /// Keeps only the newest records, oldest first.
    fn keep_last(&mut self) {
        self.records.sort_by(|(_, one), (_, other)| one["timestamp"].as_str().cmp(&other["timestamp"].as_str()));
        let mut room = MAX_BYTES;
        let fits = |(bytes, _): &&(usize, Value)| {
            let fits = *bytes <= room;
            room = room.saturating_sub(*bytes);
            fits
        };
        let kept = self.records.iter().rev().take(MAX_RECORDS).take_while(fits).count().max(1);
        self.records.drain(..self.records.len().saturating_sub(kept));
    }
}
