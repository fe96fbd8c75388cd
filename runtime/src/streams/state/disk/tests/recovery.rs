//! Damaged, stale and unwritable files never give a wrong value.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use super::{TOPIC, TempDirectory, at, commit, files, rng};
use crate::schema::format::Utf8;
use crate::stream::{Deduplicate, Join, JoinWindow, Store, StreamJoin, Table};
use crate::streams::state::changelog_reader::LogExtent;
use crate::streams::state::disk::budget::Budget;
use crate::streams::state::disk::checkpoint::LocalStore;
use crate::streams::state::disk::directory::StateDirectory;
use crate::streams::state::disk::is_repaired_by_rebuild;

/// A table with `keys` keys, with a checkpoint after every hundred.
fn filled(folder: &TempDirectory, keys: i64) -> (Table<Utf8, i64>, LocalStore) {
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
    let (mut rng, mut outcomes) = (rng(1), BTreeMap::<&str, usize>::new());
    for _ in 0..150 {
        let folder = TempDirectory::new("bits", 1 << 20);
        drop(filled(&folder, 600));
        let files = files(&folder.0);
        let path = &files[rng(files.len() as i64) as usize];
        let mut bytes = fs::read(path).expect("it exists");
        let length = bytes.len() as i64;
        // The metadata of a table file is at its end.
        bytes[(length - 1 - rng(if length % 2 == 0 { length } else { length.min(200) })) as usize] ^= 1 << rng(8);
        fs::write(path, bytes).expect("it is writable");
        let mut table = Table::<Utf8, i64>::new(1);
        let outcome = match folder.open(&mut table, 600) {
            Ok((_, None)) => (table.is_empty() && table.get("1").is_none()).then_some("discarded"),
            Ok((local, Some(from))) => {
                let is_right = (0..600).all(|number| table.get(&number.to_string()) == Some(&number));
                match local.check() {
                    Ok(()) => (is_right && from == 600).then_some("harmless"),
                    Err(error) => is_repaired_by_rebuild(&error).then_some("detected"),
                }
            }
            Err(error) => is_repaired_by_rebuild(&error).then_some("detected"),
        };
        *outcomes
            .entry(outcome.unwrap_or_else(|| panic!("a flipped bit in `{}` went wrong", path.display())))
            .or_default() += 1;
    }
    assert!(outcomes.contains_key("discarded") && outcomes.contains_key("detected"), "{outcomes:?}");
}

#[test]
fn changes_whose_transaction_has_not_committed_never_reach_the_files() {
    let folder = TempDirectory::new("uncommitted", 1 << 20);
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
    let folder = TempDirectory::new("shared", 1 << 20);
    let (mut first, local) = filled(&folder, 100);
    let (second, other) = filled(&folder, 200);
    assert_eq!((first.len(), first.get("150"), second.len()), (100, None, 200));
    drop((first, local, second, other));
    assert_eq!(folder.open(&mut Table::<Utf8, i64>::new(1), 200).expect("nothing is damaged").1, Some(200));
}

#[test]
fn a_checkpoint_of_another_changelog_or_flow_is_not_used() {
    let folder = TempDirectory::new("foreign", 1 << 20);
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
    let others: [Box<dyn Store>; 4] = [
        Box::new(Table::<Utf8, i64>::new(2)),
        Box::new(Table::<Utf8, (i64, i64)>::new(1)),
        Box::new(Deduplicate::<Utf8>::new(1, 1)),
        // As in the files of format 1 of a join, its sections are missing.
        Box::new(StreamJoin::<Utf8, i64, i64>::new(1, JoinWindow { before: 0, after: 0, grace: 0 }, Join::Inner)),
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
    let folder = TempDirectory::new("full", 1 << 20);
    let (mut table, mut local) = filled(&folder, 100);
    // The tree writes its next list of files here.
    let next = (1..).map(|version| folder.0.join(format!("store.0.lsm/v{version}")));
    let next = next.take(9).skip_while(|path| !path.exists()).find(|path| !path.exists()).expect("it has a list");
    std::os::unix::fs::symlink("/dev/full", &next).expect("the directory is writable");
    let error = local.write(&mut table, at(101)).expect_err("the device is full");
    assert_eq!(error.kind(), std::io::ErrorKind::StorageFull, "{error}");
    drop((table, local));
    fs::remove_file(next).expect("it exists");
    assert_eq!(folder.open(&mut Table::<Utf8, i64>::new(1), 101).expect("space was freed").1, Some(100));
}

#[test]
fn a_stalled_store_is_discarded() {
    let mut folder = TempDirectory::new("stalled", 1);
    let mut budget = Budget::new(1);
    budget.stall_timeout = std::time::Duration::from_secs(2);
    folder.1 = StateDirectory::new(folder.0.clone(), budget);
    // The flush thread blocks on this lock before it compacts, which simulates a disk that does not respond.
    let stall = folder.1.budget.compaction.lock().expect("the lock is not poisoned");
    let mut table = Table::<Utf8, i64>::new(1);
    let (mut local, _) = folder.open(&mut table, 0).expect("the directory is writable");
    local.seal(&mut table, Some(at(0))).flush();
    assert!(!local.is_due());
    let error = local.check().expect_err("no write finishes");
    assert!(is_repaired_by_rebuild(&error) && error.to_string().contains("no write has finished"), "{error}");
    drop((table, local));
    assert_eq!(folder.open(&mut Table::<Utf8, i64>::new(1), 0).expect("it has another copy").1, None);
    drop(stall);
}

#[test]
fn only_expired_stores_that_are_not_in_use_are_deleted() {
    let folder = TempDirectory::new("expired", 1 << 20);
    let [_used, expired, recent] = [(); 3].map(|()| filled(&folder, 100));
    drop((expired, recent));
    let store = |number: usize| folder.0.join(format!("store.{number}.lsm"));
    for number in [0, 1] {
        fs::File::open(store(number))
            .and_then(|file| file.set_modified(std::time::UNIX_EPOCH))
            .expect("the test owns the file");
    }
    folder.1.delete_expired();
    assert_eq!([0, 1, 2].map(|number| store(number).exists()), [true, false, true]);
}
