//! Each operator behaves on disk as it does in memory, across rollbacks and crashes.

use std::fmt::Debug;

use super::{TempDirectory, at, commit, compacted, restore, rng};
use crate::schema::format::Utf8;
use crate::stream::operator::foreign_key_join::ask;
use crate::stream::*;

/// Generates keys that are empty, are prefixes of each other, or differ only after the first `MAX_NAME` bytes.
fn key(number: i64) -> String {
    match number % 3 {
        0 => "k".repeat(number as usize / 3),
        1 => format!("{number:0>40}"),
        _ => format!("k\0{number}"),
    }
}

fn text<T: Debug>(all: impl IntoIterator<Item = T>) -> Vec<String> {
    let mut lines: Vec<String> = all.into_iter().map(|one| format!("{one:?}")).collect();
    lines.sort();
    lines
}

/// The rows that interactive queries can read.
fn rows<S: Readable<Kept: Debug, Span: Debug>>(store: &S) -> Vec<String> {
    let (mut keys, mut rows) = (Vec::new(), Vec::new());
    store.keys(&mut |key, span| keys.push((key.to_vec(), span)));
    for (key, of) in keys {
        store.values(&key, &mut |span, value, time| rows.push(format!("{key:?} {of:?} {span:?} {value:?} {time}")));
    }
    text(rows)
}

fn no_rows<S>(_: &S) -> Vec<String> {
    Vec::new()
}

/// Applies the same records to a store in memory and one on disk, with rollbacks, commits, checkpoints and crashes. `apply` gets a
/// key, a time and a number.
fn compare<S: Store>(
    name: &str,
    new: impl Fn() -> S,
    apply: impl Fn(&mut S, &str, i64, i64) -> Vec<String>,
    rows: fn(&S) -> Vec<String>,
) {
    let mut resumed = 0;
    for (seed, budget) in (0..6).zip([1, 3000, 30_000].into_iter().cycle()) {
        let (folder, mut rng) = (TempDirectory::new(name, budget), rng(seed));
        let (mut memory, mut disk, mut logs) = (new(), new(), [Vec::new(), Vec::new()]);
        let (mut local, _) = folder.open(&mut disk, 0).expect("the directory is writable");
        let (mut now, keys) = (100, [3, 30][seed as usize % 2]);
        for step in 0..600 {
            let context = format!("{name}, seed {seed}, step {step}");
            now += if rng(100) == 0 { 300 } else { rng(4) };
            let (key, time, number) = (key(rng(keys)), now - rng(3) * rng(15), rng(12));
            assert_eq!(apply(&mut disk, &key, time, number), apply(&mut memory, &key, time, number), "{context}");
            let settle = if rng(8) == 0 { S::undo } else { S::keep };
            [&mut memory, &mut disk].into_iter().for_each(settle);
            assert_eq!(disk.len(), memory.len(), "{context}");
            if rng(20) == 0 {
                assert_eq!(rows(&disk), rows(&memory), "{context}");
            }
            if rng(6) > 0 {
                continue;
            }
            let before = logs[1].len();
            commit(&mut memory, &mut logs[0]);
            commit(&mut disk, &mut logs[1]);
            if local.is_due() {
                local.seal(&mut disk, Some(at(before))).flush();
            }
            local.check().expect("nothing is damaged");
            if rng(10) == 0 {
                drop((local, disk));
                (memory, disk) = (new(), new());
                let from;
                (local, from) = folder.open(&mut disk, logs[1].len()).expect("nothing is damaged");
                resumed += from.unwrap_or_default();
                restore(&mut disk, &logs[1][from.unwrap_or_default()..]);
                restore(&mut memory, &logs[1]);
                assert_eq!(compacted(&logs[1]), compacted(&logs[0]), "{context}");
                assert_eq!((disk.len(), rows(&disk)), (memory.len(), rows(&memory)), "{context}");
            }
        }
    }
    assert!(resumed > 0, "no checkpoint of {name} was used");
}

fn sum(number: i64) -> impl Fn(&mut i64) {
    move |sum| *sum += number
}

#[test]
fn a_table_on_disk_equals_one_in_memory() {
    let apply = |table: &mut Table<Utf8, i64>, key: &str, time, number| match number {
        0..3 => text([table.change(key, time, Some(number).filter(|number| *number > 1))]),
        3..6 => text(table.row(key)),
        _ => text([table.update(key, time, sum(number))]),
    };
    compare("table", || Table::new(1), apply, rows);
}

