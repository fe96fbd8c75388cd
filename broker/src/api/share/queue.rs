//! The delivery state of the records of one share partition, like Kafka's `SharePartition`.
//!
//! This is pure logic: the time and the limits are parameters. All records before the start offset are finished, and no
//! record at or after the end offset has been acquired.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use kafka_protocol::error::ResponseError;

use crate::protocol::Timestamp;

#[derive(Clone, Debug, PartialEq, Eq)]
enum State {
    Available,
    Acquired { member: Arc<str>, until: Timestamp },
    Acknowledged,
    Archived,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Slot {
    state: State,
    deliveries: i16,
}

impl Slot {
    fn is_finished(&self) -> bool {
        matches!(self.state, State::Acknowledged | State::Archived)
    }

    fn is_acquired_by(&self, member: &str) -> bool {
        matches!(&self.state, State::Acquired { member: holder, .. } if **holder == *member)
    }

    fn renew(&mut self, renewed: Timestamp) {
        if let State::Acquired { until, .. } = &mut self.state {
            *until = renewed;
        }
    }

    /// Releases the record, or archives it if it has reached the delivery limit.
    fn free(&mut self, limit: i16) {
        self.state = if self.deliveries >= limit { State::Archived } else { State::Available };
    }
}

/// A range of consecutive acquired records with the same delivery count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Acquired {
    pub(super) first: i64,
    pub(super) last: i64,
    pub(super) deliveries: i16,
}

/// A range of records with the same persisted state, like Kafka's `PersisterStateBatch`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct StateBatch {
    pub(super) first: i64,
    pub(super) last: i64,
    /// Kafka's delivery state: 0 for available, 2 for acknowledged and 4 for archived.
    pub(super) state: u8,
    pub(super) deliveries: i16,
}

/// The acknowledge type that renews an acquisition lock (KIP-1222).
pub(super) const RENEW: i8 = 4;

/// A member's acknowledgement of a range of offsets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct AckBatch {
    pub(super) first: i64,
    pub(super) last: i64,
    /// One acknowledge type for the whole range, or one for each offset: 0 gap, 1 accept, 2 release, 3 reject, 4 renew.
    pub(super) kinds: Vec<i8>,
}

impl AckBatch {
    fn kind(&self, offset: i64) -> i8 {
        let index = if self.kinds.len() == 1 { 0 } else { usize::try_from(offset - self.first).unwrap_or(0) };
        self.kinds.get(index).copied().unwrap_or(0)
    }

    /// Validates the batch.
    ///
    /// # Errors
    ///
    /// `INVALID_REQUEST` if the range is empty, if the types are unknown or do not match its length, or if it has a
    /// renewal without `may_renew`.
    pub(super) fn check(&self, may_renew: bool) -> Result<(), ResponseError> {
        let count = usize::try_from(self.last - self.first + 1).unwrap_or(0);
        let fits = self.kinds.len() == 1 || self.kinds.len() == count;
        let known = self.kinds.iter().all(|kind| (0..=3).contains(kind) || may_renew && *kind == RENEW);
        if count > 0 && fits && known { Ok(()) } else { Err(ResponseError::InvalidRequest) }
    }
}

/// The in-flight records of one share partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Queue {
    start: i64,
    end: i64,
    slots: BTreeMap<i64, Slot>,
}

impl Queue {
    pub(super) fn new(start: i64) -> Self {
        Self { start, end: start, slots: BTreeMap::new() }
    }

    pub(super) fn restored(start: i64, state_batches: &[StateBatch]) -> Self {
        let mut queue = Self::new(start);
        for range in state_batches {
            let state = match range.state {
                0 => State::Available,
                2 => State::Acknowledged,
                _ => State::Archived,
            };
            for offset in range.first.max(start)..=range.last {
                queue.slots.insert(offset, Slot { state: state.clone(), deliveries: range.deliveries });
            }
            queue.end = queue.end.max(range.last + 1);
        }
        queue.advance();
        queue
    }

    /// Returns the share-partition start offset, which is the first unfinished record.
    pub(super) fn start(&self) -> i64 {
        self.start
    }

    /// Returns the first offset that can be acquired, or `None` if the limit of in-flight records is reached.
    pub(super) fn next(&self, max: usize) -> Option<i64> {
        let free = self.slots.iter().find(|(_, slot)| slot.state == State::Available).map(|(offset, _)| *offset);
        free.or_else(|| (self.slots.len() < max).then_some(self.end))
    }

    /// Drops the records before a new log start offset.
    pub(super) fn trim(&mut self, start: i64) {
        if start > self.start {
            self.slots = self.slots.split_off(&start);
            self.start = start;
            self.end = self.end.max(start);
            self.advance();
        }
    }

    /// Archives records that must not be delivered, such as those of aborted transactions.
    pub(super) fn archive(&mut self, offsets: Range<i64>) {
        for offset in offsets {
            let slot = self.slots.entry(offset).or_insert(Slot { state: State::Available, deliveries: 0 });
            if slot.state == State::Available {
                slot.state = State::Archived;
            }
            self.end = self.end.max(offset + 1);
        }
        self.advance();
    }

