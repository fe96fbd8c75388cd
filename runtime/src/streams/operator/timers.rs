//! The state store of a `process` stage: a value and a timer for each key.
//!
//! A timer fires when the stream time reaches it, before the record that advanced the time is processed, so the call
//! sees no state from after its time. A key has one timer. A firing timer can be set again. It fires again before the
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

use std::collections::BTreeSet;
use std::fmt;
use std::marker::PhantomData;
use std::sync::Arc;
use std::vec::IntoIter;

use hashbrown::HashMap;
use topology_codec::{Decode, Encode, TimestampMillis};

use super::process::ProcessContext;
use super::table::written;
use crate::record::error::HandlerError;
use crate::streams::state::clock::Clock;
use crate::streams::state::disk::Disk;
use crate::streams::state::disk::time_index::TimeIndex;
use crate::streams::state::key::{Key, KeyLayout};
use crate::streams::state::keyed::KeyedStore;
use crate::streams::state::store::{ChangeSink, IncompatibleState, Readable, See, StateFingerprint, Store};

/// How often one timer may fire before one record. A timer that fires every minute reaches this after two years without
/// records.
const MAX_FIRINGS: u32 = 1_000_000;

/// The suffix of every key in the changelog, which distinguishes it from the empty key of the clock entry.
const KEY_SUFFIX: u8 = 0;

/// Values by key, each with an optional timer.
pub struct Timers<K, V> {
    slots: KeyedStore<KeyState<V>>,
    queue: TimerQueue,
    /// The time of the timer that is firing.
    rings: Option<i64>,
    /// The key and the time of the record in flight, while it is ahead of the watermark and its own timer may be due.
    ahead: Option<(Arc<[u8]>, i64)>,
    clock: Clock,
    /// The latest time that was written to the changelog.
    logged: i64,
    fingerprint: StateFingerprint,
    /// Reusable buffers for the current key, and for the key and value of a changelog record.
    key: Vec<u8>,
    whole: Vec<u8>,
    value: Vec<u8>,
    keys: PhantomData<fn() -> K>,
}

/// The timer of a key, and its value.
type KeyState<V> = (Option<i64>, Option<V>);

/// The keys in the order of their timers. An entry can be stale: the state of the key is authoritative.
#[derive(Default)]
struct TimerQueue {
    order: TimeIndex,
    /// The timers that were set to a time that had already passed. They wait for the next record.
    next: BTreeSet<(i64, Arc<[u8]>)>,
    /// The keys whose timers the record in flight has changed, and how often each has fired before it.
    changed: HashMap<Arc<[u8]>, u32>,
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
    /// The timer of the key before the call.
    timer: Option<i64>,
}

impl<K: Key, V: Encode + Decode + Clone + Send + Sync> Timers<K, V> {
    /// An empty store. `fingerprint` identifies the values' definition.
    pub fn new(fingerprint: u32) -> Self {
        Self {
            slots: KeyedStore::new(StateFingerprint(fingerprint)),
            queue: TimerQueue::default(),
            rings: None,
            ahead: None,
            clock: Clock::default(),
            logged: i64::MIN,
            fingerprint: StateFingerprint(fingerprint),
            key: Vec::new(),
            whole: Vec::new(),
            value: Vec::new(),
            keys: PhantomData,
        }
    }

    /// Observes the event time of a record.
    pub fn pass(&mut self, time: i64) {
        self.clock.pass(time);
        // A watermark can advance several times for one record.
        if !self.clock.follows_watermark() {
            self.queue.release_deferred();
        }
    }

    /// As [`pass`](Self::pass), for a record of this key. Its own timer is due up to the time of the record, even where the watermark
    /// trails the records: otherwise the record could replace a timer that precedes it.
    pub fn pass_record(&mut self, key: &K::Borrowed, time: i64) {
        self.pass(time);
        if time > self.clock.now() && self.queue.order.first().is_some_and(|first| first <= time) {
            self.ahead = Some((written::<K>(&mut self.key, key).into(), time));
        }
    }

