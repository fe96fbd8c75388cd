//! Tumbling and hopping windows: one value for each key and window.
//!
//! A window is open until its grace period has passed in the stream time of this store. Then it accepts no more
//! records, its values are final, and they are removed. A window with more keys than the [limit](Store::limit) of the step is
//! removed key by key, so the changelog always has exactly the keys whose results are still to be emitted.

mod open;

use std::fmt;
use std::marker::PhantomData;

use topology_codec::internal::migration::EarlierWindows;
use topology_codec::{Decode, Encode};

use super::local_time::Transition;
use super::table::written;
use super::window::{TimeWindows, Window};
use super::window_history::WindowHistory;
use crate::streams::state::clock::Clock;
use crate::streams::state::disk::{self, Disk, ENTRIES};
use crate::streams::state::key::{Key, KeyLayout};
use crate::streams::state::keyed::{KeyedStore, Position};
use crate::streams::state::store::{
    ChangeSink, IncompatibleState, Readable, StateFingerprint, Store, UNLIMITED, Visitor,
};
use open::{OpenWindow, OpenWindows};

/// A sentinel window start, under which the changelog stores the stream time if no other record carries it.
const CLOCK_WINDOW: i64 = i64::MIN;

/// Values by key and window.
pub struct Windows<K, V> {
    history: WindowHistory,
    /// Windows that close up to this stream time are closed, whatever the clock says. See [`Store::close_until`].
    closed_until: i64,
    /// The first of these windows may have closed already, if the limit has delayed their removal.
    open: OpenWindows<V>,
    /// The files of the store if it is on disk, with a section for each window.
    disk: Option<Disk>,
    /// The closed windows whose tombstones are not in the changelog yet, each with the time at which it closed.
    closed: Vec<Closed<V>>,
    /// How many entries `closed` had before the record in flight.
    closed_before: usize,
    /// The cursor of `next_final`: an index into `closed`, and a position in that window. Past the end of `closed`,
    /// `next` is a position in the first window of `open`.
    next_window: usize,
    next: Position,
    /// How many more keys may be removed.
    limit: usize,
    clock: Clock,
    /// The latest time that was written to the changelog.
    logged: i64,
    fingerprint: StateFingerprint,
    key: Vec<u8>,
    keys: PhantomData<fn() -> K>,
}

struct Closed<V> {
    window: OpenWindow<V>,
    time: i64,
}

/// The final result of a window for a key.
#[derive(Clone, Debug, PartialEq)]
pub struct Final<K, V> {
    /// The key.
    pub key: K,
    /// The window.
    pub window: Window,
    /// Its value.
    pub value: V,
    /// The latest event time that contributed to the value.
    pub time: i64,
}

impl<K: Key, V: Encode + Decode + Clone + Default + Send + Sync> Windows<K, V> {
    /// An empty store. `fingerprint` identifies the values' definition.
    pub fn new(fingerprint: u32, windows: TimeWindows) -> Self {
        Self {
            history: WindowHistory::new(windows),
            closed_until: i64::MIN,
            open: OpenWindows::new(),
            disk: None,
            closed: Vec::new(),
            closed_before: 0,
            next_window: 0,
            next: Position::default(),
            limit: UNLIMITED,
            clock: Clock::default(),
            logged: i64::MIN,
            fingerprint: StateFingerprint(fingerprint),
            key: Vec::new(),
            keys: PhantomData,
        }
    }

    pub(super) fn fingerprint(&self) -> StateFingerprint {
        self.fingerprint
    }

    /// Shifts the starts of the windows by `offset` milliseconds.
    #[must_use]
    pub fn with_offset(mut self, offset: i64) -> Self {
        self.history.current.grid.local.shift = offset;
        self
    }

    /// Aligns the windows with the local time of a time zone. Its `transitions` are in ascending order.
    #[must_use]
    pub fn with_time_zone(mut self, transitions: &'static [Transition]) -> Self {
        self.history.current.grid.local.transitions = transitions;
        self
    }

