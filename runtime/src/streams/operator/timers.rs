//! The state store of a `process` stage: a value and timers for each key.
//!
//! A timer fires when the stream time reaches it, before the record that advanced the time is processed, so the call
//! sees no state from after its time. A key has one timer for each name. A firing timer can be set again. It fires again before the
//! same record if its new time is later and has also been reached; if it is not later, it waits for the next record.
//!
//! A stage that emits the number of sales once a minute:
//!
//! ```
//! use topology_runtime::format::{Long, Utf8};
//! use topology_runtime::stream::{ProcessContext, Timers};
//! use topology_runtime::{HandlerError, Output, Topic};
//!
//! const SALES: Topic<Utf8, Long> = Topic::new("sales-so-far");
//!
//! struct State {
//!     sales: Timers<Utf8, i64>,
//! }
//!
//! fn count(event: Option<i64>, state: &mut Option<i64>, context: &mut ProcessContext<i64>) {
//!     let count = state.get_or_insert_default();
//!     match event {
//!         Some(_) => *count += 1,
//!         None => context.send(*count),
//!     }
//!     if context.timer().is_none() {
//!         context.set_timer(context.time().0 + 60_000);
//!     }
//! }
//!
//! fn sale(key: &str, event: &i64, state: &mut State, output: &mut Output) -> Result<(), HandlerError> {
//!     state.sales.pass_record(key, output.time());
//!     while let Some(due) = state.sales.next_due()? {
//!         output.at(due.time, |output| call(&due.key, None, state, output))?;
//!     }
//!     call(key, Some(*event), state, output)
//! }
//!
//! fn call(key: &str, event: Option<i64>, state: &mut State, output: &mut Output) -> Result<(), HandlerError> {
//!     let mut turn = state.sales.turn(key, output.time());
//!     count(event, &mut turn.value, &mut turn.stage);
//!     state.sales.put(key, turn).try_for_each(|count| output.send(&SALES, key, &count))
//! }
//! # let _ = (sale, Timers::<Utf8, i64>::new(1));
//! ```

pub(super) mod key_state;
mod queue;

use std::fmt;
use std::marker::PhantomData;
use std::sync::Arc;
use std::vec::IntoIter;

use hashbrown::HashMap;
use topology_codec::{Decode, Encode, TimestampMillis};

use super::process::{ProcessContext, records};
use super::table::written;
use crate::record::error::HandlerError;
use crate::streams::state::clock::Clock;
use crate::streams::state::disk::Disk;
use crate::streams::state::disk::time_index::TimeIndex;
use crate::streams::state::key::{Key, KeyLayout};
use crate::streams::state::keyed::KeyedStore;
use crate::streams::state::store::{
    ChangeSink, IncompatibleState, Readable, StateFingerprint, Store, UNLIMITED, Visitor,
};
use key_state::{KeyState, KeyTimers};
use queue::TimerQueue;

/// How often the timers of a key may fire before one record. A timer that repeats every minute reaches this limit after
/// two years without records.
const MAX_FIRINGS: u32 = 1_000_000;

/// The suffix of every key in the changelog, which distinguishes it from the empty key of the clock entry.
const KEY_SUFFIX: u8 = 0;

/// Values by key, each with any number of timers.
pub struct Timers<K, V> {
    slots: KeyedStore<KeyState<V>>,
    queue: TimerQueue,
    /// The time and the name of the timer that is firing.
    firing: Option<(i64, String)>,
    /// The key and time of the record in flight, while it is ahead of the watermark and timers of its key may be due.
    ahead: Option<(Arc<[u8]>, i64)>,
    clock: Clock,
    /// How many more timers may fire.
    limit: usize,
    /// The latest time that was written to the changelog.
    logged: i64,
    fingerprint: StateFingerprint,
    /// Reusable buffers for the current key, and for the key and value of a changelog record.
    key: Vec<u8>,
    full_key: Vec<u8>,
    value: Vec<u8>,
    keys: PhantomData<fn() -> K>,
}

/// A timer that is due.
#[derive(Clone, Debug, PartialEq)]
pub struct Due<K> {
    /// The key.
    pub key: K,
    /// The time of the timer.
    pub time: i64,
}

/// One call of a `process` function: the state of the key, and the context.
#[derive(Debug)]
pub struct Turn<V, T> {
    /// The state of the key.
    pub value: Option<V>,
    /// The context of the call.
    pub stage: ProcessContext<T>,
    /// The timers of the key before the call.
    timers: KeyTimers,
}

impl<K: Key, V: Encode + Decode + Clone + Send + Sync> Timers<K, V> {
    /// An empty store. `fingerprint` identifies the values' definition.
    pub fn new(fingerprint: u32) -> Self {
        Self {
            slots: KeyedStore::new(StateFingerprint(fingerprint)),
            queue: TimerQueue::default(),
            firing: None,
            ahead: None,
            clock: Clock::default(),
            limit: UNLIMITED,
            logged: i64::MIN,
            fingerprint: StateFingerprint(fingerprint),
            key: Vec::new(),
            full_key: Vec::new(),
            value: Vec::new(),
            keys: PhantomData,
        }
    }