    /// The next timer that is due, the earliest first. All of them must fire before the record is processed.
    ///
    /// # Errors
    ///
    /// When one timer fires more than a million times before one record.
    pub fn next_due(&mut self) -> Result<Option<Due<K::Value>>, HandlerError> {
        let now = self.clock.now();
        self.rings = None;
        while let Some((time, name)) = self.queue.next_due(now).or_else(|| self.due_ahead()) {
            let is_set = self.slots.get(&name).is_some_and(|((timer, _), _)| *timer == Some(time));
            let Some(key) = K::read(&name).filter(|_| is_set) else { continue };
            if self.queue.count_firing(name) > MAX_FIRINGS {
                return Err(too_many_firings(time, now));
            }
            self.rings = Some(time);
            return Ok(Some(Due { key, time }));
        }
        Ok(None)
    }

    /// Removes the timer of the record in flight from the queue, if it is due by the time of that record.
    fn due_ahead(&mut self) -> Option<(i64, Arc<[u8]>)> {
        let (name, time) = self.ahead.take()?;
        let timer = self.slots.get(&name).and_then(|((timer, _), _)| *timer).filter(|timer| *timer <= time)?;
        self.queue.order.contains(timer, &name).then(|| self.queue.order.remove(timer, &name))?;
        self.ahead = Some((Arc::clone(&name), time));
        Some((timer, name))
    }

    /// Starts a call for a due timer, or for a record.
    pub fn turn<T>(&mut self, key: &K::Borrowed, time: i64) -> Turn<V, T> {
        let kept = self.slots.get(written::<K>(&mut self.key, key));
        let (timer, value) = kept.map(|(kept, _)| kept.clone()).unwrap_or_default();
        // A timer that has fired is no longer set.
        let timer = timer.filter(|_| self.rings.is_none());
        Turn { value, stage: ProcessContext { timer, ..ProcessContext::new(time) }, timer }
    }

    /// Stores the state and the timer after a call. Returns the values that it emitted.
    pub fn put<T>(&mut self, key: &K::Borrowed, turn: Turn<V, T>) -> IntoIter<T> {
        let Turn { value, stage: ProcessContext { time, timer, sent }, timer: before } = turn;
        let key = written::<K>(&mut self.key, key);
        if timer != before {
            let name = key.into();
            self.queue.set(&name, before, timer, time);
            self.queue.changed.entry(name).or_default();
        }
        let is_kept = timer.is_some() || value.is_some();
        self.slots.replace(key, self.clock.now(), is_kept.then_some((timer, value)));
        sent.into_iter()
    }

    /// Removes the state and the timer of a key.
    pub fn forget(&mut self, key: &K::Borrowed) {
        let mut turn = self.turn::<()>(key, i64::MIN);
        turn.value = None;
        turn.stage.cancel_timer();
        self.put(key, turn);
    }
}

impl TimerQueue {
    /// Releases the timers that waited for the next record.
    fn release_deferred(&mut self) {
        std::mem::take(&mut self.next).into_iter().for_each(|(time, name)| self.order.insert(time, &name));
    }

    /// Removes and returns the first timer that is due.
    fn next_due(&mut self, now: i64) -> Option<(i64, Arc<[u8]>)> {
        self.order.first().filter(|time| *time <= now)?;
        self.order.pop_first()
    }

    /// Sets the timer of a key, in a call at `time`.
    fn set(&mut self, name: &Arc<[u8]>, before: Option<i64>, timer: Option<i64>, time: i64) {
        if let Some(before) = before {
            self.order.remove(before, name);
            self.next.remove(&(before, Arc::clone(name)));
        }
        match timer {
            Some(timer) if timer > time => self.order.insert(timer, name),
            Some(timer) => drop(self.next.insert((timer, Arc::clone(name)))),
            None => {}
        }
    }

    /// Records that a timer fires. Returns how often it has fired before the record in flight.
    fn count_firing(&mut self, name: Arc<[u8]>) -> u32 {
        let rings = self.changed.entry(name).or_default();
        *rings += 1;
        *rings
    }
}

