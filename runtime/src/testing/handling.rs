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
    /// Handles records of one partition, and what the service writes for itself.
    pub(super) fn handle(&mut self, topic: &'static str, records: Vec<Given>) -> Outcome {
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
        let outcome = self.handle_alone(topic, records);
        self.hand_on(outcome)
    }

    /// Handles what the service has written for itself. Says the first outcome that is not [`Outcome::Done`], beginning with this one.
    pub(super) fn hand_on(&mut self, mut outcome: Outcome) -> Outcome {
        while let Some((topic, record)) = self.for_itself.pop_front() {
            let next = self.handle_alone(topic, vec![record]);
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

    fn handle_alone(&mut self, topic: &'static str, records: Vec<Given>) -> Outcome {
        let partition = records.first().map(|record| record.partition).unwrap_or_default();
        self.hear(topic, partition);
        self.run_task((topic, partition), records, None)
    }

    /// Runs the task of a partition: for records, or after a while without any.
    pub(super) fn run_task(
        &mut self,
        (topic, partition): (&'static str, i32),
        records: Vec<Given>,
        quiet: Option<Duration>,
    ) -> Outcome {
        let (ending, metrics) = (Ending::new(), Metrics::new().consumed(topic));
        let tools = Arc::new(Tools {
            on_error: self.on_error,
            aside: self.aside.clone(),
            ending: ending.clone(),
            quiet,
            ..Tools::plain(context(self.info), Arc::clone(&metrics))
        });
        let (queue, taken) = unbounded_channel();
        let end = self.ends.entry(topic).or_default();
        for record in records {
            queue.send(Given { offset: *end, ..record }).expect("the receiver is here");
            *end += 1;
        }
        drop(queue);
        let (mut taken, read) = (Some(taken), Arc::new(Lane::new(partition)));
        let tasks: Vec<_> = self
            .route(topic)
            .together()
            .into_iter()
            .map(|beside| {
                // Nothing comes from the topics that are read together with this one.
                let records = taken.take_if(|_| beside == topic).unwrap_or_else(|| unbounded_channel().1);
                let lane = if beside == topic { Arc::clone(&read) } else { Arc::new(Lane::new(partition)) };
                let route = Arc::clone(self.route(beside));
                route.spawn(lane, Supply::Given(records, None), Arc::clone(&tools), self.runtime.handle())
            })
            .collect();
        for task in tasks {
            self.runtime.block_on(task).expect("what a handler does wrong is an outcome");
        }
        self.retries += metrics.retries();
        if let Some(next) = read.next() {
            self.committed.insert(topic, next);
        }
        let is_aside = |topic: &str| self.aside.as_ref().is_some_and(|aside| aside.has(topic));
        let (aside, written): (Vec<_>, Vec<_>) =
            self.producer.take_written().into_iter().partition(|(topic, _)| is_aside(topic));
        for (topic, record) in written {
            self.take(topic, record);
        }
        match ending.error() {
            Some(error) => Outcome::Stopped(error.to_string()),
            None if metrics.has_skipped() => Outcome::Skipped,
            None => {
                aside.into_iter().map(|(topic, record)| self.put_aside(topic, record)).last().unwrap_or(Outcome::Done)
            }
        }
    }

    /// Takes what the service has written: for others, for itself, or to remember.
    pub(super) fn take(&mut self, topic: &'static str, record: Given) {
        #[cfg(feature = "streams")]
        if self.changelogs.contains(&topic) {
            let change = (record.value, record.timestamp.unwrap_or_default());
            return self.kept.put(topic, record.partition, record.key.unwrap_or_default(), change);
        }
        if self.routes.iter().any(|route| route.schemas().topic == topic) {
            self.for_itself.push_back((topic, record.clone()));
        }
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
