//! Scans topics for the records that match a key and a filter, and reports its progress.
//!
//! A scan reads growing windows of offsets in rounds, until the range is exhausted or no partition can improve the
//! page. Windows also let it go backward, which a fetch cannot. It looks for a key in every partition, because a
//! custom partitioner or a changed partition count can put a key in several.
//!
//! * `range`: the start and the end; `criteria`, `matcher`, `key`: test a record; `page`: the best matches so far;
//!   `topic`: the offsets that remain in one topic.

pub(super) mod range;
pub(super) mod criteria;
pub(super) mod matcher;
mod key;
mod page;
mod topic;

use std::ops::ControlFlow;
use std::time::{Duration, Instant};

use monitoring::messages::{ScanReport, ScanRequest};
use monitoring::search::{SearchReport, SearchRequest};
use provision::log::LogClient;

use self::criteria::Criteria;
use self::range::ScanRange;
use self::topic::TopicProgress;
use crate::failure::Failure;
use crate::interrupt;
use crate::log::scan::{self as log_scan, LogScan};
use crate::operations::context::ClusterContext;

/// The interval between progress reports.
const REPORT_INTERVAL: Duration = Duration::from_millis(200);

/// The number of offsets in the first round, shared by all partitions, if there is a key or a filter.
const FIRST_ROUND: usize = 16_000;

/// The factor by which the window grows in each round, and its limit.
const WINDOW_GROWTH: i64 = 8;
const MAX_WINDOW: i64 = 1_000_000;

/// Like [`search_topics`], up to the end of the log and without the report of what was not read.
pub fn scan(
    context: &ClusterContext,
    request: &ScanRequest,
    each: &mut dyn FnMut(ScanReport) -> ControlFlow<()>,
) -> Result<(), String> {
    search_topics(context, &request.clone().into(), &mut |SearchReport { mut scan, omissions, .. }| {
        // This report has no other way to say that a partition is missing.
        for topic in &mut scan.topics {
            let unread = omissions.iter().find(|omission| omission.topic == topic.topic && omission.is_failure());
            topic.error = topic.error.take().or(unread.map(|omission| omission.message.clone()));
        }
        each(scan)
    })
}

/// Runs a search. Calls `each` several times a second and with the final report, and stops if `each` returns `Break`.
pub fn search_topics(
    context: &ClusterContext,
    request: &SearchRequest,
    each: &mut dyn FnMut(SearchReport) -> ControlFlow<()>,
) -> Result<(), String> {
    let range = ScanRange::parse(request)?;
    let criteria = Criteria::new(context, request, range.times)?;
    let run = async {
        let mut topics = Vec::new();
        let mut selections = Vec::new();
        for name in &request.scan.topics {
            let mut topic = TopicProgress::new(name, request, range.direction(), criteria.tally());
            match context.select_partitions(name, &request.scan.partitions) {
                Ok(partitions) => topic.select(partitions.into_iter().map(|id| range.select(id)), &mut selections),
                Err(failure) => topic.fail(failure.sentence(), selections.len()),
            }
            topics.push(topic);
        }
        let client = LogClient::new(&context.connection);
        let partitions = log_scan::look_up(client.clone(), request.isolation, selections).await;
        let log = LogScan::new(client, request.isolation, partitions);
        Scan { range, criteria, log, topics, each, reported: Instant::now() }.run(request.scan.limit).await
    };
    interrupt::runtime().and_then(|runtime| runtime.block_on(run)).map_err(|failure| failure.sentence())
}

struct Scan<'a> {
    range: ScanRange,
    criteria: Criteria<'a>,
    log: LogScan,
    topics: Vec<TopicProgress>,
    each: &'a mut dyn FnMut(SearchReport) -> ControlFlow<()>,
    reported: Instant,
}

impl Scan<'_> {
    async fn run(mut self, limit: usize) -> Result<(), Failure> {
        self.topics.iter_mut().for_each(|topic| topic.start(&self.log.partitions));
        let share = if self.criteria.matches_all() { 0 } else { FIRST_ROUND / self.log.partitions.len().max(1) };
        let mut window = i64::try_from(share.max(limit)).unwrap_or(MAX_WINDOW).clamp(1, MAX_WINDOW);
        while !self.topics.iter().all(TopicProgress::is_finished) {
            self.topics.iter_mut().for_each(|topic| topic.begin_round(&mut self.log.partitions, window));
            while self.log.is_reading() {
                self.read().await?;
                if self.reported.elapsed() >= REPORT_INTERVAL && self.report()?.is_break() {
                    return Ok(());
                }
            }
            self.topics.iter_mut().for_each(|topic| topic.end_round(&self.log.partitions));
            window = (window * WINDOW_GROWTH).min(MAX_WINDOW);
        }
        self.report().map(drop)
    }

    /// Tests the records of one response.
    async fn read(&mut self) -> Result<(), Failure> {
        let mut result = Ok(());
        let Self { log, topics, criteria, .. } = self;
        log.poll(REPORT_INTERVAL, &mut |partition, record, transaction| {
            let topic = topics.partition_point(|topic| topic.precedes(partition));
            result = topics[topic].offer(partition, record, transaction, criteria);
            if result.is_ok() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        })
        .await;
        result
    }

    fn report(&mut self) -> Result<ControlFlow<()>, Failure> {
        self.criteria.check_times()?;
        let mut report = SearchReport::default();
        for topic in &mut self.topics {
            topic.report(&self.log.partitions, &self.range, &mut self.criteria, &mut report)?;
        }
        report.scan.is_backward = self.range.direction() == page::Direction::Backward;
        report.scan.registry_problem = self.criteria.registry_problem();
        (report.from_ms, report.to_ms) = (self.range.times.from, self.range.times.to);
        self.reported = Instant::now();
        Ok((self.each)(report))
    }
}
