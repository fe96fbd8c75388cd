//! How state comes back when a partition does: from a copy of this instance or a file of this machine if there is one, and from the
//! changelogs.
//!
//! A changelog is read up to its end as it was when the partition came, transactions that are still open included: they are
//! waited for. The offsets of the partition's sources are those of the last commit, and so is then the state.

use std::collections::{HashMap, HashSet};
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use rdkafka::Statistics;
use rdkafka::client::ClientContext;
use rdkafka::config::{ClientConfig, RDKafkaLogLevel};
use rdkafka::consumer::{BaseConsumer, Consumer as _, ConsumerContext};
use rdkafka::error::{KafkaError, RDKafkaErrorCode};
use tokio::sync::Semaphore;
use tokio::task::yield_now;
use tokio::time::timeout;

use super::changelog::Changelogs;
use super::checkpoint::{Guard, LogIdentity, TaskCheckpoint};
use super::copies::Copy;
use super::origin::{Changes, Extent, Kafka, Origin};
use super::part::State;
use super::snapshot::{Mark, Snapshot, Snapshots};
use super::store::{Foreign, Store};
use super::watermark::checkpoint::Checkpointed;
use crate::backoff::Backoff;
use crate::group::lane::Lane;
use crate::group::worker::Tools;
use crate::kafka;
use crate::native::{TopicId, TopicIds};
use crate::readiness::{Need, Readiness};
use crate::service::{Ending, ServiceError};

/// How many partitions read their changelogs at a time: each has a client of its own.
const AT_A_TIME: usize = 4;
/// How many records of a file are taken at once.
const TAKEN: usize = 1000;
/// How long one question to the cluster may take.
pub(super) const PATIENCE: Duration = Duration::from_secs(10);
/// How often it is told how far the reading is.
const REPORTS: Duration = Duration::from_secs(1);

