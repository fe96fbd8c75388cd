//! The rows of a join buffer, sorted by key and position, and the keys in the order of their earliest rows.
//!
//! For a buffer on disk, the pages in memory are a write-back cache. The last page of a key is loaded first, and tells
//! whether there are others. The removal of a page is written through, so every page on disk exists.

use std::borrow::Cow;
use std::collections::{BTreeSet, VecDeque};
use std::ops::RangeInclusive;

use hashbrown::HashMap;

use super::RowSink;
use super::backing::Backing;
use super::page::{EVERYWHERE, LAST, Page, Position, Row, Status, after};
use crate::streams::state::disk::Disk;
use crate::streams::state::small_key::SmallKey;

/// How many pages [`SortedRows::first_time_of`] reads at most.
const MAX_SEARCH: usize = 1000;
/// How many pages a restore changes before their spare memory is released.
const MAX_RESTORED_PAGES: usize = 4096;

#[derive(Default)]
pub(super) struct SortedRows {
    keys: HashMap<SmallKey, KeyRows>,
    /// The time of the earliest row of each key. Every key with rows is either here or in the time index on disk.
    order: BTreeSet<(i64, SmallKey)>,
    /// The keys and bounds of the changed pages, some of which may have been removed.
    changed: Vec<(SmallKey, Position)>,
    len: usize,
    /// A lower and an upper bound for the times of all rows.
    earliest: i64,
    latest: i64,
    backing: Option<Box<Backing>>,
}

/// The rows of one key.
struct KeyRows {
    /// The position of the earliest row.
    first: Option<Position>,
    /// The pages in memory, in order. The last page of the key is always among them, and no other page is empty.
    pages: VecDeque<Page>,
}

impl SortedRows {
    pub(super) fn on(disk: &Disk, len: usize) -> Self {
        let latest = if len == 0 { i64::MIN } else { i64::MAX };
        Self { len, earliest: i64::MIN, latest, backing: Some(Box::new(Backing::new(disk))), ..Self::default() }
    }

    pub(super) fn len(&self) -> usize {
        self.len
    }

    #[inline]
    pub(super) fn first_time(&self) -> Option<i64> {
        let on_disk = self.backing.as_ref().and_then(|backing| backing.index.first());
        self.order.first().map(|(time, _)| *time).into_iter().chain(on_disk).min()
    }

    /// Whether a row is before `time`.
    #[inline]
    pub(super) fn has_row_before(&mut self, time: i64) -> bool {
        if self.earliest < time {
            self.earliest = self.first_time().unwrap_or(i64::MAX);
        }
        self.earliest < time
    }

    /// The time and the key of the earliest row.
    pub(super) fn first_key(&self) -> Option<(i64, SmallKey)> {
        let on_disk = self.backing.as_ref().and_then(|backing| backing.index.iter().next());
        self.order.first().cloned().into_iter().chain(on_disk.map(|(time, key)| (time, (*key).into()))).min()
    }

    /// A lower bound for the time of the earliest row that `is_wanted` accepts. Caches nothing.
    pub(super) fn first_time_of(&self, is_wanted: fn(Row<&[u8]>) -> bool) -> Option<i64> {
        let in_memory = self.search(self.order.iter().map(|(time, key)| (*time, &**key)), is_wanted);
        let on_disk = self.backing.as_ref().and_then(|backing| self.search(backing.index.iter(), is_wanted));
        in_memory.into_iter().chain(on_disk).min()
    }

    fn search(
        &self,
        keys: impl Iterator<Item = (i64, impl AsRef<[u8]>)>,
        is_wanted: fn(Row<&[u8]>) -> bool,
    ) -> Option<i64> {
        let (mut bound, mut pages_left) = (None, MAX_SEARCH);
        for (time, key) in keys {
            if bound.is_some_and(|bound| bound <= time) {
                break;
            }
            let mut next = (time, 0);
            let found = loop {
                let Some(page) = self.peek(key.as_ref(), next).filter(|_| pages_left > 0) else { break Some(next.0) };
                pages_left -= 1;
                let found = page.rows().find(|(_, row)| is_wanted(*row)).map(|((time, _), _)| time);
                if found.is_some() || page.to == LAST {
                    break found;
                }
                next = after(page.to);
            };
            bound = bound.into_iter().chain(found).min();
        }
        bound
    }

