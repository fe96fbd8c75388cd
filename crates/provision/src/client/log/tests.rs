//! Reads fetch responses that are encoded by hand.

use std::io::Write as _;
use std::ops::ControlFlow;

use bytes::BufMut as _;
use krafka::__private::protocol::{Record, RecordBatch};

use super::{Fetched, LogEntry, LogError};

/// A message of format v0, or of v1 if it has a timestamp. Its key is null.
fn message(offset: i64, timestamp: Option<i64>, attributes: u8, value: &[u8]) -> Vec<u8> {
    let mut body = vec![0, 0, 0, 0, u8::from(timestamp.is_some()), attributes];
    body.extend(timestamp.into_iter().flat_map(i64::to_be_bytes));
    body.put_i32(-1);
    body.extend(sized(value));
    [&offset.to_be_bytes()[..], &sized(&body)].concat()
}

fn sized(bytes: &[u8]) -> Vec<u8> {
    [&u32::try_from(bytes.len()).unwrap().to_be_bytes(), bytes].concat()
}

/// The codec and the compressed bytes, for each encoding that clients write.
fn compressed(bytes: &[u8]) -> [(u8, Vec<u8>); 4] {
    let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    gzip.write_all(bytes).unwrap();
    let snappy = |bytes| snap::raw::Encoder::new().compress_vec(bytes).unwrap();
    let (head, tail) = bytes.split_at(10);
    let java = [&b"\x82SNAPPY\0\0\0\0\x01\0\0\0\x01"[..], &sized(&snappy(head)), &sized(&snappy(tail))].concat();
    let (mut lz4, block) = (b"\x04\x22\x4d\x18\x60\x40\x1a\x0a\0\0\x80".to_vec(), lz4_flex::block::compress(tail));
    lz4.put_slice(head);
    lz4.put_u32_le(block.len().try_into().unwrap());
    lz4.put_slice(&block);
    lz4.put_u32(0);
    [(1, gzip.finish().unwrap()), (2, snappy(bytes)), (2, java), (3, lz4)]
}

fn batch(offset: i64, producer: i64, is_control_batch: bool) -> Vec<u8> {
    let mut batch = RecordBatch::new();
    (batch.base_offset, batch.producer_id, batch.attributes.is_transactional) = (offset, producer, producer >= 0);
    batch.attributes.is_control_batch = is_control_batch;
    batch.records.push(Record::new(None, Some("new".into())));
    batch.encode().unwrap().into()
}

fn entries(log: Vec<u8>, aborted: Vec<(i64, i64)>, from: i64) -> Result<Vec<String>, LogError> {
    let mut entries = Vec::new();
    Fetched::new(log.into(), aborted).visit(from..100, &mut |entry| {
        entries.push(match entry {
            LogEntry::Record(record) if record.is_aborted => format!("{} aborted", record.offset),
            LogEntry::Record(record) => {
                format!("{} {:?} {}", record.offset, record.timestamp(), record.value().unwrap().escape_ascii())
            }
            other => format!("{other:?}"),
        });
        ControlFlow::Continue(())
    })?;
    Ok(entries)
}

#[test]
fn reads_a_log_that_mixes_all_formats_and_ends_with_a_part_of_a_batch() {
    let log = [message(0, None, 0, b"a"), message(2, Some(7), 0, b"b"), batch(3, -1, false)].concat();
    for last in [message(4, Some(7), 0, b"c"), batch(4, -1, false)] {
        for length in 0..last.len() {
            let found = entries([&log, &last[..length]].concat(), Vec::new(), 0).unwrap();
            assert_eq!(found, ["0 None a", "Compacted(1..2)", "2 Some(7) b", "3 Some(0) new"]);
        }
    }
}

#[test]
fn reads_compressed_messages_from_an_offset_inside_them() {
    let cases = [
        (10, None, 0, ["11 None b", "Compacted(12..13)", "13 None c"]),
        (0, Some(5), 0, ["11 Some(6) b", "Compacted(12..13)", "13 Some(8) c"]),
        (0, Some(5), 0x08, ["11 Some(99) b", "Compacted(12..13)", "13 Some(99) c"]),
    ];
    for (base, time, flags, expected) in cases {
        let inner = [(0, b"a"), (1, b"b"), (3, b"c")]
            .map(|(delta, value)| message(base + delta, time.map(|time| time + delta), 0, value));
        for (codec, value) in compressed(&inner.concat()) {
            let read = |value: &[u8]| entries(message(13, time.and(Some(99)), codec | flags, value), Vec::new(), 11);
            assert_eq!(read(&value).unwrap(), expected, "codec {codec}");
            assert!(matches!(read(&value[..value.len() / 2]), Err(LogError::Permanent(_))), "codec {codec}");
        }
    }
}

#[test]
fn a_marker_ends_only_the_aborted_transaction_of_its_producer() {
    let batches = [(1, false), (2, false), (2, true), (1, false), (1, true), (1, false), (1, true), (1, false)];
    let log = (0..).zip(batches).flat_map(|(offset, (producer, is_marker))| batch(offset, producer, is_marker));
    let expected = [
        "0 aborted",
        "1 Some(0) new",
        "Marker(2)",
        "3 aborted",
        "Marker(4)",
        "5 Some(0) new",
        "Marker(6)",
        "7 aborted",
    ];
    assert_eq!(entries(log.collect(), vec![(0, 1), (7, 1)], 0).unwrap(), expected);
}
