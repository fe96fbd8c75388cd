//! The output of a handler or a flow for one input record.
//!
//! This module collects records. The other roles of [`Output`] are in [`event_time`], [`command`], [`drops`], [`write`](mod@write),
//! [`headers`], [`original`], [`deferred`], [`held`] and [`refused`], and those of stateful stages in `streams::output`.

mod combiner;
mod command;
pub(crate) mod deferred;
mod drops;
mod event_time;
mod headers;
mod held;
mod original;
mod refused;
mod write;

pub(crate) use combiner::Combinable;
pub(crate) use headers::HeaderInheritance;
pub(crate) use held::Group;

use std::any::Any;
use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use super::enrich::Enrichment;
use crate::client::producer::{Producer, Span};
use crate::librdkafka::Compaction;
use crate::record::error::{HandlerError, SendError};
use crate::record::headers::{STAMP, VERSION};
use crate::record::time::EventTimeLimit;
use crate::schema::format::Format;
use crate::schema::topic::Topic;
use crate::service::stage_counts::StageCounts;

/// Collects the output records of one input record.
///
/// Nothing is sent until the handler returns `Ok`, so a failed handler produces no output. Output records inherit the
/// timestamp and [the headers](crate::Consumer::inherit_headers) of the input record, whose offset is committed once
/// all of them are acknowledged.
pub struct Output {
    producer: Option<Producer>,
    /// The timestamp of subsequent output, if it differs from the current record's.
    time: Option<i64>,
    /// The event time that a source has extracted from the current record.
    extracted_time: Option<i64>,
    pub(crate) horizon: EventTimeLimit,
    pub(crate) enrichment: Enrichment,
    pub(crate) inheritance: HeaderInheritance,
    original: original::OriginalValue,
    bytes: Vec<u8>,
    records: Vec<Staged>,
    stages: StageCounts,
    drops: drops::Drops,
    pub(crate) deferred: deferred::DeferredUpdates,
    pub(crate) stage_context: StageContext,
    command: command::CommandContext,
    checks: refused::StepChecks,
    held: held::HeldRecords,
    /// Whether [`try_write`](Self::try_write) has left the records to [`write`](Self::write).
    is_unwritten: bool,
}

/// The context that the stages of a stream processor share while they process a record.
#[derive(Default)]
pub(crate) struct StageContext {
    /// The start and the end of the window whose result is being emitted.
    pub(crate) window: (i64, i64),
    /// The global tables of the processor, whose type the engine does not know.
    pub(crate) global_tables: Option<Arc<dyn Any + Send + Sync>>,
}

/// An output record, which is sent when its handler returns `Ok`.
#[derive(Debug)]
pub struct Staged {
    topic: usize,
    key: Span,
    value: Span,
    partition: Option<i32>,
    timestamp: Option<i64>,
    headers: Vec<(String, Option<Vec<u8>>)>,
    inheritance: HeaderInheritance,
    /// The names of the headers that this record does not inherit.
    removed_headers: Vec<String>,
    pub(crate) earlier: Compaction,
    /// The position in `Output::bytes` of the value of the record's [`STAMP`] header.
    stamp: Option<Range<usize>>,
    /// Set if the record is held, to be combined with others.
    held: Option<held::Held>,
}

impl Staged {
    #[inline]
    fn new(output: &Output, topic: usize, key: Span, value: Span) -> Self {
        Self {
            topic,
            key,
            value,
            partition: None,
            timestamp: output.time,
            headers: Vec::new(),
            inheritance: output.inheritance,
            removed_headers: Vec::new(),
            earlier: Compaction::Keep,
            stamp: None,
            held: None,
        }
    }

    /// Sets the timestamp, in milliseconds since the Unix epoch. Default: the timestamp of the input record.
    pub fn timestamp(&mut self, milliseconds: i64) -> &mut Self {
        self.timestamp = Some(milliseconds);
        self
    }

    /// Sets the partition. Default: the partition of the key.
    pub fn partition(&mut self, partition: i32) -> &mut Self {
        self.partition = Some(partition);
        self
    }
}

impl Output {
    /// `producer` is `None` for a service without sinks.
    pub(crate) fn new(producer: Option<Producer>) -> Self {
        Self {
            checks: refused::StepChecks::new(producer.as_ref()),
            producer,
            time: None,
            extracted_time: None,
            horizon: EventTimeLimit::UNLIMITED,
            enrichment: Enrichment::default(),
            inheritance: HeaderInheritance::default(),
            original: original::OriginalValue::default(),
            bytes: Vec::new(),
            records: Vec::new(),
            stages: StageCounts::default(),
            drops: drops::Drops::default(),
            deferred: deferred::DeferredUpdates::default(),
            stage_context: StageContext::default(),
            command: command::CommandContext::default(),
            held: held::HeldRecords::default(),
            is_unwritten: false,
        }
    }

