//! Reads one topic for as long as that takes: it retries unavailable partitions, and fails if the topic is replaced.
//!
//! `topic tail` and the console's live tail both read through this module.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::time::Duration;

use monitoring::omission::{Omission, OmissionReason};
use monitoring::search::{Isolation, TransactionState};
use provision::log::LogClient;
use records::{Point, Record, timestamp};
use schema::internal::CollectMap as _;
use tokio::task::JoinHandle;

use super::{LogScan, PartitionScan, Selection, look_up, omissions};
use crate::failure::Failure;
use crate::operations::context::ClusterContext;

/// The interval at which added partitions are detected, and failed lookups are repeated.
const DISCOVERY_INTERVAL: Duration = Duration::from_secs(2);

/// The partitions of one topic, from their start positions on.
pub(crate) struct TopicReader {
    pub(crate) log: LogScan,
    request: Request,
    topic_id: Option<[u8; 16]>,
    /// The positions before the last check of the topic id. Earlier records are known to be of that topic.
    confirmed: BTreeMap<i32, Option<i64>>,
    discovery: Option<JoinHandle<Discovery>>,
}

/// Where a reader stops.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Extent {
    /// At the end offsets of its lookup.
    UntilEnd,
    /// Nowhere. A reader of all partitions also reads those that are added later.
    Follow,
}

#[derive(Clone, Debug)]
struct Request {
    topic: String,
    from: Point,
    extent: Extent,
    isolation: Isolation,
    has_all_partitions: bool,
    /// When the reader was opened, in epoch milliseconds.
    opened_at: i64,
}

struct Discovery {
    /// Whether a broker has reported that the topic does not exist.
    is_missing: bool,
    topic_id: Option<[u8; 16]>,
    /// The positions of the reader before the id was requested.
    known: BTreeMap<i32, Option<i64>>,
    /// The partitions that the reader does not read yet.
    partitions: Vec<PartitionScan>,
}

impl std::fmt::Debug for TopicReader {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("TopicReader").field("request", &self.request).finish_non_exhaustive()
    }
}

impl TopicReader {
    /// Looks up the start positions. An empty `numbers` selects all partitions.
    pub(crate) async fn look_up(
        context: &ClusterContext,
        (topic, numbers): (&str, &[i32]),
        from: Point,
        isolation: Isolation,
    ) -> Result<Self, Failure> {
        let request = Request {
            topic: topic.to_owned(),
            from,
            extent: Extent::UntilEnd,
            isolation,
            has_all_partitions: numbers.is_empty(),
            opened_at: timestamp::ago(Duration::ZERO),
        };
        let select = |id| Selection { id, start: from, end: i64::MAX };
        let selections = context.select_partitions(topic, numbers)?.into_iter().map(select).collect();
        let client = LogClient::new(&context.connection);
        let topic_id = client.topic_id(topic).await;
        let partitions = look_up(client.clone(), isolation, selections).await;
        let log = LogScan::new(client, isolation, partitions);
        Ok(Self { log, request, topic_id, confirmed: BTreeMap::new(), discovery: None })
    }

    /// Starts reading.
    pub(crate) fn start(&mut self, extent: Extent) {
        self.request.extent = extent;
        for partition in &mut self.log.partitions {
            extent.apply(partition);
        }
    }

    /// Calls `each` with the records of one response, if that arrives within `limit`.
    pub(crate) async fn poll(
        &mut self,
        limit: Duration,
        mut each: impl FnMut(&Record, Option<TransactionState>) -> ControlFlow<()>,
    ) {
        self.log.poll(limit, &mut |_, record, transaction| each(record, transaction)).await;
    }

    /// The number of each partition, and the offset that is read next; `None` until its lookup succeeds.
    pub(crate) fn positions(&self) -> impl Iterator<Item = (i32, Option<i64>)> {
        self.log.partitions.iter().map(|known| (known.id.1, known.readable.is_some().then_some(known.window.start)))
    }

    /// What has not been read so far, and why.
    pub(crate) fn omissions(&self) -> Vec<Omission> {
        omissions(&self.log.partitions)
    }

    /// Whether every partition has been read to its end.
    pub(crate) fn is_finished(&self) -> bool {
        self.log.partitions.iter().all(PartitionScan::is_finished)
    }

    /// Whether only unavailable partitions remain to be read.
    pub(crate) fn is_waiting(&self) -> bool {
        self.log.partitions.iter().all(|known| known.is_finished() || known.failure().is_some())
    }

