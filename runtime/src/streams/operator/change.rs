//! Table updates, as pairs of the old and the new row.
//!
//! A stage over a table receives the old row as well as the new one. So a row that no longer passes a filter is deleted
//! downstream, and an aggregate can retract the old value before it adds the new one.
//!
//! Stages that store two tables, join them, and write the resulting table:
//!
//! ```
//! use topology_runtime::format::{Nullable, Utf8};
//! use topology_runtime::stream::{Change, Table};
//! use topology_runtime::{HandlerError, Output, Topic};
//!
//! const ADDRESSES: Topic<Utf8, Nullable<Utf8>> = Topic::new("addresses");
//!
//! struct State {
//!     names: Table<Utf8, String>,
//!     streets: Table<Utf8, String>,
//! }
//!
//! fn name(key: &str, event: &Option<String>, state: &mut State, output: &mut Output) -> Result<(), HandlerError> {
//!     let change = state.names.change(key, output.time(), event.clone());
//!     // An inner join: an address needs both a name and a street.
//!     let change = change.join(state.streets.row(key), |name, street| Some(format!("{}, {}", name?, street?)));
//!     change.map_or(Ok(()), |change| address(key, &change, output))
//! }
//!
//! fn street(key: &str, event: &Option<String>, state: &mut State, output: &mut Output) -> Result<(), HandlerError> {
//!     let change = state.streets.change(key, output.time(), event.clone());
//!     let change = change.join(state.names.row(key), |street, name| Some(format!("{}, {}", name?, street?)));
//!     change.map_or(Ok(()), |change| address(key, &change, output))
//! }
//!
//! fn address(key: &str, change: &Change<String>, output: &mut Output) -> Result<(), HandlerError> {
//!     output.at(change.time, |output| output.send(&ADDRESSES, key, &change.new))
//! }
//! # let _ = (name, street);
//! ```

use topology_codec::{Cursor, Decode, DecodeError, Encode};

use crate::record::error::HandlerError;

/// The old and the new value of a row. The functions of this module never return one in which both are `None`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change<V> {
    /// The old row; `None` for an insertion.
    pub old: Option<V>,
    /// The new row; `None` for a deletion.
    pub new: Option<V>,
    /// The event time of the change, in milliseconds since 1970.
    pub time: i64,
}

impl<V> Change<V> {
    /// The changes that turn the old rows of a key into its new rows. Deletions come first, so that the last change is
    /// a deletion only if no row remains.
    pub fn between(old: Vec<V>, new: Vec<V>, time: i64) -> impl Iterator<Item = Self> {
        let count = old.len().max(new.len());
        let padded =
            |rows: Vec<V>| std::iter::repeat_with(|| None).take(count - rows.len()).chain(rows.into_iter().map(Some));
        padded(old).zip(padded(new)).map(move |(old, new)| Self { old, new, time })
    }

    /// Applies `of` to the old and the new row. Returns `None` if neither has a result.
    ///
    /// This implements both `map` and `filter`.
    pub fn then<W>(&self, mut of: impl FnMut(&V) -> Option<W>) -> Option<Change<W>> {
        self.join(None, |row, _: Option<&()>| row.and_then(&mut of))
    }

    /// Joins the old and the new row with the row of another table. Returns `None` if neither has a result.
    ///
    /// `of` determines the join type: for an inner join it returns `None` if either row is missing.
    pub fn join<W, R>(
        &self,
        other: Option<(&R, i64)>,
        mut of: impl FnMut(Option<&V>, Option<&R>) -> Option<W>,
    ) -> Option<Change<W>> {
        let (row, time) = other.map_or((None, self.time), |(row, time)| (Some(row), self.time.max(time)));
        let (old, new) = (of(self.old.as_ref(), row), of(self.new.as_ref(), row));
        (old.is_some() || new.is_some()).then_some(Change { old, new, time })
    }

    /// Regroups the change by a new key. Returns one change if the key is the same; otherwise a retraction for the old
    /// key, then an insertion for the new one.
    pub fn by<K: PartialEq>(self, mut group: impl FnMut(&V) -> K) -> impl Iterator<Item = (K, Self)> {
        let Self { old, new, time } = self;
        let (from, to) = (old.as_ref().map(&mut group), new.as_ref().map(&mut group));
        let (first, second) = if from == to {
            (from.map(|key| (key, Self { old, new, time })), None)
        } else {
            let first = from.map(|key| (key, Self { old, new: None, time }));
            (first, to.map(|key| (key, Self { old: None, new, time })))
        };
        first.into_iter().chain(second)
    }
}