    pub(crate) fn counting(self, stages: StageCounts) -> Self {
        Self { stages, ..self }
    }

    /// Counts a record that has reached a stage. `stage` is an index into
    /// [`Processor::stages`](crate::Processor::stages).
    #[inline]
    pub fn count(&mut self, stage: usize) {
        self.stages.count(stage);
    }

    pub(crate) fn publish_counts(&mut self) {
        self.stages.publish();
    }

    /// Writes one record to `topic`.
    ///
    /// # Errors
    ///
    /// Fails if `topic` is not declared as a sink of the service.
    pub fn send<K: Format, V: Format>(
        &mut self,
        topic: &Topic<K, V>,
        key: &K::Borrowed,
        value: &V::Borrowed,
    ) -> Result<(), HandlerError> {
        self.stage(topic, key, value).map(drop)
    }

    /// Writes one record to `topic`, and returns it so that you can set its headers, timestamp and partition.
    ///
    /// # Errors
    ///
    /// Fails as [`send`](Self::send) does.
    pub fn stage<K: Format, V: Format>(
        &mut self,
        topic: &Topic<K, V>,
        key: &K::Borrowed,
        value: &V::Borrowed,
    ) -> Result<&mut Staged, HandlerError> {
        let producer = self.producer.as_ref().ok_or_else(|| undeclared(topic.name()))?;
        let encoded = producer.encode_routed(topic, key, (value, self.original.routed()), &mut self.bytes);
        let (topic, key, encoded) = encoded.map_err(HandlerError::reject)?;
        let staged = Staged::new(self, topic, key, encoded);
        let staged = self.records.push_mut(staged);
        if let Some(version) = self.command.version {
            staged.header(VERSION, version.to_string());
        }
        for (name, text) in producer.constant_headers::<V>(topic, value) {
            staged.set_header(&String::from_utf8_lossy(name), text.unwrap_or_default());
        }
        Ok(staged)
    }

    /// Adds a header to the last output record.
    pub fn header(&mut self, name: &str, text: impl fmt::Display) {
        if let Some(last) = self.records.last_mut() {
            last.header(name, text.to_string());
        }
    }

    /// Sets the partition of the last output record to `number` modulo `partitions`.
    pub fn partition(&mut self, number: impl TryInto<i128>, partitions: u32) {
        let remainder = number.try_into().unwrap_or(i128::MAX).checked_rem_euclid(partitions.into());
        if let Some(last) = self.records.last_mut() {
            last.partition = remainder.and_then(|remainder| remainder.try_into().ok());
        }
    }

    /// Sets the partition of the last output record to `number` modulo the partition count that its topic had when the
    /// service started.
    pub fn select_partition(&mut self, number: impl TryInto<i128>) {
        if let (Some(producer), Some(last)) = (&self.producer, self.records.last()) {
            let count = producer.partition_count(last.topic);
            self.partition(number, count);
        }
    }

    /// Takes the result of an [`enrich`](crate::Processor::enrich) for the current record. The `enrich` stages are
    /// numbered from 0.
    ///
    /// # Errors
    ///
    /// Fails if the `enrich` was not called for this record.
    pub fn enriched<T: 'static>(&mut self, number: usize) -> Result<T, HandlerError> {
        let why = "a filter upstream of an `enrich` gave two different results for the same record; the filter must \
            depend only on the record";
        self.enrichment.result(number).ok_or_else(|| HandlerError::retry(why))
    }

    #[expect(clippy::inline_always, reason = "it runs for each record, and most of the buffers are empty")]
    #[inline(always)]
    pub(crate) fn clear(&mut self) {
        (self.time, self.extracted_time) = (None, None);
        self.original.clear();
        self.bytes.clear();
        if !self.records.is_empty() {
            self.records.clear();
        }
        self.drops.pending.clear();
        self.deferred.pending.clear();
        if self.command.reply.is_some() {
            self.command.reply = None;
        }
        self.checks.clear();
        self.held.discard_staged();
    }
}

#[cold]
fn undeclared(topic: &str) -> HandlerError {
    HandlerError::reject(SendError::UndeclaredTopic { topic: topic.to_owned() })
}

impl fmt::Debug for Output {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Output").field("records", &self.records.len()).finish_non_exhaustive()
    }
}
