//! Decides which staged records a task holds in its [combiners](super::combiner), and when it writes them.

use super::combiner::{Combinable, Combiner};
use super::{Output, Staged, event_time, undeclared};
use crate::client::producer::{AckTracker, Producer, Span};
use crate::engine::RawRecord;
use crate::engine::watermark::Stamp;
use crate::librdkafka::{Header, Outgoing};
use crate::record::error::{HandlerError, SendError};
use crate::record::time;
use crate::schema::format::{Format, Presence};
use crate::schema::topic::Topic;

/// The largest record that is held, unless its topic has a low limit.
const MAX_HELD_BYTES: usize = 128 << 10;
/// A record whose timestamp is more than this many milliseconds in the future is combined with no other. A combined record has
/// the latest timestamp of its parts, so one such record could get them all refused.
const MAX_COMBINED_SKEW_MS: i64 = 60_000;

#[derive(Default)]
pub(super) struct HeldRecords {
    /// Whether the task writes the held records when its batch closes.
    is_enabled: bool,
    combiners: Vec<Combiner>,
    /// The latest event time in the task's stamps.
    progress: i64,
    /// A recent reading of the wall clock, plus `MAX_COMBINED_SKEW_MS`.
    skew_limit: i64,
}

/// How a staged record is combined.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Group {
    /// Only records of the same window are combined. It is `i64::MAX` without windows.
    pub(crate) window_end: i64,
    /// The stage that would have counted the record.
    pub(crate) stage: Option<usize>,
}

/// A staged record that will be held if its step succeeds.
#[derive(Clone, Copy, Debug)]
pub(super) struct Held {
    pub(super) group: Group,
    pub(super) stamp: Option<Stamp>,
    /// An upper bound on the size of its key and value, and on how much it enlarges a value that it is combined with.
    size: usize,
    pub(super) growth: usize,
}

impl HeldRecords {
    #[inline]
    pub(super) fn discard_staged(&mut self) {
        self.combiners.iter_mut().for_each(Combiner::discard_staged);
    }

    /// The combiner of a topic, if it holds the next record, which has this key.
    #[inline]
    fn combiner<T: Combinable>(
        &mut self,
        producer: &Producer,
        topic: usize,
        key: Option<&[u8]>,
    ) -> Option<&mut Combiner> {
        key.filter(|_| self.is_enabled)?;
        let combiner = match self.combiners.iter().position(|combiner| combiner.topic == topic) {
            Some(index) => &mut self.combiners[index],
            None => self.combiners.push_mut(Combiner::new::<T>(topic, limit(producer, topic))),
        };
        combiner.accepts::<T>().then_some(combiner)
    }
}

impl Output {
    /// Lets records be held. The task must then call [`release`](Self::release) before each commit.
    pub(crate) fn enable_holding(&mut self) {
        self.held.is_enabled = self.producer.as_ref().is_some_and(|producer| producer.shared.is_transactional);
    }

    /// Notes the event time of a stamp.
    #[inline]
    pub(crate) fn note_progress(&mut self, time: i64) {
        self.held.progress = self.held.progress.max(time);
    }

    /// Whether the service must write only the records that earlier releases read.
    #[inline]
    pub(crate) fn writes_plain_records(&self) -> bool {
        self.producer.as_ref().is_none_or(Producer::writes_plain_records)
    }

    /// Whether a record with this event time may belong to the windows from before a migration.
    #[inline]
    pub(crate) fn precedes_window_boundary(&self, time: i64) -> bool {
        self.producer.as_ref().is_some_and(|producer| time < producer.format_gate().window_boundary())
    }

    /// Stages the partial aggregate that `fill` makes of an `empty` one, and holds it in `group` if that is possible. Returns
    /// false, and stages nothing, if `fill` fails, if the value is too large, or if its partition must get plain records.
    #[inline]
    pub(crate) fn stage_partial<K: Format, V: Format, T: Combinable>(
        &mut self,
        (topic, key): (&Topic<K, V>, &K::Borrowed),
        group: Option<Group>,
        (empty, fill): (impl Fn() -> T, impl FnOnce(&mut T) -> bool),
    ) -> Result<bool, HandlerError> {
        let producer = self.producer.as_ref().ok_or_else(|| undeclared(topic.name()))?;
        let (topic, key) = producer.encode_key(topic, key, &mut self.bytes).map_err(HandlerError::reject)?;
        if !producer.accepts_new_formats(topic, None, key.of(&self.bytes)) {
            return Ok(false);
        }
        let (mut staged, limit) = (Staged::new(self, topic, key, Span::NULL), limit(producer, topic));
        let mut combiner = group.and_then(|_| self.held.combiner::<T>(producer, topic, key.of(&self.bytes)));
        let is_held = combiner.is_some();
        // The value is filled in place, because each move would copy hundreds of bytes.
        let mut unheld = None;
        let value = match &mut combiner {
            Some(combiner) => combiner.stage(empty),
            None => unheld.insert(empty()),
        };
        let (mut size, mut growth) = (usize::MAX, 0);
        if fill(value) {
            // A held value is encoded only once it has been combined, so its size is estimated unless it is near the limit.
            growth = is_held.then(|| value.growth(&mut self.bytes)).flatten().unwrap_or(limit + 1);
            size = self::size(&staged, &self.bytes) + T::FIXED_SIZE + growth;
            if size > limit {
                staged.value = encoded(&mut self.bytes, |out| value.write(out));
                (size, growth) = sizes::<T>(&staged, &self.bytes);
            }
        }
        if size > limit {
            combiner.into_iter().for_each(Combiner::discard_last::<T>);
            return Ok(false);
        }
        staged.held = group.filter(|_| is_held).map(|group| Held { group, stamp: None, size, growth });
        self.records.push(staged);
        Ok(true)
    }