    /// The open windows of a record with this event time, the earliest first; none if the record is late. Advances the
    /// stream time.
    #[inline]
    pub fn of(&mut self, time: i64) -> impl Iterator<Item = Window> + use<K, V> {
        let now = self.clock.observe(time).max(self.closed_until);
        let grid = self.history.current.grid;
        self.history.containing(time).filter(move |window| grid.close_time(*window) > now)
    }

    /// Whether a window that contains this event time has closed.
    #[inline]
    pub fn has_closed(&self, time: i64) -> bool {
        let (grid, now) = (self.history.current.grid, self.clock.now().max(self.closed_until));
        time < now.saturating_sub(grid.windows.grace)
            && self.history.containing(time).next().is_some_and(|first| grid.close_time(first) <= now)
    }

    /// Updates the value of a key in a window, starting from the default. Returns it with the time of its latest
    /// change.
    #[inline]
    pub fn update(&mut self, key: &K::Borrowed, window: Window, time: i64, change: impl FnOnce(&mut V)) -> (&V, i64) {
        let index = self.open.find(window.start.0).unwrap_or_else(|_| self.add_window(window.start.0, 0));
        self.open.touch(index).update(written::<K>(&mut self.key, key), time, change)
    }

    /// Removes the value of a key from an open window, and returns it.
    pub fn remove(&mut self, key: &K::Borrowed, window: Window, time: i64) -> Option<V> {
        let index = self.open.find(window.start.0).ok()?;
        self.open.touch(index).replace(written::<K>(&mut self.key, key), time, None).cloned()
    }

    /// Adds a window, and returns its index. `len` is the number of keys that it already has on disk.
    #[inline(never)]
    fn add_window(&mut self, start: i64, len: usize) -> usize {
        let slots = match &self.disk {
            Some(disk) => {
                KeyedStore::on(disk.section(&[ENTRIES]).section(&disk::sortable(start)), len, self.fingerprint)
            }
            None => KeyedStore::new(self.fingerprint),
        };
        self.open.insert(OpenWindow::new(start, self.history.close_time(start), slots))
    }

    /// Advances the stream time without a record.
    pub fn pass(&mut self, time: i64) {
        self.clock.observe(time);
    }

    /// The next final value of the windows that the record in flight has closed.
    #[inline]
    pub fn next_final(&mut self) -> Option<Final<K::Value, V>> {
        if self.next_window < self.closed.len() || self.is_first_expired() { self.find_final() } else { None }
    }

    fn find_final(&mut self) -> Option<Final<K::Value, V>> {
        loop {
            let (start, key, value, time) = if let Some(closed) = self.closed.get(self.next_window) {
                let entry = |key: &[u8], value: &V, time| (closed.window.start, K::read(key), value.clone(), time);
                let Some(entry) = closed.window.slots.next(&mut self.next, entry) else {
                    (self.next_window, self.next) = (self.next_window + 1, Position::default());
                    continue;
                };
                entry
            } else {
                let start = self.first_start().filter(|_| self.is_first_expired())?;
                let Some((key, value, time)) = self.close_or_pop() else { continue };
                (start, K::read(&key), value, time)
            };
            if let Some(key) = key {
                let window = self.history.starting(start);
                return Some(Final { key, window, value, time: self.history.result_time(window, time) });
            }
        }
    }

    /// The start of the first window that has not been removed.
    pub(super) fn first_start(&self) -> Option<i64> {
        self.open.windows.front().map(|first| first.start)
    }

    /// Whether the first window has closed, and the limit is not exhausted.
    #[inline]
    fn is_first_expired(&self) -> bool {
        self.open.windows.front().is_some_and(|first| self.is_over(first) && self.limit > 0)
    }

    #[inline]
    fn is_over(&self, window: &OpenWindow<V>) -> bool {
        window.close_time <= self.clock.now().max(self.closed_until)
    }

