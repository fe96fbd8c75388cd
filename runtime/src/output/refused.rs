//! The checks of a stateful task that let a record fail before its changes to the state are final.
//!
//! A step of the task first emits the results that are due, such as closed windows, and then processes its record. A due result that
//! is refused is no fault of that record, and would be due again before the next one. So `on_error` is applied to the result itself.

use super::{Output, STAMP};
use crate::error::{DisplayKey, SendError};
use crate::group::worker::Tools;
use crate::group::{Failure, Given, Raw};
use crate::native::Outgoing;
use crate::policy::Then;
use crate::producer::{Producer, Tally};
use crate::stream::State;

/// Appended to a changelog entry that is checked. Some entries hold a time difference, which grows until they are written.
const HEADROOM: &[u8] = b"0123456789abcdef";

/// What is checked of the step in flight.
#[derive(Default)]
pub(super) struct StepChecks {
    /// How many of the staged records are due results, and the stage that fired last.
    due: usize,
    stage: &'static str,
    entries: Vec<ChangelogEntry>,
    /// The `on_error` of the task, and its partition. A replay has none.
    task: Option<(Tools, i32)>,
}

/// A value that the step has changed.
struct ChangelogEntry {
    topic: usize,
    key: Vec<u8>,
    value: Vec<u8>,
    time: i64,
    is_due: bool,
}

impl StepChecks {
    pub(super) fn clear(&mut self) {
        self.due = 0;
        self.entries.clear();
    }

    pub(super) fn has_entries(&self) -> bool {
        !self.entries.is_empty()
    }

    /// Whether the staged record with this number is a due result.
    pub(super) fn is_due(&self, number: usize) -> bool {
        number < self.due
    }

    /// The failure of something that was due. Without a record, the task adds that context itself.
    fn due_failure(&self, error: SendError, raw: Option<&Raw<'_>>) -> Failure {
        if raw.is_some() { Failure::Due { stage: self.stage, cause: Box::new(error.into()) } } else { error.into() }
    }
}

impl Output {
    /// Applies the `on_error` of a task to the due results that a topic refuses.
    pub(crate) fn attach(&mut self, tools: &Tools, partition: i32) {
        self.checks.task = Some((tools.clone(), partition));
    }

    /// Marks all that the step has emitted and changed so far as due. `stage` fired last.
    #[inline]
    pub(crate) fn end_due<S: State>(&mut self, stage: &'static str, state: &mut S) {
        (self.checks.due, self.checks.stage) = (self.records.len(), stage);
        self.end_record(state);
        self.checks.entries.iter_mut().for_each(|entry| entry.is_due = true);
    }

    /// Collects the values that the step has changed in changelogs that may refuse them.
    #[inline]
    pub(crate) fn end_record<S: State>(&mut self, state: &mut S) {
        if let Some(producer) = self.producer.as_ref().filter(|producer| producer.watches_any()) {
            collect(producer, state, &mut self.checks.entries);
        }
    }

    /// Checks the collected values.
    pub(super) async fn admit_state(&self, producer: &Producer, raw: Option<&Raw<'_>>) -> Result<(), Failure> {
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

    /// Skips or dead-letters a due result that was not written. Returns what to report once the step has succeeded.
    pub(super) async fn give_up_result(
        &self,
        (record, error): (&Outgoing<'_>, SendError),
        raw: Option<&Raw<'_>>,
        tally: &mut Tally,
    ) -> Result<String, Failure> {
        let SendError::Refused { topic, .. } = &error else { return Err(error.into()) };
        let (topic, size) = (topic.clone(), record.value.map_or(0, <[u8]>::len));
        let key = record.key.map(|key| format!(" of key {}", DisplayKey(key))).unwrap_or_default();
        let error = explained(error, &format!("it is a result{key} with {size} bytes"));
        let Some((tools, partition)) = self.checks.task.as_ref().filter(|(tools, _)| tools.on_error.then != Then::Stop)
        else {
            return Err(self.checks.due_failure(error, raw));
        };
        let headers = record.headers.iter().filter(|(name, _)| *name != STAMP.as_bytes());
        let result = Given {
            partition: *partition,
            offset: -1,
            timestamp: record.timestamp,
            key: record.key.map(<[u8]>::to_vec),
            value: record.value.map(<[u8]>::to_vec),
            headers: headers.map(|(name, value)| (name.to_vec(), value.map(<[u8]>::to_vec))).collect(),
        };
        let report = tools.give_up_result(&topic, result, error, tally).await;
        report.map_err(|error| self.checks.due_failure(error, raw))
    }

    /// Logs and counts the results that a successful step has skipped or dead-lettered.
    pub(super) fn report_results(&self, reports: Vec<String>) {
        if let Some((tools, partition)) = &self.checks.task {
            reports.into_iter().for_each(|report| tools.report_result(*partition, report));
        }
    }
}

#[cold]
fn collect<S: State>(producer: &Producer, state: &mut S, entries: &mut Vec<ChangelogEntry>) {
    state.each(&mut |changelog, store| {
        let Some(topic) = producer.number(changelog).ok().filter(|topic| producer.watches(*topic)) else { return };
        store.uncommitted(&mut |key, value, time| {
            let entry = Outgoing { topic, key: Some(key), value, timestamp: Some(time.max(0)), ..Outgoing::default() };
            if let Some(value) = value.filter(|_| !producer.is_certain(&entry, HEADROOM.len())) {
                let (key, value) = (key.to_vec(), [value, HEADROOM].concat());
                entries.push(ChangelogEntry { topic, key, value, time: time.max(0), is_due: false });
            }
        });
    });
}

/// Adds to a refusal what the refused record is.
fn explained(error: SendError, what: &str) -> SendError {
    match error {
        SendError::Refused { topic, reason } => SendError::Refused { topic, reason: format!("{reason}; {what}") },
        other => other,
    }
}