/// Up to where a state contains its changelogs; nothing is said of one without an end.
pub(super) type Marks = Vec<(&'static str, Mark)>;

/// What a restore has found. It is empty if the lane was halted, or if the changelogs are in memory.
#[derive(Debug, Default)]
pub(super) struct Restored {
    pub(super) marks: Marks,
    /// One for each store.
    pub(super) logs: Vec<LogIdentity>,
}

/// How the changelogs of a cluster are read.
pub(crate) struct Cluster {
    /// None where the cluster is a model.
    config: Option<ClientConfig>,
    origin: Box<dyn Origin>,
    pub(super) snapshots: Option<Arc<Snapshots>>,
    /// The end of a service that follows what other instances keep.
    pub(super) stands_by: Option<Ending>,
    pub(super) guard: Option<Arc<Guard>>,
    permits: Semaphore,
    readiness: Arc<Readiness>,
    /// How many partitions wait for their state.
    waiting: AtomicUsize,
}

impl Cluster {
    pub(crate) fn new(config: ClientConfig, snapshots: Option<Arc<Snapshots>>, readiness: Arc<Readiness>) -> Self {
        let origin = Kafka { config: config.clone() };
        Self { config: Some(config), ..Self::of(Box::new(origin), snapshots, readiness) }
    }

    /// One whose changelogs are there.
    pub(super) fn of(origin: Box<dyn Origin>, snapshots: Option<Arc<Snapshots>>, readiness: Arc<Readiness>) -> Self {
        let (config, permits, waiting) = (None, Semaphore::new(AT_A_TIME), AtomicUsize::new(0));
        Self { config, origin, snapshots, stands_by: None, guard: None, permits, readiness, waiting }
    }

    /// Follows what other instances keep until the service ends.
    pub(crate) fn standing_by(self, ending: Ending) -> Self {
        Self { stands_by: Some(ending), ..self }
    }

    /// Lets its tasks write and verify checkpoints with `guard`.
    pub(crate) fn with(self, guard: Option<Arc<Guard>>) -> Self {
        Self { guard, ..self }
    }

    pub(super) fn config(&self) -> Option<&ClientConfig> {
        self.config.as_ref()
    }

    fn is_waited_for(&self) {
        self.readiness.waits(Need::State, "reading what the flow keeps");
    }
}

/// The settings of a consumer for one that reads what is there as fast as it can.
pub(crate) fn reading_whole(mut config: ClientConfig) -> ClientConfig {
    config
        .set("enable.auto.commit", "false")
        .set("enable.partition.eof", "true")
        .set("statistics.interval.ms", "0")
        // The end of a partition is told by an answer without records, which should not take half a second.
        .set("fetch.wait.max.ms", "10")
        // Nobody handles anything meanwhile, so memory is for this.
        .set("queued.min.messages", "100000")
        .set("queued.max.messages.kbytes", "16384")
        .set("fetch.message.max.bytes", "1048576");
    config
}

/// A partition that waits for its state. The service is ready when there is none.
pub(super) struct Waiting(Arc<Cluster>);

impl Waiting {
    /// To be called before anybody can take the partition for one that is in work.
    pub(super) fn begin(changelogs: &Changelogs) -> Option<Self> {
        let Changelogs::Cluster(cluster) = changelogs else { return None };
        cluster.waiting.fetch_add(1, Ordering::AcqRel);
        cluster.is_waited_for();
        Some(Self(Arc::clone(cluster)))
    }
}

impl Drop for Waiting {
    fn drop(&mut self) {
        if self.0.waiting.fetch_sub(1, Ordering::AcqRel) == 1 {
            self.0.readiness.met(Need::State);
            // Another may have begun in between.
            if self.0.waiting.load(Ordering::Acquire) > 0 {
                self.0.is_waited_for();
            }
        }
    }
}

/// Brings a new state to where the last commit left the partition of `lane`, unless the lane is halted before; a copy is a
/// beginning. Says what is contained in it then.
pub(super) async fn restore<S: State>(
    changelogs: &Changelogs,
    copy: Option<Copy<Checkpointed<S>>>,
    state: &mut Checkpointed<S>,
    lane: &Lane,
    tools: &Tools,
) -> Result<Restored, ServiceError> {
    let cluster = match changelogs {
        Changelogs::Memory(memory) => {
            let put = |topic: &str, key: &[u8], value: Option<&[u8]>, time| {
                of_store(state, topic, |store| store.restore(key, value, time))
            };
            return memory.each(lane.partition(), put).map(|()| Restored::default());
        }
        Changelogs::Cluster(cluster) => cluster,
    };
    let mut topics = Vec::new();
    state.each(&mut |topic, _| topics.push(topic));
    let _permit = tokio::select! {
        // It is never closed.
        permit = cluster.permits.acquire() => permit.ok(),
        () = lane.halted() => return Ok(Restored::default()),
    };
    let (mut backoff, mut snapshots, mut contained) = (Backoff::startup(), cluster.snapshots.clone(), Marks::new());
    match copy {
        Some(copy) => (*state, contained) = (copy.state, copy.marks),
        None => settle(state, cluster, lane.partition())?,
    }
    while !lane.is_halted() {
        match Reading::begin(cluster, &topics, lane.partition(), (snapshots.clone(), contained.clone())).await {
            Ok(reading) => match reading.finish(state, lane, tools).await? {
                Ok(restored) => return Ok(restored),
                Err(error) => {
                    tracing::info!(
                        "the changelogs are read whole, because what was there of them is of no use: {error}"
                    );
                    (*state, snapshots, contained) = (Checkpointed::new(), None, Marks::new());
                    settle(state, cluster, lane.partition())?;
                    continue;
                }
            },
            Err(error) => {
                let reason = format!("waiting for the state of partition {}: {error}", lane.partition());
                if tools.readiness.waits(Need::State, &reason) {
                    tracing::warn!("{reason}");
                }
            }
        }
        timeout(backoff.pause(), lane.halted()).await.ok();
    }
    Ok(Restored::default())
}

/// Gives stores that are on disk their places there.
pub(super) fn settle<S: State>(state: &mut S, cluster: &Cluster, partition: i32) -> Result<(), ServiceError> {
    let mut is_settled = true;
    state.each(&mut |changelog, store| {
        let path = || Some(cluster.snapshots.as_ref()?.path(changelog, partition));
        is_settled &= store.settle(&mut { path });
    });
    if is_settled { Ok(()) } else { Err(ServiceError::NoStateFolder) }
}

/// Lets `put` change the store of a changelog.
pub(super) fn of_store<S: State>(
    state: &mut S,
    changelog: &str,
    mut put: impl FnMut(&mut dyn Store) -> Result<(), Foreign>,
) -> Result<(), ServiceError> {
    let mut outcome = Ok(());
    state.each(&mut |own, store| {
        if own == changelog {
            outcome = put(store);
        }
    });
    outcome.map_err(|_| ServiceError::Foreign { topic: changelog.to_owned() })
}

/// Passes the client's log on.
pub(crate) struct Quiet;

impl ClientContext for Quiet {
    fn log(&self, level: RDKafkaLogLevel, facility: &str, line: &str) {
        kafka::log_line(level, facility, line);
    }

    fn error(&self, _: KafkaError, reason: &str) {
        tracing::debug!(target: "kafka", "{reason}");
    }

    /// The library would write them to the log.
    fn stats(&self, _: Statistics) {}
}

impl ConsumerContext for Quiet {}

pub(crate) type Client = BaseConsumer<Quiet>;

/// The changelogs of one partition on their way into its state.
struct Reading {
    logs: Vec<Log>,
    /// What is contained in the state when all are read.
    restored: Restored,
    /// Whether the state has something before, and whether that is of other topics.
    has_copy: bool,
    is_outdated: bool,
}

struct Log {
    topic: &'static str,
    /// What a file has of it.
    snapshot: Option<Snapshot>,
    /// What has come since, if anything has.
    changes: Option<Box<dyn Changes>>,
    /// The offset up to which it is read, and where it is.
    end: i64,
    next: i64,
    /// The keys whose last values are not what the store keeps. Others may follow.
    foreign: HashSet<Vec<u8>>,
}

impl Reading {
    async fn begin(
        cluster: &Cluster,
        topics: &[&'static str],
        partition: i32,
        (snapshots, contained): (Option<Arc<Snapshots>>, Marks),
    ) -> Result<Self, KafkaError> {
        let (mut logs, mut restored, mut is_outdated) = (Vec::new(), Restored::default(), false);
        for Extent { topic, id, first, end } in cluster.origin.extents(topics, partition).await? {
            restored.logs.push(LogIdentity { topic: id, start: first });
            restored.marks.extend(id.map(|id| (topic, Mark { topic: id, next: end })));
            let copied = contained.iter().find(|(of, _)| *of == topic).map(|(_, mark)| mark);
            is_outdated |= copied
                .is_some_and(|copied| copied.topic != id.unwrap_or_default() || !(first..=end).contains(&copied.next));
            if first == end {
                continue;
            }
            let files = snapshots.as_ref().filter(|_| contained.is_empty());
            let snapshot = id.zip(files).and_then(|(id, all)| all.open(topic, partition, id));
            let snapshot = snapshot.filter(|snapshot| (first..=end).contains(&snapshot.next));
            let next = snapshot.as_ref().map(|snapshot| snapshot.next).or(copied.map(|copied| copied.next));
            let next = next.unwrap_or(first);
            logs.push(Log { topic, snapshot, changes: None, end, next, foreign: HashSet::new() });
        }
        let mut unread: Vec<&mut Log> = logs.iter_mut().filter(|log| log.next < log.end).collect();
        if !unread.is_empty() {
            let from = unread.iter().map(|log| (log.topic, log.next)).collect();
            let opened = cluster.origin.open(from, partition).await?;
            unread.iter_mut().zip(opened).for_each(|(log, changes)| log.changes = Some(changes));
        }
        Ok(Self { logs, restored, has_copy: !contained.is_empty(), is_outdated })
    }

    /// The inner error is that of a file or a copy: the state is torn then.
    async fn finish<S: State>(
        mut self,
        state: &mut Checkpointed<S>,
        lane: &Lane,
        tools: &Tools,
    ) -> Result<io::Result<Restored>, ServiceError> {
        if self.is_outdated {
            return Ok(Err(io::Error::other("their topics were made anew")));
        }
        let (began, mut found, mut read) = (Instant::now(), 0, 0);
        for log in &mut self.logs {
            if let Some(snapshot) = log.snapshot.take() {
                match load(snapshot, log.topic, state, lane).await? {
                    Ok(records) => found += records,
                    Err(error) => return Ok(Err(error)),
                }
            }
            read += log.read(state, lane, tools).await?;
        }
        if lane.is_halted() {
            return Ok(Ok(Restored::default()));
        }
        // A file or a copy would hide what a changelog has lost, until an instance without one gets the partition.
        if (found > 0 || self.has_copy) && !TaskCheckpoint::is_current(state, &self.restored.logs) {
            return Ok(Err(io::Error::other("records of the changelogs were deleted since")));
        }
        if found + read > 0 || self.has_copy {
            let (partition, took) = (lane.partition(), began.elapsed());
            let before = match found {
                0 if self.has_copy => "a copy and ".to_owned(),
                0 => String::new(),
                found => format!("{found} keys from files and "),
            };
            tracing::info!(partition, "the state is back: {before}{read} changes in {took:?}");
        }
        Ok(Ok(self.restored))
    }
}

/// Puts what a file has. Says how many records that were.
async fn load<S: State>(
    mut snapshot: Snapshot,
    topic: &str,
    state: &mut S,
    lane: &Lane,
) -> Result<io::Result<u64>, ServiceError> {
    let (mut records, mut outcome) = (0, Ok(true));
    of_store(state, topic, |store| {
        store.expect(snapshot.keys);
        Ok(())
    })?;
    while matches!(outcome, Ok(true)) && !lane.is_halted() {
        of_store(state, topic, |store| {
            for _ in 0..TAKEN {
                match snapshot.next() {
                    Ok(Some(entry)) => {
                        if store.load(entry.key, entry.value, entry.time).is_err() {
                            outcome = Err(io::Error::other("another version of the flow has written it"));
                            break;
                        }
                    }
                    end => {
                        outcome = end.map(|_| false);
                        break;
                    }
                }
                records += 1;
            }
            Ok(())
        })?;
        yield_now().await;
    }
    of_store(state, topic, |store| {
        store.loaded();
        Ok(())
    })?;
    Ok(outcome.map(|_| records))
}

impl Log {
    /// Puts what is there until the end. Says how many records that were.
    async fn read<S: State>(&mut self, state: &mut S, lane: &Lane, tools: &Tools) -> Result<u64, ServiceError> {
        let (mut reported, mut records) = (Instant::now(), 0);
        while self.next < self.end && !lane.is_halted() {
            let before = self.next;
            records += self.take(state)?;
            if reported.elapsed() > REPORTS {
                reported = Instant::now();
                let Self { topic, next, end, .. } = self;
                tools.readiness.waits(Need::State, format!("reading `{topic}`: at {next} of {end}"));
            }
            if self.next > before {
                // Other partitions have this thread as well.
                yield_now().await;
            } else if let Some(changes) = &self.changes {
                tokio::select! {
                    () = lane.halted() => {}
                    _ = timeout(REPORTS, changes.filled()) => {}
                }
            }
        }
        if self.foreign.is_empty() || lane.is_halted() {
            return Ok(records);
        }
        Err(ServiceError::Foreign { topic: self.topic.to_owned() })
    }

    /// Puts what is there.
    fn take<S: State>(&mut self, state: &mut S) -> Result<u64, ServiceError> {
        let Self { topic, changes: Some(changes), next, foreign, .. } = self else { return Ok(0) };
        let mut records = 0;
        of_store(state, topic, |store| {
            let come = changes.take(&mut |key, value, time| {
                records += 1;
                if store.restore(key, value, time).is_err() {
                    foreign.insert(key.to_vec());
                } else if !foreign.is_empty() {
                    foreign.remove(key);
                }
            });
            *next = come.map_or(*next, |come| come.max(*next));
            Ok(())
        })?;
        Ok(records)
    }
}

/// What the cluster knows topics by. Older ones know nothing but their names.
pub(super) fn ids(client: &Client, topics: &[&str]) -> Result<HashMap<String, TopicId>, KafkaError> {
    let described = TopicIds::fetch(client.client(), topics, PATIENCE);
    if described.len() < topics.len() {
        return Err(KafkaError::MetadataFetch(RDKafkaErrorCode::OperationTimedOut));
    }
    Ok(described.into_iter().filter_map(|(topic, id)| Some((topic, id.filter(|id| *id != (0, 0))?))).collect())
}
