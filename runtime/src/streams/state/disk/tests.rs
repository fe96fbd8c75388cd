//! Each kind of store behaves on disk as it does in memory, across crashes; and bad files never give a wrong value.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::fs;
use std::path::{Path, PathBuf};

use super::budget::Budget;
use super::checkpoint::LocalStore;
use super::directory::StateDirectory;
use crate::schema::format::Utf8;
use crate::stream::operator::foreign_key_join::ask;
use crate::stream::*;
use crate::streams::state::changelog_reader::LogExtent;
use crate::streams::state::snapshot::ChangelogPosition;

const TOPIC: (i64, i64) = (1, 2);

pub(crate) type Record = (Vec<u8>, Option<Vec<u8>>, i64);

/// A state directory that is deleted on drop.
pub(crate) struct Folder(PathBuf, StateDirectory);

impl Folder {
    pub(crate) fn new(test: &str, budget: usize) -> Self {
        let parent =
            Some(PathBuf::from("/dev/shm")).filter(|memory| memory.is_dir()).unwrap_or_else(std::env::temp_dir);
        let path = parent.join(format!("topology-disk-{test}-{}", std::process::id()));
        fs::remove_dir_all(&path).ok();
        Self(path.clone(), StateDirectory::new(path, Budget::synchronous(budget)))
    }

    pub(crate) fn path(&self) -> &Path {
        &self.0
    }

    pub(crate) fn directory(&self) -> &StateDirectory {
        &self.1
    }

    /// Opens a store whose changelog has `end` records. Returns it with the offset of its checkpoint.
    pub(crate) fn open(&self, store: &mut dyn Store, end: usize) -> std::io::Result<(LocalStore, Option<usize>)> {
        let changelog = LogExtent { topic: "changelog", id: Some(TOPIC), first: 0, end: end as i64 };
        let (local, position) = LocalStore::open(&self.1, "store", Some(&changelog), store)?;
        Ok((local, position.map(|position| position.next as usize)))
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        fs::remove_dir_all(&self.0).ok();
    }
}

/// The files of all stores in a state directory, in order.
pub(crate) fn files(folder: &Path) -> Vec<PathBuf> {
    let entries = |folder: &Path| fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path());
    let stores = entries(folder).filter(|path| path.extension().is_some_and(|extension| extension == "lsm"));
    let all = stores.flat_map(|store| entries(&store).chain(entries(&store.join("tables"))));
    let mut files: Vec<PathBuf> = all.filter(|path| path.is_file()).collect();
    files.sort();
    files
}

pub(crate) fn at(next: usize) -> ChangelogPosition {
    ChangelogPosition { topic: TOPIC, next: next as i64 }
}

pub(crate) fn commit(store: &mut dyn Store, log: &mut Vec<Record>) {
    store.changes(&mut |key, value, time| log.push((key.to_vec(), value.map(<[u8]>::to_vec), time)));
}

pub(crate) fn restore(store: &mut dyn Store, records: &[Record]) {
    for (key, value, time) in records {
        store.restore(key, value.as_deref(), *time).expect("the store has written it");
    }
}

/// The values that remain of a changelog after compaction.
pub(crate) fn compacted(log: &[Record]) -> BTreeMap<&[u8], &[u8]> {
    let last: BTreeMap<&[u8], _> = log.iter().map(|(key, value, _)| (key.as_slice(), value.as_deref())).collect();
    last.into_iter().filter_map(|(key, value)| Some((key, value?))).collect()
}

pub(crate) fn dice(seed: u64) -> impl FnMut(i64) -> i64 {
    let mut state = seed;
    move |sides| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (state >> 33) as i64 % sides
    }
}

/// Keys that are empty, prefixes of each other, or so long that they differ only after their local name is cut off.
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