    /// The page of a position, without caching it.
    fn peek(&self, key: &[u8], position: Position) -> Option<Cow<'_, Page>> {
        let later = match self.keys.get(key) {
            Some(rows) => Cow::Borrowed(&rows.pages[rows.index_of(position)]),
            None => Cow::Owned(self.backing.as_ref()?.last_page(key)?.1),
        };
        let backing = self.backing.as_ref().filter(|_| later.from > position);
        Some(backing.and_then(|backing| backing.page(key, position, later.to)).map_or(later, Cow::Owned))
    }

    /// Visits the rows of a key in a range, in order, until `visit` returns a value.
    pub(super) fn scan<T>(
        &mut self,
        key: &[u8],
        positions: RangeInclusive<Position>,
        visit: impl FnMut(Position, Row<&[u8]>) -> Option<T>,
    ) -> Option<T> {
        self.load(key);
        self.keys.get_mut(key)?.scan(key, positions, &mut self.backing, visit)
    }

    /// Adds a row after those with the same key and time, or at `first` if there are none. Returns its position.
    pub(super) fn append(&mut self, key: &[u8], first: Position, row: Row<&[u8]>) -> Position {
        // Rows mostly arrive in order, and then need no search.
        let last = if first.0 > self.latest { None } else { self.last_number(key, first.0) };
        let position = last.map_or(first, |last| (first.0, last + 1));
        self.set(key, position, Some(row));
        position
    }

    /// The highest sequence number among the rows with a key and a time.
    fn last_number(&mut self, key: &[u8], time: i64) -> Option<u32> {
        self.load(key);
        let (rows, end) = (self.keys.get_mut(key)?, (time, u32::MAX));
        let index = rows.load(key, end, &mut self.backing);
        let positions = rows.pages[index].rows().map(|(position, _)| position);
        let mut last = positions.take_while(|position| *position <= end).last();
        // The previous row is in another page only if the page has no earlier row.
        if last.is_none() {
            // Start in the previous page in memory, because a key can have any number of rows with one time.
            let previous = index.checked_sub(1).and_then(|index| rows.pages[index].rows().last());
            let start = previous.map_or((time, 0), |(position, _)| position.max((time, 0)));
            rows.scan(key, start..=end, &mut self.backing, |position, _| {
                last = Some(position);
                None::<()>
            });
        }
        last.filter(|(other, _)| *other == time).map(|(_, number)| number)
    }

    /// Sets or removes a row. Returns the status of the row that it replaces.
    pub(super) fn set(&mut self, key: &[u8], position: Position, row: Option<Row<&[u8]>>) -> Option<Status> {
        (self.earliest, self.latest) = (self.earliest.min(position.0), self.latest.max(position.0));
        let old = self.edit(key, position, row.map(Row::size), |page| page.set(position, row));
        self.len = (self.len + usize::from(row.is_some())).saturating_sub(usize::from(old.is_some()));
        old
    }

    /// Applies [`Page::expire`] to the page of a key's earliest row, which is at `first`.
    pub(super) fn expire(
        &mut self,
        (key, first): (&[u8], Position),
        horizon: i64,
        limit: usize,
        visit: impl FnMut(Position, Status),
    ) -> usize {
        let count = self.edit(key, first, None, |page| page.expire(horizon, limit, visit));
        self.len = self.len.saturating_sub(count);
        count
    }

    /// Changes the page of a position. `added` is the size of the row that `change` puts there, or `None` if it removes rows from there on.
    #[inline]
    fn edit<T>(
        &mut self,
        key: &[u8],
        position: Position,
        added: Option<usize>,
        change: impl FnOnce(&mut Page) -> T,
    ) -> T {
        self.load(key);
        let rows = match self.keys.get_mut(key) {
            Some(rows) => rows,
            None => self.keys.entry(key.into()).or_insert(KeyRows::new(None)),
        };
        let index = rows.load(key, position, &mut self.backing);
        let page = &mut rows.pages[index];
        let outcome = change(page);
        mark_changed(key, page, &mut self.changed);
        self.backing.iter_mut().for_each(|backing| backing.cached_bytes += added.unwrap_or_default());
        if page.bytes.is_empty() && page.to != LAST {
            self.backing.iter().for_each(|backing| backing.remove(key, page));
            rows.pages.remove(index);
        } else if let Some(mut earlier) = page.split(position) {
            mark_changed(key, &mut earlier, &mut self.changed);
            rows.pages.insert(index, earlier);
        }
        let first = match added {
            Some(_) => Some(rows.first.map_or(position, |first| first.min(position))),
            None if rows.first == Some(position) => rows.scan(key, EVERYWHERE, &mut self.backing, |next, _| Some(next)),
            None => rows.first,
        };
        if first != rows.first {
            // The last page stores `first`.
            rows.pages.back_mut().into_iter().for_each(|page| mark_changed(key, page, &mut self.changed));
            let [before, now] = [std::mem::replace(&mut rows.first, first), first].map(|first| first.map(|at| at.0));
            if before != now {
                before.into_iter().for_each(|time| self.unschedule(time, key));
                self.order.extend(now.map(|time| (time, key.into())));
            }
        }
        outcome
    }

    /// Marks the disk as corrupt, because the earliest row of a key cannot be read.
    pub(super) fn report_missing(&mut self, time: i64, key: &[u8]) {
        self.backing.as_ref().expect("a key in memory has its earliest row").report_missing();
        self.unschedule(time, key);
    }

    fn unschedule(&mut self, time: i64, key: &[u8]) {
        if !self.order.remove(&(time, key.into())) {
            self.backing.iter_mut().for_each(|backing| backing.index.remove(time, key));
        }
    }

    pub(super) fn needs_write_back(&self) -> bool {
        self.changed.len() >= MAX_RESTORED_PAGES || self.backing.as_ref().is_some_and(|backing| backing.is_cache_full())
    }

    /// Emits the rows that the changelog lacks, and writes the changed pages to the disk. Empties a cache that is full.
    pub(super) fn write_back(&mut self, sink: RowSink<'_>) {
        for (key, to) in std::mem::take(&mut self.changed) {
            let Some(rows) = self.keys.get_mut(&key) else { continue };
            let index = rows.index_of(to);
            let page = &mut rows.pages[index];
            if !std::mem::take(&mut page.is_changed) {
                continue;
            }
            page.log(|position, row| sink(&key, position, Some(row)));
            if let Some(first) = rows.first {
                page.bytes.shrink_to_fit();
                self.backing.iter().for_each(|backing| backing.write(&key, first, page));
            } else {
                self.backing.iter().for_each(|backing| backing.remove(&key, page));
                self.keys.remove(&key);
            }
        }
        let Some(backing) = &mut self.backing else { return };
        std::mem::take(&mut self.order).into_iter().for_each(|(time, key)| backing.index.insert(time, &key));
        if backing.is_cache_full() {
            (self.keys, backing.cached_bytes) = (HashMap::new(), 0);
        }
    }

    pub(super) fn each_cached(&self, sink: RowSink<'_>) {
        for (key, rows) in &self.keys {
            rows.pages.iter().flat_map(Page::rows).for_each(|(position, row)| sink(key, position, Some(row)));
        }
    }

    /// Caches the last page of a key on disk, or the fact that the key has none.
    #[inline]
    fn load(&mut self, key: &[u8]) {
        if let Some(backing) = &mut self.backing
            && !self.keys.contains_key(key)
        {
            let stored = if self.len == 0 { None } else { backing.last_page(key) };
            backing.count_cached(key.len() + stored.as_ref().map_or(0, |(_, page)| page.bytes.len()));
            self.keys.insert(key.into(), KeyRows::new(stored));
        }
    }
}

