//! A stage that ranks the rows of a group, and deletes the group with its last row: top N, `max_by` and a count with a filter.

use std::ops::Range;

use topology_codec::{Cursor, Decode, DecodeError, Encode};

use crate::stream::aggregate::{Accumulator, Collection, Count, RowCount, Top};
use crate::streams::tests::simulation::event::mixed;

const LIMIT: usize = 3;

#[derive(Clone, Debug, Default)]
pub(super) struct Group {
    top: Top<i64, LIMIT, true>,
    /// The best of all rows that were added since the group was last empty.
    best_ever: Top<i64, 1, false>,
    even: Count,
    rows: RowCount,
}

/// The rows that a record adds; `None` if it retracts the top rows. The largest range is enough to spill.
fn added(value: i64) -> Option<Range<i64>> {
    let first = value.rem_euclid(41);
    (first % 2 == 0).then(|| first..first + if first == 40 { 60 } else { 1 + first % 3 })
}

fn rank(row: i64) -> (i64, i64) {
    (row % 7, row)
}

impl Group {
    pub(super) fn apply(&mut self, value: i64) {
        let Some(rows) = added(value) else {
            for row in self.top.values() {
                self.top.remove(&rank(row), row);
                if row % 2 == 0 {
                    self.even.remove();
                }
                self.rows.remove("groups", || None);
            }
            return;
        };
        for row in rows {
            self.top.add(&rank(row), row);
            self.best_ever.add(&rank(row), row);
            if row % 2 == 0 {
                self.even.add();
            }
            self.rows.add();
        }
    }

    /// `None` if it has no rows.
    pub(super) fn result(&self) -> Option<i64> {
        let result = || self.top.values().into_iter().fold(mixed(self.best_ever.value(), self.even.value()), mixed);
        (!self.rows.is_empty()).then(result)
    }
}

/// The result after records with these values, of which only the last can leave the group empty.
pub(super) fn reference(values: impl Iterator<Item = i64>) -> Option<i64> {
    let (mut rows, mut ever) = (Vec::new(), Vec::new());
    for value in values {
        match added(value) {
            Some(added) => [&mut rows, &mut ever].into_iter().for_each(|rows| rows.extend(added.clone())),
            None => rows.truncate(rows.len().saturating_sub(LIMIT)),
        }
        rows.sort_by_key(|row| rank(*row));
    }
    let best_ever = ever.into_iter().max_by_key(|row| rank(*row)).filter(|_| !rows.is_empty())?;
    let even = rows.iter().map(|row| i64::from(row % 2 == 0)).sum();
    Some(rows.into_iter().rev().take(LIMIT).fold(mixed(best_ever, even), mixed))
}

impl Accumulator for Group {
    fn collections(&mut self, visit: &mut dyn FnMut(&mut dyn Collection)) {
        visit(&mut self.top);
    }
}

impl Encode for Group {
    fn encode(&self, out: &mut Vec<u8>) {
        self.top.encode(out);
        self.best_ever.encode(out);
        self.even.encode(out);
        self.rows.encode(out);
    }
}

impl Decode for Group {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        let ((top, best_ever), (even, rows)) = Decode::decode(cursor)?;
        Ok(Self { top, best_ever, even, rows })
    }
}
