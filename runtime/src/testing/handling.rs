//! Runs the tasks of a service under test, and routes the records that they produce.

use std::sync::Arc;
use std::time::Duration;

use tokio::runtime::Handle;
use tokio::sync::mpsc::unbounded_channel;

use super::{DeadLetter, Harness, Outcome, context};
use crate::engine::partition_state::PartitionState;
use crate::engine::queue::RecordQueue;
use crate::engine::worker::TaskContext;
use crate::record::owned::OwnedRecord;
use crate::service::Shutdown;
use crate::service::metrics::Metrics;

impl Harness {
    /// Runs `work` on the harness's own runtime.
    pub(super) fn block_on<T>(&mut self, work: impl AsyncFnOnce(&mut Self) -> T) -> T {
        Arc::clone(&self.executor).block_on(work(self))
    }

    pub(super) fn handle_blocking(&mut self, topic: &'static str, records: Vec<OwnedRecord>) -> Outcome {
        self.block_on(async |harness| harness.handle(topic, records).await)
    }

    /// Processes records on the current runtime, and then whatever the service produces to its own inputs.
    pub(super) async fn handle(&mut self, topic: &'static str, records: Vec<OwnedRecord>) -> Outcome {
        let outcome = self.enqueue(topic, records);
        self.drain(outcome).await
    }

    /// Appends records to their partitions. Records of global tables and past events take effect at once.
    pub(super) fn enqueue(&mut self, topic: &'static str, records: Vec<OwnedRecord>) -> Outcome {
        if self.side_input(topic).is_some()
            && let Some(state) = &mut self.state
        {
            return state.feed(topic, records, &mut self.skip_reasons);
        }
        for record in records {
            let task = (self.route(topic).co_partitioned_topics()[0], record.partition);
            self.topics.append(topic, record);
            if !self.runnable.contains(&task) {
                self.runnable.push_back(task);
            }
        }
        Outcome::Done
    }

    /// Runs tasks until none is runnable. Returns `outcome` unless it is [`Outcome::Done`], and otherwise the first
    /// other outcome of a task.
    pub(super) async fn drain(&mut self, mut outcome: Outcome) -> Outcome {
        while let Some((topic, partition)) = self.runnable.pop_front() {
            self.reset_idle_time(topic, partition);
            let next = self.run_task((topic, partition), None).await;
            if outcome == Outcome::Done {
                outcome = next;
            }
        }
        outcome
    }

    /// Runs a partition's task on its uncommitted records. With `idle_time`, the task acts as if idle for that long.
    pub(super) async fn run_task(
        &mut self,
        (topic, partition): (&'static str, i32),
        idle_time: Option<Duration>,
    ) -> Outcome {
        let (shutdown, metrics) = (Shutdown::new(), Metrics::new().consumed(topic));
        let (skip_reasons, skipped) = std::sync::mpsc::channel();
        let task_context = Arc::new(TaskContext {
            on_error: self.on_error,
            failure_router: self.failure_router.clone(),
            shutdown: shutdown.clone(),
            idle_time,
            skip_reasons: Some(skip_reasons),
            ..TaskContext::with_defaults(context(self.info), Arc::clone(&metrics))
        });
        if let Some(state) = &self.state {
            state.publish_ends(&self.topics, &mut self.routes.iter().map(|route| route.schemas().topic));
        }
        let spawn = |topic: &'static str| {
            let ((queue, records), partition_state) = (unbounded_channel(), Arc::new(PartitionState::new(partition)));
            self.topics.uncommitted(topic, partition).for_each(|record| drop(queue.send(record.clone())));
            let (route, record_queue) = (Arc::clone(self.route(topic)), RecordQueue::Given(records, None));
            (
                topic,
                route.spawn(Arc::clone(&partition_state), record_queue, Arc::clone(&task_context), &Handle::current()),
                partition_state,
            )
        };
        let tasks: Vec<_> = self.route(topic).co_partitioned_topics().into_iter().map(spawn).collect();
        let mut partition_states = Vec::new();
        for (topic, task, partition_state) in tasks {
            task.await.expect("handler panics are caught and reported as outcomes");
            partition_states.push((topic, partition_state));
        }
        let error = shutdown.error();
        for (topic, partition_state) in partition_states {
            partition_state.next().into_iter().for_each(|next| self.topics.commit(topic, partition, next));
            if error.is_some() {
                // The test decides whether to send the record again.
                self.topics.discard(topic, partition);
            }
        }
        self.retries += metrics.retries();
        self.skip_reasons.extend(skipped.try_iter());
        let is_failure_topic =
            |topic: &str| self.failure_router.as_ref().is_some_and(|failure_router| failure_router.has(topic));
        let (failed, written): (Vec<_>, Vec<_>) =
            self.producer.take_written().into_iter().partition(|(topic, _)| is_failure_topic(topic));
        for (topic, record) in written {
            self.take(topic, record);
        }
        let failed = failed.into_iter().map(|(topic, record)| self.route_failed(topic, record)).last();
        match error {
            Some(error) => Outcome::Stopped(error.to_string()),
            None if metrics.has_skipped() => Outcome::Skipped,
            None => failed.unwrap_or(Outcome::Done),
        }
    }

    /// Routes a produced record to a changelog, to an input of the service, or to the test's output.
    pub(super) fn take(&mut self, topic: &'static str, mut record: OwnedRecord) {
        if let Some(state) = self.state.as_ref().filter(|state| state.changelogs().contains(&topic)) {
            return state.store(topic, record);
        }
        if self.routes.iter().any(|route| route.schemas().topic == topic) {
            if let Some(key) = record.key.as_deref().filter(|_| record.partition == 0) {
                record.partition = self.producer.partition_of(topic, key, self.topics.partitions(topic));
            }
            self.enqueue(topic, vec![record.clone()]);
        }
        if crate::engine::watermark::Framing::of(&crate::engine::RawRecord::from_owned(&record)).is_control() {
            return;
        }
        record.headers.retain(|(name, _)| name != crate::record::headers::STAMP.as_bytes());
        self.written.records.push((topic, record));
    }

    /// Handles a record that was sent to a retry topic or the dead-letter queue.
    fn route_failed(&mut self, topic: &'static str, record: OwnedRecord) -> Outcome {
        let Some(delay) = self.failure_router.as_ref().and_then(|failure_router| failure_router.delay_of(topic)) else {
            let reason = record.headers.iter().find(|(name, _)| name == b"topology-error");
            let reason = reason.and_then(|(_, value)| value.as_deref()).unwrap_or_default();
            let reason = String::from_utf8_lossy(reason).into_owned();
            self.dead_letters.extend(DeadLetter::of(&record));
            self.written.records.push((topic, record));
            return Outcome::dead_lettered(reason);
        };
        self.later.push((self.now + delay, topic, record));
        Outcome::retry_scheduled(delay)
    }
}
