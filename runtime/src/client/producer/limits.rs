//! Predicts whether a topic accepts a record, so that its input record can fail before the transaction does.
//!
//! A service may lack permission to read its topics' configuration, and brokers check sizes after compression. Limits
//! are therefore learned from refusals. A record that resembles a refused one is probed: it is written in a separate
//! transaction that is always aborted. Until a topic has refused a record or received a very large one, the check costs
//! one comparison per record.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use rdkafka::error::RDKafkaErrorCode;

use super::probe::Prober;
use super::{BATCH_OVERHEAD, Producer};
use crate::client::config;
use crate::librdkafka::Outgoing;
use crate::record::error::SendError;
use crate::record::time;

/// For this long after a refusal, records at least as extreme as the refused one fail without a probe. Afterwards they
/// are probed, because the topic may have been reconfigured.
const REFUSAL_TTL: Duration = Duration::from_secs(1);
/// How long a refused size is remembered even if larger records are accepted, since those may have compressed better.
const SIZE_TTL: Duration = Duration::from_mins(10);
/// The maximum number of consecutive probes after a refusal with an unknown cause.
const MAX_UNEXPLAINED: usize = 100_000;

/// The limits of a producer's topics, as far as they are known.
pub(crate) struct Limits {
    /// Indexed by topic.
    topics: Vec<TopicLimits>,
    watches_any: Arc<AtomicBool>,
    /// The first refusal in the open transaction.
    refusal: Mutex<Option<Refusal>>,
    pub(crate) prober: OnceLock<Prober>,
}

#[derive(Default)]
struct TopicLimits {
    /// Whether each record is checked against the learned limits.
    is_watched: AtomicBool,
    rules: Mutex<LearnedLimits>,
}

/// A topic's refusal of a record or a batch because of its content.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Refusal {
    pub(crate) topic: usize,
    pub(crate) code: RDKafkaErrorCode,
}

/// The properties of a record that Kafka limits.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Dimension {
    Size,
    /// How far the timestamp is in the past, and in the future.
    Age,
    FutureSkew,
}

/// The value of a record in each [`Dimension`]. Higher values are closer to a refusal.
#[derive(Clone, Copy)]
struct Measures([i64; 3]);

#[derive(Default)]
struct LearnedLimits {
    /// Indexed by [`Dimension`].
    bounds: [Bound; 3],
    /// How many more records to probe after a refusal that no dimension explains, such as a missing key or failed
    /// schema validation.
    unexplained: usize,
    /// The initial value of `unexplained` after the last such refusal.
    last_unexplained: usize,
}

#[derive(Default)]
struct Bound {
    /// The highest value that a probe has shown to be accepted.
    accepted: i64,
    refused: Option<RefusedValues>,
}

#[derive(Clone, Copy)]
struct RefusedValues {
    lowest: i64,
    latest: i64,
    at: Instant,
    code: RDKafkaErrorCode,
}

#[derive(Debug, PartialEq, Eq)]
enum Prediction {
    Accepted,
    Unknown,
    Refused(RDKafkaErrorCode),
}

impl Producer {
    /// Whether a record has to pass [`admit`](Self::admit) before it is added to a transaction.
    #[inline]
    pub(crate) fn needs_probe(&self, record: &Outgoing<'_>) -> bool {
        self.shared.is_transactional
            && (self.shared.client.limits().is_watched(record.topic)
                || record.bytes() > self.declared_size(record.topic))
    }

    /// A flag that is set once the records of any topic have to pass [`admit`](Self::admit).
    pub(crate) fn watches_any(&self) -> Arc<AtomicBool> {
        if self.shared.is_transactional {
            Arc::clone(&self.shared.client.limits().watches_any)
        } else {
            Arc::new(true.into())
        }
    }

    /// Whether the entries of this changelog must be checked. Without transactions there is no rollback, so all are
    /// checked.
    pub(crate) fn watches(&self, topic: usize) -> bool {
        !self.shared.is_transactional || self.shared.client.limits().is_watched(topic)
    }

