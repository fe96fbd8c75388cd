//! Tests of the pack format.

use super::*;

const FORMAT_1_HEADER: &[u8] = &[1, 4, 248, 137, 244, 230, 150, 251, 152, 136, 7];
const FORMAT_1_VALUE: &[u8] = &[1, 20, 1, 2, 4, 1, 2, b'k', 1, 2, b'v', 1, 2, b'h', 0, 0, 1, 0, 0, 0, 0];
const RECORDS: [PackedRecord<'static>; 2] = [
    PackedRecord { key: Some(b"k"), value: Some(b"v"), timestamp: 10, stamp: Some((11, 9)) },
    PackedRecord { key: None, value: None, timestamp: 9, stamp: None },
];
const HEADERS: [&[Header<'static>]; 2] = [&[(b"h", None)], &[]];

#[test]
fn format_1_stays_readable() {
    let (pack, mut writer) = (Pack::read(FORMAT_1_HEADER, FORMAT_1_VALUE).unwrap(), PackWriter::default());
    for (index, (record, headers)) in RECORDS.into_iter().zip(HEADERS).enumerate() {
        assert_eq!((pack.record(index), pack.headers(index).collect::<Vec<_>>()), (record, headers.to_vec()));
        writer.push(record, headers.iter().copied());
    }
    assert_eq!((writer.header().as_slice(), writer.value(), pack.count()), (FORMAT_1_HEADER, FORMAT_1_VALUE, 2));
}

#[test]
fn extreme_times_round_trip() {
    let mut writer = PackWriter::default();
    let records =
        [i64::MAX, i64::MIN].map(|time| PackedRecord { timestamp: time, stamp: Some((7, time)), ..RECORDS[0] });
    for record in records {
        writer.push(record, std::iter::empty());
    }
    let pack = Pack::read(&writer.header(), writer.value()).unwrap();
    assert_eq!([pack.record(0), pack.record(1)], records);
}

#[test]
fn every_truncation_and_every_changed_byte_is_noticed() {
    let corrupt = Some(PackError::Corrupt { records: 2 });
    for position in 0..FORMAT_1_VALUE.len() {
        assert_eq!(Pack::read(FORMAT_1_HEADER, &FORMAT_1_VALUE[..position]).err(), corrupt);
        let mut changed = FORMAT_1_VALUE.to_vec();
        changed[position] ^= 1;
        assert_eq!(Pack::read(FORMAT_1_HEADER, &changed).err(), corrupt);
    }
    for position in 0..FORMAT_1_HEADER.len() {
        assert_eq!(Pack::read(&FORMAT_1_HEADER[..position], FORMAT_1_VALUE).err(), Some(PackError::UnknownFormat));
        let mut changed = FORMAT_1_HEADER.to_vec();
        changed[position] ^= 2;
        assert!(Pack::read(&changed, FORMAT_1_VALUE).is_err(), "byte {position}");
    }
}
