//! The number of rows in a group, so that the group is deleted with its last row.
//!
//! An accumulator has this count only if none of its functions counts every row. The count is the last field, and is
//! missing in format 1. The number of rows in such a group is unknown until a function proves that the last row was
//! retracted.

use std::sync::Once;

use topology_codec::{Cursor, Decode, DecodeError, Encode};

/// The format version, which is written before the count.
const FORMAT: i32 = 2;

/// The number of rows in a group; `None` if a release without row counts created the group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RowCount(Option<i64>);

impl RowCount {
    /// Counts a row.
    pub fn add(&mut self) {
        self.0 = self.0.map(|count| count.saturating_add(1));
    }

    /// Retracts a row from a group of `stage`. If the count is unknown, `was_last` returns whether that row was the
    /// last, or `None` if the aggregate functions cannot tell.
    pub fn remove(&mut self, stage: &str, was_last: impl FnOnce() -> Option<bool>) {
        static WARNING: Once = Once::new();
        match self.0 {
            Some(count) => self.0 = Some(count.saturating_sub(1)),
            None => match was_last() {
                Some(was_last) => self.0 = was_last.then_some(0),
                None => WARNING.call_once(|| {
                    tracing::warn!(
                        stage,
                        "an earlier release did not count the rows of a group, so the group keeps a result after its last row is \
                         retracted; run `topology replay PROCESSOR` to rebuild the state"
                    );
                }),
            },
        }
    }

    /// Adds the rows of a partial result.
    pub fn merge(&mut self, other: Self) {
        self.0 = self.0.zip(other.0).map(|(own, others)| own.saturating_add(others));
    }

    /// Whether the group is known to have no rows.
    pub fn is_empty(&self) -> bool {
        self.0.is_some_and(|count| count <= 0)
    }
}

impl Default for RowCount {
    fn default() -> Self {
        Self(Some(0))
    }
}

impl Encode for RowCount {
    fn encode(&self, out: &mut Vec<u8>) {
        if let Some(count) = self.0 {
            (FORMAT, count).encode(out);
        }
    }
}

impl Decode for RowCount {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        // The bytes of another format remain unread, which the store reports as incompatible state.
        let has_count = i32::decode(&mut cursor.clone()).is_ok_and(|format| format == FORMAT);
        Ok(Self(if has_count { Some(<(i32, i64)>::decode(cursor)?.1) } else { None }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::format::Utf8;
    use crate::streams::operator::aggregate::Sum;
    use crate::streams::operator::table::Table;
    use crate::streams::state::store::Store;

    type Sums = Table<Utf8, (Sum<i64>, RowCount)>;

    /// Changes the count of a group, and returns the count after a restore into a new store.
    fn change(sums: &mut Sums, key: &str, change: impl FnOnce(&mut RowCount)) -> RowCount {
        sums.update(key, 0, |(_, rows)| change(rows));
        sums.keep();
        let mut restored = Sums::new(7);
        sums.changes(&mut |key, value, time| restored.restore(key, value, time).expect("the fingerprint is the same"));
        restored.get(key).expect("it has changed").1
    }

    #[test]
    fn a_new_group_is_empty_after_its_last_row() {
        let mut sums = Sums::new(7);
        change(&mut sums, "tea", |rows| (0..2).for_each(|_| rows.add()));
        let is_empty = [(); 2].map(|()| change(&mut sums, "tea", |rows| rows.remove("sums", || None)).is_empty());
        assert_eq!(is_empty, [false, true]);
    }

    #[test]
    fn a_group_of_format_1_keeps_its_sum_and_is_empty_only_if_a_function_proves_it() {
        let mut sums = Sums::new(7);
        sums.restore(b"tea", Some(b"\0\0\0\x07\x06"), 0).expect("format 1 is readable");
        assert_eq!(sums.get("tea").map(|(sum, _)| sum.value()), Some(3));
        change(&mut sums, "tea", RowCount::add);
        let is_empty = [None, None, Some(false), Some(true)]
            .map(|was_last| change(&mut sums, "tea", |rows| rows.remove("sums", || was_last)).is_empty());
        assert_eq!(is_empty, [false, false, false, true]);
        assert!(sums.restore(b"tea", Some(b"\0\0\0\x07\x06\x06\x02"), 0).is_err());
    }
}