    /// Whether a topic is known to accept a record, even with `headroom` more bytes.
    pub(crate) fn is_certain(&self, record: &Outgoing<'_>, headroom: usize) -> bool {
        let (limits, size) = (self.shared.client.limits(), record.bytes() + headroom);
        let predict = || {
            let measures = Measures::new(size, record.timestamp);
            limits.rules(record.topic).predict(measures, self.declared_size(record.topic))
        };
        size <= self.max_record_size() && (!self.shared.is_transactional || predict() == Prediction::Accepted)
    }

    /// Checks a record against the known limits of its topic, and probes the broker if they are inconclusive.
    ///
    /// # Errors
    ///
    /// [`SendError::Refused`] if the topic does not accept it.
    pub(crate) async fn admit(&self, record: &Outgoing<'_>) -> Result<(), SendError> {
        let (client, measures) = (&self.shared.client, Measures::of(record));
        if record.bytes() > self.max_record_size() {
            return Err(client.immediate_error(record.topic, RDKafkaErrorCode::MessageSizeTooLarge));
        }
        let limits = client.limits();
        let Some(prober) = limits.prober.get() else { return Ok(()) };
        let prediction = limits.rules(record.topic).predict(measures, self.declared_size(record.topic));
        match prediction {
            Prediction::Accepted => return Ok(()),
            Prediction::Refused(code) => return Err(client.immediate_error(record.topic, code)),
            Prediction::Unknown => {}
        }
        match prober.probe(record).await {
            Some(Ok(())) => limits.rules(record.topic).accepted(measures),
            Some(Err(refusal)) => {
                limits.rules(record.topic).refused(measures, refusal.code);
                return Err(self.error_of(refusal));
            }
            // The record's own transaction will detect a refusal.
            None => {}
        }
        Ok(())
    }

    /// Watches the topic if the record exceeds half of its size limit, since the key's next record may be too large.
    #[inline]
    pub(crate) fn note_size(&self, record: &Outgoing<'_>) {
        if record.bytes() > self.declared_size(record.topic) / 2 {
            self.shared.client.limits().watch(record.topic);
        }
    }

    pub(crate) fn error_of(&self, refusal: Refusal) -> SendError {
        super::delivery::refusal(self.shared.topics[refusal.topic].topic, refusal.code)
    }

    /// The largest record that a topic accepts according to the manifest.
    #[inline]
    pub(crate) fn declared_size(&self, topic: usize) -> usize {
        let limit = self.shared.topics[topic].max_message_bytes.unwrap_or(config::MAX_MESSAGE_BYTES);
        (limit as usize).saturating_sub(BATCH_OVERHEAD)
    }
}

impl Limits {
    pub(crate) fn new(topics: usize) -> Self {
        Self {
            topics: std::iter::repeat_with(TopicLimits::default).take(topics).collect(),
            watches_any: Arc::default(),
            refusal: Mutex::default(),
            prober: OnceLock::new(),
        }
    }

    /// Checks every record of a topic from now on.
    pub(crate) fn watch(&self, topic: usize) {
        self.topics[topic].is_watched.store(true, Ordering::Relaxed);
        self.watches_any.store(true, Ordering::Relaxed);
    }

    /// Learns from a record that was refused although it was predicted to pass. `records` is the number of records that
    /// are processed again.
    pub(crate) fn learn(&self, record: &Outgoing<'_>, code: RDKafkaErrorCode, records: usize) {
        self.rules(record.topic).mispredicted(Measures::of(record), code, records);
        self.watch(record.topic);
    }

    /// Stores the first refusal from the delivery reports. The rest of its batch, and later records, get other codes.
    pub(crate) fn note_refusal(&self, refusal: Refusal) {
        self.refusal.lock().unwrap_or_else(PoisonError::into_inner).get_or_insert(refusal);
    }