    /// The windows that accept records.
    fn accepting(&self) -> impl Iterator<Item = &OpenWindow<V>> {
        self.open.windows.iter().skip_while(|window| self.is_over(window))
    }

    /// Moves the first window to `closed` if the limit allows. Otherwise removes and returns one key, with its value and time.
    fn close_or_pop(&mut self) -> Option<(Vec<u8>, V, i64)> {
        let time = self.clock.now();
        if self.open.windows.front()?.slots.len() > self.limit
            && let Some(entry) = self.open.touch(0).pop(&mut self.next, time)
        {
            self.limit -= 1;
            return Some(entry);
        }
        let window = self.open.windows.pop_front()?;
        (self.limit, self.next) = (self.limit.saturating_sub(window.slots.len()), Position::default());
        self.closed.push(Closed { window, time });
        None
    }

    /// Removes the windows that have closed, as far as the limit allows.
    #[inline(never)]
    fn remove_expired(&mut self) {
        while self.is_first_expired() {
            if self.next_window < self.closed.len() {
                (self.next_window, self.next) = (self.closed.len(), Position::default());
            }
            self.close_or_pop();
        }
    }

    /// Resets the cursor of `next_final` when the record in flight ends.
    #[inline]
    fn rewind(&mut self) {
        self.open.end_record();
        (self.closed_before, self.next_window, self.next) = (self.closed.len(), self.closed.len(), Position::default());
    }
}

impl<K: Key, V: Encode + Decode + Clone + Default + Send + Sync> Store for Windows<K, V> {
    fn keep(&mut self) {
        if self.is_first_expired() {
            self.remove_expired();
        }
        self.clock.commit();
        self.rewind();
    }

    fn undo(&mut self) {
        for closed in self.closed.drain(self.closed_before..) {
            self.open.insert(closed.window);
        }
        self.open.each_touched(|_, slots| slots.undo());
        self.clock.rollback();
        self.rewind();
    }

    fn changes(&mut self, sink: ChangeSink<'_>) {
        let is_first_expired = self.is_first_expired();
        let (full_key, mut logged, mut cached_bytes) = (&mut self.key, self.logged, 0);
        for OpenWindow { start, slots, .. } in &mut self.open.windows {
            slots.keep();
            cached_bytes += slots.write_changes(&mut |key, value, time| {
                logged = logged.max(time);
                sink(in_window(full_key, key, *start), value, time);
            });
        }
        if self.disk.as_ref().is_some_and(|disk| cached_bytes > disk.cache_limit()) {
            self.open.windows.iter_mut().for_each(|window| window.slots.empty_cache());
        }
        // Empty the cache of a window that is being removed, or each step would sort its cached keys.
        if let Some(first) = self.open.windows.front_mut().filter(|_| is_first_expired) {
            first.slots.empty_cache();
        }
        for Closed { window: OpenWindow { start, slots, .. }, time } in self.closed.drain(..) {
            slots.delete(|key| sink(in_window(full_key, key, start), None, time));
        }
        (self.closed_before, self.next_window) = (0, 0);
        // A record between two windows advances the clock without changing any value.
        if self.clock.now() > logged {
            sink(in_window(full_key, &[], CLOCK_WINDOW), None, self.clock.now());
        }
        self.logged = self.clock.now();
    }

    fn uncommitted(&mut self, sink: ChangeSink<'_>) {
        self.open.each_touched(|start, slots| {
            slots.uncommitted(&mut |key, value, time| sink(in_window(&mut self.key, key, start), value, time));
        });
    }

    fn all(&mut self, sink: ChangeSink<'_>) {
        for OpenWindow { start, slots, .. } in &mut self.open.windows {
            slots.all(&mut |key, value, time| sink(in_window(&mut self.key, key, *start), value, time));
        }
        sink(in_window(&mut self.key, &[], CLOCK_WINDOW), None, self.clock.now());
    }

