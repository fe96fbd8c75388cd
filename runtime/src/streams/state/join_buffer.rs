//! The records that one side of a stream-stream join has buffered, in memory or on disk.
//!
//! A row is encoded once, when it arrives. The rows of a key are packed into a few [`page`]s, in memory and on disk alike,
//! so a row needs no allocation, no index item and no record on disk of its own. [`rows`] finds the pages, and [`backing`]
//! stores them. Rows that are about to expire are only [`staged`]. This module adds rollback, and tracks what the changelog lacks.
//! It does not know the type of the rows.
//!
//! The changelog has no pages but one record for each row, so that `replay` and `processors repartition` can compare
//! and move rows by key.

mod backing;
mod page;
mod rows;
mod staged;

use std::ops::RangeInclusive;

use super::disk::Disk;
use super::small_key::SmallKey;
use super::store::{IncompatibleState, StateFingerprint, UNLIMITED};
use page::{EVERYWHERE, Status};
pub(crate) use page::{Position, Row};
use rows::SortedRows;
use staged::StagedRows;

pub(crate) struct JoinBuffer {
    rows: SortedRows,
    /// Matched rows that have arrived after all those in `rows`.
    staged: StagedRows,
    /// The disk section of a buffer on disk.
    disk: Option<Disk>,
    /// The sequence number of the first row of a key and time.
    first_number: u32,
    /// How many more rows may be removed as due or expired.
    pub(crate) limit: usize,
    /// The rows that were removed since the last write to the changelog, if the changelog has them.
    removed: Vec<(SmallKey, Position)>,
    /// The length of `removed` before the record in flight.
    removed_before: usize,
    /// The rows that the record in flight has replaced, oldest change first.
    undo_log: Vec<(SmallKey, Position, Option<OwnedRow>)>,
}

type OwnedRow = Row<Box<[u8]>>;

/// A row with its record key and its time.
type DueRow<'a> = (&'a [u8], i64, Row<&'a [u8]>);

/// Receives a record key, a position, and the row there or `None` for a deletion.
pub(crate) type RowSink<'a> = &'a mut dyn FnMut(&[u8], Position, Option<Row<&[u8]>>);

impl JoinBuffer {
    pub(crate) fn new(first_number: u32) -> Self {
        let (rows, removed, undo_log) = (SortedRows::default(), Vec::new(), Vec::new());
        let staged = StagedRows::default();
        Self { rows, staged, disk: None, first_number, limit: UNLIMITED, removed, removed_before: 0, undo_log }
    }

    /// Backs an empty buffer with a disk section, and adopts the rows there. Returns the stream time of their checkpoint.
    pub(crate) fn attach(&mut self, fingerprint: StateFingerprint, disk: Disk) -> Result<i64, IncompatibleState> {
        let (len, time): (i64, i64) = disk.summary(fingerprint)?.unwrap_or((0, i64::MIN));
        self.rows = SortedRows::on(&disk, len.try_into().map_err(|_| IncompatibleState)?);
        self.disk = Some(disk);
        Ok(time)
    }

    pub(crate) fn is_attached(&self) -> bool {
        self.disk.is_some()
    }

    pub(crate) fn len(&self) -> usize {
        self.rows.len() + self.staged.rows().len()
    }

    /// The time of the earliest row.
    pub(crate) fn first_time(&self) -> Option<i64> {
        self.staged.rows().iter().map(|row| row.time).chain(self.rows.first_time()).min()
    }

    /// A lower bound for the time of the earliest unmatched row, tightened by a bounded search.
    pub(crate) fn first_unmatched_time(&self) -> Option<i64> {
        self.rows.first_time_of(|row| !row.is_matched)
    }

    /// A copy of the earliest row's value.
    pub(crate) fn first_value(&mut self) -> Option<Vec<u8>> {
        self.unstage();
        let (_, key) = self.rows.first_key()?;
        self.rows.scan(&key, EVERYWHERE, |_, row| Some(row.value.to_vec()))
    }

    /// Adds a row after those with the same key and time.
    pub(crate) fn push(&mut self, key: &[u8], time: i64, is_matched: bool, value: &[u8]) {
        self.unstage();
        let position = self.rows.append(key, (time, self.first_number), Row { is_matched, status: Status::New, value });
        self.undo_log.push((key.into(), position, None));
    }

    /// As [`push`](Self::push), for a matched row that will probably expire within a few records.
    /// It may replace `value` with another buffer.
    #[inline]
    pub(crate) fn push_short_lived(&mut self, key: &[u8], time: i64, value: &mut Vec<u8>) {
        if !self.staged.push(key, time, value) {
            self.push(key, time, true, value);
        }
    }

    /// Moves the staged rows to their pages.
    #[inline]
    fn unstage(&mut self) {
        self.staged.drain(|staged, is_in_flight| {
            let row = Row { is_matched: true, status: Status::New, value: &*staged.value };
            let position = self.rows.append(&staged.key, (staged.time, self.first_number), row);
            self.undo_log.extend(is_in_flight.then(|| (staged.key.clone(), position, None)));
        });
    }

