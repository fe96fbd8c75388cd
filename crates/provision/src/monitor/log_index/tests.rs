//! Compares the index of a partition with a model of its log, over random histories.

use std::time::{Duration, Instant};

use bytes::{BufMut as _, BytesMut};
use krafka::__private::protocol::{Compression, Record, RecordBatch, RecordHeader};

use super::compaction::LogSize;
use super::partition::{PartitionIndex, Position, Purpose};
use crate::client::log::Fetched;
use crate::monitor::lag::backlog::{Appended, NextRecord};
use crate::monitor::lag::quantity::Quantity;

/// A log as a broker stores it, and the offsets that a `read_committed` consumer receives from it.
#[derive(Default)]
struct Model {
    batches: Vec<RecordBatch>,
    /// The first offset, the producer and the marker offset of each aborted transaction.
    aborted: Vec<(i64, i64, i64)>,
    readable: Vec<i64>,
    end: i64,
    seed: u64,
}

fn timestamp(offset: i64) -> i64 {
    1_000_000 + offset * 7 % 100
}

impl Model {
    fn random(&mut self, limit: i64) -> i64 {
        let mut rng = fastrand::Rng::with_seed(self.seed);
        self.seed = rng.u64(..);
        rng.i64(0..limit)
    }

    fn append(&mut self, count: i64, producer: Option<i64>) -> std::ops::Range<i64> {
        let (mut batch, offsets) = (RecordBatch::new(), self.end..self.end + count);
        (batch.base_offset, batch.base_timestamp) = (self.end, timestamp(self.end));
        (batch.producer_id, batch.attributes.is_transactional) = (producer.unwrap_or(-1), producer.is_some());
        batch.attributes.compression = if self.random(2) == 0 { Compression::None } else { Compression::Lz4 };
        for (delta, offset) in (0..).zip(offsets.clone()) {
            let record = Record::new(None, None).with_timestamp_delta(timestamp(offset) - batch.base_timestamp);
            batch.records.push(record.with_offset_delta(delta));
            batch.last_offset_delta = delta;
        }
        self.batches.push(batch);
        self.end = offsets.end;
        offsets
    }

    /// Appends interleaved batches of two transactions and of a plain producer, and ends both transactions.
    fn append_transactions(&mut self) {
        let mut open: [Vec<i64>; 3] = Default::default();
        for _ in 0..self.random(6) {
            let (producer, count) = (self.random(3), 1 + self.random(5));
            open[usize::try_from(producer).unwrap()].extend(self.append(count, (producer > 0).then_some(producer)));
        }
        for (producer, offsets) in (0..).zip(open).filter(|(_, offsets)| !offsets.is_empty()) {
            if producer > 0 {
                self.append(1, Some(producer));
                self.batches.last_mut().unwrap().attributes.is_control_batch = true;
            }
            if producer > 0 && self.random(3) == 0 {
                self.aborted.push((offsets[0], producer, self.end - 1));
            } else {
                self.readable.extend(offsets);
            }
        }
        self.readable.sort_unstable();
    }

    /// Removes a record as compaction does, which leaves the offsets of its batch unchanged.
    fn remove_a_record(&mut self) {
        let offset = self.random(self.end + 1);
        if let Ok(found) = self.readable.binary_search(&offset) {
            self.readable.remove(found);
            for batch in &mut self.batches {
                batch.records.retain(|record| batch.base_offset + i64::from(record.offset_delta) != offset);
            }
            let last = self.batches.last().map(|batch| batch.base_offset);
            self.batches.retain(|batch| !batch.records.is_empty() || Some(batch.base_offset) == last);
        }
    }

    /// A few whole batches from `offset` on, and a part of the next.
    fn fetch(&mut self, offset: i64) -> Fetched {
        let (count, mut bytes) = (1 + usize::try_from(self.random(6)).unwrap(), BytesMut::new());
        let mut batches =
            self.batches.iter().filter(|batch| batch.base_offset + i64::from(batch.last_offset_delta) >= offset);
        batches.by_ref().take(count).for_each(|batch| bytes.put(batch.encode().unwrap()));
        if let Some(partial) = batches.next().map(|batch| batch.encode().unwrap()) {
            bytes.put(&partial[..partial.len() - 1]);
        }
        let aborted = self.aborted.iter().filter(|(.., marker)| *marker >= offset);
        Fetched::new(bytes.freeze(), aborted.map(|(first, producer, _)| (*first, *producer)).collect())
    }

    fn unread(&self, offset: i64) -> &[i64] {
        &self.readable[self.readable.partition_point(|readable| *readable < offset)..]
    }
}

/// Serves up to `budget` reads, and returns their number.
fn read(index: &mut PartitionIndex, model: &mut Model, budget: usize, now: Instant) -> usize {
    let mut reads = 0;
    for purpose in [Purpose::NextRecord, Purpose::Rate, Purpose::Backlog, Purpose::Total] {
        while let Some(read) = index.next_read(purpose, now).filter(|_| reads < budget) {
            assert_eq!(index.add(read.offset, model.fetch(read.offset), now), Ok(true));
            reads += 1;
        }
    }
    reads
}