impl KeyRows {
    fn new(stored: Option<(Position, Page)>) -> Self {
        let (first, page) = stored.unzip();
        Self { first, pages: VecDeque::from([page.unwrap_or(Page::EMPTY)]) }
    }

    /// The index of the first page in memory that does not end before a position.
    #[inline]
    fn index_of(&self, position: Position) -> usize {
        match self.pages.back() {
            Some(last) if last.from <= position => self.pages.len() - 1,
            _ => self.pages.partition_point(|page| page.to < position),
        }
    }

    /// The index of the page of a position, which is loaded if necessary.
    #[inline]
    fn load(&mut self, key: &[u8], position: Position, backing: &mut Option<Box<Backing>>) -> usize {
        let index = self.index_of(position);
        if self.pages[index].from > position {
            if let Some(backing) = backing
                && let Some(page) = backing.page(key, position, self.pages[index].to)
            {
                backing.count_cached(page.bytes.len());
                self.pages.insert(index, page);
            }
            self.pages[index].from = self.pages[index].from.min(position);
        }
        index
    }

    fn scan<T>(
        &mut self,
        key: &[u8],
        positions: RangeInclusive<Position>,
        backing: &mut Option<Box<Backing>>,
        mut visit: impl FnMut(Position, Row<&[u8]>) -> Option<T>,
    ) -> Option<T> {
        // Starting at the earliest row avoids the tombstones of the pages that have expired.
        let (mut next, end) = (self.first?.max(*positions.start()), *positions.end());
        while next <= end {
            let index = self.load(key, next, backing);
            let page = &self.pages[index];
            let rows = page.rows().skip_while(|(position, _)| *position < next);
            let found = rows.take_while(|(position, _)| *position <= end).find_map(|(at, row)| visit(at, row));
            if found.is_some() || page.to == LAST {
                return found;
            }
            next = after(page.to);
        }
        None
    }
}

fn mark_changed(key: &[u8], page: &mut Page, changed: &mut Vec<(SmallKey, Position)>) {
    if !std::mem::replace(&mut page.is_changed, true) {
        changed.push((key.into(), page.to));
    }
}