#[test]
fn a_table_with_a_time_to_live_on_disk_equals_one_in_memory() {
    let apply = |table: &mut Expiring<Table<Utf8, i64>>, key: &str, time, number| {
        table.advance(time);
        let expired = text(std::iter::from_fn(|| table.next_due().map(|key| (table.expire(&key, time), key))));
        let changed = match number {
            0..3 => text([table.change(key, time, Some(number).filter(|number| *number > 1))]),
            _ => text([table.update(key, time, sum(number))]),
        };
        [expired, changed, text(table.due())].concat()
    };
    compare("expiring", || Expiring::new(Table::new(1), 40), apply, rows);
}

#[test]
fn a_versioned_table_on_disk_equals_one_in_memory() {
    let apply = |table: &mut VersionedTable<Utf8, i64>, key: &str, time, number| match number {
        0..6 => text(table.change(key, time, Some(number).filter(|number| *number > 1))),
        _ => text(table.row_at(key, time - number * 5)),
    };
    compare("versions", || VersionedTable::new(1, 60), apply, rows);
}

#[test]
fn a_row_that_is_ahead_keeps_its_time_and_advances_no_restored_clock() {
    let (folder, new) = (TempDirectory::new("ahead", 1), || VersionedTable::<Utf8, i64>::new(1, 10));
    let (mut table, mut log) = (new(), Vec::new());
    let (mut local, _) = folder.open(&mut table, 0).expect("the directory is writable");
    for (key, time) in [("salt", 9000), ("tea", 20), ("tea", 25), ("rice", 9000)] {
        table.change(key, time, Some(time));
        table.hold_clock(100, i64::MIN);
        table.keep();
        commit(&mut table, &mut log);
    }
    local.seal(&mut table, Some(at(log.len()))).flush();
    drop((local, table));
    let (mut on_disk, mut in_memory) = (new(), new());
    let (_local, from) = folder.open(&mut on_disk, log.len()).expect("nothing is damaged");
    assert_eq!(from, Some(log.len()));
    restore(&mut in_memory, &log);
    for mut table in [on_disk, in_memory] {
        table.keep();
        let found = [("tea", 22), ("rice", 8999), ("rice", 9000), ("salt", 9000)];
        assert_eq!(
            found.map(|(key, time)| table.row_at(key, time).map(|(_, since)| since)),
            [Some(20), None, Some(9000), Some(9000)]
        );
    }
}

/// The replica wrote the row while it was active, and then receives the row's deletion from the changelog.
#[test]
fn a_row_does_not_outlive_a_restored_deletion() {
    let [mut replica, mut active] = [(); 2].map(|()| VersionedTable::<Utf8, i64>::new(1, 10));
    for table in [&mut replica, &mut active] {
        table.change("tea", 0, Some(1));
        table.change("rice", 50, Some(1));
        table.keep();
        commit(table, &mut Vec::new());
    }
    let mut log = Vec::new();
    active.change("tea", 55, None);
    active.keep();
    commit(&mut active, &mut log);
    restore(&mut replica, &log);
    replica.change("rice", 100, Some(2));
    replica.keep();
    assert_eq!(replica.get("tea", 100), None);
}

#[test]
fn windows_on_disk_equal_those_in_memory() {
    let apply = |windows: &mut Windows<Utf8, i64>, key: &str, time, number| {
        let updates = text(windows.of(time).map(|window| (window, *windows.update(key, window, time, sum(number)).0)));
        [updates, text(std::iter::from_fn(|| windows.next_final())), text(windows.due())].concat()
    };
    compare("windows", || Windows::new(1, TimeWindows { size: 90, every: 30, grace: 10 }), apply, rows);
}

#[test]
fn sessions_on_disk_equal_those_in_memory() {
    let apply = |sessions: &mut Sessions<Utf8, i64>, key: &str, time, number| {
        let windows = sessions.of(key, time, |all, one| *all += one);
        let updates = text(windows.map(|window| (window, *sessions.update(key, window, time, sum(number)).0)));
        let merged = text(std::iter::from_fn(|| sessions.next_merged()));
        [updates, merged, text(std::iter::from_fn(|| sessions.next_final()))].concat()
    };
    compare("sessions", || Sessions::new(1, SessionWindows { gap: 4, grace: 80 }), apply, rows);
}

