//! Runs a whole flow in one process: internal topics are in-memory queues, and nothing is committed.
//!
//! It uses the service's tasks and the same merge by event time, so it reaches the same state.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::io;
use std::sync::Arc;

use super::diff::StateDiff;
use crate::client::producer::{AckTracker, Producer};
use crate::engine::offline::{OfflineTask, SpillConfig};
use crate::engine::output::Output;
use crate::engine::policy::Then;
use crate::engine::queue::{MemoryPartition, RecordQueue, Records};
use crate::engine::{Failure, Route};
use crate::processor::stateful::offline::OfflineProcessor;
use crate::record::owned::OwnedRecord;
use crate::service::ServiceError;
use crate::service::context::Context;
use crate::streams::watermark::ends::{Ends, Offsets, Snapshot};

/// The number of records that a task takes at once.
const BATCH_SIZE: usize = 256;

/// Identifies a task by the first topic of its sub-topology and its partition.
type TaskKey = (&'static str, i32);

pub(super) struct Flow {
    inputs: HashMap<&'static str, Input>,
    tasks: BTreeMap<TaskKey, ReplayTask>,
    /// The tasks that may have records to process.
    runnable: BTreeSet<TaskKey>,
    spill: SpillConfig,
    /// Why a task could not create its files. The next flush reports it.
    spill_error: Option<io::Error>,
    partitions: HashMap<String, i32>,
    ends: Arc<Ends>,
    /// The offset of the next record of an internal topic.
    offset: i64,
    producer: Producer,
    acks: AckTracker,
    context: Context,
    then: Then,
    /// Whether failed records are skipped even if the service would stop at them.
    pub(super) skip_failed: bool,
    /// The number of failed records that were skipped.
    pub(super) skipped: u64,
}

#[derive(Clone)]
struct Input {
    route: Arc<dyn Route>,
    /// The co-partitioned topics, and the index of this topic among them.
    co_partitioned: Vec<&'static str>,
    index: usize,
    is_internal: bool,
}

struct ReplayTask {
    offline_task: Box<dyn OfflineTask>,
    logs: Vec<MemoryPartition>,
    record_queue: RecordQueue,
    /// The current batch, and the index of its next record.
    batch: Records,
    next: usize,
}

/// A record that cannot be processed. If its schema was unknown, the flow can continue once the schema is fetched.
#[derive(Debug)]
pub(super) struct ReplayFailure {
    pub(super) topic: &'static str,
    pub(super) partition: i32,
    pub(super) offset: i64,
    pub(super) failure: Failure,
}

impl Flow {
    pub(super) fn of(
        offline: &OfflineProcessor,
        context: Context,
        partitions: HashMap<String, i32>,
        spill: SpillConfig,
    ) -> Self {
        for (topic, count) in &partitions {
            offline.application.producer.set_partition_count(topic, *count);
        }
        let input = |route: &Arc<dyn Route>| {
            let (topic, co_partitioned) = (route.schemas().topic, route.co_partitioned_topics());
            let index = co_partitioned.iter().position(|other| *other == topic).unwrap_or_default();
            (
                topic,
                Input {
                    route: Arc::clone(route),
                    co_partitioned,
                    index,
                    is_internal: offline.application.own_topics.contains(&topic),
                },
            )
        };
        Self {
            inputs: offline.application.routes.iter().map(input).collect(),
            tasks: BTreeMap::new(),
            runnable: BTreeSet::new(),
            spill,
            spill_error: None,
            partitions,
            ends: Arc::clone(&offline.state.ends),
            offset: 0,
            producer: offline.application.producer.clone(),
            acks: AckTracker::new(&Arc::default()),
            context,
            then: offline.application.on_error.then,
            skip_failed: false,
            skipped: 0,
        }
    }

    /// The same flow with empty state, which skips no record, and an output that writes to its internal topics.
    pub(super) fn for_derivation(&self) -> (Self, Output) {
        let flow = Self {
            inputs: self.inputs.clone(),
            tasks: BTreeMap::new(),
            runnable: BTreeSet::new(),
            spill: SpillConfig {
                directory: self.spill.directory.clone(),
                shared: self.spill.shared.clone(),
                ..self.spill
            },
            spill_error: None,
            partitions: self.partitions.clone(),
            ends: Arc::clone(&self.ends),
            producer: self.producer.clone(),
            acks: AckTracker::new(&Arc::default()),
            context: self.context.clone(),
            then: Then::Stop,
            skip_failed: false,
            ..*self
        };
        (flow, Output::new(Some(self.producer.clone())))
    }

    /// Sets the end offsets of the source partitions. A partition processed to its end does not hold back the
    /// watermark.
    pub(super) fn set_cluster_ends(&mut self, mut offsets: Offsets) {
        for (topic, _) in self.inputs.iter().filter(|(_, input)| input.is_internal) {
            let count = self.partitions.get(*topic).and_then(|count| usize::try_from(*count).ok()).unwrap_or(1);
            // An in-memory queue has no records in flight.
            offsets.insert(topic, vec![Some(i64::MAX); count]);
        }
        self.ends.publish(Snapshot::fixed(offsets));
        self.runnable.extend(self.tasks.keys());
    }

    pub(super) fn push(&mut self, topic: &'static str, record: OwnedRecord) {
        if let Some(log) = self.log(topic, record.partition) {
            log.push(record);
        }
    }

    /// Declares that a source partition is queued up to offset `end`. `None` means that more records follow.
    pub(super) fn set_end(&mut self, topic: &'static str, partition: i32, end: Option<i64>) {
        if let Some(log) = self.log(topic, partition) {
            log.set_end(end);
        }
    }

    fn log(&mut self, topic: &'static str, partition: i32) -> Option<&MemoryPartition> {
        let input = self.inputs.get(topic)?;
        let key = (input.co_partitioned[0], partition);
        self.runnable.insert(key);
        let task = self.tasks.entry(key).or_insert_with(|| {
            let logs: Vec<MemoryPartition> = input.co_partitioned.iter().map(|_| MemoryPartition::default()).collect();
            let internal = input.co_partitioned.iter().zip(&logs).filter(|(topic, _)| self.inputs[*topic].is_internal);
            internal.for_each(|(_, log)| log.set_end(Some(i64::MAX)));
            let mut offline_task = Arc::clone(&input.route).offline_task();
            if let Err(error) = offline_task.spill(partition, &self.spill) {
                self.spill_error = Some(error);
            }
            let record_queue = offline_task.open(partition, logs.iter().cloned().map(RecordQueue::Stored).collect());
            ReplayTask { offline_task, logs, record_queue, batch: Records::none(), next: 0 }
        });
        task.logs.get(input.index)
    }

    /// Processes all queued records that are ready.
    pub(super) async fn run(&mut self, rows: &mut StateDiff) -> Result<(), ReplayFailure> {
        while let Some(key) = self.runnable.first().copied() {
            if !self.step(key).await? {
                self.runnable.remove(&key);
            }
            self.distribute(rows);
        }
        Ok(())
    }

    /// Processes one batch of a task. Returns whether more may follow.
    async fn step(&mut self, key: TaskKey) -> Result<bool, ReplayFailure> {
        let Some(task) = self.tasks.get_mut(&key) else { return Ok(false) };
        if task.next == task.batch.len() {
            (task.batch, task.next) = (task.record_queue.take(BATCH_SIZE), 0);
        }
        while let Some(Ok(raw)) = task.batch.get(task.next) {
            let topic = self.inputs[key.0].co_partitioned[raw.input];
            let is_skipped = |failure: &Failure| {
                (self.skip_failed || self.then != Then::Stop)
                    && failure.is_the_records_fault()
                    && !matches!(failure, Failure::UnknownSchema { .. })
            };
            match task.offline_task.handle(&raw, &self.context, &mut self.acks).await {
                Ok(()) => {}
                Err(failure) if is_skipped(&failure) => {
                    tracing::debug!(topic, raw.partition, raw.offset, "skipped: {failure}");
                    self.skipped += 1;
                }
                Err(failure) => {
                    return Err(ReplayFailure { topic, partition: raw.partition, offset: raw.offset, failure });
                }
            }
            task.offline_task.consume(&raw);
            task.next += 1;
        }
        Ok(task.next > 0 || matches!(&task.record_queue, RecordQueue::Sequenced(sequencer) if sequencer.has_more()))
    }

    /// Flushes all state changes to `rows`, and lets tasks report their progress downstream. Returns whether any task
    /// became runnable.
    pub(super) async fn flush(&mut self, rows: &mut StateDiff) -> Result<bool, ServiceError> {
        if let Some(error) = self.spill_error.take() {
            return Err(super::spill_error(&error));
        }
        for key in self.tasks.keys().copied().collect::<Vec<_>>() {
            if let Some(task) = self.tasks.get_mut(&key) {
                task.offline_task.finish(key.1, &mut self.acks).await?;
            }
            self.distribute(rows);
        }
        Ok(!self.runnable.is_empty())
    }

    /// Treats the sources as if they ended at `offsets`, so that the last records are still merged by event time, and
    /// results become due between them. No watermark passes the service's, so the unread records do not become late.
    pub(super) fn end_at(&mut self, offsets: Offsets, rows: &StateDiff) {
        for ((_, partition), task) in &mut self.tasks {
            let reached = |topic: &'static str| {
                rows.watermark(topic, *partition).or_else(|| rows.sent_watermark(topic, *partition))
            };
            task.offline_task.limit_watermarks(&reached);
        }
        self.set_cluster_ends(offsets);
    }

    /// Stops waiting for lagging inputs: the next [`run`](Self::run) empties all queues.
    pub(super) fn force(&mut self) {
        for (key, task) in &mut self.tasks {
            if let RecordQueue::Sequenced(sequencer) = &mut task.record_queue {
                sequencer.force();
                self.runnable.insert(*key);
            }
        }
    }

    /// Advances each watermark to the running service's, which its idle timeout may have moved. Otherwise the service
    /// would emit the results of closed windows and fired timers again. Returns whether anything was emitted.
    pub(super) async fn catch_up(&mut self, rows: &mut StateDiff) -> Result<bool, ReplayFailure> {
        let has_items = |task: &ReplayTask| matches!(&task.record_queue, RecordQueue::Sequenced(sequencer) if sequencer.has_items());
        // Advancing the watermark would make the queued records late.
        if self.tasks.values().any(has_items) {
            return Ok(false);
        }
        let mut has_emitted = false;
        for ((topic, partition), task) in &mut self.tasks {
            let reached = |changelog: &'static str| rows.watermark(changelog, *partition);
            let emitted = task.offline_task.catch_up(&reached, &mut self.acks).await;
            has_emitted |=
                emitted.map_err(|failure| ReplayFailure { topic, partition: *partition, offset: -1, failure })?;
        }
        self.distribute(rows);
        Ok(has_emitted)
    }

    /// How many lookups in the store with this changelog have found no row.
    pub(super) fn missed_lookups(&mut self, changelog: &str) -> u64 {
        self.tasks.values_mut().map(|task| task.offline_task.missed_lookups(changelog)).sum()
    }

    /// Routes produced records to an internal queue or to `rows`, which ignores stream output.
    pub(super) fn distribute(&mut self, rows: &mut StateDiff) {
        for (topic, mut record) in self.producer.take_written() {
            // Partition by key, except changelog records and markers, which already have a partition.
            if let Some(key) = record.key.as_deref().filter(|_| !rows.is_changelog(topic)) {
                record.partition =
                    self.producer.partition_of(topic, key, self.partitions.get(topic).copied().unwrap_or(1));
            }
            if !self.inputs.get(topic).is_some_and(|input| input.is_internal) {
                rows.add_rebuilt(topic, record);
                continue;
            }
            let (offset, partition) = (self.offset, record.partition);
            self.offset += 1;
            self.push(topic, OwnedRecord { offset, ..record });
            self.set_end(topic, partition, Some(i64::MAX));
        }
    }
}
