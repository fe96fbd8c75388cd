//! Tests that logs behave the same on disk and in memory, and that they recover from corruption.

mod cleaning;
mod corruption;
mod model;

use std::path::Path;

use bytes::Bytes;
use uuid::Uuid;

use super::recovery::{Shutdown, Truncated};
use super::{Log, Logs, RollConfig};
use crate::protocol::records::Header;
use crate::protocol::records::build::{BatchBuilder, NewRecord};
use crate::storage::metadata::change::Change;
use crate::storage::metadata::{Metadata, TopicPartition};

const TOPIC: Uuid = Uuid::from_u128(7);
const KEY: TopicPartition = TopicPartition { topic: TOPIC, partition: 0 };

fn metadata() -> Metadata {
    let mut metadata = Metadata::default();
    metadata.apply(&Change::TopicCreated { id: TOPIC, name: "orders".to_owned(), partitions: vec![vec![1]] });
    metadata
}

fn opened(folder: &Path, shutdown: Shutdown) -> (Logs, Vec<Truncated>) {
    Logs::open(folder, &metadata(), shutdown, 1_000).unwrap()
}

fn in_memory() -> Logs {
    let mut logs = Logs::default();
    logs.create(TOPIC, "orders", 0).unwrap();
    logs
}

/// Builds a batch with one record for each timestamp. Each value has `padding` bytes.
fn batch(timestamps: &[i64], padding: usize) -> Vec<u8> {
    let mut builder = BatchBuilder::default();
    for timestamp in timestamps {
        let value = vec![b'v'; padding];
        builder.push(&NewRecord { timestamp: *timestamp, value: Some(&value), ..NewRecord::default() });
    }
    builder.finish()
}

fn headers(bytes: &Bytes) -> Vec<Header> {
    let (mut at, mut out) = (0, Vec::new());
    while at < bytes.len() {
        let header = Header::check(&bytes[at..]).unwrap();
        at += header.size;
        out.push(header);
    }
    out
}

fn ranges(bytes: &Bytes) -> Vec<(i64, i64)> {
    headers(bytes).iter().map(|header| (header.base_offset, header.last_offset())).collect()
}

fn both(check: impl Fn(&mut Log)) {
    check(in_memory().get_mut(KEY).unwrap());
    let folder = tempfile::tempdir().unwrap();
    check(opened(folder.path(), Shutdown::Clean).0.get_mut(KEY).unwrap());
}

#[test]
fn assigns_offsets_and_reads_whole_batches_from_any_of_their_offsets() {
    both(|log| {
        assert_eq!(log.append(&batch(&[1, 2, 3], 10), 4).unwrap(), 0);
        assert_eq!(log.append(&batch(&[4], 10), 4).unwrap(), 3);
        assert_eq!(log.append(&[batch(&[5, 6], 10), batch(&[7], 10)].concat(), 5).unwrap(), 4);
        assert_eq!((log.start_offset(), log.end_offset(), log.last_stable_offset()), (0, 7, 7));
        for uncached in [false, true] {
            if uncached {
                log.shared.tail().invalidate(log.id);
            }
            assert_eq!(ranges(&log.read(1, 7, 1 << 20).unwrap()), [(0, 2), (3, 3), (4, 5), (6, 6)]);
            assert_eq!(ranges(&log.read(5, 7, 1 << 20).unwrap()), [(4, 5), (6, 6)]);
            assert_eq!(ranges(&log.read(5, 6, 1 << 20).unwrap()), [(4, 5)]);
            assert_eq!(ranges(&log.read(0, 7, 1).unwrap()), [(0, 2)]);
            assert_eq!(ranges(&log.read(3, 7, 200).unwrap()), [(3, 3), (4, 5)]);
            assert!(log.read(7, 7, 100).unwrap().is_empty());
        }
        assert_eq!(headers(&log.read(4, 7, 1 << 20).unwrap())[0].leader_epoch, 5);
        assert_eq!((log.epoch_end(4), log.epoch_end(5), log.epoch_end(6)), (Some((4, 4)), Some((5, 7)), None));
    });
}

#[test]
fn reads_batches_larger_than_the_read_buffer() {
    both(|log| {
        for _ in 0..3 {
            log.append(&batch(&[1], 300_000), 0).unwrap();
        }
        log.shared.tail().invalidate(log.id);
        assert_eq!(ranges(&log.read(1, 3, 1_000).unwrap()), [(1, 1)]);
        assert_eq!(ranges(&log.read(0, 3, 650_000).unwrap()), [(0, 0), (1, 1)]);
        assert!(log.read(1, 1, 1_000).unwrap().is_empty());
    });
}

#[test]
fn rolls_segments_by_size_and_by_record_timestamp() {
    both(|log| {
        log.set_roll_config(RollConfig { bytes: 200, ms: 1_000 });
        for _ in 0..4 {
            log.append(&batch(&[5_000], 20), 0).unwrap();
        }
        assert_eq!(log.segments.len(), 2);
        log.set_roll_config(RollConfig { bytes: 1 << 20, ms: 1_000 });
        log.append(&batch(&[6_001], 20), 0).unwrap();
        assert_eq!(log.segments.len(), 3);
        assert_eq!(ranges(&log.read(0, 5, 1 << 20).unwrap()).len(), if log.dir.is_some() { 5 } else { 2 });
    });
}

