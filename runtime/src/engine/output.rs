//! What a handler or a flow writes for one record.
//!
//! This module collects records. The other roles of [`Output`] are in [`event_time`], [`command`], [`write`](mod@write) and [`refused`], and
//! those of stateful stages in `streams::output`.

mod command;
mod event_time;
mod refused;
mod write;

use std::any::Any;
use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use super::enrich::Enrichment;
use crate::client::producer::{Producer, Span};
use crate::librdkafka::Compaction;
use crate::record::error::{HandlerError, SendError};
use crate::record::headers::{STAMP, VERSION};
use crate::record::message::Message;
use crate::record::time::MaxClockSkew;
use crate::schema::format::Format;
use crate::schema::topic::Topic;
use crate::service::stage_counts::StageCounts;

/// Collects what is written for one record.
///
/// Nothing leaves before the handler returned `Ok`: a record is processed whole or not at all. What leaves has the time and
/// the headers of the record that it follows from, and that record is committed once all of it is acknowledged.
pub struct Output {
    producer: Option<Producer>,
    /// The time of what is written from here on, where it is not that of the record in work.
    time: Option<i64>,
    /// The time that a source has found in the record in work.
    own_time: Option<i64>,
    pub(crate) horizon: MaxClockSkew,
    pub(crate) enrichment: Enrichment,
    bytes: Vec<u8>,
    records: Vec<Staged>,
    stages: StageCounts,
    pub(crate) stage_context: StageContext,
    command: command::CommandContext,
    checks: refused::StepChecks,
}

/// What the stages of a stream processor share while they process a record.
#[derive(Default)]
pub(crate) struct StageContext {
    /// The stages that dropped the current record as late.
    pub(crate) late: Vec<&'static str>,
    /// The start of the window whose result is being emitted.
    pub(crate) window: i64,
    /// The global tables of the processor, whose type the engine does not know.
    pub(crate) global_tables: Option<Arc<dyn Any + Send + Sync>>,
}

/// A record that leaves when its handler has returned `Ok`.
#[derive(Debug)]
pub struct Staged {
    topic: usize,
    key: Span,
    value: Span,
    partition: Option<i32>,
    timestamp: Option<i64>,
    headers: Vec<(String, Option<Vec<u8>>)>,
    pub(crate) earlier: Compaction,
    /// Where the value of its header [`STAMP`] is.
    stamp: Option<Range<usize>>,
}

impl Staged {
    /// Adds a header behind those of the record that this one follows from.
    pub fn header(&mut self, name: impl Into<String>, value: impl Into<Vec<u8>>) -> &mut Self {
        self.headers.push((name.into(), Some(value.into())));
        self
    }

    /// Gives the record the time and the headers of the message that it follows from, a trace context among them. Only handlers
    /// of batches have to say that: a record of theirs may follow from any of the messages.
    pub fn follows<K, V>(&mut self, message: &Message<K, V>) -> &mut Self {
        let headers = message.headers.iter();
        self.headers.extend(headers.map(|(name, value)| (name.to_owned(), value.map(<[u8]>::to_vec))));
        self.timestamp = message.timestamp;
        self
    }

    /// Names the record's time, in milliseconds since 1970. Default: that of the record that it follows from.
    pub fn timestamp(&mut self, milliseconds: i64) -> &mut Self {
        self.timestamp = Some(milliseconds);
        self
    }

    /// Names the partition. Default: that of the key.
    pub fn partition(&mut self, partition: i32) -> &mut Self {
        self.partition = Some(partition);
        self
    }
}

impl Output {
    /// For a service that writes with `producer`, or not at all.
    pub(crate) fn new(producer: Option<Producer>) -> Self {
        Self {
            producer,
            time: None,
            own_time: None,
            horizon: MaxClockSkew::ENDLESS,
            enrichment: Enrichment::default(),
            bytes: Vec::new(),
            records: Vec::new(),
            stages: StageCounts::default(),
            stage_context: StageContext::default(),
            command: command::CommandContext::default(),
            checks: refused::StepChecks::default(),
        }
    }

    /// The same for a flow that counts what comes to its stages.
    pub(crate) fn counting(self, stages: StageCounts) -> Self {
        Self { stages, ..self }
    }

    /// Counts a record that has come to a stage, which is named by its place in [`Processor::stages`](crate::Processor::stages).
    #[inline]
    pub fn count(&mut self, stage: usize) {
        self.stages.count(stage);
    }

    /// Lets `/metrics` say what was counted.
    pub(crate) fn tell_counts(&mut self) {
        self.stages.tell();
    }

    /// Writes one record to `topic`.
    ///
    /// # Errors
    ///
    /// When `topic` was not named as a sink of the service.
    pub fn send<K: Format, V: Format>(
        &mut self,
        topic: &Topic<K, V>,
        key: &K::Borrowed,
        value: &V::Borrowed,
    ) -> Result<(), HandlerError> {
        self.stage(topic, key, value).map(drop)
    }

    /// Writes one record to `topic`; it can still get headers, a time and a partition.
    ///
    /// # Errors
    ///
    /// As [`send`](Self::send).
    pub fn stage<K: Format, V: Format>(
        &mut self,
        topic: &Topic<K, V>,
        key: &K::Borrowed,
        value: &V::Borrowed,
    ) -> Result<&mut Staged, HandlerError> {
        let undeclared = || SendError::UndeclaredTopic { topic: topic.name().to_owned() };
        let producer = self.producer.as_ref().ok_or_else(undeclared).map_err(HandlerError::reject)?;
        let encoded = producer.encode(topic, key, value, &mut self.bytes);
        let (topic, key, value) = encoded.map_err(HandlerError::reject)?;
        let headers =
            self.command.version.iter().map(|version| (VERSION.to_owned(), Some(version.to_string().into()))).collect();
        let staged = Staged {
            topic,
            key,
            value,
            partition: None,
            timestamp: self.time,
            headers,
            earlier: Compaction::Stays,
            stamp: None,
        };
        Ok(self.records.push_mut(staged))
    }

    /// Adds a header to the record that was written last.
    pub fn header(&mut self, name: &str, text: impl fmt::Display) {
        if let Some(last) = self.records.last_mut() {
            last.header(name, text.to_string());
        }
    }

    /// Puts the record that was written last into one of so many partitions: the remainder of a number.
    pub fn partition(&mut self, number: impl TryInto<i128>, partitions: u32) {
        let remainder = number.try_into().unwrap_or(i128::MAX).checked_rem_euclid(partitions.into());
        if let Some(last) = self.records.last_mut() {
            last.partition = remainder.and_then(|remainder| remainder.try_into().ok());
        }
    }

    /// What an [`enrich`](crate::Processor::enrich) has said about the record in work. They have numbers from 0 on.
    ///
    /// # Errors
    ///
    /// When it was not asked about this record.
    pub fn enriched<T: 'static>(&mut self, number: usize) -> Result<T, HandlerError> {
        let why = "a filter before an `enrich` has passed the record, and had not a moment before: it must depend on the record alone";
        self.enrichment.answer(number).ok_or_else(|| HandlerError::retry(why))
    }

    /// Forgets what the last record has led to.
    pub(crate) fn clear(&mut self) {
        (self.time, self.own_time) = (None, None);
        self.bytes.clear();
        self.records.clear();
        self.stage_context.late.clear();
        self.command.reply = None;
        self.checks.clear();
    }
}

impl fmt::Debug for Output {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Output").field("records", &self.records.len()).finish_non_exhaustive()
    }
}
