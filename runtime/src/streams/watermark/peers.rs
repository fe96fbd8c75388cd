//! Finds the event time of a task's peers, the other partitions of its source topic, from their last committed records.
//!
//! An idle task that still has results to emit holds back all downstream tasks. It therefore follows the event time of
//! its peers, and emits those results although its own partition gets no records. The peers can belong to any instance,
//! so their time has to be read from the topic.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use rdkafka::consumer::Consumer as _;
use rdkafka::error::KafkaResult;
use rdkafka::topic_partition_list::{Offset, TopicPartitionList};

use super::ends::{Ends, Snapshot};
use super::plan::Plan;
use crate::client::follower::{Followed, Follower};
use crate::client::standalone::StandaloneConsumer;
use crate::engine::{Failure, RawRecord};
use crate::schema::topic_schemas::SideSchemas;

/// How many offsets are read at the end of each partition. Some of them can be transaction markers.
const TAIL: i64 = 16;
/// The factor by which the tail grows after a round that found no record, which happens if the whole tail was aborted
/// or is in an open transaction.
const TAIL_GROWTH: i64 = 8;
/// The minimum time between two rounds, and the maximum duration of a round.
const ROUND: Duration = Duration::from_secs(2);

/// The topics whose event time is needed, each with the plan and the input index of a task that reads it.
pub(super) type Sources = BTreeMap<&'static str, (Arc<Plan>, usize)>;

/// Starts to fetch a schema by its id.
pub(super) type FetchSchema = Box<dyn Fn(Arc<SideSchemas>, u32) + Send>;

