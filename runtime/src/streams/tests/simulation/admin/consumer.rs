//! A consumer of the simulated cluster, with the names and signatures of the one that it replaces.

use std::collections::BTreeMap;
use std::future::{Ready, ready};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use auth::kafka::ClientConfig;
use rdkafka::error::{KafkaResult, RDKafkaErrorCode};
use rdkafka::topic_partition_list::{Offset, TopicPartitionList};

use super::{AdminProcess, TOPIC_ID};
use crate::client::range_read::{FetchSink, OffsetRange, RangeClient, RangeRecord};
use crate::engine::RawRecord;
use crate::librdkafka::TopicId;
use crate::record::owned::OwnedRecord;
use crate::streams::tests::simulation::broker::TopicPartition;
use crate::streams::tests::simulation::instance::lock;

pub(crate) struct QuietContext;

#[derive(Debug, Default)]
pub(crate) struct StandaloneConsumer {
    /// The offset of the next fetch from each assigned partition.
    positions: Mutex<BTreeMap<TopicPartition, i64>>,
}

pub(crate) trait Consumer {
    fn assign(&self, partitions: &TopicPartitionList) -> KafkaResult<()>;

    fn poll(&self, _: Duration) {}

    fn fetch_watermarks(&self, topic: &str, partition: i32, _: Duration) -> KafkaResult<(i64, i64)> {
        Ok((0, AdminProcess::current().end_of(topic, partition)))
    }

    fn committed_offsets(&self, partitions: TopicPartitionList, _: Duration) -> KafkaResult<TopicPartitionList> {
        let process = AdminProcess::current();
        let mut broker = process.world.broker();
        broker.write_all_markers();
        for mut element in partitions.elements() {
            if let Some((offset, metadata)) = broker.last_commit((process.topic(element.topic()), element.partition()))
            {
                element.set_offset(Offset::Offset(offset))?;
                element.set_metadata(metadata);
            }
        }
        Ok(partitions)
    }
}

pub(crate) struct PartitionQueue {
    client: Arc<StandaloneConsumer>,
    tp: TopicPartition,
}

/// The remaining records of a partition. The last element is no record, and has the end offset.
pub(crate) struct Batch(Vec<OwnedRecord>);

#[derive(Clone, Copy)]
pub(crate) struct Fetched<'a> {
    record: &'a OwnedRecord,
    is_end: bool,
}

pub(crate) fn ids(_: &StandaloneConsumer, topics: &[&str]) -> KafkaResult<BTreeMap<String, TopicId>> {
    Ok(topics.iter().map(|topic| ((*topic).to_owned(), TOPIC_ID)).collect())
}

impl QuietContext {
    pub(crate) fn consumer(_: &ClientConfig) -> KafkaResult<StandaloneConsumer> {
        Ok(StandaloneConsumer::default())
    }
}

impl Consumer for StandaloneConsumer {
    fn assign(&self, partitions: &TopicPartitionList) -> KafkaResult<()> {
        let process = AdminProcess::current();
        process.step();
        for element in partitions.elements() {
            let offset = if let Offset::Offset(offset) = element.offset() { offset } else { 0 };
            lock(&self.positions).insert((process.topic(element.topic()), element.partition()), offset);
        }
        Ok(())
    }
}

impl RangeClient for Arc<StandaloneConsumer> {
    type Queue = PartitionQueue;

    fn open(&self, ranges: &[OffsetRange<'_>]) -> KafkaResult<Vec<PartitionQueue>> {
        let process = AdminProcess::current();
        process.step();
        let open = |range: &OffsetRange<'_>| {
            let tp = (process.topic(range.topic), range.partition);
            lock(&self.positions).insert(tp, range.next.unwrap_or_default());
            PartitionQueue { client: Arc::clone(self), tp }
        };
        Ok(ranges.iter().map(open).collect())
    }

    fn take(&self, queue: &PartitionQueue, sink: FetchSink<'_>) {
        let batch = queue.take(usize::MAX);
        for fetched in (0..batch.len()).filter_map(|index| batch.get(index)) {
            let record = RangeRecord { key: fetched.key(), value: fetched.value(), headers: None };
            sink(fetched.offset(), fetched.error().map_or(Ok(record), Err));
        }
    }
}

impl PartitionQueue {
    pub(crate) fn open(client: &Arc<StandaloneConsumer>, topic: &'static str, partition: i32) -> Option<Self> {
        Some(Self { client: Arc::clone(client), tp: (topic, partition) })
    }

    pub(crate) fn take(&self, _: usize) -> Batch {
        let mut positions = lock(&self.client.positions);
        let Some(next) = positions.get_mut(&self.tp) else { return Batch(Vec::new()) };
        let process = AdminProcess::current();
        let end = process.end_of(self.tp.0, self.tp.1);
        let mut records: Vec<OwnedRecord> = process.world.broker().committed(self.tp, *next, end).cloned().collect();
        records.push(OwnedRecord { offset: end, ..OwnedRecord::default() });
        *next = end;
        Batch(records)
    }

    pub(crate) fn filled(&self) -> Ready<()> {
        assert!(lock(&self.client.positions).contains_key(&self.tp), "an unassigned partition gets no records");
        ready(())
    }
}

impl Batch {
    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }

    pub(crate) fn get(&self, index: usize) -> Option<Fetched<'_>> {
        self.0.get(index).map(|record| Fetched { record, is_end: index + 1 == self.0.len() })
    }
}

impl<'a> Fetched<'a> {
    pub(crate) fn error(self) -> Option<RDKafkaErrorCode> {
        self.is_end.then_some(RDKafkaErrorCode::PartitionEOF)
    }

    pub(crate) fn offset(self) -> i64 {
        self.record.offset
    }

    pub(crate) fn timestamp(self) -> Option<i64> {
        self.record.timestamp
    }

    pub(crate) fn key(self) -> Option<&'a [u8]> {
        self.record.key.as_deref()
    }

    pub(crate) fn value(self) -> Option<&'a [u8]> {
        self.record.value.as_deref()
    }
}

impl<'a> From<Fetched<'a>> for RawRecord<'a> {
    fn from(fetched: Fetched<'a>) -> Self {
        Self::from_owned(fetched.record)
    }
}
