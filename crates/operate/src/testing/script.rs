//! Turns the steps of a test into the input lines of the processor's executable.
//!
//! This module assigns each input record to a partition, as a producer would. The runtime partitions the internal
//! topics, and documents the protocol.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde_json::{Value, json};
use topology::internal::ir::{GivenRecord, Service, Side, Step, Test, Then};

use super::codecs::TopicCodecs;
use crate::failure::Failure;
use crate::operations::context::key_placement::partition_by;

/// The header that marks an input record with its step number. It survives repartition topics, so a dead letter can be
/// traced to its input even if the failure happens in a later step.
pub(super) const STEP_HEADER: &str = "topology-test-step";

/// The number of partitions of each topic that may have more than one.
pub(super) type PartitionCounts = BTreeMap<String, u32>;

/// The input of all processes of one test.
pub(super) struct Script {
    /// The first line of each process, which is not acknowledged.
    pub(super) head: Value,
    /// The other lines of each process. A crash separates two processes.
    pub(super) processes: Vec<Vec<Line>>,
}

/// An input line, which the process acknowledges.
pub(super) struct Line {
    pub(super) document: Value,
    /// The index of the line's step; `None` for the lines that start and end a backlog.
    pub(super) step: Option<usize>,
}

impl Script {
    pub(super) fn of(
        test: &Test,
        service: &Service,
        counts: &PartitionCounts,
        codecs: &TopicCodecs,
    ) -> Result<Self, Failure> {
        let has_dead_letters = service.processor().is_some_and(|it| it.reading.on_error.then == Then::DeadLetter);
        let (mut processes, mut lines) = (Vec::new(), Vec::new());
        let mut clock = Test::START;
        for (number, step) in test.given.iter().enumerate() {
            let line = |document| Line { document, step: Some(number) };
            match &step.value {
                Step::Crash => {
                    lines.push(line(json!({ "crash": true })));
                    processes.push(std::mem::take(&mut lines));
                }
                Step::Wait(time) => {
                    let time = i64::try_from(time.as_millis()).unwrap_or(i64::MAX);
                    clock = clock.saturating_add(time);
                    lines.push(line(json!({ "wait": time })));
                }
                Step::Record(record) => {
                    // No processing time passes between the records of a backlog.
                    if record.at > clock && !test.is_backlog {
                        lines.push(line(json!({ "wait": record.at - clock })));
                    }
                    clock = clock.max(record.at);
                    lines.push(line(document(record, has_dead_letters.then_some(number), counts, codecs)?));
                }
            }
        }
        processes.extend((!lines.is_empty()).then_some(lines));
        if test.is_backlog {
            processes = processes.into_iter().map(as_backlogs).collect();
        }
        Ok(Self { head: json!({ "ids": codecs.ids, "partitions": counts }), processes })
    }

    /// The record of a step, if it has one.
    pub(super) fn record(&self, step: usize) -> Option<&Value> {
        let mut lines = self.processes.iter().flatten();
        lines.find(|line| line.step == Some(step) && line.is_record()).map(|line| &line.document)
    }
}

impl Line {
    fn is_record(&self) -> bool {
        self.document.get("topic").is_some()
    }
}

/// Wraps each run of consecutive records in a backlog.
fn as_backlogs(lines: Vec<Line>) -> Vec<Line> {
    let boundary = |is_queueing: bool| Line { document: json!({ "backlog": is_queueing }), step: None };
    let (mut all, mut is_queueing) = (Vec::new(), false);
    for line in lines {
        if line.is_record() != is_queueing {
            is_queueing = line.is_record();
            all.push(boundary(is_queueing));
        }
        all.push(line);
    }
    all.extend(is_queueing.then(|| boundary(false)));
    all
}

/// The input line for a record. If `step` is set, it is added as `STEP_HEADER`.
fn document(
    record: &GivenRecord,
    step: Option<usize>,
    counts: &PartitionCounts,
    codecs: &TopicCodecs,
) -> Result<Value, Failure> {
    let topic = record.topic.value;
    let bytes = |side, datum: Option<&_>| {
        let value = datum.map_or(Value::Null, |datum| codecs.value(topic, side, datum));
        let bytes = codecs.write(topic, side, &value);
        bytes.map_err(|error| Failure::findings("a value does not match the type of its topic").because(&error))
    };
    let (key, value) = (bytes(Side::Key, record.key.as_ref())?, bytes(Side::Value, Some(&record.value))?);
    let count = counts.get(codecs.name(topic)).and_then(|count| i32::try_from(*count).ok()).unwrap_or(1);
    let by_key = key
        .as_deref()
        .filter(|_| !record.names_partition)
        .and_then(|key| partition_by(codecs.partitioner(topic), key, count));
    let mark = step.map(|step| (STEP_HEADER.to_owned(), step.to_string()));
    let constants = codecs.headers(topic, &codecs.value(topic, Side::Value, &record.value));
    let headers = constants
        .iter()
        .chain(&record.headers)
        .chain(&mark)
        .map(|(name, text)| [name, text].map(|part| BASE64.encode(part)));
    Ok(json!({
        "topic": codecs.name(topic),
        "partition": by_key.unwrap_or(record.partition),
        "timestamp": record.at,
        "key": key.map(|key| BASE64.encode(key)),
        "value": value.map(|value| BASE64.encode(value)),
        "headers": headers.collect::<Vec<_>>(),
    }))
}
