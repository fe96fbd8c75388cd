//! What a handler or a flow writes for one record.

#[cfg(feature = "streams")]
mod refused;

use std::fmt;
use std::ops::Range;
#[cfg(feature = "streams")]
use std::sync::Arc;

use crate::error::{HandlerError, SendError};
use crate::format::Format;
use crate::group::{Failure, Raw};
use crate::intake::Intake;
use crate::message::Message;
use crate::native::{Earlier, Header, Outgoing};
use crate::producer::{Producer, Span, Tally};
use crate::stages::StageCounts;
#[cfg(feature = "streams")]
use crate::stream::calls::{Answer, Terms};
#[cfg(feature = "streams")]
use crate::stream::{Key, Subtotal, Total, Window, global::Globals, subtotal};
use crate::time::{self, Horizon, Moment};
use crate::topic::Topic;

/// How many milliseconds ahead of the clock a record can be and still become part of a subtotal.
#[cfg(feature = "streams")]
const MAX_JOINED_LEAD: i64 = 60_000;

/// The header that says who waits for a command.
pub(crate) const CALL: &str = "topology-call";
/// The header with the version that an aggregate has to have.
pub(crate) const EXPECTS: &str = "topology-expects";
/// The header with the id of a command, and of its events.
pub(crate) const COMMAND: &str = "topology-command";
/// The header of an event that says how many its aggregate has had with it.
pub(crate) const VERSION: &str = "topology-version";
/// The header of a record in an internal topic that identifies the upstream task and its progress.
pub(crate) const STAMP: &str = "topology-origin";
/// What is said of one record, and is not true of those that follow from it.
const OWN_HEADERS: [&str; 5] = [CALL, EXPECTS, COMMAND, VERSION, STAMP];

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
    pub(crate) horizon: Horizon,
    pub(crate) intake: Intake,
    bytes: Vec<u8>,
    records: Vec<Staged>,
    stages: StageCounts,
    /// The stages that leave the record in work out.
    #[cfg(feature = "streams")]
    late: Vec<&'static str>,
    /// Where the window begins whose value is passed on.
    #[cfg(feature = "streams")]
    window: i64,
    #[cfg(feature = "streams")]
    globals: Arc<Globals>,
    /// What came with the command in work, and what its sender is told.
    #[cfg(feature = "streams")]
    terms: Option<Terms>,
    #[cfg(feature = "streams")]
    answer: Option<Answer>,
    /// How many events the aggregate has had with the one that is written.
    #[cfg(feature = "streams")]
    version: Option<u64>,
    #[cfg(feature = "streams")]
    checks: refused::StepChecks,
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
    earlier: Earlier,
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
            horizon: Horizon::ENDLESS,
            intake: Intake::default(),
            bytes: Vec::new(),
            records: Vec::new(),
            stages: StageCounts::default(),
            #[cfg(feature = "streams")]
            late: Vec::new(),
            #[cfg(feature = "streams")]
            window: 0,
            #[cfg(feature = "streams")]
            globals: Arc::default(),
            #[cfg(feature = "streams")]
            terms: None,
            #[cfg(feature = "streams")]
            answer: None,
            #[cfg(feature = "streams")]
            version: None,
            #[cfg(feature = "streams")]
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

    /// The same with tables to look rows up in.
    #[cfg(feature = "streams")]
    pub(crate) fn with_globals(self, globals: &Arc<Globals>) -> Self {
        Self { globals: Arc::clone(globals), ..self }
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

    /// Writes the new value of a key to `topic`: of those that are committed together, only the last one is written.
    ///
    /// # Errors
    ///
    /// As [`send`](Self::send).
    #[cfg(feature = "streams")]
    pub fn update<K: Format, V: Format>(
        &mut self,
        topic: &Topic<K, V>,
        key: &K::Borrowed,
        value: &V::Borrowed,
    ) -> Result<(), HandlerError> {
        self.stage(topic, key, value)?.earlier = Earlier::IsReplaced;
        Ok(())
    }

    /// Writes what records of a key come to: of those that are committed together, one is written that stands for all.
    ///
    /// # Errors
    ///
    /// As [`send`](Self::send).
    #[cfg(feature = "streams")]
    pub fn subtotal<K: Format, V: Format, T: Total>(
        &mut self,
        topic: &Topic<K, V>,
        key: &K::Borrowed,
        total: T,
    ) -> Result<(), HandlerError> {
        self.stage(&topic.with_subtotals::<T>(), key, &Subtotal::Of(total))?.earlier =
            Earlier::IsJoined(subtotal::join::<T>);
        Ok(())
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
        #[cfg(feature = "streams")]
        let headers = self.version.iter().map(|version| (VERSION.to_owned(), Some(version.to_string().into())));
        #[cfg(not(feature = "streams"))]
        let headers = None.into_iter();
        let headers = headers.collect();
        let staged = Staged {
            topic,
            key,
            value,
            partition: None,
            timestamp: self.time,
            headers,
            earlier: Earlier::Stays,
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
        self.intake.answer(number).ok_or_else(|| HandlerError::retry(why))
    }

    /// Lets `stages` go by the time that the value of the record in work says, if it says any.
    ///
    /// # Errors
    ///
    /// When no record can have that time, and as `stages` does.
    pub fn timed(
        &mut self,
        moment: impl Moment,
        stages: impl FnOnce(&mut Self) -> Result<(), HandlerError>,
    ) -> Result<(), HandlerError> {
        let Some(time) = moment.milliseconds() else { return stages(self) };
        time::check_own(time)?;
        self.horizon.check(time)?;
        self.own_time = Some(time);
        self.at(time, stages)
    }

    /// The time of the record in work, by its value where a source says so.
    #[cfg(feature = "streams")]
    pub(crate) fn time_of_record(&self) -> i64 {
        self.own_time.unwrap_or_else(|| self.time())
    }

    /// Says of which window values are passed on from here on.
    #[cfg(feature = "streams")]
    pub fn set_window(&mut self, window: Window) {
        self.window = window.start.0;
    }

    /// Where that window begins.
    #[cfg(feature = "streams")]
    pub fn window(&self) -> i64 {
        self.window
    }

    /// Gives the collected records that have no timestamp that of the record which they follow from.
    #[cfg(feature = "streams")]
    pub(crate) fn inherit_timestamp(&mut self, raw: &Raw<'_>) {
        self.records.iter_mut().for_each(|record| record.timestamp = record.timestamp.or(raw.timestamp));
    }

    /// How many records are collected.
    #[cfg(feature = "streams")]
    pub(crate) fn staged(&self) -> usize {
        self.records.len()
    }

    /// Stamps the records for `topic`, from number `first` on. Returns their latest timestamp.
    #[cfg(feature = "streams")]
    pub(crate) fn stamp(&mut self, first: usize, topic: &'static str, write: impl FnOnce(&mut Vec<u8>)) -> Option<i64> {
        let records = self.records.get_mut(first..).filter(|records| !records.is_empty())?;
        let (topic, start) = (self.producer.as_ref()?.number(topic).ok()?, self.bytes.len());
        write(&mut self.bytes);
        let stamp = |record: &mut Staged| {
            record.stamp = Some(start..self.bytes.len());
            record.timestamp
        };
        records.iter_mut().filter(|record| record.topic == topic).filter_map(stamp).max()
    }

    /// Forgets what the last record has led to.
    pub(crate) fn clear(&mut self) {
        (self.time, self.own_time) = (None, None);
        self.bytes.clear();
        self.records.clear();
        #[cfg(feature = "streams")]
        {
            self.late.clear();
            self.answer = None;
            self.checks.clear();
        }
    }

    /// Begins with a record, which has a time in any case: those of brokers before 0.10 have none of their own.
    #[cfg(feature = "streams")]
    pub(crate) fn begin(&mut self, raw: &Raw<'_>) {
        self.clear();
        self.time = Some(raw.timestamp.unwrap_or_else(time::now));
    }

    /// The time of what is in work, in milliseconds since 1970: that of the record, or of the latest one that it is made of.
    #[cfg(feature = "streams")]
    pub fn time(&self) -> i64 {
        self.time.unwrap_or_default()
    }

    /// What a [global table](crate::Processor::global) has for a key at this moment.
    #[cfg(feature = "streams")]
    pub fn look_up<K: Key, V: Format>(&self, topic: &Topic<K, V>, key: &K::Borrowed) -> Option<Arc<V::Value>> {
        self.globals.look_up(topic, key)
    }

    /// Takes note that a stage leaves the record in work out, because it comes too late.
    #[cfg(feature = "streams")]
    pub fn late(&mut self, stage: &'static str) {
        self.late.push(stage);
    }

    /// The stages that left the record out.
    #[cfg(feature = "streams")]
    pub(crate) fn left_out(&self) -> &[&'static str] {
        &self.late
    }

    /// Begins with a command, whose sender may have terms.
    #[cfg(feature = "streams")]
    pub(crate) fn command(&mut self, raw: &Raw<'_>) {
        self.terms = Some(Terms::of(raw));
    }

    /// What came with the command in work.
    #[cfg(feature = "streams")]
    pub(crate) fn terms(&self) -> Terms {
        self.terms.unwrap_or_default()
    }

    /// Says what has become of the command in work.
    #[cfg(feature = "streams")]
    pub(crate) fn answer(&mut self, answer: Answer) {
        self.answer = Some(answer);
    }

    /// How many bytes a record that is written has at most.
    #[cfg(feature = "streams")]
    pub(crate) fn room(&self) -> usize {
        self.producer.as_ref().map_or(usize::MAX, Producer::room)
    }

    /// Whether the command in work found no earlier event of its aggregate.
    #[cfg(feature = "streams")]
    pub(crate) fn was_for_new_aggregate(&self) -> bool {
        self.answer.as_ref().is_some_and(|answer| answer.version <= self.records.len() as u64)
    }

    /// Refuses the command in work after all, because an event that follows from it cannot be written.
    #[cfg(feature = "streams")]
    pub(crate) fn refuse(&mut self, error: &SendError) {
        let events = std::mem::take(&mut self.records).len() as u64;
        let version = self.answer.take().map_or(0, |answer| answer.version.saturating_sub(events));
        self.answer = Some(Answer::rejected(version, &format!("its effects cannot be written: {error}").into()));
    }

    /// What its sender is told.
    #[cfg(feature = "streams")]
    pub(crate) fn take_answer(&mut self) -> Option<Answer> {
        self.answer.take()
    }

    /// Writes an event that makes this version of its aggregate.
    ///
    /// # Errors
    ///
    /// As `write` does.
    #[cfg(feature = "streams")]
    pub fn of_version<R>(&mut self, version: u64, write: impl FnOnce(&mut Self) -> R) -> R {
        self.version = Some(version);
        let written = write(self);
        self.version = None;
        written
    }

    /// Writes with another time for as long as `write` runs.
    pub fn at<R>(&mut self, time: i64, write: impl FnOnce(&mut Self) -> R) -> R {
        let before = self.time.replace(time);
        let written = write(self);
        self.time = before;
        written
    }

    /// The headers that what follows from a record has too.
    fn inherited<'r>(&self, raw: &Raw<'r>) -> Vec<Header<'r>> {
        let mut headers = raw.headers();
        // The events of an aggregate say which command they follow from.
        #[cfg(feature = "streams")]
        let has_command = self.terms.is_some();
        #[cfg(not(feature = "streams"))]
        let has_command = false;
        let is_passed_on = |name: &[u8]| !OWN_HEADERS.iter().any(|own| own.as_bytes() == name);
        headers.retain(|(name, _)| is_passed_on(name) || (has_command && *name == COMMAND.as_bytes()));
        headers
    }

    /// Hands what was collected to the producer.
    ///
    /// What follows from several records has no time and no headers of theirs, unless it says of which: [`Staged::follows`].
    pub(crate) async fn write(&self, raw: Option<&Raw<'_>>, tally: &mut Tally) -> Result<(), Failure> {
        let Some(producer) = &self.producer else { return Ok(()) };
        #[cfg(feature = "streams")]
        if self.checks.has_entries() {
            Box::pin(self.admit_state(producer, raw)).await?;
        }
        if self.records.is_empty() {
            return Ok(());
        }
        #[cfg(feature = "streams")]
        let (mut given_up, mut latest_joined) = (Vec::new(), None);
        let (inherited, before) = (raw.map(|raw| self.inherited(raw)).unwrap_or_default(), tally.mark());
        for (number, staged) in self.records.iter().enumerate() {
            let own = staged.headers.iter().map(|(name, value)| (name.as_bytes(), value.as_deref()));
            let stamp = staged.stamp.clone().map(|range| (STAMP.as_bytes(), self.bytes.get(range)));
            let all: Vec<Header<'_>>;
            let headers = match (staged.headers.is_empty(), &stamp) {
                (true, None) => &inherited,
                (true, Some(_)) if inherited.is_empty() => stamp.as_slice(),
                _ => {
                    all = inherited.iter().copied().chain(own).chain(stamp).collect();
                    &all
                }
            };
            #[cfg_attr(not(feature = "streams"), expect(unused_mut, reason = "only flows have subtotals"))]
            let mut record = Outgoing {
                topic: staged.topic,
                partition: staged.partition,
                key: staged.key.of(&self.bytes),
                value: staged.value.of(&self.bytes),
                timestamp: staged.timestamp.or_else(|| raw?.timestamp),
                headers,
                earlier: staged.earlier,
            };
            // A subtotal has the latest time of its records, so a sink would refuse them all because of this one.
            #[cfg(feature = "streams")]
            if let Earlier::IsJoined(_) = record.earlier
                && record.timestamp > Some(*latest_joined.get_or_insert_with(|| crate::time::now() + MAX_JOINED_LEAD))
            {
                record.earlier = Earlier::Stays;
            }
            let mut written = Ok(());
            if producer.doubts(&record) {
                // A subtotal that is joined later would not be the record that was admitted.
                #[cfg(feature = "streams")]
                if let Earlier::IsJoined(_) = record.earlier {
                    record.earlier = Earlier::Stays;
                }
                written = Box::pin(producer.admit(&record)).await;
            }
            if written.is_ok() {
                written = producer.write_for(&record, tally).await;
            }
            let failure = match (written, number) {
                (Ok(()), _) => continue,
                #[cfg(feature = "streams")]
                (Err(error), number) if self.checks.is_due(number) => {
                    match Box::pin(self.give_up_result((&record, error), raw, tally)).await {
                        Ok(report) => {
                            given_up.push(report);
                            continue;
                        }
                        Err(failure) => failure,
                    }
                }
                (Err(error), _) => error.into(),
            };
            // What a record has led to is written whole or not at all, where that can be.
            tally.keep_only(before);
            return Err(failure);
        }
        #[cfg(feature = "streams")]
        self.report_results(given_up);
        Ok(())
    }
}

impl fmt::Debug for Output {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Output").field("records", &self.records.len()).finish_non_exhaustive()
    }
}

#[cfg(all(test, feature = "streams"))]
mod tests;