    /// Observes the event time of a record.
    pub fn pass(&mut self, time: i64) {
        self.clock.observe(time);
        // A watermark can advance several times for one record, so it must not release the deferred timers.
        if !self.clock.follows_watermark() {
            self.queue.release_deferred();
        }
    }

    /// As [`pass`](Self::pass), for a record of this key. The timers of this key are due up to the time of the record,
    /// even if the watermark is behind. Otherwise the record could replace an earlier timer before that timer fires.
    pub fn pass_record(&mut self, key: &K::Borrowed, time: i64) {
        self.pass(time);
        if time > self.clock.now() && self.queue.order.first().is_some_and(|first| first <= time) {
            self.ahead = Some((written::<K>(&mut self.key, key).into(), time));
        }
    }

    /// The next timer that is due, the earliest first. All due timers must fire before the record is processed.
    ///
    /// # Errors
    ///
    /// When the timers of one key fire more than a million times before one record.
    pub fn next_due(&mut self) -> Result<Option<Due<K::Value>>, HandlerError> {
        let now = self.clock.now();
        self.firing = None;
        while self.limit > 0
            && let Some((time, bytes)) = self.queue.pop_due(now).or_else(|| self.due_ahead())
        {
            self.limit -= 1;
            let name = self.slots.get(&bytes).and_then(|(state, _)| self.queue.select((time, &bytes), &state.timers));
            let Some((key, name)) = K::read(&bytes).zip(name) else { continue };
            if self.queue.count_firing(bytes) > MAX_FIRINGS {
                return Err(too_many_firings(time, now));
            }
            self.firing = Some((time, name.to_owned()));
            return Ok(Some(Due { key, time }));
        }
        Ok(None)
    }

    /// Dequeues the earliest timer of the key in `ahead`, if that timer is due by the time of the record.
    fn due_ahead(&mut self) -> Option<(i64, Arc<[u8]>)> {
        let (key, time) = self.ahead.take()?;
        let timers = self.slots.get(&key)?.0.timers.iter().map(|(_, timer)| timer);
        let first = timers.filter(|timer| *timer <= time && self.queue.order.contains(*timer, &key)).min()?;
        self.queue.order.remove(first, &key);
        self.ahead = Some((Arc::clone(&key), time));
        Some((first, key))
    }

    /// Starts a call for a due timer, or for a record.
    pub fn turn<T>(&mut self, key: &K::Borrowed, time: i64) -> Turn<V, T> {
        let state = self.slots.get(written::<K>(&mut self.key, key)).map(|(state, _)| state.clone());
        let (mut timers, value) = state.map(|state| (state.timers, state.value)).unwrap_or_default();
        let fired = self.firing.as_ref().map(|(_, name)| name.clone());
        if let Some(name) = &fired {
            timers.set(name, None);
        }
        Turn { value, stage: ProcessContext { timers: timers.clone(), fired, ..ProcessContext::new(time) }, timers }
    }

    /// Stores the state and the timers after a call. Returns the records that it emitted; a tombstone is `None`.
    pub fn finish<T>(
        &mut self,
        key: &K::Borrowed,
        mut turn: Turn<V, T>,
    ) -> impl Iterator<Item = Option<T>> + use<K, V, T> {
        let tombstones = std::mem::take(&mut turn.stage.tombstones);
        records(self.put(key, turn), tombstones)
    }

    /// As [`finish`](Self::finish), for a function that sends no tombstones.
    pub fn put<T>(&mut self, key: &K::Borrowed, turn: Turn<V, T>) -> IntoIter<T> {
        let Turn { value, stage: ProcessContext { time, timers, sent, .. }, timers: before } = turn;
        let key = written::<K>(&mut self.key, key);
        if timers != before {
            let key = key.into();
            self.queue.update(&key, [&before, &timers], time);
            self.queue.changed.entry(key).or_default();
        }
        let is_stored = timers != KeyTimers::default() || value.is_some();
        self.slots.replace(key, self.clock.now(), is_stored.then_some(KeyState { timers, value }));
        sent.into_iter()
    }

    /// Removes the state and the timers of a key.
    pub fn forget(&mut self, key: &K::Borrowed) {
        let mut turn = self.turn::<()>(key, i64::MIN);
        (turn.value, turn.stage.timers) = (None, KeyTimers::default());
        self.put(key, turn);
    }
}

fn logged<'b>(buffer: &'b mut Vec<u8>, key: &[u8]) -> &'b [u8] {
    buffer.clear();
    buffer.extend_from_slice(key);
    buffer.push(KEY_SUFFIX);
    buffer
}

