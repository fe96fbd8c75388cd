//! Tests of the pack format.

use super::*;

const FORMAT_2_HEADER: &[u8] = &[2, 4, 242, 161, 135, 213, 193, 141, 215, 156, 76];
const FORMAT_2_VALUE: &[u8] =
    &[2, 20, 1, 2, 4, 1, 2, 107, 1, 2, 118, 1, 2, 104, 0, 0, 195, 134, 1, 0, 0, 0, 0, 174, 79];
/// The position after the first record.
const FIRST_END: usize = 18;
const RECORDS: [PackedRecord<'static>; 2] = [
    PackedRecord { key: Some(b"k"), value: Some(b"v"), timestamp: 10, stamp: Some((11, 9)) },
    PackedRecord { key: None, value: None, timestamp: 9, stamp: None },
];
const HEADERS: [&[Header<'static>]; 2] = [&[(b"h", None)], &[]];

#[test]
fn format_2_stays_readable() {
    let (pack, mut writer) = (Pack::read(FORMAT_2_HEADER, FORMAT_2_VALUE).unwrap(), PackWriter::default());
    for (index, (record, headers)) in RECORDS.into_iter().zip(HEADERS).enumerate() {
        assert_eq!((pack.record(index), pack.headers(index).collect::<Vec<_>>()), (record, headers.to_vec()));
        writer.push(record, headers.iter().copied());
    }
    assert_eq!((writer.header().as_slice(), writer.value(), pack.count()), (FORMAT_2_HEADER, FORMAT_2_VALUE, 2));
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

/// The number of intact records of a pack, which must be damaged. Checks that they are unchanged, and that no byte is lost.
fn intact(header: &[u8], value: &[u8]) -> usize {
    let Ok(pack) = Pack::read(header, value) else { return 0 };
    let intact = pack.count() - 1;
    assert!(matches!(pack.error(intact), Some(PackError::Corrupt { intact: counted, .. }) if counted == intact));
    assert!((0..intact).all(|index| pack.record(index) == RECORDS[index] && pack.error(index).is_none()));
    let rest = &value[[FIRST_END, FORMAT_2_VALUE.len()][intact - 1]..];
    assert_eq!(pack.record(intact), PackedRecord { key: None, value: Some(rest), ..RECORDS[intact - 1] });
    intact
}

#[test]
fn every_truncation_and_every_changed_byte_is_noticed_and_spares_the_earlier_records() {
    for position in 0..FORMAT_2_VALUE.len() {
        let mut changed = FORMAT_2_VALUE.to_vec();
        changed[position] ^= 1;
        for value in [&FORMAT_2_VALUE[..position], &changed] {
            assert_eq!(intact(FORMAT_2_HEADER, value), usize::from(position >= FIRST_END), "byte {position}");
        }
    }
    assert_eq!(intact(FORMAT_2_HEADER, &[FORMAT_2_VALUE, b"more"].concat()), 2);
    for position in 0..FORMAT_2_HEADER.len() {
        assert_eq!(Pack::read(&FORMAT_2_HEADER[..position], FORMAT_2_VALUE).err(), Some(PackError::UnknownFormat));
        let mut changed = FORMAT_2_HEADER.to_vec();
        changed[position] ^= 2;
        intact(&changed, FORMAT_2_VALUE);
    }
}