#[test]
fn the_records_in_packs_are_estimated_from_the_batches_that_are_read() {
    let mut writer = codec::pack::PackWriter::default();
    let record = codec::pack::PackedRecord { key: None, value: None, timestamp: 1, stamp: None };
    (0..100).for_each(|_| writer.push(record, std::iter::empty()));
    let (mut model, mut index, now) = (Model::default(), PartitionIndex::of_topic("a-repartition"), Instant::now());
    assert_eq!(index.single_records(Quantity::at_most(0)), Quantity::exact(0));
    let mut lag = |model: &mut Model| {
        index.set_end(Some(model.end));
        index.positions = vec![Position { group: 0, offset: 0, previous: None, is_lost: false }];
        read(&mut index, model, 100, now);
        index.single_records(index.count(0..model.end, now)).to_string()
    };
    model.append(2, None);
    assert_eq!(lag(&mut model), "2");
    model.append(4, None);
    for record in &mut model.batches[1].records {
        record.headers.push(RecordHeader::new(codec::pack::HEADER, writer.header()));
    }
    assert_eq!(lag(&mut model), "about 402");
}

#[test]
fn a_count_is_exact_or_a_marked_upper_bound() {
    for seed in 0..60 {
        let (mut model, mut index) = (Model { seed, ..Model::default() }, PartitionIndex::default());
        let (mut now, mut offsets, mut appended) = (Instant::now(), [0; 3], Appended::default());
        index.is_compacted = seed % 3 == 0;
        index.set_end(Some(0));
        for poll in 0..25 {
            now += Duration::from_secs(31);
            (0..model.random(3)).for_each(|_| model.append_transactions());
            (0..3).filter(|_| index.is_compacted).for_each(|_| model.remove_a_record());
            let start = model.end.min(index.start.unwrap_or_default() + model.random(8) / 6 * model.random(9));
            index.set_end(Some(model.end));
            index.start = Some(start);
            index.positions.clear();
            for (group, offset) in (0..).zip(&mut offsets) {
                let previous = Some(*offset);
                *offset = (*offset + model.random(2) * (model.random(20) - 3)).clamp(0, model.end);
                index.positions.push(Position { group, offset: *offset, previous, is_lost: false });
            }
            let budget = if poll % 3 == 2 { 1_000 } else { usize::try_from(model.random(4)).unwrap() };
            let is_complete = read(&mut index, &mut model, budget, now) < budget;
            assert!(is_complete || budget < 1_000, "seed {seed}: reading does not end");
            for offset in offsets.into_iter().chain([start]) {
                let (range, context) = (index.unread(offset), format!("seed {seed}, poll {poll}, offset {offset}"));
                let (count, expected) = (index.count(range.clone(), now), model.unread(range.start));
                let exact = Quantity::exact(expected.len() as u64);
                assert!(
                    count == exact || (!is_complete && !count.is_exact() && count.value >= exact.value),
                    "{context}: {count:?}"
                );
                let first = expected
                    .first()
                    .map(|offset| NextRecord { offset: *offset, timestamp_ms: timestamp(*offset).try_into().ok() });
                assert!(!is_complete || !offsets.contains(&offset) || index.next_record(range) == first, "{context}");
            }
            index.finish(&mut appended, now);
            assert!(!is_complete || read(&mut index, &mut model, 1, now) == 0, "seed {seed}: nothing has moved");
        }
        assert!(appended.records.abs_diff(model.readable.len() as u64) <= appended.estimated || index.is_compacted);
    }
}

#[test]
fn a_log_that_a_new_leader_has_rewritten_is_counted_again() {
    let (mut index, now) = (PartitionIndex::default(), Instant::now());
    for (epoch, is_aborted, end, expected) in [(0, false, 5, 5), (1, true, 8, 0)] {
        let mut model = Model::default();
        model.append(end, is_aborted.then_some(1));
        model.aborted.extend(is_aborted.then_some((0, 1, end)));
        index.set_leader_epoch(epoch);
        index.set_end(Some(end));
        index.start = Some(0);
        read(&mut index, &mut model, 100, now);
        assert_eq!(index.count(0..end, now), Quantity::exact(expected));
    }
}

#[test]
fn a_recount_ends_even_if_each_poll_affords_one_read() {
    for has_size in [true, false] {
        let mut model = Model::default();
        let mut index = PartitionIndex::default();
        let mut now = Instant::now();
        for _ in 0..20 {
            let offsets = model.append(5, None);
            model.readable.extend(offsets);
        }
        (index.is_compacted, index.start) = (true, Some(0));
        index.set_end(Some(model.end));
        let mut late_reads = 0;
        for minute in 0..1_000 {
            now += Duration::from_mins(1);
            (0..10).filter(|_| minute == 30).for_each(|_| model.remove_a_record());
            let bytes = if has_size { model.readable.len() as u64 } else { 0 };
            index.set_size(Some(LogSize { end: model.end, bytes, in_sync_replicas: 1, at: now }));
            let reads = read(&mut index, &mut model, 1, now);
            late_reads += if minute > 60 { reads } else { 0 };
            index.check_size();
            index.finish(&mut Appended::default(), now);
        }
        let count = index.count(0..model.end, now);
        assert_eq!((count.value, count.is_exact()), (model.readable.len() as u64, has_size));
        assert!(late_reads <= if has_size { 0 } else { 60 }, "{late_reads} reads");
    }
}
