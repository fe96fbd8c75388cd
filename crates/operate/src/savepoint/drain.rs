//! Directs the tasks of a processor until its internal topics are empty.
//!
//! First all sources stop where they are. Records that are merged by event time may then wait for a source that has
//! stopped too early, so the sources continue to just after the latest time in any internal topic. Once the topics are
//! empty, all sources stop again, because a quiet partition could still receive an earlier record.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use codec::internal::savepoint::Status;
use records::internal::committed;
use records::partitions::{PartitionId, Partitions};
use records::read::{Range, Reader};
use tokio::time::{sleep, timeout};

use super::lease::Lease;
use crate::context::{ClusterContext, Group};
use crate::failure::Failure;

const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// How long the first task may take to answer, and how long all may take. The second covers the failover of an instance.
const FIRST_ANSWER_TIMEOUT: Duration = Duration::from_secs(10);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(30);
/// How long the drain may take, besides its waits for `max_producer_delay`.
const DRAIN_TIMEOUT: Duration = Duration::from_mins(1);

type Statuses = BTreeMap<PartitionId, Status>;
type Ranges = BTreeMap<PartitionId, Range>;

pub(super) struct Drain<'a> {
    context: &'a ClusterContext,
    name: &'a str,
    lease: &'a mut Lease,
    /// The client of the processor's own group.
    offsets: Partitions,
    /// The partitions that the running flow may read.
    partitions: Vec<PartitionId>,
    /// The last offsets that were read, and the topic in which they had a record.
    last_read: Option<(Ranges, Option<String>)>,
}

impl<'a> Drain<'a> {
    pub(super) fn new(context: &'a ClusterContext, group: &'a Group, lease: &'a mut Lease) -> Result<Self, Failure> {
        let offsets = Partitions::connect(&context.cluster, Some(group.id()))?;
        let partitions = group.positions.keys().cloned().collect();
        Ok(Self { context, name: group.name(), lease, offsets, partitions, last_read: None })
    }

    /// Returns whether the savepoint is reached; `false` if not all tasks answer the first request.
    pub(super) async fn run(mut self) -> Result<bool, Failure> {
        let Some(statuses) = self.first_answers().await? else { return Ok(false) };
        let limit = DRAIN_TIMEOUT + statuses.values().map(|status| status.delay).max().unwrap_or_default();
        let internal = statuses.into_iter().filter(|(_, status)| status.is_internal);
        let internal: Vec<PartitionId> = internal.map(|(partition, _)| partition).collect();
        let drain = async {
            while !self.step(&internal).await? {
                sleep(POLL_INTERVAL).await;
            }
            Ok(true)
        };
        let outcome = timeout(limit, drain).await;
        outcome.unwrap_or_else(|_| Err(self.timed_out(limit)))
    }

    async fn first_answers(&self) -> Result<Option<Statuses>, Failure> {
        let start = Instant::now();
        loop {
            let statuses = self.statuses()?;
            if self.is_complete(&statuses) {
                return Ok(Some(statuses));
            }
            if start.elapsed() > if statuses.is_empty() { FIRST_ANSWER_TIMEOUT } else { ANSWER_TIMEOUT } {
                return Ok(None);
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Looks at the processor once, and changes the request if necessary. Returns whether the savepoint is reached.
    async fn step(&mut self, internal: &[PartitionId]) -> Result<bool, Failure> {
        let statuses = self.statuses()?;
        if !self.is_complete(&statuses) || !statuses.values().all(|status| status.is_committed) {
            return Ok(false);
        }
        let ranges = self.unprocessed(internal)?;
        // The offsets and the records of a transaction become visible at different moments, so look twice.
        let (is_unchanged, topic) = match &self.last_read {
            Some((before, topic)) if *before == ranges => (true, topic.clone()),
            _ => (false, self.topic_with_record(ranges.clone()).await?),
        };
        let is_empty = topic.is_none();
        self.last_read = Some((ranges, topic));
        let latest = statuses.values().map(|status| status.time).max().filter(|time| *time > i64::MIN);
        match self.lease.request.until {
            None if is_empty => return Ok(is_unchanged),
            Some(_) if is_empty => self.lease.request(None),
            until if latest > until => self.lease.request(latest.map(|time| time.saturating_add(1))),
            _ => {}
        }
        Ok(false)
    }

    /// The answers to the current request.
    fn statuses(&self) -> Result<Statuses, Failure> {
        let found = committed(&self.lease.messages, &self.partitions)?.into_iter();
        let statuses = found.filter_map(|(partition, (_, metadata))| Some((partition, Status::parse(&metadata)?)));
        Ok(statuses.filter(|(_, status)| status.round == self.lease.request.round).collect())
    }

    /// Whether every partition of every topic of the running flow has an answer.
    fn is_complete(&self, statuses: &Statuses) -> bool {
        let topics: BTreeSet<&String> = statuses.keys().map(|(topic, _)| topic).collect();
        let partitions = self.partitions.iter().filter(|(topic, _)| topics.contains(topic));
        statuses.values().map(|status| status.topics).max() == Some(topics.len())
            && partitions.count() == statuses.len()
    }

    /// The offsets after the committed ones. Even a drained partition has some, for its transaction markers.
    fn unprocessed(&self, internal: &[PartitionId]) -> Result<Ranges, Failure> {
        let offsets = committed(&self.offsets, internal)?;
        let ranges = self.context.client.bounds(internal)?.into_iter().map(|(partition, bounds)| {
            let from = offsets.get(&partition).map_or(bounds.first, |(offset, _)| bounds.first.max(*offset));
            (partition, Range { from, to: Some(bounds.end) })
        });
        Ok(ranges.collect())
    }

    async fn topic_with_record(&self, ranges: Ranges) -> Result<Option<String>, Failure> {
        Ok(Reader::open(&self.context.cluster, ranges)?.next().await?.map(|record| record.place.topic))
    }

    fn timed_out(&self, limit: Duration) -> Failure {
        let name = self.name;
        let cause = match &self.last_read {
            Some((_, Some(topic))) => format!("`{topic}` still has unprocessed records"),
            _ => "not all of its tasks have paused".to_owned(),
        };
        Failure::environment(format!("`{name}` has not reached a savepoint within {} s: {cause}", limit.as_secs())).help(
            format!(
                "check its log for a failed record, and `topology processors describe {name}` for an input that lags; then \
                 run the command again, if necessary with the producers paused. Nothing was changed, and its sources are no longer paused"
            ),
        )
    }
}