    /// The first refusal since the last call.
    pub(crate) fn take_refusal(&self) -> Option<Refusal> {
        self.refusal.lock().unwrap_or_else(PoisonError::into_inner).take()
    }

    #[inline]
    fn is_watched(&self, topic: usize) -> bool {
        self.topics[topic].is_watched.load(Ordering::Relaxed)
    }

    fn rules(&self, topic: usize) -> MutexGuard<'_, LearnedLimits> {
        self.topics[topic].rules.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Measures {
    fn of(record: &Outgoing<'_>) -> Self {
        Self::new(record.bytes(), record.timestamp)
    }

    fn new(size: usize, timestamp: Option<i64>) -> Self {
        let age = timestamp.map_or(0, |timestamp| time::now().saturating_sub(timestamp));
        Self([i64::try_from(size).unwrap_or(i64::MAX), age, age.saturating_neg()])
    }

    fn get(self, dimension: Dimension) -> i64 {
        self.0[dimension as usize]
    }

    /// The dimension that explains a refusal.
    fn cause(self, code: RDKafkaErrorCode) -> Option<Dimension> {
        match code {
            RDKafkaErrorCode::MessageSizeTooLarge => Some(Dimension::Size),
            RDKafkaErrorCode::InvalidTimestamp if self.get(Dimension::Age) >= 0 => Some(Dimension::Age),
            RDKafkaErrorCode::InvalidTimestamp => Some(Dimension::FutureSkew),
            _ => None,
        }
    }
}

impl LearnedLimits {
    fn predict(&self, measures: Measures, declared_size: usize) -> Prediction {
        let size = measures.get(Dimension::Size);
        let is_oversized = usize::try_from(size).is_ok_and(|size| size > declared_size);
        let mut is_unknown =
            self.unexplained > 0 || (is_oversized && size > self.bounds[Dimension::Size as usize].accepted);
        for (bound, value) in self.bounds.iter().zip(measures.0) {
            let Some(refused) = bound.refused else { continue };
            if value >= refused.latest && refused.at.elapsed() < REFUSAL_TTL {
                return Prediction::Refused(refused.code);
            }
            // The limit is somewhere below the refused value. Probing the upper half of that range bounds the number of
            // mispredictions.
            is_unknown |= value >= refused.lowest || (value > bound.accepted && value >= refused.lowest / 2);
        }
        if is_unknown { Prediction::Unknown } else { Prediction::Accepted }
    }

    fn accepted(&mut self, measures: Measures) {
        self.unexplained = self.unexplained.saturating_sub(1);
        for (dimension, (bound, value)) in self.bounds.iter_mut().zip(measures.0).enumerate() {
            match bound.refused.filter(|refused| value >= refused.lowest) {
                None => bound.accepted = bound.accepted.max(value),
                Some(refused) if dimension == Dimension::Size as usize && refused.at.elapsed() < SIZE_TTL => {}
                // The limit was raised.
                Some(_) => bound.refused = None,
            }
        }
    }

    /// Records a refusal, and returns the bound of the dimension that explains it, if any.
    fn refused(&mut self, measures: Measures, code: RDKafkaErrorCode) -> Option<&mut Bound> {
        let dimension = measures.cause(code)?;
        let (bound, latest) = (&mut self.bounds[dimension as usize], measures.get(dimension));
        let lowest = bound.refused.map_or(latest, |refused| refused.lowest.min(latest));
        bound.refused = Some(RefusedValues { lowest, latest, at: Instant::now(), code });
        Some(bound)
    }

    fn mispredicted(&mut self, measures: Measures, code: RDKafkaErrorCode, records: usize) {
        if let Some(bound) = self.refused(measures, code) {
            bound.accepted = 0;
        } else {
            // Other tasks consume probes too, so double the number on each miss until the refused record gets probed.
            self.last_unexplained = records.max(self.last_unexplained.saturating_mul(2)).min(MAX_UNEXPLAINED);
            self.unexplained = self.last_unexplained;
        }
    }
}

#[cfg(test)]
mod tests;
