//! Rows expire in the order of their last updates, through rollbacks, restores and edits of the time to live.

use topology_codec::{Cursor, DecodeError};

use super::*;
use crate::schema::format::Utf8;
use crate::stream::aggregate::{Accumulator, Collect, Collection, CountDistinct};
use crate::streams::state::disk::is_repaired_by_rebuild;
use crate::streams::state::disk::tests::{TempDirectory, at, commit, compacted, restore};

fn table(ttl: i64) -> Expiring<Table<Utf8, i64>> {
    Expiring::new(Table::new(1), ttl)
}

/// The keys that expire up to a watermark, each with the time of its deletion.
fn expired<S: Expirable<Key = Utf8>>(store: &mut Expiring<S>, watermark: i64) -> Vec<(String, i64)> {
    store.advance(watermark);
    std::iter::from_fn(|| store.next_due().and_then(|key| store.expire(&key, watermark).map(|(_, time)| (key, time))))
        .collect()
}

#[test]
fn a_row_exists_until_its_latest_update_plus_the_time_to_live() {
    let mut table = table(10);
    for (key, time) in [("tea", 1), ("rice", 2), ("salt", 3), ("tea", 5), ("tea", 4)] {
        assert_eq!(table.change(key, time, Some(time)).time, time);
    }
    table.change("salt", 6, None);
    assert_eq!([14, 15, i64::MAX].map(|time| table.get("tea", time).copied()), [Some(4), None, Some(4)]);
    assert_eq!(expired(&mut table, 11), []);
    assert_eq!(expired(&mut table, 15), [("rice".to_owned(), 12), ("tea".to_owned(), 15)]);
    assert_eq!((table.len(), table.due()), (0, None));
}

#[test]
fn a_rollback_restores_rows_and_their_expiry() {
    let mut table = table(10);
    table.change("tea", 1, Some(1));
    table.change("rice", 5, Some(1));
    table.keep();
    assert_eq!(expired(&mut table, 12).len(), 1);
    table.change("rice", 12, Some(2));
    table.change("salt", 12, Some(2));
    table.undo();
    assert_eq!(expired(&mut table, 99), [("tea".to_owned(), 11), ("rice".to_owned(), 15)]);
}

#[test]
fn the_changelog_is_that_of_a_store_without_a_time_to_live() {
    let (mut plain, mut expiring, mut logs) = (Table::<Utf8, i64>::new(1), table(99), [Vec::new(), Vec::new()]);
    for (key, time) in [("tea", 1), ("rice", 2), ("tea", 7)] {
        plain.change(key, time, Some(time));
        expiring.change(key, time, Some(time));
        for (store, log) in [&mut plain as &mut dyn Store, &mut expiring].into_iter().zip(&mut logs) {
            store.keep();
            commit(store, log);
        }
    }
    assert_eq!(logs[0], logs[1]);
    let (mut restored, mut loaded) = (table(10), table(10));
    restore(&mut restored, &logs[0]);
    plain.all(&mut |key, value, time| loaded.load(key, value.unwrap(), time).unwrap());
    loaded.loaded();
    for mut table in [restored, loaded] {
        assert_eq!(expired(&mut table, 99), [("rice".to_owned(), 12), ("tea".to_owned(), 17)]);
    }
}

#[test]
fn files_are_rebuilt_if_a_time_to_live_is_added_or_removed() {
    let new = |expires| -> Box<dyn Store> {
        if expires { Box::new(table(10)) } else { Box::new(Table::<Utf8, i64>::new(1)) }
    };
    for expired_before in [false, true] {
        let (folder, mut old) = (TempDirectory::new("edited-ttl", 1), new(expired_before));
        let (mut local, _) = folder.open(&mut *old, 0).expect("the directory is writable");
        local.seal(&mut *old, Some(at(0))).flush();
        drop((local, old));
        let error = folder.open(&mut *new(!expired_before), 0).expect_err("the files are refused");
        assert!(is_repaired_by_rebuild(&error), "{error}");
    }
}

#[derive(Clone, Debug, Default)]
struct Collections(CountDistinct, Collect<i64>);

impl Accumulator for Collections {
    fn collections(&mut self, visit: &mut dyn FnMut(&mut dyn Collection)) {
        visit(&mut self.0);
        visit(&mut self.1);
    }
}

impl Encode for Collections {
    fn encode(&self, out: &mut Vec<u8>) {
        self.0.encode(out);
        self.1.encode(out);
    }
}

impl Decode for Collections {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        Decode::decode(cursor).map(|(distinct, all)| Self(distinct, all))
    }
}

#[test]
fn spilled_collections_expire_with_their_row() {
    let store = Incremental::new(Table::<Utf8, Collections>::new(1)).logging_distinct();
    let (mut store, mut log) = (Expiring::new(store, 10), Vec::new());
    for time in [1, 20] {
        for value in 0..3000 {
            store.update("tea", time, |kept| {
                kept.0.add(value);
                kept.1.add(value);
            });
            store.keep();
        }
        commit(&mut store, &mut log);
        assert!(compacted(&log).len() > 2, "the collections have spilled");
        let (row, _) = store.expire("tea", time + 10).expect("it has expired");
        assert_eq!((row.0.value::<i64>(), row.1.value()), (3000, Vec::from_iter(0..3000)));
        store.keep();
    }
    commit(&mut store, &mut log);
    assert_eq!((compacted(&log).len(), store.logged_len()), (0, 0));
}