    /// Takes over the partitions that have become available, and fails if reading cannot continue. Call it regularly.
    pub(crate) async fn refresh(&mut self) -> Result<(), Failure> {
        if let Some(finished) = self.discovery.take_if(|task| task.is_finished()) {
            let Discovery { is_missing, topic_id, known, partitions } =
                finished.await.expect("a lookup does not panic");
            self.require_topic(topic_id)?;
            if topic_id.is_some() {
                self.confirmed = known;
            }
            // One broker's metadata may be stale, so the fetches must have failed too.
            if is_missing && self.is_waiting() {
                return Err(Failure::environment("the topic was deleted").help("start the tail again once it exists"));
            }
            for mut found in partitions {
                self.request.extent.apply(&mut found);
                match self.log.partitions.iter_mut().find(|known| known.id == found.id) {
                    Some(known) => *known = found,
                    None => self.log.partitions.push(found),
                }
            }
        }
        if self.discovery.is_none() {
            self.discovery = Some(tokio::spawn(self.next_discovery()));
        }
        self.log.check_epochs().await;
        let Some(why) = self.log.partitions.iter().find_map(PartitionScan::permanent_error) else { return Ok(()) };
        // A recreation can look like the truncation of one partition, but it affects the records of all.
        self.check_topic().await?;
        Err(Failure::environment(why))
    }

    /// Fails if the topic has been recreated since the reader was opened, so that records may have been skipped.
    pub(crate) async fn check_topic(&mut self) -> Result<(), Failure> {
        let topic_id = self.log.client.topic_id(&self.request.topic).await;
        self.require_topic(topic_id)
    }

    fn require_topic(&mut self, topic_id: Option<[u8; 16]>) -> Result<(), Failure> {
        if topic_id.is_some_and(|id| *self.topic_id.get_or_insert(id) != id) {
            let unconfirmed = self.log.partitions.iter().filter_map(|known| {
                let confirmed = self.confirmed.get(&known.id.1).copied().flatten();
                let first = confirmed.or(known.readable.as_ref().map(|readable| readable.start))?;
                (first < known.window.start).then(|| format!("partition {} from offset {first}", known.id.1))
            });
            let unconfirmed = unconfirmed.collect::<Vec<_>>().join(", ");
            let mut message =
                "the topic was deleted and recreated, so the offsets of the tail no longer apply".to_owned();
            if !unconfirmed.is_empty() {
                message = format!("{message}; these records may belong to the new topic: {unconfirmed}");
            }
            return Err(Failure::environment(message).help("start the tail again, from `earliest`"));
        }
        Ok(())
    }

    fn next_discovery(&self) -> impl Future<Output = Discovery> + use<> {
        let (client, request) = (self.log.client.clone(), self.request.clone());
        let known: BTreeMap<_, _> = self.positions().collect_map();
        async move {
            tokio::time::sleep(DISCOVERY_INTERVAL).await;
            let leaders = client.leaders(std::slice::from_ref(&request.topic)).await;
            let is_missing = leaders.as_ref().is_ok_and(BTreeMap::is_empty);
            let (mut late, mut added) = (Vec::new(), Vec::new());
            for id in leaders.unwrap_or_default().into_keys() {
                match known.get(&id.1) {
                    Some(None) => late.push(Selection { id, start: request.from, end: i64::MAX }),
                    None if request.has_all_partitions && request.extent == Extent::Follow => {
                        // An offset refers to the partitions that existed, whereas a time applies to all.
                        let start = if matches!(request.from, Point::Time(_)) { request.from } else { Point::Earliest };
                        added.push(Selection { id, start, end: i64::MAX });
                    }
                    _ => {}
                }
            }
            let mut partitions = request.look_up_late(&client, late).await;
            partitions.extend(look_up(client.clone(), request.isolation, added).await);
            Discovery { is_missing, topic_id: client.topic_id(&request.topic).await, known, partitions }
        }
    }
}

impl Extent {
    fn apply(self, partition: &mut PartitionScan) {
        match self {
            Self::UntilEnd => partition.read_to_end(),
            Self::Follow => partition.follow(),
        }
    }
}

impl Request {
    /// Looks up partitions that were unavailable at first. Their end offsets may have grown since, so a start that
    /// counts from the end is moved back to the first record with a timestamp after the opening of the reader. That
    /// misses backdated records, so it is reported.
    async fn look_up_late(&self, client: &LogClient, selections: Vec<Selection>) -> Vec<PartitionScan> {
        let mut partitions = look_up(client.clone(), self.isolation, selections).await;
        if !matches!(self.from, Point::Latest | Point::Relative(_)) {
            return partitions;
        }
        let found: Vec<_> = partitions.iter_mut().filter(|partition| partition.readable.is_some()).collect();
        let start = Point::Time(self.opened_at);
        let by_time = found.iter().map(|found| Selection { id: found.id.clone(), start, end: i64::MAX }).collect();
        for (partition, by_time) in found.into_iter().zip(look_up(client.clone(), self.isolation, by_time).await) {
            match (&mut partition.readable, &by_time.readable) {
                (Some(readable), Some(since)) => readable.start = readable.start.min(since.start),
                _ => *partition = by_time,
            }
            if partition.readable.as_ref().is_some_and(|readable| readable.start > partition.log_start()) {
                partition.omit(OmissionReason::EstimatedStart, 0..0);
            }
        }
        partitions
    }
}