pub(super) struct PeerReader {
    /// The latest event time of a settled record, by topic.
    pub(super) times: HashMap<&'static str, i64>,
    /// The end offset up to which each partition was read.
    read: HashMap<(&'static str, i32), i64>,
    /// The enlarged tail of each partition in which [`TAIL`] offsets contained no record.
    tails: HashMap<(&'static str, i32), i64>,
    /// By topic, the event time of a record that was ahead of the wall clock, unless a normal record has followed. The
    /// time counts once the wall clock has passed it, as in the task that processes the record.
    ahead: HashMap<&'static str, i64>,
    round: Option<Round>,
    /// The partitions of the round that are still being read.
    followers: Vec<Follower>,
    started_at: Option<Instant>,
    fetch_schema: FetchSchema,
    /// The schemas that were requested, each with its topic.
    requested: HashSet<(&'static str, u32)>,
}

struct Round {
    sources: Sources,
    /// The settled end of each partition that is still being read.
    ends: HashMap<(&'static str, i32), i64>,
    /// Event times after this limit come from a wrong clock.
    limit: i64,
}

impl PeerReader {
    pub(super) fn new(fetch_schema: FetchSchema) -> Self {
        let (times, read, tails, ahead, requested) = Default::default();
        Self {
            times,
            read,
            tails,
            ahead,
            round: None,
            followers: Vec::new(),
            started_at: None,
            fetch_schema,
            requested,
        }
    }

    pub(super) fn is_reading(&self) -> bool {
        self.round.is_some()
    }

    /// Starts to read the partitions that have new settled records, if a task needs them and a round is due.
    pub(super) fn begin(
        &mut self,
        client: &Arc<StandaloneConsumer>,
        ends: &Ends,
        snapshot: &Snapshot,
    ) -> KafkaResult<()> {
        let limits = ends.declared.limits;
        let interval = ROUND.max(Duration::from_millis(limits.producer_delay.unsigned_abs()));
        let is_due = self.round.is_none() && self.started_at.is_none_or(|started_at| started_at.elapsed() >= interval);
        let Some(written_by) = snapshot.written_by.filter(|_| is_due) else { return Ok(()) };
        for (topic, time) in self.ahead.extract_if(|_, time| *time <= written_by) {
            advance(&mut self.times, topic, time);
        }
        let (sources, mut moved, mut starts) = (ends.take_wanted_peers(), HashMap::new(), Vec::new());
        for topic in sources.keys().copied() {
            for (partition, end) in (0..).zip(snapshot.settled.get(topic).into_iter().flatten()) {
                if let Some(end) = end.filter(|end| *end > 0 && self.read.get(&(topic, partition)) != Some(end)) {
                    let tail = self.tails.get(&(topic, partition)).copied().unwrap_or(TAIL);
                    starts.push((topic, partition, Offset::Offset((end - tail).max(0))));
                    moved.insert((topic, partition), end);
                }
            }
        }
        if !moved.is_empty() {
            self.followers = Follower::start(client, &starts, None)?;
            let round = Round { sources, ends: moved, limit: written_by.saturating_add(limits.clock_skew) };
            (self.round, self.started_at) = (Some(round), Some(Instant::now()));
        }
        Ok(())
    }

    /// Polls the client, and takes the records that have arrived.
    pub(super) fn poll(&mut self, client: &StandaloneConsumer) -> KafkaResult<()> {
        while client.poll(Duration::ZERO).is_some() {}
        for mut follower in std::mem::take(&mut self.followers) {
            if self.finish(&mut follower) {
                let mut finished = TopicPartitionList::new();
                finished.add_partition(follower.topic, follower.partition);
                client.incremental_unassign(&finished)?;
            } else {
                self.followers.push(follower);
            }
        }
        let is_over = self.is_over();
        let Some(round) = self.round.take_if(|_| is_over) else { return Ok(()) };
        for (tp, end) in round.ends.into_iter().filter(|(tp, end)| self.read.get(tp) != Some(end)) {
            let tail = self.tails.entry(tp).or_insert(TAIL);
            *tail = tail.saturating_mul(TAIL_GROWTH).min(end.max(TAIL));
        }
        self.followers.clear();
        client.unassign()
    }

    /// Takes the records of a partition, and returns whether the last one was among them.
    fn finish(&mut self, follower: &mut Follower) -> bool {
        let topic = follower.topic;
        let mut batches = std::iter::from_fn(|| follower.take());
        batches.any(|batch| {
            batch
                .iter()
                .any(|it| matches!(it, Followed::Record(record) if self.receive(topic, &RawRecord::fetched(record))))
        })
    }

    fn is_over(&self) -> bool {
        self.round.as_ref().is_none_or(|round| round.ends.is_empty())
            || self.started_at.is_some_and(|started_at| started_at.elapsed() >= ROUND)
    }

    /// Returns whether the record is the last one to read in its partition.
    fn receive(&mut self, topic: &'static str, record: &RawRecord<'_>) -> bool {
        let Some(round) = &mut self.round else { return false };
        let Some((plan, input)) = round.sources.get(topic) else { return false };
        let tp = (topic, record.partition);
        let Some(end) = round.ends.get(&tp).copied() else { return false };
        let time = match plan.inputs[*input].event_time(record) {
            // The partition is read again in the next round.
            Err(Failure::UnknownSchema { schemas, id }) => {
                if self.requested.insert((topic, id)) {
                    (self.fetch_schema)(schemas, id);
                }
                self.read.remove(&tp);
                return round.ends.remove(&tp).is_some();
            }
            time => time.ok().flatten().filter(|_| record.offset < end),
        };
        self.read.insert(tp, end);
        if let Some(time) = time.filter(|time| *time > round.limit) {
            self.ahead.entry(topic).or_insert(time);
        } else if let Some(time) = time {
            self.ahead.remove(topic);
            advance(&mut self.times, topic, time);
        }
        if record.offset + 1 == end {
            self.tails.remove(&tp);
        }
        record.offset + 1 >= end && round.ends.remove(&tp).is_some()
    }
}

fn advance(times: &mut HashMap<&'static str, i64>, topic: &'static str, time: i64) {
    times.entry(topic).and_modify(|known| *known = time.max(*known)).or_insert(time);
}
