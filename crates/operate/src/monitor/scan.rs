//! Scans topics for the records that match a key and a filter, and reports its progress.
//!
//! A scan reads growing windows of offsets in rounds, until the range is exhausted or no partition can improve the
//! page. Windows also let it go backward, which a consumer cannot. It looks for a key in every partition, because a
//! custom partitioner or a changed partition count can put a key in several.
//!
//! * `matcher`: tests a record; `page`: the best matches so far; `topic`: the offsets that remain in one topic.

mod matcher;
mod page;
mod topic;

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::time::{Duration, Instant};

use monitoring::messages::{ScanReport, ScanRequest};
use records::{Point, Reader};
use tokio::time::timeout;

use self::matcher::Matcher;
use self::page::Direction;
use self::topic::TopicProgress;
use super::decoding::RecordDecoder;
use crate::context::ClusterContext;
use crate::failure::Failure;
use crate::interrupt;

pub(super) use self::matcher::parse_filter;

/// The interval between progress reports.
const REPORT_INTERVAL: Duration = Duration::from_millis(200);

/// The number of offsets in the first window of each partition, if there is a key or a filter.
const SEARCH_WINDOW: i64 = 2_000;

/// The factor by which the window grows in each round. It is large because every round opens new connections.
const WINDOW_GROWTH: i64 = 16;

/// How many topics are read at once. Each needs its own client.
const CONCURRENT_TOPICS: usize = 4;

/// Runs a scan. Calls `each` several times a second and with the final report, and stops if `each` returns `Break`.
pub fn scan(
    context: &ClusterContext,
    request: &ScanRequest,
    each: &mut dyn FnMut(ScanReport) -> ControlFlow<()>,
) -> Result<(), String> {
    let from = parse_start(&request.from)?;
    let matcher = Matcher::new(&request.key, parse_filter(&request.filter)?);
    let direction =
        if matches!(from, None | Some(Point::Relative(_))) { Direction::Backward } else { Direction::Forward };
    let run = || {
        let decoder = RecordDecoder::new(context)?;
        let topics = Vec::new();
        let mut scan = Scan { context, direction, matcher, decoder, topics, each, reported: Instant::now() };
        interrupt::runtime()?.block_on(scan.run(request, from))
    };
    run().map_err(|failure| failure.sentence())
}

/// Parses a start position; `None` if it is empty.
pub(super) fn parse_start(text: &str) -> Result<Option<Point>, String> {
    match text.trim() {
        "" => Ok(None),
        text => text.parse().map(Some).map_err(|error| format!("`{text}` is not a valid start position: {error}")),
    }
}

struct Scan<'a> {
    context: &'a ClusterContext,
    direction: Direction,
    matcher: Matcher,
    decoder: RecordDecoder<'a>,
    topics: Vec<TopicProgress>,
    each: &'a mut dyn FnMut(ScanReport) -> ControlFlow<()>,
    reported: Instant,
}

impl Scan<'_> {
    async fn run(&mut self, request: &ScanRequest, from: Option<Point>) -> Result<(), Failure> {
        for name in &request.topics {
            let mut topic = TopicProgress::new(name, request, self.direction, self.matcher.tally());
            topic.look_up(self.context, request, from);
            self.topics.push(topic);
            if self.report_if_due()?.is_break() {
                return Ok(());
            }
        }
        let page = i64::try_from(request.limit).unwrap_or(SEARCH_WINDOW).max(1);
        let mut window = if self.matcher.matches_all() { page } else { SEARCH_WINDOW };
        loop {
            let open: Vec<usize> = (0..self.topics.len()).filter(|index| !self.topics[*index].is_finished()).collect();
            if open.is_empty() {
                return self.report().map(drop);
            }
            for topics in open.chunks(CONCURRENT_TOPICS) {
                match self.read(topics, window).await {
                    Ok(ControlFlow::Break(())) => return Ok(()),
                    Ok(ControlFlow::Continue(())) => topics.iter().for_each(|index| self.topics[*index].end_round()),
                    Err(failure) => topics.iter().for_each(|index| self.topics[*index].fail(&failure)),
                }
            }
            window = window.saturating_mul(WINDOW_GROWTH);
        }
    }

    /// Reads the next window of these topics.
    async fn read(&mut self, topics: &[usize], window: i64) -> Result<ControlFlow<()>, Failure> {
        let ranges: BTreeMap<_, _> = topics.iter().flat_map(|index| self.topics[*index].begin_round(window)).collect();
        let mut reader = Reader::open(&self.context.cluster, ranges)?;
        loop {
            if let Ok(next) = timeout(REPORT_INTERVAL, reader.next()).await {
                let Some(record) = next? else { return Ok(ControlFlow::Continue(())) };
                if let Some(index) = topics.iter().find(|index| self.topics[**index].name() == record.place.topic) {
                    self.topics[*index].offer(record, &self.matcher, &mut self.decoder)?;
                }
            }
            if self.report_if_due()?.is_break() {
                return Ok(ControlFlow::Break(()));
            }
        }
    }

    fn report_if_due(&mut self) -> Result<ControlFlow<()>, Failure> {
        if self.reported.elapsed() < REPORT_INTERVAL { Ok(ControlFlow::Continue(())) } else { self.report() }
    }

    fn report(&mut self) -> Result<ControlFlow<()>, Failure> {
        let topics = self.topics.iter_mut().map(|topic| topic.report(&mut self.decoder)).collect::<Result<_, _>>()?;
        let is_backward = self.direction == Direction::Backward;
        self.reported = Instant::now();
        Ok((self.each)(ScanReport { topics, is_backward, registry_problem: self.decoder.registry_problem() }))
    }
}
