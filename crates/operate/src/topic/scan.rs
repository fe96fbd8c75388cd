//! Reads a topic from a start position, up to its current end or indefinitely.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::time::{Duration, Instant};

use records::decode::Decoder;
use records::filter::{Filter, Part};
use records::internal::{Deserializers, Match, RecordFilter, Tally};
use records::partitions::{Bounds, PartitionId};
use records::read::Range;
use records::{Point, Reader, Record};
use serde_json::Value;
use tokio::time::timeout_at;

use crate::context::{ClusterContext, Decoded};
use crate::failure::Failure;
use crate::interrupt;

/// How long a scan that follows a topic tolerates a filter that fits no record, before it reports that.
const REPORT_DELAY: Duration = Duration::from_secs(1);

/// The offset ranges to read in the partitions of a topic.
#[derive(Debug)]
pub struct TopicScan<'a> {
    context: &'a ClusterContext,
    topic: &'a str,
    ranges: BTreeMap<PartitionId, Range>,
    has_all_partitions: bool,
    follows: bool,
    deserializers: Deserializers,
}

/// The result of a scan.
#[derive(Debug)]
pub struct ScanSummary {
    /// The number of records that were read.
    pub read: u64,
    /// The number of records that matched the filter.
    pub matched: u64,
    /// The fields in the filter that no record had.
    pub missing_fields: Vec<Part>,
}

/// What a scan has read so far.
#[doc(hidden)]
#[derive(Debug, Default)]
pub struct ScanProgress {
    /// The number of records that were read.
    pub read: u64,
    /// The number of records that matched the filter.
    pub matched: u64,
    /// The number of records that did not match, but might if they could be decoded.
    pub undecodable: u64,
    /// Whether the filter could be applied.
    pub tally: Tally,
}

/// What a scan reports while it runs.
#[doc(hidden)]
#[derive(Debug)]
pub enum ScanEvent<'a> {
    /// A matching record, with its JSON.
    Record(&'a Record, &'a Decoded, &'a Value),
    /// Why the filter has fitted no record so far. A scan that follows a topic continues, since a later one may fit.
    Inapplicable(&'a str),
}

impl<'a> TopicScan<'a> {
    /// A scan from `from` to the current log end offsets. An empty `partitions` selects all partitions.
    pub fn new(context: &'a ClusterContext, topic: &'a str, partitions: &[i32], from: Point) -> Result<Self, Failure> {
        let bounds = context.client.bounds(&context.select_partitions(topic, partitions)?)?;
        let starts = context.client.resolve(from, &bounds)?;
        let range = |(partition, Bounds { end, .. }): (PartitionId, Bounds)| {
            let from = starts.get(&partition).copied().unwrap_or(end);
            (partition, Range { from, to: Some(end) })
        };
        let ranges = bounds.into_iter().map(range).collect();
        let (has_all_partitions, deserializers) = (partitions.is_empty(), Deserializers::default());
        Ok(Self { context, topic, ranges, has_all_partitions, follows: false, deserializers })
    }

    /// Continues past the log end. A scan of all partitions also reads those that are added later.
    pub fn follow(mut self) -> Self {
        for range in self.ranges.values_mut() {
            range.to = None;
        }
        Self { follows: true, ..self }
    }

    /// Overrides the declared or detected types.
    #[doc(hidden)]
    pub fn with_deserializers(self, deserializers: Deserializers) -> Self {
        Self { deserializers, ..self }
    }

    /// The number of partitions at the start of the scan.
    pub fn partition_count(&self) -> usize {
        self.ranges.len()
    }

    /// The number of offsets to read; `None` if the scan follows the topic.
    pub fn offset_count(&self) -> Option<u64> {
        self.ranges.values().map(|range| Some(u64::try_from(range.to? - range.from).unwrap_or_default())).sum()
    }

    /// Calls `each` with at most `limit` matching records and their JSON. Stops early on `Break` or a signal.
    pub fn run(
        self,
        filter: Option<&Filter>,
        limit: Option<u64>,
        mut each: impl FnMut(&Record, &Decoded, &Value) -> ControlFlow<()>,
    ) -> Result<ScanSummary, Failure> {
        let mut progress = ScanProgress::default();
        self.run_with_progress(filter, limit, &mut progress, &mut |event| match event {
            ScanEvent::Record(record, decoded, document) => each(record, decoded, document),
            ScanEvent::Inapplicable(_) => ControlFlow::Continue(()),
        })?;
        Ok(ScanSummary {
            read: progress.read,
            matched: progress.matched,
            missing_fields: progress.tally.missing_fields(),
        })
    }

    /// Like [`Self::run`]. `progress` stays valid if the scan fails or is interrupted, and a further scan with the
    /// same filter can continue it.
    #[doc(hidden)]
    pub fn run_with_progress(
        self,
        filter: Option<&Filter>,
        limit: Option<u64>,
        progress: &mut ScanProgress,
        each: &mut dyn FnMut(ScanEvent<'_>) -> ControlFlow<()>,
    ) -> Result<(), Failure> {
        let (context, filter) = (self.context, filter.cloned().map(RecordFilter::new));
        if progress.read == 0 {
            progress.tally = filter.as_ref().map(RecordFilter::tally).unwrap_or_default();
        }
        let mut decoder = Decoder::new(context.schemas()?).with_deserializers(self.deserializers);
        let mut next_check = (self.follows && filter.is_some()).then(|| Instant::now() + REPORT_DELAY);
        interrupt::block_on(async {
            let mut reader = self.open()?;
            while limit.is_none_or(|limit| progress.matched < limit) {
                let next = match next_check.filter(|_| progress.matched == 0) {
                    Some(deadline) => timeout_at(deadline.into(), reader.next()).await,
                    None => Ok(reader.next().await),
                };
                let Ok(next) = next else {
                    let error = progress.tally.error();
                    next_check = error.is_none().then(|| Instant::now() + REPORT_DELAY);
                    if error.is_some_and(|error| each(ScanEvent::Inapplicable(&error)).is_break()) {
                        break;
                    }
                    continue;
                };
                let Some(record) = next? else { break };
                progress.read += 1;
                let test = |filter: &RecordFilter| {
                    filter.test((&record, context.types(&record)), &mut decoder, &mut progress.tally)
                };
                match filter.as_ref().map_or(Ok(Match::Yes), test)? {
                    Match::No => {}
                    Match::Undecodable => progress.undecodable += 1,
                    Match::Yes => {
                        progress.matched += 1;
                        let (decoded, document) = Decoded::with_document(context, &mut decoder, &record)?;
                        if each(ScanEvent::Record(&record, &decoded, &document)).is_break() {
                            break;
                        }
                    }
                }
            }
            Ok(())
        })
    }

    /// Starts reading. It must be called within a Tokio runtime.
    pub(crate) fn open(self) -> Result<Reader, Failure> {
        let reader = Reader::open(&self.context.cluster, self.ranges)?;
        if self.follows && self.has_all_partitions {
            return Ok(reader.with_new_partitions(&self.context.cluster, self.topic)?);
        }
        Ok(reader)
    }
}