    /// Acquires the available records in an offset range for a member.
    pub(super) fn acquire(&mut self, member: &Arc<str>, until: Timestamp, offsets: Range<i64>) -> Vec<Acquired> {
        let mut acquired: Vec<Acquired> = Vec::new();
        for offset in offsets {
            if offset < self.start {
                continue;
            }
            if offset >= self.end {
                self.end = offset + 1;
                self.slots.insert(offset, Slot { state: State::Available, deliveries: 0 });
            }
            let Some(slot) = self.slots.get_mut(&offset).filter(|slot| slot.state == State::Available) else {
                continue;
            };
            slot.deliveries = slot.deliveries.saturating_add(1);
            slot.state = State::Acquired { member: Arc::clone(member), until };
            match acquired.last_mut() {
                Some(range) if range.last + 1 == offset && range.deliveries == slot.deliveries => range.last = offset,
                _ => acquired.push(Acquired { first: offset, last: offset, deliveries: slot.deliveries }),
            }
        }
        acquired
    }

    /// Returns the end of the longest prefix of `offsets` that has at most `max` available records.
    pub(super) fn limit_end(&self, offsets: Range<i64>, max: usize) -> i64 {
        let is_free = |offset: &i64| {
            *offset >= self.end || self.slots.get(offset).is_some_and(|slot| slot.state == State::Available)
        };
        offsets.clone().filter(is_free).nth(max).unwrap_or(offsets.end)
    }

    /// Returns the number of unfinished records before `end`.
    pub(super) fn lag(&self, end: i64) -> i64 {
        let over = self.slots.values().filter(|slot| slot.is_finished()).count();
        end - self.start - i64::try_from(over).unwrap_or(i64::MAX)
    }

    /// Applies a member's acknowledgements atomically.
    ///
    /// # Errors
    ///
    /// `INVALID_RECORD_STATE` if the member has not acquired one of the records.
    pub(super) fn acknowledge(
        &mut self,
        member: &str,
        acks: &[AckBatch],
        limit: i16,
        renewed: Timestamp,
    ) -> Result<(), ResponseError> {
        let offsets = |ack: &AckBatch| ack.first.max(self.start)..=ack.last;
        let acquired = |offset: i64| self.slots.get(&offset).is_some_and(|slot| slot.is_acquired_by(member));
        if acks.iter().any(|ack| ack.first >= self.end) {
            return Err(ResponseError::InvalidRequest);
        }
        if !acks.iter().all(|ack| ack.last < self.end && offsets(ack).all(acquired)) {
            return Err(ResponseError::InvalidRecordState);
        }
        for ack in acks {
            for (offset, slot) in self.slots.range_mut(ack.first..=ack.last) {
                match ack.kind(*offset) {
                    1 => slot.state = State::Acknowledged,
                    2 => slot.free(limit),
                    RENEW => slot.renew(renewed),
                    _ => slot.state = State::Archived,
                }
            }
        }
        self.advance();
        Ok(())
    }

    /// Releases all records of a member whose session has closed. Returns whether there were any.
    pub(super) fn release(&mut self, member: &str, limit: i16) -> bool {
        let mut released = false;
        for slot in self.slots.values_mut().filter(|slot| slot.is_acquired_by(member)) {
            slot.free(limit);
            released = true;
        }
        self.advance();
        released
    }

    /// Reverts an acquisition whose records were not sent, including its increment of the delivery count.
    pub(super) fn withdraw(&mut self, acquired: &[Acquired]) {
        for range in acquired {
            for (_, slot) in self.slots.range_mut(range.first..=range.last) {
                if matches!(slot.state, State::Acquired { .. }) {
                    slot.state = State::Available;
                    slot.deliveries -= 1;
                }
            }
        }
    }

    /// Releases the records whose acquisition locks have expired. Returns whether there were any.
    pub(super) fn expire(&mut self, now: Timestamp, limit: i16) -> bool {
        let late = |slot: &&mut Slot| matches!(slot.state, State::Acquired { until, .. } if until <= now);
        let mut expired = false;
        for slot in self.slots.values_mut().filter(late) {
            slot.free(limit);
            expired = true;
        }
        self.advance();
        expired
    }

    /// Returns the time at which the next acquisition lock expires.
    pub(super) fn deadline(&self) -> Option<Timestamp> {
        let until = |slot: &Slot| match slot.state {
            State::Acquired { until, .. } => Some(until),
            _ => None,
        };
        self.slots.values().filter_map(until).min()
    }

    /// Returns the state to persist. An acquired record is stored as it was before the acquisition.
    pub(super) fn state_batches(&self) -> Vec<StateBatch> {
        let mut all: Vec<StateBatch> = Vec::new();
        for (offset, slot) in &self.slots {
            let (state, deliveries) = match slot.state {
                State::Available => (0, slot.deliveries),
                State::Acquired { .. } => (0, slot.deliveries - 1),
                State::Acknowledged => (2, slot.deliveries),
                State::Archived => (4, slot.deliveries),
            };
            match all.last_mut() {
                Some(range) if range.last + 1 == *offset && (range.state, range.deliveries) == (state, deliveries) => {
                    range.last = *offset;
                }
                _ => all.push(StateBatch { first: *offset, last: *offset, state, deliveries }),
            }
        }
        all
    }

    fn advance(&mut self) {
        while let Some(entry) = self.slots.first_entry() {
            if !entry.get().is_finished() {
                break;
            }
            entry.remove();
        }
        self.start = self.slots.first_key_value().map_or(self.end, |(offset, _)| *offset);
    }
}

#[cfg(test)]
mod tests;
