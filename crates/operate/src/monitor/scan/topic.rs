//! Tracks which offsets of a topic a scan has read, and which remain for the next round or the next page.

use std::collections::BTreeMap;
use std::ops::Range;

use monitoring::messages::{ScanRequest, TopicReport};
use records::internal::Tally;
use records::partitions::PartitionId;
use records::{Point, Record, read};

use super::matcher::{Match, Matcher};
use super::page::{Direction, Page};
use crate::context::ClusterContext;
use crate::failure::Failure;
use crate::monitor::decoding::RecordDecoder;

/// The maximum size of the records of a scan, shared by its topics.
const MAX_BYTES: usize = 24_000_000;

/// The state of a scan in one topic.
pub(super) struct TopicProgress {
    direction: Direction,
    partitions: BTreeMap<i32, PartitionProgress>,
    page: Page,
    tally: Tally,
    /// The part of the report that is updated as the scan proceeds. `report` computes the rest.
    summary: TopicReport,
}

struct PartitionProgress {
    requested: Range<i64>,
    /// The offsets that have not been assigned to a round yet.
    remaining: Range<i64>,
    /// The offsets that the current round has not reached.
    window: Range<i64>,
    /// The highest time rank of the records that were read.
    reached: Option<i64>,
    is_finished: bool,
}

impl TopicProgress {
    pub(super) fn new(name: &str, request: &ScanRequest, direction: Direction, tally: Tally) -> Self {
        Self {
            direction,
            partitions: BTreeMap::new(),
            page: Page::new(direction, request.limit, MAX_BYTES / request.topics.len()),
            tally,
            summary: TopicReport { topic: name.to_owned(), ..TopicReport::default() },
        }
    }

    pub(super) fn name(&self) -> &str {
        &self.summary.topic
    }

    /// Looks up the offsets to scan, and records any failure in the report.
    pub(super) fn look_up(&mut self, context: &ClusterContext, request: &ScanRequest, from: Option<Point>) {
        if let Err(failure) = self.try_look_up(context, request, from) {
            self.fail(&failure);
        }
    }

    fn try_look_up(
        &mut self,
        context: &ClusterContext,
        request: &ScanRequest,
        from: Option<Point>,
    ) -> Result<(), Failure> {
        let cursor = parse_cursor(&request.cursor)?;
        let bounds = context.client.bounds(&context.select_partitions(self.name(), &request.partitions)?)?;
        let starts = context.client.resolve(from.unwrap_or(Point::Earliest), &bounds)?;
        for (id, bounds) in bounds {
            let requested = match &cursor {
                None => starts.get(&id).copied().unwrap_or(bounds.end)..bounds.end,
                Some(cursor) => {
                    let clamp = |offset: i64| offset.min(bounds.end).max(bounds.first);
                    cursor.get(&id.1).map_or(0..0, |range| clamp(range.start)..clamp(range.end))
                }
            };
            self.summary.has_deleted_records |= bounds.first > 0;
            self.summary.partitions += 1;
            self.summary.offsets += length(&requested);
            let (remaining, is_finished) = (requested.clone(), requested.is_empty());
            let progress = PartitionProgress { requested, remaining, window: 0..0, reached: None, is_finished };
            self.partitions.insert(id.1, progress);
        }
        Ok(())
    }

    pub(super) fn fail(&mut self, failure: &Failure) {
        self.summary.error = Some(failure.sentence());
    }

    pub(super) fn is_finished(&self) -> bool {
        self.summary.error.is_some() || self.partitions.values().all(|partition| partition.is_finished)
    }

