//! Ordering, expiry, rollback and restore of a time-indexed store in memory.

use super::*;
use crate::streams::state::store::Store;

fn store() -> TimeIndexedStore<i64, i64> {
    TimeIndexedStore::new(1, |_, time| time)
}

fn values(store: &mut TimeIndexedStore<i64, i64>, key: &str) -> Vec<(i64, i64, i64)> {
    store.range(key.as_bytes(), i64::MIN..=i64::MAX).map(|(sort_key, value, time)| (sort_key, *value, time)).collect()
}

/// Drains the pending changelog records, and returns their number.
fn emitted(store: &mut TimeIndexedStore<i64, i64>) -> usize {
    let mut count = 0;
    store.changes(&mut |_, _, _| count += 1);
    count
}

fn due(store: &mut TimeIndexedStore<i64, i64>, horizon: i64) -> Vec<i64> {
    std::iter::from_fn(|| store.next_due(horizon).map(|due| due.sort_key)).collect()
}

#[test]
fn values_are_sorted_within_each_key() {
    let mut store = store();
    for (key, sort_key) in [("ab", 1), ("a", 5), ("a", -2), ("a\0", 3)] {
        store.update(key.as_bytes(), sort_key, sort_key, || 0, |value| *value += sort_key);
    }
    assert_eq!(values(&mut store, "a"), [(-2, -2, -2), (5, 5, 5)]);
}

#[test]
fn due_values_are_removed_once_and_return_on_rollback() {
    let mut store = store();
    for sort_key in [1, 2, 3] {
        store.update(b"a", sort_key, sort_key, || 0, |value| *value += 1);
    }
    // The update postpones the due time of the first value.
    store.update(b"a", 1, 7, || 0, |value| *value += 1);
    store.keep();
    assert_eq!(due(&mut store, 3), [2]);
    store.undo();
    assert_eq!(values(&mut store, "a"), [(1, 2, 7), (2, 1, 2), (3, 1, 3)]);
    assert_eq!(due(&mut store, 8), [2, 3, 1]);
    store.keep();
    assert_eq!((due(&mut store, 100), store.len(), emitted(&mut store)), (vec![], 0, 0));
    assert_eq!((store.interner.find(b"a"), store.order.len()), (None, 0));
}

#[test]
fn values_and_stream_time_are_restored() {
    let (mut store, mut other) = (store(), store());
    store.pass(9);
    store.update(b"a", 1, 4, || 0, |value| *value += 1);
    store.update(b"a", 2, 5, || 0, |value| *value += 1);
    store.keep();
    store.changes(&mut |key, value, time| other.restore(key, value, time).expect("the fingerprint is the same"));
    assert_eq!(values(&mut other, "a"), [(1, 1, 4), (2, 1, 5)]);
    store.replace(b"a", 1, 9, None);
    store.keep();
    store.changes(&mut |key, value, time| other.restore(key, value, time).expect("the fingerprint is the same"));
    assert_eq!((values(&mut other, "a"), other.now()), (vec![(2, 1, 5)], 9));
}
