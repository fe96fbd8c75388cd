//! Decides which staged records a task holds in its [combiners](super::combiner), and when it writes them.

use super::combiner::{Combinable, Combiner};
use super::{Output, STAMP, Staged};
use crate::client::producer::{AckTracker, Producer};
use crate::engine::RawRecord;
use crate::librdkafka::{Header, Outgoing};
use crate::record::error::SendError;
use crate::record::time;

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

impl HeldRecords {
    #[inline]
    pub(super) fn discard_staged(&mut self) {
        self.combiners.iter_mut().for_each(Combiner::discard_staged);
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

    /// Removes the last staged record, a partial aggregate, if it is too large to be held or if its partition must get
    /// plain records. Returns whether it did.
    #[inline]
    pub(crate) fn unstage_if_unfit(&mut self) -> bool {
        let Some(producer) = &self.producer else { return false };
        let is_open =
            |last: &Staged| producer.accepts_new_formats(last.topic, last.partition, last.key.of(&self.bytes));
        self.records.pop_if(|last| size(last, &self.bytes) > limit(producer, last.topic) || !is_open(last)).is_some()
    }

    /// Holds the last staged record once its step has succeeded, if that is possible. `value` is its value.
    #[inline]
    pub(crate) fn hold<T: Combinable>(&mut self, group: Group, value: T) {
        let (Some(producer), Some(last), true) = (&self.producer, self.records.last_mut(), self.held.is_enabled) else {
            return;
        };
        let combiners = &mut self.held.combiners;
        let combiner = match combiners.iter().position(|combiner| combiner.topic == last.topic) {
            Some(index) => &mut combiners[index],
            None => combiners.push_mut(Combiner::new::<T>(last.topic, limit(producer, last.topic))),
        };
        last.group = (last.key.of(&self.bytes).is_some() && combiner.stage(value)).then_some(group);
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
        for combiner in &self.held.combiners {
            let (topic, limit) = (combiner.topic, combiner.limit);
            // A record for a topic that may refuse it is probed, and the probe would not apply to a combined record.
            let can_be_held = |staged: &Staged| {
                staged.group.is_some() && size(staged, &self.bytes) + inherited <= limit && !producer.watches(topic)
            };
            let holds_all = self.records.iter().filter(|staged| staged.topic == topic).all(can_be_held);
            if !holds_all {
                self.records.iter_mut().filter(|staged| staged.topic == topic).for_each(|staged| staged.group = None);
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
            let (Some(group), Some(combiner)) = (staged.group, combiner) else { continue };
            let stamp = staged.stamp.clone().map(|range| (STAMP.as_bytes(), self.bytes.get(range)));
            let all: Vec<Header<'_>>;
            let headers = match stamp {
                None => inherited,
                Some(_) if inherited.is_empty() => stamp.as_slice(),
                Some(stamp) => {
                    all = [inherited, &[stamp]].concat();
                    &all
                }
            };
            let record = Outgoing {
                topic: staged.topic,
                key: staged.key.of(&self.bytes),
                value: staged.value.of(&self.bytes),
                timestamp: staged.timestamp.or_else(|| raw?.timestamp),
                headers,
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
            let is_alone = group.window_end <= *progress || record.timestamp > Some(*skew_limit);
            if combiner.absorb(&record, group.window_end, is_alone) {
                group.stage.into_iter().for_each(|stage| self.stages.count(stage));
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

/// The largest record that is held for a topic. With a value of twice this size, a record is still within the topic's limit.
#[inline]
fn limit(producer: &Producer, topic: usize) -> usize {
    (producer.declared_size(topic) / 4).min(MAX_HELD_BYTES)
}

#[inline]
fn size(staged: &Staged, bytes: &[u8]) -> usize {
    [staged.key, staged.value].into_iter().map(|span| span.of(bytes).map_or(0, <[u8]>::len)).sum()
}