/// Applies a `filter` or a `map` to the rows of a key.
pub fn derive<V, W>(rows: &[V], of: impl FnMut(&V) -> Option<W>) -> Vec<W> {
    rows.iter().filter_map(of).collect()
}

/// Prevents a `merge` from deleting a key that another input still has: adds that input's row to `old` and `new`.
pub fn or_remaining<V: Clone>(
    mut old: Vec<V>,
    mut new: Vec<V>,
    remaining: impl FnOnce() -> Option<(V, i64)>,
) -> (Vec<V>, Vec<V>) {
    if new.is_empty()
        && !old.is_empty()
        && let Some((row, _)) = remaining()
    {
        old.push(row.clone());
        new.push(row);
    }
    (old, new)
}

/// The error of a stage that must retract a row that it never added. Continuing would give wrong results.
pub fn unknown_row(stage: &str) -> HandlerError {
    HandlerError::reject(format!(
        "stage `{stage}` cannot retract a row that it never added: the row is older than the stage, or its record \
         was skipped. Run `topology processors reset` to reprocess all rows"
    ))
}

impl<V: Encode> Encode for Change<V> {
    fn encode(&self, out: &mut Vec<u8>) {
        self.old.encode(out);
        self.new.encode(out);
        self.time.encode(out);
    }
}

impl<V: Decode> Decode for Change<V> {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        Ok(Self { old: Decode::decode(cursor)?, new: Decode::decode(cursor)?, time: Decode::decode(cursor)? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn change(old: Option<i64>, new: Option<i64>) -> Change<i64> {
        Change { old, new, time: 5 }
    }

    #[test]
    fn a_filter_deletes_only_rows_that_passed_before() {
        let even = |row: &i64| (row % 2 == 0).then_some(*row);
        assert_eq!(change(Some(2), Some(4)).then(even), Some(change(Some(2), Some(4))));
        assert_eq!(change(Some(2), Some(3)).then(even), Some(change(Some(2), None)));
        assert_eq!(change(Some(1), Some(4)).then(even), Some(change(None, Some(4))));
        assert_eq!(change(Some(1), Some(3)).then(even), None);
        assert_eq!(change(Some(2), None).then(even), Some(change(Some(2), None)));
        assert_eq!(change(Some(1), None).then(even), None);
    }

    #[test]
    fn rows_are_deleted_before_the_remaining_rows_are_updated() {
        let between = |old: &[i64], new: &[i64]| Change::between(old.to_vec(), new.to_vec(), 5).collect::<Vec<_>>();
        assert_eq!(between(&[1], &[2]), [change(Some(1), Some(2))]);
        assert_eq!(between(&[1, 2], &[3]), [change(Some(1), None), change(Some(2), Some(3))]);
        assert_eq!(between(&[], &[1, 2]), [change(None, Some(1)), change(None, Some(2))]);
        assert_eq!(between(&[], &[]), []);
    }

    #[test]
    fn a_join_emits_nothing_without_an_old_or_new_row() {
        let inner = |left: Option<&i64>, right: Option<&i64>| Some(left? + right?);
        assert_eq!(change(None, Some(1)).join(None, inner), None);
        assert_eq!(change(None, None).join(Some((&1, 9)), inner), None);
        let outer = |left: Option<&i64>, right: Option<&i64>| {
            (left.is_some() || right.is_some()).then(|| left.unwrap_or(&0) + right.unwrap_or(&0))
        };
        assert_eq!(change(None, None).join(None, outer), None);
        // The result has the later time of the two rows.
        assert_eq!(
            change(Some(1), None).join(Some((&1, 9)), outer),
            Some(Change { old: Some(2), new: Some(1), time: 9 })
        );
    }

    #[test]
    fn a_regrouped_row_is_retracted_before_it_is_added() {
        let groups = |change: Change<i64>| change.by(|row| row / 10).collect::<Vec<_>>();
        assert_eq!(groups(change(Some(11), Some(12))), [(1, change(Some(11), Some(12)))]);
        assert_eq!(groups(change(Some(11), Some(22))), [(1, change(Some(11), None)), (2, change(None, Some(22)))]);
        assert_eq!(groups(change(None, Some(22))), [(2, change(None, Some(22)))]);
        assert_eq!(groups(change(Some(11), None)), [(1, change(Some(11), None))]);
        assert_eq!(groups(change(None, None)), []);
    }
}
