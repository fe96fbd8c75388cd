//! Tracks which offsets of a topic a scan has read, and which remain for the next round or the next page.

use std::ops::Range;

use monitoring::messages::TopicReport;
use monitoring::omission::{Omission, OmissionReason, OmittedOffsets};
use monitoring::search::{SearchReport, SearchRequest, TransactionState};
use records::Record;
use records::internal::Tally;

use super::criteria::Criteria;
use super::matcher::Match;
use super::page::{Direction, Page};
use super::range::{LOG_START, ScanRange};
use crate::failure::Failure;
use crate::log::scan::{self as log_scan, PartitionScan, Selection, omitted};

/// The maximum size of the records of a scan, shared by its topics.
const MAX_BYTES: usize = 24_000_000;

/// The state of a scan in one topic.
pub(super) struct TopicProgress {
    direction: Direction,
    /// The indexes of its partitions among those of all topics.
    indexes: Range<usize>,
    partitions: Vec<PartitionProgress>,
    page: Page,
    tally: Tally,
    /// The part of the report that is updated as the scan proceeds. `report` computes the rest.
    summary: TopicReport,
}

#[derive(Default)]
struct PartitionProgress {
    number: i32,
    /// The requested offsets, including those behind an open transaction.
    requested: Range<i64>,
    /// The offsets that have not been assigned to a round yet.
    remaining: Range<i64>,
    /// The end of the latest window.
    window_end: i64,
    /// The highest time rank of the records that were read.
    reached: Option<i64>,
    /// The earliest timestamp of the records that were read.
    earliest: Option<i64>,
    undecodable: OmittedOffsets,
    is_finished: bool,
}

impl TopicProgress {
    pub(super) fn new(name: &str, request: &SearchRequest, direction: Direction, tally: Tally) -> Self {
        Self {
            direction,
            indexes: 0..0,
            partitions: Vec::new(),
            page: Page::new(direction, request.order, request.scan.limit, MAX_BYTES / request.scan.topics.len()),
            tally,
            summary: TopicReport { topic: name.to_owned(), ..TopicReport::default() },
        }
    }

    /// Appends the selections of this topic to those of the earlier topics.
    pub(super) fn select(&mut self, own: impl Iterator<Item = Option<Selection>>, all: &mut Vec<Selection>) {
        let first = all.len();
        for selection in own {
            self.summary.partitions += 1;
            all.extend(selection);
        }
        self.indexes = first..all.len();
        let progress = |selection: &Selection| PartitionProgress {
            number: selection.id.1,
            requested: selection.first_offset().unwrap_or(LOG_START)..selection.end,
            ..PartitionProgress::default()
        };
        self.partitions = all[first..].iter().map(progress).collect();
    }

    /// Records why the topic has no selections. `index` is the number of those of the earlier topics.
    pub(super) fn fail(&mut self, why: String, index: usize) {
        (self.summary.error, self.indexes) = (Some(why), index..index);
    }

    /// Takes over the result of the lookup.
    pub(super) fn start(&mut self, scans: &[PartitionScan]) {
        for (partition, scan) in self.partitions.iter_mut().zip(&scans[self.indexes.clone()]) {
            if let Some(readable) = &scan.readable {
                let is_open_ended = self.direction == Direction::Backward && readable.start == scan.log_start();
                let start = if is_open_ended { LOG_START } else { readable.start };
                partition.requested = start..partition.requested.end.min(scan.log_end());
                partition.remaining = readable.clone();
            }
            partition.is_finished = partition.remaining.is_empty();
            self.summary.offsets += length(&partition.remaining);
            self.summary.has_deleted_records |= scan.log_start() > 0;
        }
    }

    /// Whether all partitions of this topic come before the partition with this index.
    pub(super) fn precedes(&self, index: usize) -> bool {
        self.indexes.end <= index
    }

    pub(super) fn is_finished(&self) -> bool {
        self.partitions.iter().all(|partition| partition.is_finished)
    }