#[test]
fn sliding_windows_on_disk_equal_those_in_memory() {
    let apply = |windows: &mut Sliding<Utf8, i64>, key: &str, time, number| {
        let updates =
            text(windows.of(key, time).map(|window| (window, *windows.update(key, window, time, sum(number)).0)));
        [updates, text(std::iter::from_fn(|| windows.next_final()))].concat()
    };
    compare("sliding", || Sliding::new(1, SlidingWindows { reach: 20, grace: 30 }), apply, rows);
}

#[test]
fn a_join_on_disk_equals_one_in_memory() {
    let apply = |join: &mut StreamJoin<Utf8, i64, i64>, key: &str, time, number| {
        let pairs = if number % 4 == 0 { join.left(key, time, number) } else { join.right(key, time, number) };
        [text(pairs), text(join.due()), text(join.pending())].concat()
    };
    compare("join", || StreamJoin::new(1, JoinWindow { before: 5, after: 15, grace: 40 }, Join::Outer), apply, no_rows);
}

#[test]
fn deduplication_and_suppression_on_disk_equal_those_in_memory() {
    compare(
        "dedupe",
        || Deduplicate::<Utf8>::new(1, 12),
        |seen, key, time, _| text([seen.is_first(key, time)]),
        no_rows,
    );
    let apply = |buffer: &mut SuppressBuffer<Utf8, i64>, key: &str, time, number| {
        buffer.put(key, time, Some(number));
        text(std::iter::from_fn(|| buffer.next_due()))
    };
    compare("suppress", || SuppressBuffer::new(1, SuppressConfig { wait: 50, most: usize::MAX }), apply, no_rows);
}

#[test]
fn timers_on_disk_equal_those_in_memory() {
    let apply = |timers: &mut Timers<Utf8, i64>, key: &str, time, number: i64| {
        let mut fired = Vec::new();
        timers.pass_record(key, time);
        while let Some(due) = timers.next_due().expect("no timer repeats") {
            let turn = timers.turn::<()>(&due.key, due.time);
            fired.push((due.key.clone(), due.time, turn.value));
            timers.put(&due.key, turn);
        }
        let mut turn = timers.turn::<()>(key, time);
        turn.value = (number > 0).then_some(turn.value.unwrap_or_default() + number);
        if number < 2 {
            turn.stage.cancel_timer()
        } else {
            turn.stage.set_timer(time + 10 * (number - 3))
        }
        timers.put(key, turn);
        text(fired)
    };
    compare("timers", || Timers::new(1), apply, rows);
}

#[test]
fn a_foreign_key_index_on_disk_equals_one_in_memory() {
    let apply = |index: &mut ForeignKeyIndex<Utf8, Utf8>, left: &str, time: i64, number: i64| {
        if number > 7 {
            return text(index.answers(key(number - 8).as_str(), Some(&time)));
        }
        let change = Change { old: Some(time % 5), new: Some(number % 5), time };
        let subscriptions = ask::<Utf8, _, _>(left, &change, Join::Left, |row| Some(key(*row)));
        text(
            subscriptions
                .map(|(right, subscription)| index.ask(right.as_str(), &subscription, time, Some((&number, 0)))),
        )
    };
    compare("references", || ForeignKeyIndex::new(1), apply, no_rows);
}

#[test]
fn a_removed_key_hides_no_other_while_a_window_closes_in_steps() {
    let (folder, mut log) = (TempDirectory::new("windows-removed", 1), Vec::new());
    let mut windows = Windows::<Utf8, i64>::new(1, TimeWindows { size: 60, every: 60, grace: 0 });
    let _local = folder.open(&mut windows, 0).expect("the directory is writable");
    let window = windows.of(1).next().expect("it is open");
    for key in ["a", "b", "c"] {
        windows.update(key, window, 1, |count| *count += 1);
    }
    windows.keep();
    commit(&mut windows, &mut log);
    assert_eq!(windows.remove("c", window, 2), Some(1));
    windows.pass(60);
    for expected in ["a", "b"] {
        windows.limit(1);
        assert_eq!(windows.next_final().map(|closed| closed.key).as_deref(), Some(expected));
        windows.keep();
        commit(&mut windows, &mut log);
    }
    assert_eq!(windows.len(), 0);
}