#[test]
fn finds_records_by_timestamp() {
    both(|log| {
        log.set_roll_config(RollConfig { bytes: 400, ms: i64::MAX });
        for start in [10, 30, 20, 50, 40] {
            log.append(&batch(&[start, start + 5], 40), 3).unwrap();
        }
        let find = |timestamp| log.at_time(timestamp).unwrap().map(|found| (found.offset, found.timestamp));
        assert_eq!(find(0), Some((0, 10)));
        assert_eq!(find(12), Some((1, 15)));
        assert_eq!(find(16), Some((2, 30)));
        assert_eq!(find(36), Some((6, 50)));
        assert_eq!(find(56), None);
        let latest = log.latest_time().unwrap().unwrap();
        assert_eq!((latest.offset, latest.timestamp, latest.leader_epoch), (7, 55, 3));
    });
}

#[test]
fn log_start_offset_follows_deleted_records_and_survives_a_restart() {
    let folder = tempfile::tempdir().unwrap();
    let (mut logs, _) = opened(folder.path(), Shutdown::Clean);
    let log = logs.get_mut(KEY).unwrap();
    log.set_roll_config(RollConfig { bytes: 150, ms: i64::MAX });
    for _ in 0..5 {
        log.append(&batch(&[1, 2], 20), 0).unwrap();
    }
    log.delete_before(5).unwrap();
    assert_eq!((log.start_offset(), log.segments.len()), (5, 3));
    let (mut logs, _) = opened(folder.path(), Shutdown::Clean);
    let log = logs.get_mut(KEY).unwrap();
    assert_eq!((log.start_offset(), log.end_offset()), (5, 10));
    assert_eq!(ranges(&log.read(5, 10, 1 << 20).unwrap())[0], (4, 5));
    log.delete_before(10).unwrap();
    assert_eq!(log.size(), 0);
    let (mut logs, _) = opened(folder.path(), Shutdown::Unclean);
    let log = logs.get_mut(KEY).unwrap();
    assert_eq!((log.start_offset(), log.end_offset()), (10, 10));
    assert_eq!(log.append(&batch(&[1], 1), 0).unwrap(), 10);
}

#[test]
fn recreated_topic_never_shows_the_records_of_the_deleted_one() {
    let folder = tempfile::tempdir().unwrap();
    let (mut logs, _) = opened(folder.path(), Shutdown::Clean);
    logs.get_mut(KEY).unwrap().append(&batch(&[1], 1), 0).unwrap();
    let other = Uuid::from_u128(8);
    logs.create(other, "orders", 0).unwrap();
    let key = TopicPartition { topic: other, partition: 0 };
    assert_eq!(logs.get(key).unwrap().end_offset(), 0);
    logs.get_mut(key).unwrap().append(&batch(&[1], 1), 0).unwrap();
    logs.delete(other).unwrap();
    let left: Vec<_> = std::fs::read_dir(folder.path().join("logs")).unwrap().map(|e| e.unwrap().file_name()).collect();
    assert_eq!(left, ["orders-0.stray"]);
}

#[test]
fn limits_open_files() {
    let folder = tempfile::tempdir().unwrap();
    let mut logs = Logs::open(folder.path(), &Metadata::default(), Shutdown::Clean, 0).unwrap().0;
    for partition in 0..600 {
        logs.create(TOPIC, "orders", partition).unwrap();
    }
    assert!(std::fs::read_dir(folder.path().join("logs")).unwrap().next().is_none());
    for round in 0..2 {
        for partition in 0..600 {
            let log = logs.get_mut(TopicPartition { topic: TOPIC, partition }).unwrap();
            assert_eq!(log.append(&batch(&[1], 1), 0).unwrap(), round);
        }
    }
    assert!(logs.shared.files.count() <= 256);
}

#[test]
fn append_on_a_full_disk_fails_and_leaves_no_records() {
    let folder = tempfile::tempdir().unwrap();
    let (mut logs, _) = opened(folder.path(), Shutdown::Clean);
    logs.get_mut(KEY).unwrap().append(&batch(&[1], 1), 0).unwrap();
    logs.set_full(|_| true);
    assert!(logs.get_mut(KEY).unwrap().append(&batch(&[1], 1), 0).is_err());
    assert_eq!(logs.get(KEY).unwrap().end_offset(), 1);
    logs.set_full(|_| false);
    assert_eq!(logs.get_mut(KEY).unwrap().append(&batch(&[1], 1), 0).unwrap(), 1);
}

#[test]
fn caches_the_newest_batches_of_all_logs_in_bounded_memory() {
    let mut tail = super::tail_cache::TailCache::default();
    let bytes = Bytes::from(batch(&[1], 1 << 20));
    for offset in 0..100 {
        tail.push(offset % 3, i64::try_from(offset).unwrap(), i64::try_from(offset).unwrap() + 1, bytes.clone());
    }
    assert!(tail.size() <= 32 << 20);
    assert!(tail.read(0, 0, 100, 1).is_none());
    tail.invalidate(0);
    tail.invalidate(1);
    tail.invalidate(2);
    assert_eq!(tail.size(), 0);
}