    /// Holds the last staged record once its step has succeeded, if that is possible. `value` is its value.
    #[inline]
    pub(crate) fn hold<T: Combinable>(&mut self, group: Group, value: T) {
        if let (Some(producer), Some(last)) = (&self.producer, self.records.last_mut())
            && let Some(combiner) = self.held.combiner::<T>(producer, last.topic, last.key.of(&self.bytes))
        {
            combiner.stage(|| value);
            let (size, growth) = sizes::<T>(last, &self.bytes);
            last.held = Some(Held { group, stamp: None, size, growth });
        }
    }

    #[inline]
    pub(super) fn has_combiners(&self) -> bool {
        !self.held.combiners.is_empty()
    }

    /// Lets the step's records for one topic all be held, or none of them. Returns whether the earlier held records must be
    /// written first, to precede the step's output or to free their memory.
    #[inline]
    pub(super) fn choose_held(&mut self, inherited: &[Header<'_>]) -> bool {
        let Some(producer) = &self.producer else { return false };
        let (inherited, mut must_release) = (Outgoing { headers: inherited, ..Outgoing::default() }.bytes(), false);
        for combiner in &mut self.held.combiners {
            let (topic, limit) = (combiner.topic, combiner.limit);
            // A record for a topic that may refuse it is probed, and the probe would not apply to a combined record.
            let can_be_held = |staged: &Staged| {
                staged.held.is_some_and(|it| it.size + inherited <= limit) && !producer.watches(topic)
            };
            let holds_all = self.records.iter().filter(|staged| staged.topic == topic).all(can_be_held);
            if !holds_all {
                unhold(combiner, &mut self.records, &mut self.bytes);
            }
            must_release |= !combiner.is_empty() && (!holds_all || combiner.is_full());
        }
        must_release
    }

    /// Moves the records of a step that has succeeded into the combiners.
    pub(super) fn absorb(&mut self, raw: Option<&RawRecord<'_>>, inherited: &[Header<'_>], acks: &mut AckTracker) {
        let HeldRecords { combiners, progress, skew_limit, .. } = &mut self.held;
        for staged in &self.records {
            let combiner = combiners.iter_mut().find(|combiner| combiner.topic == staged.topic);
            let (Some(held), Some(combiner)) = (&staged.held, combiner) else { continue };
            let record = Outgoing {
                topic: staged.topic,
                key: staged.key.of(&self.bytes),
                value: staged.value.of(&self.bytes),
                timestamp: staged.timestamp.or_else(|| raw?.timestamp),
                headers: inherited,
                ..Outgoing::default()
            };
            #[cfg(feature = "opentelemetry")]
            let (span, mut headers) = (self.producer.as_ref().map(|it| it.create_span(&record)), Vec::new());
            #[cfg(feature = "opentelemetry")]
            let record = match &span {
                Some(span) => span.inject(&record, &mut headers),
                None => record,
            };
            if record.timestamp > Some(*skew_limit) {
                *skew_limit = time::now() + MAX_COMBINED_SKEW_MS;
            }
            // A record that follows the end of its window may be late, and must not make the earlier ones late too.
            let is_alone = held.group.window_end <= *progress || record.timestamp > Some(*skew_limit);
            if combiner.absorb(&record, held, is_alone) {
                held.group.stage.into_iter().for_each(|stage| self.stages.count(stage));
            }
            acks.may_combine = true;
        }
    }

    /// Writes all held records.
    pub(crate) async fn release(&mut self, acks: &mut AckTracker) -> Result<(), SendError> {
        let Some(producer) = &self.producer else { return Ok(()) };
        for combiner in &mut self.held.combiners {
            combiner.release(producer, acks).await?;
        }
        Ok(())
    }
}

/// Turns the staged records of a combiner into ordinary ones.
fn unhold(combiner: &mut Combiner, records: &mut [Staged], bytes: &mut Vec<u8>) {
    let topic = combiner.topic;
    for staged in records.iter_mut().filter(|staged| staged.topic == topic) {
        let Some(held) = staged.held.take() else { continue };
        let value = encoded(bytes, |out| combiner.unstage(out));
        if !combiner.replaces {
            staged.value = value;
        }
        staged.stamp = held.stamp.map(|stamp| event_time::append(stamp, bytes));
    }
}

#[inline]
fn encoded(bytes: &mut Vec<u8>, write: impl FnOnce(&mut Vec<u8>)) -> Span {
    Span::written(bytes, |out| {
        write(out);
        Presence::Bytes
    })
}

/// The `size` and the `growth` of a [`Held`] record whose value is encoded.
#[inline]
fn sizes<T: Combinable>(staged: &Staged, bytes: &[u8]) -> (usize, usize) {
    let value = staged.value.of(bytes).filter(|_| !T::REPLACES).unwrap_or_default();
    (size(staged, bytes), value.len().saturating_sub(T::PREFIX_LENGTH))
}

/// The largest record that is held for a topic. With a value of three times this size, a record is still within the topic's limit.
#[inline]
fn limit(producer: &Producer, topic: usize) -> usize {
    (producer.declared_size(topic) / 4).min(MAX_HELD_BYTES)
}

#[inline]
fn size(staged: &Staged, bytes: &[u8]) -> usize {
    [staged.key, staged.value].into_iter().map(|span| span.of(bytes).map_or(0, <[u8]>::len)).sum()
}
