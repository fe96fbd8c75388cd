//! The windows of a store that have not been removed, in the order of their starts.

use std::collections::VecDeque;

use topology_codec::{Decode, Encode};

use crate::streams::state::keyed::KeyedStore;
use crate::streams::state::store::Store as _;

pub(super) struct OpenWindows<V> {
    /// Windows open and close at the ends, so a sorted list is cheaper than a tree.
    pub(super) windows: VecDeque<OpenWindow<V>>,
    /// The index of the window that was found last. The next record is mostly in the same one, or in its successor.
    recent: usize,
    /// The starts of the windows that the record in flight has changed, and the number of that record.
    touched: Vec<i64>,
    record: u64,
}

pub(super) struct OpenWindow<V> {
    pub(super) start: i64,
    /// The stream time at which it closes.
    pub(super) close_time: i64,
    pub(super) slots: KeyedStore<V>,
    /// The number of the last record that has changed it. Its store is committed only before the next change, so that
    /// committing a record visits no window.
    record: u64,
}

impl<V> OpenWindow<V> {
    pub(super) fn new(start: i64, close_time: i64, slots: KeyedStore<V>) -> Self {
        Self { start, close_time, slots, record: 0 }
    }
}

impl<V: Encode + Decode + Clone + Send + Sync> OpenWindows<V> {
    pub(super) fn new() -> Self {
        Self { windows: VecDeque::new(), recent: 0, touched: Vec::new(), record: 1 }
    }

    /// The index of a window, or else the index at which it belongs.
    #[inline]
    pub(super) fn find(&mut self, start: i64) -> Result<usize, usize> {
        let is_at = |index: usize| self.windows.get(index).is_some_and(|window| window.start == start);
        if !is_at(self.recent) {
            self.recent = if is_at(self.recent + 1) { self.recent + 1 } else { self.search(start)? };
        }
        Ok(self.recent)
    }

    fn search(&self, start: i64) -> Result<usize, usize> {
        self.windows.binary_search_by_key(&start, |window| window.start)
    }

    /// Adds a window, in place of any with the same start. Returns its index.
    pub(super) fn insert(&mut self, window: OpenWindow<V>) -> usize {
        let (Ok(index) | Err(index)) = self.search(window.start).inspect(|same| drop(self.windows.remove(*same)));
        self.windows.insert(index, window);
        index
    }

    /// The store of the window at an index, which the record in flight is about to change.
    #[inline]
    pub(super) fn touch(&mut self, index: usize) -> &mut KeyedStore<V> {
        let window = &mut self.windows[index];
        if window.record != self.record {
            window.record = self.record;
            window.slots.keep();
            self.touched.push(window.start);
        }
        &mut window.slots
    }

    /// Visits the windows that the record in flight has changed.
    pub(super) fn each_touched(&mut self, mut visit: impl FnMut(i64, &mut KeyedStore<V>)) {
        for start in &self.touched {
            if let Ok(index) = self.search(*start) {
                visit(*start, &mut self.windows[index].slots);
            }
        }
    }

    /// Ends the record in flight.
    #[inline]
    pub(super) fn end_record(&mut self) {
        self.touched.clear();
        self.record += 1;
    }
}
