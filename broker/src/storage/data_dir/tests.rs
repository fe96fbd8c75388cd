//! Tests the ownership check, the lock and the clean shutdown marker of a data directory.

use std::fs;

use uuid::Uuid;

use super::{Recovery, open};
use crate::error::Error;
use crate::protocol::records::build::{BatchBuilder, NewRecord};
use crate::storage::metadata::TopicPartition;
use crate::storage::metadata::change::Change;

#[test]
fn rejects_a_locked_directory_and_names_the_lock_holder() {
    let folder = tempfile::tempdir().unwrap();
    let opened = open(folder.path(), 0).unwrap();
    let error = open(folder.path(), 0).unwrap_err();
    assert!(matches!(error, Error::FolderInUse { pid, .. } if pid == std::process::id()));
    drop(opened);
    assert!(open(folder.path(), 0).is_ok());
}

#[test]
fn rejects_a_foreign_directory_and_leaves_it_unchanged() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("thesis.txt"), "irreplaceable").unwrap();
    let error = open(folder.path(), 0).unwrap_err();
    assert!(matches!(error, Error::FolderForeign { .. }));
    assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
}

#[test]
fn rejects_an_unknown_format_version() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("topology-cluster"), "2\n").unwrap();
    let error = open(folder.path(), 0).unwrap_err();
    assert!(matches!(error, Error::FolderFormat { found, .. } if found == "2"));
}

#[test]
fn detects_clean_and_unclean_shutdown() {
    let folder = tempfile::tempdir().unwrap();
    let mut opened = open(folder.path(), 0).unwrap();
    assert_eq!(opened.recovery, Recovery::default());
    opened.journal.append(&[Change::ClusterCreated { cluster_id: "abc".to_owned() }]).unwrap();
    drop(opened);
    let opened = open(folder.path(), 0).unwrap();
    assert!(opened.recovery.unclean);
    opened.folder.unwrap().close().unwrap();
    let opened = open(folder.path(), 0).unwrap();
    assert_eq!(opened.recovery, Recovery::default());
    assert_eq!(opened.metadata.cluster_id, "abc");
}

#[test]
fn recovers_topics_and_their_records() {
    let folder = tempfile::tempdir().unwrap();
    let id = Uuid::from_u128(5);
    let key = TopicPartition { topic: id, partition: 1 };
    let mut opened = open(folder.path(), 0).unwrap();
    let change = Change::TopicCreated { id, name: "orders".to_owned(), partitions: vec![vec![1], vec![2]] };
    opened.journal.append(&[change]).unwrap();
    opened.logs.create(id, "orders", 0).unwrap();
    opened.logs.create(id, "orders", 1).unwrap();
    let mut batch = BatchBuilder::default();
    batch.push(&NewRecord { value: Some(b"one"), ..NewRecord::default() });
    opened.logs.get_mut(key).unwrap().append(&batch.finish(), 0).unwrap();
    drop(opened);
    let opened = open(folder.path(), 0).unwrap();
    assert_eq!(opened.logs.get(key).unwrap().end_offset(), 1);
    assert_eq!(opened.logs.get(TopicPartition { topic: id, partition: 0 }).unwrap().end_offset(), 0);
}
