//! Reads a topic from a start position, up to its current end or indefinitely.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use records::decode::Decoder;
use records::filter::{Filter, Part};
use records::partitions::{Bounds, PartitionId};
use records::read::Range;
use records::{Point, Reader, Record};
use serde_json::Value;

use crate::context::{ClusterContext, Decoded};
use crate::failure::Failure;
use crate::interrupt;

/// The offset ranges to read in the partitions of a topic.
#[derive(Debug)]
pub struct TopicScan<'a> {
    context: &'a ClusterContext,
    topic: &'a str,
    ranges: BTreeMap<PartitionId, Range>,
    has_all_partitions: bool,
    follows: bool,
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
        Ok(Self { context, topic, ranges, has_all_partitions: partitions.is_empty(), follows: false })
    }

    /// Continues past the log end. A scan of all partitions also reads those that are added later.
    pub fn follow(mut self) -> Self {
        for range in self.ranges.values_mut() {
            range.to = None;
        }
        Self { follows: true, ..self }
    }

    /// The number of partitions at the start of the scan.
    pub fn partition_count(&self) -> usize {
        self.ranges.len()
    }

    /// Calls `each` with at most `limit` matching records and their JSON. Stops early on `Break` or a signal.
    pub fn run(
        self,
        filter: Option<&Filter>,
        limit: Option<u64>,
        mut each: impl FnMut(&Record, &Decoded, &Value) -> ControlFlow<()>,
    ) -> Result<ScanSummary, Failure> {
        let context = self.context;
        let missing_fields = filter.map(Filter::parts).unwrap_or_default();
        let mut summary = ScanSummary { read: 0, matched: 0, missing_fields };
        interrupt::block_on(async {
            let mut reader = self.open()?;
            let mut decoder = Decoder::new(context.schemas()?);
            while limit.is_none_or(|limit| summary.matched < limit) {
                let Some(record) = reader.next().await? else { break };
                summary.read += 1;
                let decoded = Decoded::of(context, &mut decoder, &record)?;
                let document = decoded.document(&record);
                summary.missing_fields.retain(|field| !field.is_in(&document));
                if filter.is_none_or(|filter| filter.admits(&document)) {
                    summary.matched += 1;
                    if each(&record, &decoded, &document).is_break() {
                        break;
                    }
                }
            }
            Ok(summary)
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