    /// Takes the next `size` offsets of each unfinished partition.
    pub(super) fn begin_round(&mut self, size: i64) -> Vec<(PartitionId, read::Range)> {
        let mut ranges = Vec::new();
        for (number, partition) in self.partitions.iter_mut().filter(|(_, partition)| !partition.is_finished) {
            let Range { start, end } = partition.remaining;
            let size = size.min(end - start);
            (partition.window, partition.remaining) = match self.direction {
                Direction::Forward => (start..start + size, start + size..end),
                Direction::Backward => (end - size..end, start..end - size),
            };
            let range = read::Range { from: partition.window.start, to: Some(partition.window.end) };
            ranges.push(((self.summary.topic.clone(), *number), range));
        }
        ranges
    }

    /// Tests a record of the current round.
    pub(super) fn offer(
        &mut self,
        record: Record,
        matcher: &Matcher,
        decoder: &mut RecordDecoder<'_>,
    ) -> Result<(), Failure> {
        let partition = self.partitions.get_mut(&record.place.partition);
        // Ignore records outside the window: after a log truncation, the consumer restarts from the earliest offset.
        let Some(partition) = partition.filter(|partition| partition.window.contains(&record.place.offset)) else {
            return Ok(());
        };
        partition.window.start = record.place.offset + 1;
        partition.reached = partition.reached.max(Some(self.direction.time_rank(&record)));
        self.summary.records_scanned += 1;
        if !self.page.is_beyond(&record) {
            match matcher.test(&record, decoder, &mut self.tally)? {
                Match::Yes => self.page.insert(record),
                Match::Undecodable => self.summary.undecodable += 1,
                Match::No => {}
            }
        }
        Ok(())
    }

    /// Marks partitions as finished if they cannot improve the page.
    pub(super) fn end_round(&mut self) {
        let threshold = self.page.threshold();
        for (number, partition) in &mut self.partitions {
            partition.window = 0..0;
            let is_past_page = threshold.is_some() && partition.reached >= threshold;
            partition.is_finished |=
                partition.remaining.is_empty() || self.page.overflow(*number).is_some() || is_past_page;
        }
    }

    pub(super) fn report(&mut self, decoder: &mut RecordDecoder<'_>) -> Result<TopicReport, Failure> {
        let unread = self.partitions.values().map(|partition| length(&partition.remaining) + length(&partition.window));
        let is_finished = self.is_finished() && self.summary.error.is_none();
        Ok(TopicReport {
            offsets_scanned: self.summary.offsets - unread.sum::<u64>(),
            missing_fields: self.tally.missing_fields().iter().map(ToString::to_string).collect(),
            error: self.summary.error.clone().or_else(|| self.tally.error().filter(|_| is_finished)),
            is_finished,
            next: is_finished.then(|| self.cursor()).filter(|cursor| !cursor.is_empty()),
            records: self.page.records(decoder)?,
            ..self.summary.clone()
        })
    }

    /// The cursor of the next page: the offsets that remain in each partition.
    fn cursor(&self) -> String {
        let ranges = self.partitions.iter().filter_map(|(number, partition)| {
            let rest = match (self.page.overflow(*number), self.direction) {
                (Some(offset), Direction::Forward) => offset..partition.requested.end,
                (Some(offset), Direction::Backward) => partition.requested.start..offset + 1,
                (None, _) => partition.remaining.clone(),
            };
            (!rest.is_empty()).then(|| ScanRequest::cursor_of(*number, rest))
        });
        ranges.collect::<Vec<_>>().join("_")
    }
}

fn parse_cursor(text: &str) -> Result<Option<BTreeMap<i32, Range<i64>>>, Failure> {
    if text.is_empty() {
        return Ok(None);
    }
    let range = |text: &str| {
        let (partition, offsets) = text.split_once('.')?;
        let (start, end) = offsets.split_once('.')?;
        Some((partition.parse().ok()?, start.parse().ok()?..end.parse().ok()?))
    };
    let ranges: Option<_> = text.split('_').map(range).collect();
    ranges.map(Some).ok_or_else(|| Failure::usage("the page cursor in the URL is malformed").help("search again"))
}

fn length(range: &Range<i64>) -> u64 {
    u64::try_from(range.end - range.start).unwrap_or_default()
}
