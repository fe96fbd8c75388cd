//! The way of records through a service without a cluster: its tasks are run, and what they write is sorted.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc::unbounded_channel;

use super::{DeadLetter, Harness, Outcome, context};
use crate::group::Given;
use crate::group::lane::Lane;
use crate::group::supply::Supply;
use crate::group::worker::Tools;
use crate::metrics::Metrics;
use crate::service::Ending;

impl Harness {
    /// Handles records, and what the service writes for itself.
    pub(super) fn handle(&mut self, topic: &'static str, records: Vec<Given>) -> Outcome {
        let outcome = self.enqueue(topic, records);
        self.drain(outcome)
    }

    /// Appends records to their partitions. Those of a global table and past events take effect at once.
    pub(super) fn enqueue(&mut self, topic: &'static str, records: Vec<Given>) -> Outcome {
        #[cfg(feature = "streams")]
        if self.globals.0.get(topic).is_some() {
            return records.into_iter().map(|record| self.put(topic, record)).last().unwrap_or(Outcome::Done);
        }
        #[cfg(feature = "streams")]
        if let Some(past) = self.past.as_ref().filter(|past| past.schemas.topic == topic) {
            let happened =
                records.iter().try_for_each(|record| past.happen_in(&self.kept, &crate::group::Raw::given(record)));
            return happened.map_or_else(|failure| Outcome::Stopped(failure.to_string()), |()| Outcome::Done);
        }
        for record in records {
            let task = (self.route(topic).together()[0], record.partition);
            self.topics.append(topic, record);
            if !self.runnable.contains(&task) {
                self.runnable.push_back(task);
            }
        }
        Outcome::Done
    }

    /// Runs tasks until none has anything to process. Returns the first outcome that is not [`Outcome::Done`], beginning with this
    /// one.
    pub(super) fn drain(&mut self, mut outcome: Outcome) -> Outcome {
        while let Some((topic, partition)) = self.runnable.pop_front() {
            self.hear(topic, partition);
            let next = self.run_task((topic, partition), None);
            if outcome == Outcome::Done {
                outcome = next;
            }
        }
        outcome
    }

    /// Gives a global table its next record. One that cannot be read leaves it as it was.
    #[cfg(feature = "streams")]
    pub(super) fn put(&mut self, topic: &'static str, record: Given) -> Outcome {
        let (tables, records) = &mut self.globals;
        if let Some(Err(_)) = tables.get(topic).map(|table| table.put(&crate::group::Raw::given(&record))) {
            return Outcome::Skipped;
        }
        records.push((topic, record));
        Outcome::Done
    }

    /// Runs the task of a partition: for its uncommitted records, or after a while without any.
    pub(super) fn run_task(&mut self, (topic, partition): (&'static str, i32), quiet: Option<Duration>) -> Outcome {
        let (ending, metrics) = (Ending::new(), Metrics::new().consumed(topic));
        let tools = Arc::new(Tools {
            on_error: self.on_error,
            aside: self.aside.clone(),
            ending: ending.clone(),
            quiet,
            ..Tools::plain(context(self.info), Arc::clone(&metrics))
        });
        #[cfg(feature = "streams")]
        self.end_offsets.publish(self.topics.snapshot(self.routes.iter().map(|route| route.schemas().topic)));
        let spawn = |topic: &'static str| {
            let ((queue, records), lane) = (unbounded_channel(), Arc::new(Lane::new(partition)));
            self.topics.uncommitted(topic, partition).for_each(|record| drop(queue.send(record.clone())));
            let (route, supply) = (Arc::clone(self.route(topic)), Supply::Given(records, None));
            (topic, route.spawn(Arc::clone(&lane), supply, Arc::clone(&tools), self.runtime.handle()), lane)
        };
        let tasks: Vec<_> = self.route(topic).together().into_iter().map(spawn).collect();
        let mut lanes = Vec::new();
        for (topic, task, lane) in tasks {
            self.runtime.block_on(task).expect("what a handler does wrong is an outcome");
            lanes.push((topic, lane));
        }
        let error = ending.error();
        for (topic, lane) in lanes {
            lane.next().into_iter().for_each(|next| self.topics.commit(topic, partition, next));
            if error.is_some() {
                // The test decides whether the record comes again.
                self.topics.discard(topic, partition);
            }
        }
        self.retries += metrics.retries();
        let is_aside = |topic: &str| self.aside.as_ref().is_some_and(|aside| aside.has(topic));
        let (aside, written): (Vec<_>, Vec<_>) =
            self.producer.take_written().into_iter().partition(|(topic, _)| is_aside(topic));
        for (topic, record) in written {
            self.take(topic, record);
        }
        let aside = aside.into_iter().map(|(topic, record)| self.put_aside(topic, record)).last();
        match error {
            Some(error) => Outcome::Stopped(error.to_string()),
            None if metrics.has_skipped() => Outcome::Skipped,
            None => aside.unwrap_or(Outcome::Done),
        }
    }

    /// Takes what the service has written: for others, for itself, or to remember.
    pub(super) fn take(&mut self, topic: &'static str, mut record: Given) {
        #[cfg(feature = "streams")]
        if self.changelogs.contains(&topic) {
            let change = (record.value, record.timestamp.unwrap_or_default());
            return self.kept.put(topic, record.partition, record.key.unwrap_or_default(), change);
        }
        if self.routes.iter().any(|route| route.schemas().topic == topic) {
            #[cfg(feature = "streams")]
            if let Some(key) = record.key.as_deref().filter(|_| record.partition == 0) {
                record.partition = self.producer.partition_of(topic, key, self.topics.partitions(topic));
            }
            self.enqueue(topic, vec![record.clone()]);
        }
        #[cfg(feature = "streams")]
        if crate::stream::watermark::wire::Framing::of(&crate::group::Raw::given(&record)).is_control() {
            return;
        }
        record.headers.retain(|(name, _)| name != crate::output::STAMP.as_bytes());
        self.written.records.push((topic, record));
    }

    /// What follows for a record that was set aside.
    fn put_aside(&mut self, topic: &'static str, record: Given) -> Outcome {
        let Some(delay) = self.aside.as_ref().and_then(|aside| aside.delay_of(topic)) else {
            let reason = record.headers.iter().find(|(name, _)| name == b"topology-error");
            let reason = reason.and_then(|(_, value)| value.as_deref()).unwrap_or_default();
            let reason = String::from_utf8_lossy(reason).into_owned();
            self.dead_letters.extend(DeadLetter::of(&record));
            self.written.records.push((topic, record));
            return Outcome::GivenUp(reason);
        };
        self.later.push((self.now + delay, topic, record));
        Outcome::Later(delay)
    }
}
