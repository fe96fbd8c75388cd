//! Tests that snapshots restore every kind of store, and that unusable snapshots are ignored.

use std::collections::BTreeMap;

use super::*;
use crate::schema::format::Utf8;
use crate::streams::operator::dedupe::Deduplicate;
use crate::streams::operator::sessions::{SessionWindows, Sessions};
use crate::streams::operator::sliding::{Sliding, SlidingWindows};
use crate::streams::operator::stream_join::{Join, JoinWindow, StreamJoin};
use crate::streams::operator::suppress::{SuppressBuffer, SuppressConfig};
use crate::streams::operator::table::Table;
use crate::streams::operator::timers::Timers;
use crate::streams::operator::versioned_table::VersionedTable;
use crate::streams::operator::window::TimeWindows;
use crate::streams::operator::windowed::Windows;

const TOPIC: TopicId = (3, 4);
const TIMES: [(i64, &str); 5] = [(1, "a"), (12, "b"), (14, "a"), (13, ""), (20, "b")];

/// A path that is unique to a test. Any existing file is removed.
fn path(test: &str) -> PathBuf {
    let path = std::env::temp_dir().join(format!("snapshot-{test}-{}", std::process::id()));
    fs::remove_file(&path).ok();
    path
}

fn position(next: i64) -> ChangelogPosition {
    ChangelogPosition { topic: TOPIC, next }
}

/// The full content of a store, as changelog records.
fn all(store: &mut dyn Store) -> BTreeMap<Vec<u8>, (Option<Vec<u8>>, i64)> {
    let mut all = BTreeMap::new();
    store.all(&mut |key, value, time| {
        all.insert(key.to_vec(), (value.map(<[u8]>::to_vec), time));
    });
    all
}

/// Loads a snapshot. Returns the changelog offset at which the restore continues.
fn read(path: &Path, store: &mut dyn Store) -> io::Result<i64> {
    let mut snapshot = Snapshot::open(path, TOPIC)?;
    while let Some(entry) = snapshot.next()? {
        store.load(entry.key, entry.value, entry.time).expect("the fingerprint is the same");
    }
    store.loaded();
    Ok(snapshot.next)
}