    /// Takes the next `size` offsets of each unfinished partition.
    pub(super) fn begin_round(&mut self, scans: &mut [PartitionScan], size: i64) {
        let partitions = self.partitions.iter_mut().zip(&mut scans[self.indexes.clone()]);
        for (partition, scan) in partitions.filter(|(partition, _)| !partition.is_finished) {
            let Range { start, end } = partition.remaining;
            let size = size.min(end - start);
            (scan.window, partition.remaining) = match self.direction {
                Direction::Forward => (start..start + size, start + size..end),
                Direction::Backward => (end - size..end, start..end - size),
            };
            partition.window_end = scan.window.end;
        }
    }

    /// Tests a record of the current round.
    pub(super) fn offer(
        &mut self,
        index: usize,
        record: &Record,
        transaction: Option<TransactionState>,
        criteria: &mut Criteria<'_>,
    ) -> Result<(), Failure> {
        let partition = &mut self.partitions[index - self.indexes.start];
        partition.reached = partition.reached.max(Some(self.direction.time_rank(record)));
        partition.earliest = partition.earliest.into_iter().chain(record.timestamp).min();
        self.summary.records_scanned += 1;
        if !self.page.is_beyond(record) {
            match criteria.test(record, &mut self.tally)? {
                Match::Yes => self.page.insert(record.clone(), transaction),
                Match::Undecodable => partition.undecodable.add(omitted(partition.number, &single(record))),
                Match::No => {}
            }
        }
        Ok(())
    }

    /// Marks partitions as finished if they have failed or cannot improve the page.
    pub(super) fn end_round(&mut self, scans: &[PartitionScan]) {
        let threshold = self.page.threshold();
        for (partition, scan) in self.partitions.iter_mut().zip(&scans[self.indexes.clone()]) {
            let is_past_page = threshold.is_some() && partition.reached >= threshold;
            let is_closed = self.page.is_closed(partition.number);
            partition.is_finished |= partition.remaining.is_empty() || is_closed || is_past_page || scan.is_abandoned();
        }
    }

    /// Adds the progress, the matches and the omissions of this topic to a report.
    pub(super) fn report(
        &mut self,
        scans: &[PartitionScan],
        range: &ScanRange,
        criteria: &mut Criteria<'_>,
        report: &mut SearchReport,
    ) -> Result<(), Failure> {
        let scans = &scans[self.indexes.clone()];
        let unapplied = || self.tally.error().filter(|_| self.is_finished() && range.is_first_page());
        let failed = || scans.iter().find_map(PartitionScan::permanent_error);
        let error = self.summary.error.clone().or_else(failed).or_else(unapplied);
        let is_finished = self.is_finished() && error.is_none();
        let left = if is_finished { self.left_for_next_page(scans) } else { Vec::new() };
        let unread = self.partitions.iter().zip(scans).map(|(own, scan)| length(&own.remaining) + length(&scan.window));
        report.scan.topics.push(TopicReport {
            error,
            offsets_scanned: self.summary.offsets - unread.sum::<u64>(),
            undecodable: self.partitions.iter().map(|partition| partition.undecodable.count).sum(),
            missing_fields: self.tally.missing_fields().iter().map(ToString::to_string).collect(),
            is_finished,
            next: (!left.is_empty()).then(|| range.cursor(self.rest(scans))),
            records: self.page.records(criteria)?,
            ..self.summary.clone()
        });
        report.filter_warning = report.filter_warning.take().or_else(|| self.tally.warning());
        report.omissions.extend(self.omissions(scans, range, left));
        Ok(())
    }

