//! Checks the output and the state changes of a stateful task, so that a record can fail before its changes are final.
//!
//! Each step of the task first emits the due results, such as closed windows, and then processes one input record. If a
//! topic refuses a due result, skipping the input record would not help, because the result would be due again before
//! the next record. So `on_error` is applied to the result itself.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use super::{Output, STAMP};
use crate::client::producer::{AckTracker, Producer};
use crate::engine::policy::Then;
use crate::engine::worker::TaskContext;
use crate::engine::{Failure, RawRecord};
use crate::librdkafka::Outgoing;
use crate::record::error::{DisplayKey, SendError};
use crate::record::owned::OwnedRecord;

/// Padding for the size check of a changelog entry. Some entries encode a time difference, so they can grow before they
/// are written.
const HEADROOM: &[u8] = b"0123456789abcdef";

#[derive(Default)]
pub(super) struct StepChecks {
    /// How many of the staged records are due results, and the stage that fired last.
    due: usize,
    stage: &'static str,
    entries: Vec<ChangelogEntry>,
    /// See [`Producer::watches_any`].
    watches_any: Arc<AtomicBool>,
    /// The task's context, for its `on_error`, and its partition. `None` in a replay.
    task: Option<(TaskContext, i32)>,
}

/// A state value that the step has changed.
struct ChangelogEntry {
    topic: usize,
    key: Vec<u8>,
    value: Vec<u8>,
    time: i64,
    is_due: bool,
}

impl StepChecks {
    pub(super) fn new(producer: Option<&Producer>) -> Self {
        Self { watches_any: producer.map(Producer::watches_any).unwrap_or_default(), ..Self::default() }
    }

    #[inline]
    pub(super) fn clear(&mut self) {
        self.due = 0;
        if self.has_entries() {
            self.entries.clear();
        }
    }

    pub(super) fn has_entries(&self) -> bool {
        !self.entries.is_empty()
    }

    /// Whether the staged record at this index is a due result.
    pub(super) fn is_due(&self, number: usize) -> bool {
        number < self.due
    }

    /// The failure for a refused due result. Without an input record, the task wraps it in `Failure::Due` itself.
    fn due_failure(&self, error: SendError, raw: Option<&RawRecord<'_>>) -> Failure {
        if raw.is_some() { Failure::Due { stage: self.stage, cause: Box::new(error.into()) } } else { error.into() }
    }
}

impl Output {
    /// Sets the task whose `on_error` applies to due results that a topic refuses.
    pub(crate) fn attach(&mut self, task_context: &TaskContext, partition: i32) {
        self.checks.task = Some((task_context.clone(), partition));
    }

    /// Marks all output and state changes of the step so far as due results. `stage` is the stage that fired last.
    #[inline]
    pub(crate) fn mark_due(&mut self, stage: &'static str) {
        (self.checks.due, self.checks.stage) = (self.records.len(), stage);
        self.checks.entries.iter_mut().for_each(|entry| entry.is_due = true);
    }

    /// Whether any topic may refuse a record.
    #[inline]
    pub(crate) fn watches_any(&self) -> bool {
        self.checks.watches_any.load(Ordering::Relaxed)
    }

    /// The producer's index for a changelog, if the changelog may refuse a record.
    pub(crate) fn watched(&self, changelog: &'static str) -> Option<usize> {
        let producer = self.producer.as_ref()?;
        producer.number(changelog).ok().filter(|topic| producer.watches(*topic))
    }

    /// Schedules a check of a changed value before the step's output is written, unless its changelog is certain to
    /// accept it.
    pub(crate) fn check_entry(&mut self, topic: usize, key: &[u8], value: Option<&[u8]>, time: i64) {
        let Some(producer) = &self.producer else { return };
        let entry = Outgoing { topic, key: Some(key), value, timestamp: Some(time), ..Outgoing::default() };
        if let Some(value) = value.filter(|_| !producer.is_certain(&entry, HEADROOM.len())) {
            let (key, value) = (key.to_vec(), [value, HEADROOM].concat());
            self.checks.entries.push(ChangelogEntry { topic, key, value, time, is_due: false });
        }
    }

    /// Checks that the changelogs accept the entries that `check_entry` has collected.
    pub(super) async fn admit_state(&self, producer: &Producer, raw: Option<&RawRecord<'_>>) -> Result<(), Failure> {
        for ChangelogEntry { topic, key, value, time, is_due } in &self.checks.entries {
            let record = Outgoing {
                topic: *topic,
                partition: self.checks.task.as_ref().map(|(_, partition)| *partition),
                key: Some(key),
                value: Some(value),
                timestamp: Some(*time),
                ..Outgoing::default()
            };
            let Err(error) = producer.admit(&record).await else { continue };
            let size = value.len() - HEADROOM.len();
            let error = explained(error, &format!("the state of key {} would have {size} bytes", DisplayKey(key)));
            return Err(if *is_due { self.checks.due_failure(error, raw) } else { error.into() });
        }
        Ok(())
    }

    /// Skips or dead-letters a due result that was not written. Returns the message to log once the step has succeeded.
    pub(super) async fn discard_result(
        &self,
        (record, error): (&Outgoing<'_>, SendError),
        raw: Option<&RawRecord<'_>>,
        acks: &mut AckTracker,
    ) -> Result<String, Failure> {
        let SendError::Refused { topic, .. } = &error else { return Err(error.into()) };
        let (topic, size) = (topic.clone(), record.value.map_or(0, <[u8]>::len));
        let key = record.key.map(|key| format!(" of key {}", DisplayKey(key))).unwrap_or_default();
        let error = explained(error, &format!("it is a result{key} with {size} bytes"));
        let Some((task_context, partition)) =
            self.checks.task.as_ref().filter(|(task_context, _)| task_context.on_error.then != Then::Stop)
        else {
            return Err(self.checks.due_failure(error, raw));
        };
        let headers = record.headers.iter().filter(|(name, _)| *name != STAMP.as_bytes());
        let result = OwnedRecord {
            partition: *partition,
            offset: -1,
            timestamp: record.timestamp,
            key: record.key.map(<[u8]>::to_vec),
            value: record.value.map(<[u8]>::to_vec),
            headers: headers.map(|(name, value)| (name.to_vec(), value.map(<[u8]>::to_vec))).collect(),
        };
        let report = task_context.discard_result(&topic, result, error, acks).await;
        report.map_err(|error| self.checks.due_failure(error, raw))
    }

    /// Logs and counts the results that a successful step has skipped or dead-lettered.
    pub(super) fn report_results(&self, reports: Vec<String>) {
        if let Some((task_context, partition)) = &self.checks.task {
            reports.into_iter().for_each(|report| task_context.report_result(*partition, report));
        }
    }
}

/// Adds a description of the record to a refusal.
fn explained(error: SendError, what: &str) -> SendError {
    match error {
        SendError::Refused { topic, reason } => SendError::Refused { topic, reason: format!("{reason}; {what}") },
        other => other,
    }
}