/// Asserts that a store that has seen all `TIMES` is restored unchanged.
fn assert_round_trip<S: Store>(name: &str, new: impl Fn() -> S, visit: impl Fn(&mut S, i64, &'static str)) {
    let (path, mut store, mut again) = (path(name), new(), new());
    for (time, key) in TIMES {
        visit(&mut store, time, key);
        store.keep();
    }
    write(&path, position(7), &mut store).expect("the file can be written");
    assert_eq!(read(&path, &mut again).expect("the snapshot is intact"), 7, "{name}");
    assert!(!store.is_empty(), "{name}");
    assert_eq!((again.len(), all(&mut again)), (store.len(), all(&mut store)), "{name}");
    fs::remove_file(path).expect("it exists");
}

#[test]
fn every_kind_of_store_is_restored() {
    assert_round_trip(
        "table",
        || Table::<Utf8, i64>::new(1),
        |table, time, key| {
            table.replace(key, time, Some(time));
        },
    );
    let config = TimeWindows { size: 10, every: 5, grace: 5 };
    assert_round_trip(
        "windows",
        || Windows::<Utf8, i64>::new(1, config),
        |windows, time, key| {
            for window in windows.of(time) {
                windows.update(key, window, time, |sum| *sum += time);
            }
        },
    );
    assert_round_trip(
        "sessions",
        || Sessions::<Utf8, i64>::new(1, SessionWindows { gap: 9, grace: 5 }),
        |sessions, time, key| {
            for window in sessions.of(key, time, |all, one| *all += one) {
                sessions.update(key, window, time, |sum| *sum += time);
            }
        },
    );
    assert_round_trip(
        "sliding",
        || Sliding::<Utf8, i64>::new(1, SlidingWindows { reach: 9, grace: 5 }),
        |sliding, time, key| {
            for window in sliding.of(key, time) {
                sliding.update(key, window, time, |sum| *sum += time);
            }
        },
    );
    assert_round_trip(
        "once",
        || Deduplicate::<Utf8>::new(1, 20),
        |once, time, key| {
            once.is_first(key, time);
        },
    );
    assert_round_trip(
        "timers",
        || Timers::<Utf8, i64>::new(1),
        |timers, time, key| {
            timers.pass(time);
            let mut turn = timers.turn::<()>(key, time);
            turn.value = Some(time);
            turn.stage.wake_at(100);
            timers.put(key, turn).for_each(drop);
        },
    );
    assert_round_trip(
        "versions",
        || VersionedTable::<Utf8, i64>::new(1, 100),
        |rows, time, key| {
            rows.change(key, time, Some(1));
        },
    );
    let within = JoinWindow { before: 5, after: 5, grace: 5 };
    assert_round_trip(
        "pairs",
        || StreamJoin::<Utf8, i64, i64>::new(1, within, Join::Left),
        |pairs, time, key| {
            if time % 2 == 0 { pairs.left(key, time, time) } else { pairs.right(key, time, time) }.for_each(drop);
        },
    );
}

#[test]
fn an_empty_snapshot_carries_the_stream_time() {
    let (path, hold) = (path("time"), SuppressConfig { wait: 10, most: 100 });
    let (mut held, mut again) = (SuppressBuffer::<Utf8, i64>::new(1, hold), SuppressBuffer::<Utf8, i64>::new(1, hold));
    held.put("a", 0, Some(1));
    held.put("a", 100, Some(2));
    assert!(held.next_due().is_some());
    held.keep();
    write(&path, position(7), &mut held).expect("the file can be written");
    read(&path, &mut again).expect("the snapshot is intact");
    again.put("b", 50, Some(1));
    assert_eq!(again.next_due().map(|due| due.time), Some(50));
    fs::remove_file(path).expect("it exists");
}

#[test]
fn names_with_dots_do_not_collide() {
    let names = ["shop.v1-counts-0", "shop.v1-counts-1"].map(|name| with_suffix(Path::new(name), "new"));
    assert_eq!(
        names.each_ref().map(|name| name.to_str()),
        [Some("shop.v1-counts-0.new"), Some("shop.v1-counts-1.new")]
    );
}

#[test]
fn a_damaged_snapshot_is_detected() {
    let (path, mut table) = (path("damaged"), Table::<Utf8, i64>::new(1));
    for (time, key) in TIMES {
        table.replace(key, time, Some(time));
    }
    table.keep();
    write(&path, position(7), &mut table).expect("the file can be written");
    let intact = fs::read(&path).expect("it exists");
    // Flips a bit in each byte after the header, where only the checksum can detect it.
    for index in 52..intact.len() {
        let mut bytes = intact.clone();
        bytes[index] ^= 1;
        fs::write(&path, &bytes).expect("it can be written");
        let mut snapshot = Snapshot::open(&path, TOPIC).expect("the header is intact");
        let read = std::iter::from_fn(|| snapshot.next().map(|entry| entry.map(drop)).transpose());
        assert!(read.take(100).any(|entry| entry.is_err()), "byte {index}");
    }
    for length in 0..intact.len() {
        fs::write(&path, &intact[..length]).expect("it can be written");
        assert!(read(&path, &mut Table::<Utf8, i64>::new(1)).is_err(), "{length} bytes");
    }
    fs::remove_file(path).expect("it exists");
}

#[test]
fn a_snapshot_of_another_topic_or_version_is_rejected() {
    let (path, mut table) = (path("foreign"), Table::<Utf8, i64>::new(1));
    write(&path, position(7), &mut table).expect("the file can be written");
    let refusal = |topic| Snapshot::open(&path, topic).err().map(|error| error.to_string());
    assert_eq!(refusal(TOPIC), None);
    assert_eq!(refusal((3, 5)).as_deref(), Some("its changelog topic was recreated, or is on another cluster"));
    fs::write(&path, b"topology\0\0\0\x02 and something else, as long as a head, or longer")
        .expect("it can be written");
    assert_eq!(refusal(TOPIC).as_deref(), Some("it was written in another format version"));
    fs::remove_file(path).expect("it exists");
}