fn too_many_firings(time: i64, now: i64) -> HandlerError {
    let [time, now] = [time, now].map(TimestampMillis);
    HandlerError::reject(format!(
        "a timer fired {MAX_FIRINGS} times before this record and only reached {time}, but the record's time is {now}: \
         either that time is wrong, or `set_timer` is called with too short an interval"
    ))
}

impl<K: Key, V: Encode + Decode + Clone + Send + Sync> Store for Timers<K, V> {
    fn keep(&mut self) {
        self.slots.keep();
        self.clock.commit();
        if self.limit == 0 {
            return self.queue.retain_busiest();
        }
        self.queue.release_deferred();
        // Many timers can fire before one record, and a cleared map would retain that capacity.
        self.queue.changed = HashMap::new();
    }

    fn undo(&mut self) {
        self.slots.undo();
        self.clock.rollback();
        (self.firing, self.ahead) = (None, None);
        self.queue.release_deferred();
        for (key, _) in std::mem::take(&mut self.queue.changed) {
            for (_, time) in self.slots.get(&key).iter().flat_map(|(state, _)| state.timers.iter()) {
                self.queue.order.insert(time, &key);
            }
        }
    }

    fn changes(&mut self, sink: ChangeSink<'_>) {
        let (full_key, now) = (&mut self.full_key, self.clock.now());
        let mut emit_key = |key: &[u8], value: Option<&[u8]>, time| sink(logged(full_key, key), value, time);
        self.slots.changes(&mut emit_key);
        // A record can advance the clock without changing any value.
        if now > self.logged {
            self.fingerprint.write(&(), &mut self.value);
            sink(&[], Some(&self.value), now);
            self.logged = now;
        }
    }

    fn uncommitted(&mut self, sink: ChangeSink<'_>) {
        let full_key = &mut self.full_key;
        let mut emit_key = |key: &[u8], value: Option<&[u8]>, time| sink(logged(full_key, key), value, time);
        self.slots.uncommitted(&mut emit_key);
    }

    fn all(&mut self, sink: ChangeSink<'_>) {
        let full_key = &mut self.full_key;
        let mut emit_key = |key: &[u8], value: Option<&[u8]>, time| sink(logged(full_key, key), value, time);
        self.slots.all(&mut emit_key);
        self.fingerprint.write(&(), &mut self.value);
        sink(&[], Some(&self.value), self.clock.now());
    }

    fn restore(&mut self, key: &[u8], value: Option<&[u8]>, time: i64) -> Result<(), IncompatibleState> {
        let Some((_, key)) = key.split_last() else {
            value.map(|value| self.fingerprint.read::<()>(value)).transpose()?;
            self.clock.restore(time);
            self.logged = self.clock.now();
            return Ok(());
        };
        let mut reschedule = |old: Option<&KeyState<V>>, new: Option<&KeyState<V>>| {
            let none = KeyTimers::default();
            let timers = [old, new].map(|state| state.map_or(&none, |state| &state.timers));
            if timers[0] != timers[1] {
                self.queue.update(&key.into(), timers, i64::MIN);
                self.queue.release_deferred();
            }
        };
        self.slots.restore_with((key, value, time), Some(&mut reschedule))
    }

    fn limit(&mut self, entries: usize) -> usize {
        std::mem::replace(&mut self.limit, entries)
    }

    fn attach(&mut self, disk: Disk) -> Result<(), IncompatibleState> {
        self.queue.order = TimeIndex::on(&disk);
        self.slots.attach(disk)
    }

    fn key_layout(&self) -> Option<KeyLayout> {
        Some(KeyLayout::with_suffix::<K>(size_of_val(&KEY_SUFFIX)))
    }

    fn checkpoint(&mut self) {
        self.slots.checkpoint();
    }

    fn rings(&self) -> Option<i64> {
        self.firing.as_ref().map(|(time, _)| *time)
    }

    fn advance(&mut self, watermark: i64) {
        self.clock.advance(watermark);
    }

    fn reset_clock(&mut self, watermark: i64) {
        self.clock.reset(watermark);
        self.logged = watermark;
    }

    fn due(&self) -> Option<i64> {
        self.queue.order.first()
    }

    fn now(&self) -> Option<i64> {
        Some(self.clock.now())
    }

    fn len(&self) -> usize {
        self.slots.len()
    }
}

impl<K: Key, V: Encode + Decode + Clone + Send + Sync> Readable for Timers<K, V> {
    type Key = K;
    type Kept = V;
    type Span = ();

    fn keys(&self, visit: &mut dyn FnMut(&[u8], ())) {
        self.slots.each(|key, state| state.value.iter().for_each(|_| visit(key, ())));
    }

    fn values(&self, key: &[u8], visit: Visitor<'_, (), V>) {
        self.slots.peek(key, |state, time| state.value.iter().for_each(|value| visit((), Some(value), time)));
    }
}

impl<K, V> fmt::Debug for Timers<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Timers").field("state", &self.slots).field("clock", &self.clock).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