    fn omissions(&self, scans: &[PartitionScan], range: &ScanRange, left: Vec<OmittedOffsets>) -> Vec<Omission> {
        let mut omissions = log_scan::omissions(scans);
        if let Some(end) = range.times.to.filter(|_| range.is_first_page() && self.is_finished()) {
            self.report_deleted_range(end, &mut omissions);
        }
        // Deleted records are a matter for the last page of a backward scan.
        let is_far_from_start = self.direction == Direction::Backward && !left.is_empty();
        omissions.retain(|omission| omission.reason != OmissionReason::Retention || !is_far_from_start);
        let undecodable = self.partitions.iter().map(|partition| partition.undecodable);
        let undecodable: Vec<_> = undecodable.filter(|offsets| offsets.count > 0).collect();
        for (reason, offsets) in [(OmissionReason::Undecodable, undecodable), (OmissionReason::Limit, left)] {
            if !offsets.is_empty() {
                omissions.push(Omission::new(&self.summary.topic, reason, offsets, None));
            }
        }
        omissions.sort_by_key(|omission| omission.reason);
        omissions
    }

    /// If the end time precedes every retained record of a partition, its whole range has been deleted.
    fn report_deleted_range(&self, end: i64, omissions: &mut Vec<Omission>) {
        let is_deleted = |offsets: &OmittedOffsets| {
            let own = self.partitions.iter().find(|own| own.number == offsets.partition);
            own.is_some_and(|own| own.remaining.is_empty() && own.earliest.is_none_or(|time| time > end))
        };
        let mut take = |reason| -> Vec<_> {
            omissions
                .extract_if(.., |omission| omission.reason == reason)
                .flat_map(|omission| omission.partitions)
                .collect()
        };
        let (mut deleted, retention): (Vec<_>, Vec<_>) =
            take(OmissionReason::Retention).into_iter().partition(is_deleted);
        deleted.extend(take(OmissionReason::Deleted));
        for (reason, offsets) in [(OmissionReason::Deleted, deleted), (OmissionReason::Retention, retention)] {
            if !offsets.is_empty() {
                omissions.push(Omission::new(&self.summary.topic, reason, offsets, None));
            }
        }
    }

    /// The readable offsets that did not fit on the page.
    fn left_for_next_page(&self, scans: &[PartitionScan]) -> Vec<OmittedOffsets> {
        let left = self.partitions.iter().zip(scans).filter_map(|(partition, scan)| {
            let is_limited = !scan.is_abandoned() || self.page.overflow(partition.number).is_some();
            let (rest, readable) = (self.rest_of(partition, scan), scan.readable.as_ref().filter(|_| is_limited)?);
            Some(omitted(partition.number, &(rest.start.max(readable.start)..rest.end.min(readable.end))))
        });
        left.filter(|offsets| offsets.count > 0).collect()
    }

    /// The range of the next page in each partition. It includes what could not be read, which that page tries again.
    fn rest(&self, scans: &[PartitionScan]) -> impl Iterator<Item = (i32, Range<i64>)> {
        let rest = self.partitions.iter().zip(scans).map(|(own, scan)| (own.number, self.rest_of(own, scan)));
        rest.filter(|(_, offsets)| !offsets.is_empty())
    }

    fn rest_of(&self, partition: &PartitionProgress, scan: &PartitionScan) -> Range<i64> {
        let Range { start, end } = partition.requested;
        match (self.page.overflow(partition.number), self.direction) {
            _ if scan.readable.is_none() => start..end,
            (Some(offset), Direction::Forward) => offset..end,
            (None, Direction::Forward) if scan.is_abandoned() => scan.window.start..end,
            (None, Direction::Forward) => partition.remaining.start..end,
            (_, Direction::Backward) if scan.is_abandoned() => start..partition.window_end,
            (Some(offset), Direction::Backward) => start..offset + 1,
            (None, Direction::Backward) => partition.remaining.clone(),
        }
    }
}

fn single(record: &Record) -> Range<i64> {
    record.place.offset..record.place.offset + 1
}

fn length(range: &Range<i64>) -> u64 {
    u64::try_from(range.end - range.start).unwrap_or_default()
}