    fn restore(&mut self, key: &[u8], value: Option<&[u8]>, time: i64) -> Result<(), IncompatibleState> {
        let (key, start) = key.split_last_chunk().ok_or(IncompatibleState)?;
        let start = i64::from_be_bytes(*start);
        self.clock.restore(time);
        self.logged = self.logged.max(time);
        let index = self.open.find(start).unwrap_or_else(|_| self.add_window(start, 0));
        let slots = &mut self.open.windows[index].slots;
        let restored = slots.restore(key, value, time);
        if slots.is_empty() {
            self.open.windows.remove(index);
        }
        restored
    }

    fn attach(&mut self, disk: Disk) -> Result<(), IncompatibleState> {
        let sizes: Vec<(i64, i64)> = disk.summary(self.fingerprint)?.unwrap_or_default();
        self.disk = Some(disk);
        for (start, len) in sizes {
            self.add_window(start, len.try_into().map_err(|_| IncompatibleState)?);
        }
        self.open.windows.front().map_or(Ok(()), |first| first.slots.check_first_value())
    }

    fn key_layout(&self) -> Option<KeyLayout> {
        Some(KeyLayout::with_suffix::<K>(size_of::<i64>()))
    }

    fn checkpoint(&mut self) {
        if let Some(disk) = &self.disk {
            let sizes =
                self.open.windows.iter().map(|it| (it.start, i64::try_from(it.slots.len()).unwrap_or(i64::MAX)));
            disk.write_summary(self.fingerprint, &sizes.filter(|(_, len)| *len > 0).collect::<Vec<_>>());
        }
    }

    fn advance(&mut self, watermark: i64) {
        self.clock.advance(watermark);
    }

    fn limit(&mut self, entries: usize) -> usize {
        std::mem::replace(&mut self.limit, entries)
    }

    fn reset_clock(&mut self, watermark: i64) {
        self.clock.reset(watermark);
        self.logged = watermark;
    }

    fn close_until(&mut self, time: i64) {
        self.closed_until = time.saturating_add(self.history.grace());
    }

    fn set_earlier_windows(&mut self, earlier: &[EarlierWindows]) {
        self.history.set_earlier(earlier);
        self.open.windows.iter_mut().for_each(|window| window.close_time = self.history.close_time(window.start));
    }

    fn window_fingerprint(&self) -> Option<u32> {
        Some(self.fingerprint.0)
    }

    fn due(&self) -> Option<i64> {
        let due = self.open.windows.iter().find(|window| !window.slots.is_empty())?.close_time;
        Some(if due <= self.closed_until { due.min(self.clock.now()) } else { due })
    }

    fn now(&self) -> Option<i64> {
        Some(self.clock.now())
    }

    fn len(&self) -> usize {
        self.open.windows.iter().map(|window| window.slots.len()).sum()
    }
}

impl<K: Key, V: Encode + Decode + Clone + Default + Send + Sync> Readable for Windows<K, V> {
    type Key = K;
    type Kept = V;
    type Span = Window;

    fn keys(&self, visit: &mut dyn FnMut(&[u8], Window)) {
        for OpenWindow { start, slots, .. } in self.accepting() {
            slots.each(|key, _| visit(key, self.history.starting(*start)));
        }
    }

    fn values(&self, key: &[u8], visit: Visitor<'_, Window, V>) {
        for OpenWindow { start, slots, .. } in self.accepting() {
            slots.peek(key, |value, time| visit(self.history.starting(*start), Some(value), time));
        }
    }
}

/// The changelog key: the key, followed by the start of the window.
fn in_window<'b>(buffer: &'b mut Vec<u8>, key: &[u8], start: i64) -> &'b [u8] {
    buffer.clear();
    buffer.extend_from_slice(key);
    buffer.extend_from_slice(&start.to_be_bytes());
    buffer
}

impl<K, V> fmt::Debug for Windows<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Windows")
            .field("open", &self.open.windows.len())
            .field("clock", &self.clock)
            .finish_non_exhaustive()
    }
}
