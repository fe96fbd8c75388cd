//! The latest rows of a join side whose rows expire as soon as the stream time passes them.
//!
//! In a join such as "a payment after its order", nearly every payment expires before an order looks for it. Such rows wait
//! here in arrival order, and so cost no page, no index item and no read from disk.

use crate::streams::state::small_key::SmallKey;

/// Every operation scans all rows, so there must be few.
const MAX_ROWS: usize = if cfg!(test) { 3 } else { 32 };
/// The largest value. It bounds the buffers that are retained.
const MAX_VALUE_SIZE: usize = if cfg!(test) { 32 } else { 4096 };

#[derive(Default)]
pub(super) struct StagedRows {
    rows: Vec<StagedRow>,
    /// How many rows precede those of the record in flight.
    committed: usize,
    /// The buffers of expired values, for reuse.
    spare: Vec<Vec<u8>>,
}

pub(super) struct StagedRow {
    pub(super) key: SmallKey,
    pub(super) time: i64,
    pub(super) value: Vec<u8>,
}

impl StagedRows {
    #[inline]
    pub(super) fn rows(&self) -> &[StagedRow] {
        &self.rows
    }

    /// Adds a row, and replaces `value` with a spare buffer. Returns false if there is no room for it.
    #[inline]
    pub(super) fn push(&mut self, key: &[u8], time: i64, value: &mut Vec<u8>) -> bool {
        if self.rows.len() == MAX_ROWS || value.len() > MAX_VALUE_SIZE {
            return false;
        }
        let mut value = std::mem::replace(value, self.spare.pop().unwrap_or_default());
        value.shrink_to(2 * MAX_VALUE_SIZE);
        self.rows.push(StagedRow { key: key.into(), time, value });
        true
    }

    /// Removes at most `limit` rows before `horizon`, and commits the others. Returns how many it has removed.
    #[inline]
    pub(super) fn expire(&mut self, horizon: i64, limit: usize) -> usize {
        let before = self.rows.len();
        while let Some(index) = self.rows.iter().position(|row| row.time < horizon)
            && before - self.rows.len() < limit
        {
            self.spare.push(self.rows.remove(index).value);
        }
        self.commit();
        before - self.rows.len()
    }

    /// Removes all rows. Visits each in arrival order, with whether the record in flight has added it.
    #[inline]
    pub(super) fn drain(&mut self, mut visit: impl FnMut(&StagedRow, bool)) {
        for (index, row) in self.rows.drain(..).enumerate() {
            visit(&row, index >= self.committed);
            self.spare.push(row.value);
        }
        self.committed = 0;
    }

    pub(super) fn commit(&mut self) {
        self.committed = self.rows.len();
    }

    pub(super) fn rollback(&mut self) {
        self.rows.truncate(self.committed);
    }
}
