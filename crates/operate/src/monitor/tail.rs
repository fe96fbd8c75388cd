//! Streams the matching records of a topic as they arrive, and reports what it cannot read.

use std::ops::ControlFlow;
use std::time::{Duration, Instant};

use monitoring::messages::ScanRequest;
use monitoring::omission::OmissionReason;
use monitoring::search::{SearchRequest, TailStatus, TailUpdate};
use monitoring::{RecordQuery, TailEvent};
use records::Point;
use records::internal::Tally;

use super::decoding::size;
use super::scan::criteria::Criteria;
use super::scan::matcher::Match;
use super::scan::range::ScanRange;
use crate::failure::Failure;
use crate::interrupt;
use crate::log::scan::{Extent, PartitionScan, TopicReader};
use crate::operations::context::ClusterContext;

const DEFAULT_START: Point = Point::Relative(-50);

/// The rate limit. When it is reached, the tail skips to the end of the topic and notifies the viewer.
const MAX_RECORDS_PER_SECOND: usize = 2_000;

/// The window of the rate limit, and the interval of the status that lets the viewer stop the tail.
const INTERVAL: Duration = Duration::from_secs(1);

/// How long schemas and registry errors are cached.
const SCHEMA_CACHE_TTL: Duration = Duration::from_secs(30);

/// Like [`tail_topic`], but reports only that records were skipped, and not why others are missing.
pub fn tail(
    context: &ClusterContext,
    topic: &str,
    query: &RecordQuery,
    each: &mut dyn FnMut(TailEvent) -> ControlFlow<()>,
) -> Result<(), String> {
    let (topics, from, filter) = (vec![topic.to_owned()], query.from.clone(), query.filter.clone());
    let mut reported = 0;
    tail_topic(context, &ScanRequest { topics, from, filter, ..ScanRequest::default() }.into(), &mut |update| {
        let status = match update {
            TailUpdate::Record { record, bytes } => return each(TailEvent::Record { record, bytes }),
            TailUpdate::Status(status) => status,
        };
        let skipped = status.omissions.iter().find(|omission| omission.reason == OmissionReason::RateLimit);
        let skipped = skipped.map_or(0, |omission| omission.count);
        each(if std::mem::replace(&mut reported, skipped) < skipped { TailEvent::Skipped } else { TailEvent::Nothing })
    })
}

/// Calls `each` with every match in the request's topic, and with a status every second, until `each` returns `Break`.
pub fn tail_topic(
    context: &ClusterContext,
    request: &SearchRequest,
    each: &mut dyn FnMut(TailUpdate) -> ControlFlow<()>,
) -> Result<(), String> {
    let range = ScanRange::parse(request)?;
    if !request.to.is_empty() {
        return Err("a live tail has no end; clear the end, or search instead".to_owned());
    }
    let topic = request.scan.topics.first().ok_or("a live tail needs a topic")?;
    let new_criteria = || Criteria::new(context, request, range.times);
    let criteria = new_criteria()?;
    let run = async {
        let (partitions, from) = (request.scan.partitions.as_slice(), range.from.unwrap_or(DEFAULT_START));
        let mut reader = TopicReader::look_up(context, (topic.as_str(), partitions), from, request.isolation).await?;
        reader.start(Extent::Follow);
        let mut tail = Tail { reader, tally: criteria.tally(), criteria };
        let mut created = Instant::now();
        while tail.read_for_interval(each).await?.is_continue() {
            tail.reader.refresh().await?;
            if each(tail.status()?).is_break() {
                break;
            }
            if created.elapsed() >= SCHEMA_CACHE_TTL {
                (tail.criteria, created) = (new_criteria().map_err(Failure::environment)?, Instant::now());
            }
        }
        Ok(())
    };
    interrupt::runtime().and_then(|runtime| runtime.block_on(run)).map_err(|failure| failure.sentence())
}

struct Tail<'a> {
    reader: TopicReader,
    criteria: Criteria<'a>,
    tally: Tally,
}

impl Tail<'_> {
    async fn read_for_interval(
        &mut self,
        each: &mut dyn FnMut(TailUpdate) -> ControlFlow<()>,
    ) -> Result<ControlFlow<()>, Failure> {
        let (deadline, mut count) = (Instant::now() + INTERVAL, 0);
        let Self { reader, criteria, tally } = self;
        let log = &mut reader.log;
        while let Some(limit) = deadline.checked_duration_since(Instant::now()) {
            let (mut result, mut undecodable) = (Ok(ControlFlow::Continue(())), Vec::new());
            log.poll(limit, &mut |partition, record, transaction| {
                result = criteria.test(record, tally).and_then(|found| match found {
                    Match::Yes => {
                        count += 1;
                        Ok(each(TailUpdate::Record {
                            record: criteria.document(record, transaction)?,
                            bytes: size(record),
                        }))
                    }
                    Match::Undecodable => {
                        undecodable.push((partition, record.place.offset));
                        Ok(ControlFlow::Continue(()))
                    }
                    Match::No => Ok(ControlFlow::Continue(())),
                });
                match result {
                    Ok(flow) if count < MAX_RECORDS_PER_SECOND => flow,
                    _ => ControlFlow::Break(()),
                }
            })
            .await;
            for (partition, offset) in undecodable {
                log.partitions[partition].omit(OmissionReason::Undecodable, offset..offset + 1);
            }
            if result?.is_break() {
                return Ok(ControlFlow::Break(()));
            }
            if count >= MAX_RECORDS_PER_SECOND {
                log.partitions.iter_mut().for_each(PartitionScan::skip_backlog);
                tokio::time::sleep_until(deadline.into()).await;
            }
        }
        Ok(ControlFlow::Continue(()))
    }

    fn status(&self) -> Result<TailUpdate, Failure> {
        self.criteria.check_times()?;
        let mut status = TailStatus::default();
        status.omissions = self.reader.omissions();
        (status.filter_error, status.filter_warning) = (self.tally.error(), self.tally.warning());
        Ok(TailUpdate::Status(status))
    }
}
