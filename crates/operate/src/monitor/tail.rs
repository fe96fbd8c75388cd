//! Streams the matching records of a topic as they arrive, and reports what it cannot read.

use std::ops::ControlFlow;
use std::time::{Duration, Instant};

use monitoring::messages::ScanRequest;
use monitoring::omission::OmissionReason;
use monitoring::search::{SearchRequest, TailStatus, TailUpdate};
use monitoring::{RecordQuery, TailEvent};
use provision::log::LogClient;
use records::Point;
use records::internal::Tally;
use tokio::task::JoinHandle;

use super::decoding::size;
use super::log_scan::{self, LogScan, PartitionScan, Selection};
use super::scan::criteria::Criteria;
use super::scan::matcher::Match;
use super::scan::range::ScanRange;
use crate::context::ClusterContext;
use crate::failure::Failure;
use crate::interrupt;

const DEFAULT_START: Point = Point::Relative(-50);

/// The rate limit. When it is reached, the tail skips to the end of the topic and notifies the viewer.
const MAX_RECORDS_PER_SECOND: usize = 2_000;

/// The window of the rate limit, and the interval of the status that lets the viewer stop the tail.
const INTERVAL: Duration = Duration::from_secs(1);

/// The interval at which added partitions are detected, and failed lookups are repeated.
const DISCOVERY_INTERVAL: Duration = Duration::from_secs(2);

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
        let select = |id| Selection { id, start: range.from.unwrap_or(DEFAULT_START), end: i64::MAX };
        let selections: Vec<_> =
            context.select_partitions(topic, &request.scan.partitions)?.into_iter().map(select).collect();
        let client = LogClient::new(&context.connection);
        let topic_id = client.topic_id(topic).await;
        let mut partitions = log_scan::look_up(client.clone(), request.isolation, selections.clone()).await;
        partitions.iter_mut().for_each(PartitionScan::follow);
        let log = LogScan::new(client.clone(), request.isolation, partitions);
        let mut tail =
            Tail { request, client, topic_id, selections, log, tally: criteria.tally(), criteria, discovery: None };
        let mut created = Instant::now();
        while tail.read_for_interval(each).await?.is_continue() && each(tail.status()?).is_continue() {
            tail.discover().await?;
            tail.log.check_epochs().await;
            if created.elapsed() >= SCHEMA_CACHE_TTL {
                (tail.criteria, created) = (new_criteria().map_err(Failure::environment)?, Instant::now());
            }
        }
        Ok(())
    };
    interrupt::runtime().and_then(|runtime| runtime.block_on(run)).map_err(|failure| failure.sentence())
}

struct Tail<'a> {
    request: &'a SearchRequest,
    client: LogClient,
    topic_id: Option<[u8; 16]>,
    /// The start of each partition that existed when the tail began.
    selections: Vec<Selection>,
    log: LogScan,
    criteria: Criteria<'a>,
    tally: Tally,
    discovery: Option<JoinHandle<Discovery>>,
}

struct Discovery {
    topic_id: Option<[u8; 16]>,
    /// The partitions that the tail does not read yet.
    partitions: Vec<PartitionScan>,
}

impl Tail<'_> {
    async fn read_for_interval(
        &mut self,
        each: &mut dyn FnMut(TailUpdate) -> ControlFlow<()>,
    ) -> Result<ControlFlow<()>, Failure> {
        let (deadline, mut count) = (Instant::now() + INTERVAL, 0);
        let Self { log, criteria, tally, .. } = self;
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
        if let Some(why) = self.log.partitions.iter().find_map(PartitionScan::permanent_error) {
            return Err(Failure::environment(why));
        }
        let mut status = TailStatus::default();
        status.omissions = log_scan::omissions(&self.log.partitions);
        (status.filter_error, status.filter_warning) = (self.tally.error(), self.tally.warning());
        Ok(TailUpdate::Status(status))
    }

    /// Takes over the partitions that the previous discovery has looked up, and starts the next one.
    async fn discover(&mut self) -> Result<(), Failure> {
        if let Some(finished) = self.discovery.take_if(|task| task.is_finished()) {
            let Discovery { topic_id, partitions } = finished.await.expect("a lookup does not panic");
            if topic_id.is_some_and(|id| *self.topic_id.get_or_insert(id) != id) {
                return Err(Failure::environment(
                    "the topic was deleted and recreated, so the offsets of the tail no longer apply; start the tail again",
                ));
            }
            for mut found in partitions {
                found.follow();
                match self.log.partitions.iter_mut().find(|known| known.id == found.id) {
                    Some(known) => *known = found,
                    None => self.log.partitions.push(found),
                }
            }
        }
        if self.discovery.is_none() {
            self.discovery = Some(tokio::spawn(self.next_discovery()));
        }
        Ok(())
    }

    fn next_discovery(&self) -> impl Future<Output = Discovery> + use<> {
        let (client, request) = (self.client.clone(), self.request.clone());
        let known: Vec<_> =
            self.log.partitions.iter().map(|known| (known.id.clone(), known.readable.is_some())).collect();
        let original = self.selections.clone();
        async move {
            tokio::time::sleep(DISCOVERY_INTERVAL).await;
            let existing = client.leaders(&request.scan.topics).await.unwrap_or_default().into_keys();
            let unread = existing.filter(|id| match known.iter().find(|(known, _)| known == id) {
                Some((_, is_looked_up)) => !is_looked_up,
                None => request.scan.partitions.is_empty(),
            });
            let select = |id| {
                let original = original.iter().find(|selection| selection.id == id).cloned();
                original.unwrap_or(Selection { id, start: Point::Earliest, end: i64::MAX })
            };
            let selections = unread.map(select).collect();
            let topic_id = client.topic_id(&request.scan.topics[0]).await;
            Discovery { topic_id, partitions: log_scan::look_up(client, request.isolation, selections).await }
        }
    }
}