/// The changelog key of a key.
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
        self.clock.keep();
        self.queue.release_deferred();
        // Many timers can fire before one record, and a cleared map would retain that capacity.
        self.queue.changed = HashMap::new();
    }

    fn undo(&mut self) {
        self.slots.undo();
        self.clock.undo();
        (self.rings, self.ahead) = (None, None);
        self.queue.next.clear();
        for (name, _) in std::mem::take(&mut self.queue.changed) {
            if let Some(timer) = self.slots.get(&name).and_then(|((timer, _), _)| *timer) {
                self.queue.order.insert(timer, &name);
            }
        }
    }

    fn changes(&mut self, sink: ChangeSink<'_>) {
        let (whole, now) = (&mut self.whole, self.clock.now());
        let mut emit_key = |key: &[u8], value: Option<&[u8]>, time| sink(logged(whole, key), value, time);
        self.slots.changes(&mut emit_key);
        // A record can advance the clock without changing any value.
        if now > self.logged {
            self.fingerprint.write(&(), &mut self.value);
            sink(&[], Some(&self.value), now);
            self.logged = now;
        }
    }

    fn uncommitted(&mut self, sink: ChangeSink<'_>) {
        let whole = &mut self.whole;
        let mut emit_key = |key: &[u8], value: Option<&[u8]>, time| sink(logged(whole, key), value, time);
        self.slots.uncommitted(&mut emit_key);
    }

    fn all(&mut self, sink: ChangeSink<'_>) {
        let whole = &mut self.whole;
        let mut emit_key = |key: &[u8], value: Option<&[u8]>, time| sink(logged(whole, key), value, time);
        self.slots.emit_all(&mut emit_key);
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
            let [before, timer] = [old, new].map(|kept| kept.and_then(|(timer, _)| *timer));
            if before != timer {
                self.queue.set(&key.into(), before, timer, i64::MIN);
                self.queue.release_deferred();
            }
        };
        self.slots.restore((key, value, time), Some(&mut reschedule))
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
        self.rings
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
        self.slots.each(|key, (_, value)| value.iter().for_each(|_| visit(key, ())));
    }

    fn values(&self, key: &[u8], visit: See<'_, (), V>) {
        self.slots.peek(key, |(_, value), time| value.iter().for_each(|value| visit((), Some(value), time)));
    }
}

