//! Ordering, expiry, rollback and restore of a time-indexed store in memory.

use super::*;
use crate::streams::state::store::Store;

fn series() -> TimeIndexedStore<i64, i64> {
    TimeIndexedStore::new(1, |_, time| time)
}

fn values(series: &mut TimeIndexedStore<i64, i64>, key: &str) -> Vec<(i64, i64, i64)> {
    series.range(key.as_bytes(), i64::MIN..=i64::MAX).map(|(place, value, time)| (place, *value, time)).collect()
}

/// The number of pending changelog records.
fn told(series: &mut TimeIndexedStore<i64, i64>) -> usize {
    let mut told = 0;
    series.changes(&mut |_, _, _| told += 1);
    told
}

fn due(series: &mut TimeIndexedStore<i64, i64>, horizon: i64) -> Vec<i64> {
    std::iter::from_fn(|| series.next_due(horizon).map(|due| due.place)).collect()
}

#[test]
fn values_are_sorted_within_each_key() {
    let mut series = series();
    for (key, place) in [("ab", 1), ("a", 5), ("a", -2), ("a\0", 3)] {
        series.update(key.as_bytes(), place, place, || 0, |value| *value += place);
    }
    assert_eq!(values(&mut series, "a"), [(-2, -2, -2), (5, 5, 5)]);
}

#[test]
fn due_values_are_removed_once_and_return_on_rollback() {
    let mut series = series();
    for place in [1, 2, 3] {
        series.update(b"a", place, place, || 0, |value| *value += 1);
    }
    // The update postpones the due time of the first value.
    series.update(b"a", 1, 7, || 0, |value| *value += 1);
    series.keep();
    assert_eq!(due(&mut series, 3), [2]);
    series.undo();
    assert_eq!(values(&mut series, "a"), [(1, 2, 7), (2, 1, 2), (3, 1, 3)]);
    assert_eq!(due(&mut series, 8), [2, 3, 1]);
    series.keep();
    assert_eq!((due(&mut series, 100), series.len(), told(&mut series)), (vec![], 0, 0));
    assert_eq!((series.interner.find(b"a"), series.order.len()), (None, 0));
}

#[test]
fn values_and_stream_time_are_restored() {
    let (mut series, mut other) = (series(), series());
    series.pass(9);
    series.update(b"a", 1, 4, || 0, |value| *value += 1);
    series.update(b"a", 2, 5, || 0, |value| *value += 1);
    series.keep();
    series.changes(&mut |key, value, time| other.restore(key, value, time).expect("the fingerprint is the same"));
    assert_eq!(values(&mut other, "a"), [(1, 1, 4), (2, 1, 5)]);
    series.replace(b"a", 1, 9, None);
    series.keep();
    series.changes(&mut |key, value, time| other.restore(key, value, time).expect("the fingerprint is the same"));
    assert_eq!((values(&mut other, "a"), other.now()), (vec![(2, 1, 5)], 9));
}