    /// Visits the values of a key in a range of times, in order, and marks them as matched.
    pub(crate) fn match_all(&mut self, key: &[u8], times: RangeInclusive<i64>, visit: &mut dyn FnMut(Position, &[u8])) {
        if self.staged.rows().iter().any(|row| times.contains(&row.time) && *row.key == *key) {
            self.unstage();
        }
        let mut unmatched = Vec::new();
        self.rows.scan(key, (*times.start(), 0)..=(*times.end(), u32::MAX), |position, row| {
            visit(position, row.value);
            unmatched.extend((!row.is_matched).then(|| (position, row.to_owned())));
            None::<()>
        });
        for (position, row) in unmatched {
            let status = row.status.max(Status::Changed);
            self.rows.set(key, position, Some(Row { is_matched: true, status, value: &*row.value }));
            self.undo_log.push((key.into(), position, Some(row)));
        }
    }

    /// Removes the earliest row if it is before `horizon`, and returns it with its key and time.
    pub(crate) fn next_due(&mut self, horizon: i64) -> Option<DueRow<'_>> {
        self.unstage();
        let (key, position, row) = self.earliest(horizon, |row| row.to_owned())?;
        self.limit -= 1;
        if self.rows.set(&key, position, None) != Some(Status::New) {
            self.removed.push((key.clone(), position));
        }
        let (key, _, row) = self.undo_log.push_mut((key, position, Some(row)));
        Some((&**key, position.0, row.as_ref()?.borrowed()))
    }

    /// Removes the rows before `horizon`, a page at a time. This cannot be rolled back.
    #[inline]
    pub(crate) fn expire(&mut self, horizon: i64) {
        if self.rows.has_row_before(horizon) {
            self.expire_pages(horizon);
        }
        self.limit -= self.staged.expire(horizon, self.limit);
    }

    fn expire_pages(&mut self, horizon: i64) {
        while let Some((key, first, ())) = self.earliest(horizon, |_| ()) {
            let note = |position, status| self.removed.extend((status != Status::New).then(|| (key.clone(), position)));
            self.limit -= self.rows.expire((&key, first), horizon, self.limit, note);
        }
    }

    /// The earliest row, if it is before `horizon` and the limit allows its removal.
    fn earliest<T>(&mut self, horizon: i64, read: fn(Row<&[u8]>) -> T) -> Option<(SmallKey, Position, T)> {
        self.rows.first_time().filter(|time| *time < horizon && self.limit > 0)?;
        let (time, key) = self.rows.first_key()?;
        let found = self.rows.scan(&key, EVERYWHERE, |position, row| Some((position, read(row))));
        let Some((position, row)) = found.filter(|(position, _)| position.0 == time) else {
            self.rows.report_missing(time, &key);
            return None;
        };
        Some((key, position, row))
    }

    #[inline]
    pub(crate) fn commit(&mut self) {
        self.staged.commit();
        self.undo_log.clear();
        self.removed_before = self.removed.len();
    }

    pub(crate) fn rollback(&mut self) {
        self.staged.rollback();
        while let Some((key, position, row)) = self.undo_log.pop() {
            self.rows.set(&key, position, row.as_ref().map(Row::borrowed));
        }
        self.removed.truncate(self.removed_before);
    }

    /// Emits the rows that have changed since the last call. A row that was added and removed since then is omitted.
    pub(crate) fn changes(&mut self, sink: RowSink<'_>) {
        self.unstage();
        debug_assert!(self.undo_log.is_empty(), "a record is still in flight");
        std::mem::take(&mut self.removed).into_iter().for_each(|(key, position)| sink(&key, position, None));
        self.removed_before = 0;
        self.rows.write_back(sink);
    }

    /// Emits the rows that the record in flight has set.
    pub(crate) fn uncommitted(&mut self, sink: RowSink<'_>) {
        self.unstage();
        for (key, position, _) in &self.undo_log {
            self.rows.scan(key, *position..=*position, |position, row| {
                sink(key, position, Some(row));
                Some(())
            });
        }
    }

    /// Emits every row of a buffer in memory.
    pub(crate) fn all(&mut self, sink: RowSink<'_>) {
        self.unstage();
        self.rows.each_cached(sink);
    }

    /// Applies a changelog record: whether the row is matched and its value, or a deletion.
    pub(crate) fn restore(&mut self, key: &[u8], position: Position, row: Option<(bool, &[u8])>) {
        self.rows.set(key, position, row.map(|(is_matched, value)| Row { is_matched, status: Status::Logged, value }));
        if self.rows.needs_write_back() {
            self.write_restored();
        }
    }

    /// Writes what [`attach`](Self::attach) needs. The buffer must have emitted all its changes.
    pub(crate) fn checkpoint(&mut self, fingerprint: StateFingerprint, time: i64) {
        self.write_restored();
        let len = i64::try_from(self.len()).unwrap_or(i64::MAX);
        self.disk.iter().for_each(|disk| disk.write_summary(fingerprint, &(len, time)));
    }

    fn write_restored(&mut self) {
        self.rows.write_back(&mut |_, _, _| debug_assert!(false, "a change has not been emitted"));
    }
}

#[cfg(test)]
mod tests;