impl<K, V> fmt::Debug for Timers<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Timers").field("state", &self.slots).field("clock", &self.clock).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::format::Utf8;

    type Counts = Timers<Utf8, i64>;

    /// Calls a function that counts its calls, and sets the timer to the result of `timer`.
    fn call(timers: &mut Counts, key: &str, time: i64, timer: impl FnOnce() -> Option<i64>) {
        let mut turn = timers.turn::<()>(key, time);
        *turn.value.get_or_insert_default() += 1;
        turn.stage.timer = timer();
        timers.put(key, turn);
    }

    /// Processes a record whose call sets a timer. Returns the timers that fire before it; `again` computes the next
    /// time of each.
    fn handle(
        timers: &mut Counts,
        (key, time, timer): (&str, i64, Option<i64>),
        again: fn(i64) -> Option<i64>,
    ) -> Vec<(String, i64)> {
        let mut rung = Vec::new();
        timers.pass_record(key, time);
        while let Some(due) = timers.next_due().expect("there is an end") {
            call(timers, &due.key, due.time, || again(due.time));
            rung.push((due.key, due.time));
        }
        call(timers, key, time, || timer);
        rung
    }

    fn record(timers: &mut Counts, key: &str, time: i64, timer: Option<i64>) -> Vec<(String, i64)> {
        let rung = handle(timers, (key, time, timer), |_| None);
        timers.keep();
        rung
    }

    fn rung(expected: &[(&str, i64)]) -> Vec<(String, i64)> {
        expected.iter().map(|(key, time)| ((*key).to_owned(), *time)).collect()
    }

    /// A new store that is restored from the changelog of this one.
    fn restarted(timers: &mut Counts) -> Counts {
        let mut new = Counts::new(1);
        timers.changes(&mut |key, value, time| new.restore(key, value, time).expect("it is of the same form"));
        new
    }

    #[test]
    fn timers_fire_once_in_order_before_the_record_that_reaches_them() {
        let mut timers = Counts::new(1);
        assert_eq!(record(&mut timers, "a", 0, Some(20)), []);
        assert_eq!(record(&mut timers, "b", 1, Some(10)), []);
        assert_eq!(record(&mut timers, "c", 9, None), []);
        assert_eq!(record(&mut timers, "c", 20, None), rung(&[("b", 10), ("a", 20)]));
        assert_eq!(record(&mut timers, "c", 30, None), []);
    }

    #[test]
    fn a_record_ahead_of_the_watermark_fires_only_its_own_timer() {
        let mut timers = Counts::new(1);
        timers.advance(0);
        record(&mut timers, "a", 0, Some(10));
        record(&mut timers, "b", 0, Some(5));
        assert_eq!(record(&mut timers, "a", 20, Some(30)), rung(&[("a", 10)]));
        assert_eq!(record(&mut timers, "a", 29, Some(39)), []);
    }

    #[test]
    fn the_last_time_that_was_set_holds() {
        let mut timers = Counts::new(1);
        record(&mut timers, "a", 0, Some(10));
        record(&mut timers, "a", 1, Some(15));
        record(&mut timers, "b", 2, Some(10));
        record(&mut timers, "b", 3, None);
        assert_eq!(record(&mut timers, "c", 12, None), []);
        assert_eq!(record(&mut timers, "c", 20, None), rung(&[("a", 15)]));
        assert_eq!(timers.queue.order.first(), None);
    }

    #[test]
    fn a_timer_that_is_set_again_catches_up_among_the_others() {
        let mut timers = Counts::new(1);
        record(&mut timers, "a", 0, Some(10));
        record(&mut timers, "b", 0, Some(15));
        let each_ten = |time| Some(time + 10);
        let all = handle(&mut timers, ("c", 30, None), each_ten);
        assert_eq!(all, rung(&[("a", 10), ("b", 15), ("a", 20), ("b", 25), ("a", 30)]));
    }

    #[test]
    fn a_time_that_has_passed_comes_with_the_next_record() {
        let mut timers = Counts::new(1);
        assert_eq!(record(&mut timers, "a", 50, Some(5)), []);
        // The record is late, and the firing timer is set to the same time again.
        assert_eq!(handle(&mut timers, ("b", 20, None), Some), rung(&[("a", 5)]));
        timers.keep();
        assert_eq!(record(&mut timers, "b", 20, None), rung(&[("a", 5)]));
        assert_eq!(record(&mut timers, "b", 20, None), []);
    }

    #[test]
    fn a_failed_record_neither_fires_nor_sets_a_timer() {
        let mut timers = Counts::new(1);
        record(&mut timers, "a", 0, Some(10));
        assert_eq!(handle(&mut timers, ("b", 99, Some(100)), |time| Some(time + 50)), rung(&[("a", 10), ("a", 60)]));
        timers.undo();
        assert_eq!((timers.len(), timers.clock.now()), (1, 0));
        assert_eq!(record(&mut timers, "c", 200, None), rung(&[("a", 10)]));
        assert_eq!(timers.turn::<()>("a", 200).value, Some(2));
    }

    #[test]
    fn values_timers_and_the_clock_are_restored() {
        let mut timers = Counts::new(1);
        record(&mut timers, "", 0, Some(60));
        record(&mut timers, "a", 1, None);
        let mut timers = restarted(&mut timers);
        assert_eq!((timers.len(), timers.turn::<()>("a", 1).value), (2, Some(1)));
        // A record that stores nothing still advances the clock.
        timers.pass(50);
        timers.forget("a");
        timers.keep();
        let later = restarted(&mut timers);
        assert_eq!((later.len(), later.clock.now()), (0, 50));
        assert_eq!(record(&mut timers, "b", 60, None), rung(&[("", 60)]));
    }

    #[test]
    fn a_timer_without_an_end_fails_the_record() {
        let mut timers = Counts::new(1);
        record(&mut timers, "a", 0, Some(1));
        timers.pass(i64::MAX);
        timers.queue.changed.insert(b"a".as_slice().into(), MAX_FIRINGS - 2);
        let error = loop {
            match timers.next_due() {
                Ok(due) => call(&mut timers, "a", 0, || due.map(|due| due.time + 1)),
                Err(error) => break error,
            }
        };
        assert!(!error.is_retryable() && error.to_string().contains("1970-01-01T00:00:00.003Z"), "{error}");
        timers.undo();
        assert_eq!(record(&mut timers, "b", 1, None), rung(&[("a", 1)]));
    }
}