/// All that interactive queries see.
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
        let (folder, mut dice) = (Folder::new(name, budget), dice(seed));
        let (mut memory, mut disk, mut logs) = (new(), new(), [Vec::new(), Vec::new()]);
        let (mut local, _) = folder.open(&mut disk, 0).expect("the directory is writable");
        let (mut now, keys) = (100, [3, 30][seed as usize % 2]);
        for step in 0..600 {
            let place = format!("{name}, seed {seed}, step {step}");
            now += if dice(100) == 0 { 300 } else { dice(4) };
            let (key, time, number) = (key(dice(keys)), now - dice(3) * dice(15), dice(12));
            assert_eq!(apply(&mut disk, &key, time, number), apply(&mut memory, &key, time, number), "{place}");
            let settle = if dice(8) == 0 { S::undo } else { S::keep };
            [&mut memory, &mut disk].into_iter().for_each(settle);
            assert_eq!(disk.len(), memory.len(), "{place}");
            if dice(20) == 0 {
                assert_eq!(rows(&disk), rows(&memory), "{place}");
            }
            if dice(6) > 0 {
                continue;
            }
            let before = logs[1].len();
            commit(&mut memory, &mut logs[0]);
            commit(&mut disk, &mut logs[1]);
            if local.is_due() {
                local.seal(&mut disk, Some(at(before))).flush();
            }
            local.check().expect("nothing is damaged");
            if dice(10) == 0 {
                drop((local, disk));
                (memory, disk) = (new(), new());
                let from;
                (local, from) = folder.open(&mut disk, logs[1].len()).expect("nothing is damaged");
                resumed += from.unwrap_or_default();
                restore(&mut disk, &logs[1][from.unwrap_or_default()..]);
                restore(&mut memory, &logs[1]);
                assert_eq!(compacted(&logs[1]), compacted(&logs[0]), "{place}");
                assert_eq!((disk.len(), rows(&disk)), (memory.len(), rows(&memory)), "{place}");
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
fn a_versioned_table_on_disk_equals_one_in_memory() {
    let apply = |table: &mut VersionedTable<Utf8, i64>, key: &str, time, number| match number {
        0..6 => text(table.change(key, time, Some(number).filter(|number| *number > 1))),
        _ => text(table.row_at(key, time - number * 5)),
    };
    compare("versions", || VersionedTable::new(1, 60), apply, rows);
}

#[test]
fn a_row_that_is_ahead_keeps_its_time_and_advances_no_restored_clock() {
    let (folder, new) = (Folder::new("ahead", 1), || VersionedTable::<Utf8, i64>::new(1, 10));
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

/// The replica was active while the row was the latest, and receives its deletion from the changelog.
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
        text(if number % 4 == 0 { join.left(key, time, number) } else { join.right(key, time, number) })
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
        turn.value = Some(turn.value.unwrap_or_default() + number).filter(|_| number > 0);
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

/// A table of so many keys with a checkpoint after each hundred.
fn filled(folder: &Folder, keys: i64) -> (Table<Utf8, i64>, LocalStore) {
    let mut table = Table::<Utf8, i64>::new(1);
    let (mut local, _) = folder.open(&mut table, 0).expect("the directory is writable");
    for number in 0..keys {
        table.change(&number.to_string(), 0, Some(number));
        table.keep();
        if number % 100 == 99 {
            commit(&mut table, &mut Vec::new());
            local.seal(&mut table, Some(at(number as usize + 1))).flush();
            assert!(!local.is_due());
        }
    }
    (table, local)
}

#[test]
fn a_flipped_bit_is_detected_or_harmless() {
    let (mut dice, mut outcomes) = (dice(1), BTreeMap::<&str, usize>::new());
    for _ in 0..150 {
        let folder = Folder::new("bits", 1 << 20);
        drop(filled(&folder, 600));
        let files = files(&folder.0);
        let path = &files[dice(files.len() as i64) as usize];
        let mut bytes = fs::read(path).expect("it is there");
        let length = bytes.len() as i64;
        // The metadata of a table file is at its end.
        bytes[(length - 1 - dice(if length % 2 == 0 { length } else { length.min(200) })) as usize] ^= 1 << dice(8);
        fs::write(path, bytes).expect("it is writable");
        let mut table = Table::<Utf8, i64>::new(1);
        let outcome = match folder.open(&mut table, 600) {
            Ok((_, None)) => Some("discarded").filter(|_| table.is_empty() && table.get("1").is_none()),
            Ok((local, Some(from))) => {
                let is_right = (0..600).all(|number| table.get(&number.to_string()) == Some(&number));
                match local.check() {
                    Ok(()) => Some("harmless").filter(|_| is_right && from == 600),
                    Err(error) => Some("detected").filter(|_| super::is_repaired_by_rebuild(&error)),
                }
            }
            Err(error) => Some("detected").filter(|_| super::is_repaired_by_rebuild(&error)),
        };
        *outcomes
            .entry(outcome.unwrap_or_else(|| panic!("a flipped bit in `{}` went wrong", path.display())))
            .or_default() += 1;
    }
    assert!(outcomes.contains_key("discarded") && outcomes.contains_key("detected"), "{outcomes:?}");
}

#[test]
fn changes_whose_transaction_has_not_committed_never_reach_the_files() {
    let folder = Folder::new("uncommitted", 1 << 20);
    let (mut table, mut local) = filled(&folder, 100);
    table.change("1", 0, Some(-1));
    table.keep();
    commit(&mut table, &mut Vec::new());
    drop((local.seal(&mut table, Some(at(101))), local, table));
    let mut table = Table::<Utf8, i64>::new(1);
    let (_local, from) = folder.open(&mut table, 101).expect("nothing is damaged");
    assert_eq!((from, table.get("1")), (Some(100), Some(&1)));
}

#[test]
fn two_tasks_with_one_state_directory_use_different_files() {
    let folder = Folder::new("shared", 1 << 20);
    let (mut first, local) = filled(&folder, 100);
    let (second, other) = filled(&folder, 200);
    assert_eq!((first.len(), first.get("150"), second.len()), (100, None, 200));
    drop((first, local, second, other));
    assert_eq!(folder.open(&mut Table::<Utf8, i64>::new(1), 200).expect("nothing is damaged").1, Some(200));
}

#[test]
fn a_checkpoint_of_another_changelog_or_flow_is_not_used() {
    let folder = Folder::new("foreign", 1 << 20);
    let changelog = LogExtent { topic: "changelog", id: Some(TOPIC), first: 0, end: 100 };
    for other in [
        LogExtent { id: Some((3, 4)), ..changelog },
        LogExtent { end: 99, ..changelog },
        LogExtent { first: 101, end: 200, ..changelog },
    ] {
        drop(filled(&folder, 100));
        let mut table = Table::<Utf8, i64>::new(1);
        let (_local, position) =
            LocalStore::open(&folder.1, "store", Some(&other), &mut table).expect("it starts empty");
        assert_eq!((position, table.len(), table.get("1")), (None, 0, None));
    }
    let others: [Box<dyn Store>; 3] = [
        Box::new(Table::<Utf8, i64>::new(2)),
        Box::new(Table::<Utf8, (i64, i64)>::new(1)),
        Box::new(Deduplicate::<Utf8>::new(1, 1)),
    ];
    for mut other in others {
        drop(filled(&folder, 100));
        let error = folder.open(&mut *other, 100).expect_err("its values have another type");
        assert!(error.to_string().contains("another version of the flow"), "{error}");
        drop(other);
        assert_eq!(files(&folder.0), [] as [PathBuf; 0]);
    }
}

#[test]
fn a_store_that_cannot_be_written_reports_that_and_retains_its_checkpoint() {
    let folder = Folder::new("full", 1 << 20);
    let (mut table, mut local) = filled(&folder, 100);
    // The tree writes its next list of files here.
    let next = (1..).map(|version| folder.0.join(format!("store.0.lsm/v{version}")));
    let next = next.take(9).skip_while(|path| !path.exists()).find(|path| !path.exists()).expect("it has a list");
    std::os::unix::fs::symlink("/dev/full", &next).expect("the directory is writable");
    let error = local.write(&mut table, at(101)).expect_err("the device is full");
    assert_eq!(error.kind(), std::io::ErrorKind::StorageFull, "{error}");
    drop((table, local));
    fs::remove_file(next).expect("it is there");
    assert_eq!(folder.open(&mut Table::<Utf8, i64>::new(1), 101).expect("space was freed").1, Some(100));
}

#[test]
fn a_stalled_store_is_discarded() {
    let mut folder = Folder::new("stalled", 1);
    let mut budget = Budget::new(1);
    budget.stall_timeout = std::time::Duration::from_secs(2);
    folder.1 = StateDirectory::new(folder.0.clone(), budget);
    // The background thread waits for this after its first flush, as it would for a disk that does not respond.
    let stall = folder.1.budget.compaction.lock().expect("nothing has panicked");
    let mut table = Table::<Utf8, i64>::new(1);
    let (mut local, _) = folder.open(&mut table, 0).expect("the directory is writable");
    local.seal(&mut table, Some(at(0))).flush();
    assert!(!local.is_due());
    let error = local.check().expect_err("no write finishes");
    assert!(super::is_repaired_by_rebuild(&error) && error.to_string().contains("no write has finished"), "{error}");
    drop((table, local));
    assert_eq!(folder.open(&mut Table::<Utf8, i64>::new(1), 0).expect("it has another copy").1, None);
    drop(stall);
}

#[test]
fn only_expired_stores_that_are_not_in_use_are_deleted() {
    let folder = Folder::new("expired", 1 << 20);
    let [_used, expired, recent] = [(); 3].map(|()| filled(&folder, 100));
    drop((expired, recent));
    let store = |number: usize| folder.0.join(format!("store.{number}.lsm"));
    for number in [0, 1] {
        fs::File::open(store(number)).and_then(|file| file.set_modified(std::time::UNIX_EPOCH)).expect("it is ours");
    }
    folder.1.delete_expired();
    assert_eq!([0, 1, 2].map(|number| store(number).exists()), [true, false, true]);
}

#[test]
fn a_removed_key_hides_no_other_while_a_window_closes_in_steps() {
    let (folder, mut log) = (Folder::new("windows-removed", 1), Vec::new());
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
