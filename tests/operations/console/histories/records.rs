//! Generates the topics of a seed, and writes records to them with every kind of producer.

use std::ops::Range;
use std::time::Duration;

use fastrand::Rng;
use rdkafka::admin::{AdminClient, AdminOptions, NewTopic, TopicReplication};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use rdkafka::{ClientConfig, Offset, TopicPartitionList};
use serde_json::json;
use topology_tests::admin::{block_on, create_topics};

use super::oracle::{Logs, PartitionId, now};

pub(super) const TIMEOUT: Duration = Duration::from_mins(1);

/// The number of distinct keys.
pub(super) const KEYS: u32 = 12;

/// The ages of timestamps, in milliseconds: now, two minutes, five hours and three days. Retention is two days.
const AGES: [i64; 4] = [0, 120_000, 18_000_000, 259_200_000];

/// What happens to the records of a topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TopicKind {
    /// No transaction touches it, and `DeleteRecords` removes its first records.
    Truncated,
    /// Transactions commit or abort.
    Transactional,
    /// A transaction also stays open in the first partition.
    Blocked,
    Compacted,
    /// Retention deletes its oldest segments.
    Expiring,
}

impl TopicKind {
    const ALL: [Self; 5] = [Self::Truncated, Self::Transactional, Self::Blocked, Self::Compacted, Self::Expiring];

    /// With a `segment.ms` of 1, a batch with a later timestamp starts a new segment.
    fn config(self) -> &'static [(&'static str, &'static str)] {
        match self {
            Self::Compacted => {
                &[("cleanup.policy", "compact"), ("segment.ms", "1"), ("min.cleanable.dirty.ratio", "0")]
            }
            Self::Expiring => &[("retention.ms", "172800000"), ("segment.ms", "1")],
            _ => &[("retention.ms", "-1")],
        }
    }
}

#[derive(Clone, Debug)]
pub(super) struct Topic {
    pub(super) name: String,
    pub(super) kind: TopicKind,
    pub(super) partitions: i32,
}

impl Topic {
    pub(super) fn partition_ids(&self) -> impl Iterator<Item = PartitionId> {
        (0..self.partitions).map(|partition| (self.name.clone(), partition))
    }
}

/// The topics and the producers of one seed.
pub(super) struct Writer {
    pub(super) topics: Vec<Topic>,
    rng: Rng,
    /// A plain and an idempotent producer.
    plain: [BaseProducer; 2],
    /// Producers whose transactions interleave, each with whether it is in one.
    transactional: [(BaseProducer, bool); 2],
    /// The producer of the transaction that stays open, and whether it is going to abort.
    blocker: (BaseProducer, bool),
    written: u32,
}

impl Writer {
    /// Creates one topic of each kind.
    pub(super) fn create(config: &ClientConfig, seed: u64) -> Self {
        let mut rng = Rng::with_seed(seed);
        let topic = |kind| Topic { name: format!("s{seed}-{kind:?}").to_lowercase(), kind, partitions: rng.i32(2..=3) };
        let topics = TopicKind::ALL.map(topic);
        let new_topics = topics.each_ref().map(|topic| {
            let new = NewTopic::new(&topic.name, topic.partitions, TopicReplication::Fixed(3));
            topic.kind.config().iter().fold(new, |new, (key, value)| new.set(key, value))
        });
        create_topics(config, &new_topics);
        let mut codecs = ["none", "gzip", "snappy", "lz4", "gzip"];
        rng.shuffle(&mut codecs);
        let compressing = |index: usize| config.clone().set("compression.type", codecs[index]).clone();
        let plain = [(0, "false"), (1, "true")].map(|(index, is_idempotent)| {
            compressing(index).set("enable.idempotence", is_idempotent).create().expect("a valid client config")
        });
        let [first, second, blocker] =
            [2, 3, 4].map(|index| (transactional(compressing(index), &format!("s{seed}-{index}")), false));
        Self { topics: topics.into(), rng, plain, transactional: [first, second], blocker, written: 0 }
    }

    /// Gives every partition a first batch that retention and compaction can remove.
    pub(super) fn write_oldest(&mut self) {
        for topic in self.topics.clone() {
            for partition in 0..topic.partitions {
                let values = self.values(KEYS + 4..KEYS + 20, AGES[3]);
                send(&self.plain[1], (&topic.name, partition), values);
            }
        }
        drain(&self.plain[1]);
    }

    /// Takes random steps. Afterwards, exactly one transaction is open, with other records behind its first.
    pub(super) fn write(&mut self, steps: u32) {
        let blocked_at = self.rng.u32(..steps);
        for step in 0..steps {
            if step == blocked_at {
                self.block();
            }
            match (self.rng.u8(..10), self.rng.usize(..2)) {
                (0..3, producer) => self.write_plain(producer),
                (3..8, producer) => self.write_in_transaction(producer),
                (_, producer) => self.end_transaction(producer),
            }
        }
        self.end_transaction(0);
        self.end_transaction(1);
        // This closes the last segments, so that the brokers can clean them.
        for topic in [TopicKind::Compacted, TopicKind::Expiring].map(|kind| self.topic(kind).clone()) {
            for partition in 0..topic.partitions {
                let values = self.values(1..2, 0);
                send(&self.plain[0], (&topic.name, partition), values);
            }
        }
        drain(&self.plain[0]);
        self.end_with_aborted_records();
    }

    /// Ends the transaction that [`write`](Self::write) has left open.
    pub(super) fn unblock(&self) {
        let (producer, aborts) = &self.blocker;
        let ended = if *aborts { producer.abort_transaction(TIMEOUT) } else { producer.commit_transaction(TIMEOUT) };
        ended.expect("the transaction ends");
    }

    /// Deletes the first records of some partitions, up to a random offset, which may be inside a batch or the end.
    pub(super) fn delete_records(&mut self, config: &ClientConfig, logs: &Logs) {
        let mut offsets = TopicPartitionList::new();
        for (kind, partition) in [(TopicKind::Truncated, 0), (TopicKind::Transactional, 1)] {
            let name = self.topic(kind).name.clone();
            let log = &logs[&(name.clone(), partition)];
            let offset = self.rng.i64((log.start + 2).min(log.end)..=log.end);
            offsets.add_partition_offset(&name, partition, Offset::Offset(offset)).expect("a valid offset");
        }
        let admin: AdminClient<_> = config.create().expect("a valid client config");
        let options = AdminOptions::new().operation_timeout(Some(TIMEOUT));
        let deleted = block_on(admin.delete_records(&offsets, &options)).expect("the cluster responds");
        assert!(deleted.elements().iter().all(|partition| partition.error().is_ok()), "{deleted:?}");
    }

    pub(super) fn topic(&self, kind: TopicKind) -> &Topic {
        self.topics.iter().find(|topic| topic.kind == kind).expect("a seed has a topic of each kind")
    }

    fn block(&mut self) {
        let (name, inside, behind) = (self.topic(TopicKind::Blocked).name.clone(), self.batch(), self.batch());
        self.blocker.1 = self.rng.bool();
        self.blocker.0.begin_transaction().expect("no transaction is open");
        for (producer, values) in [(&self.blocker.0, inside), (&self.plain[0], behind)] {
            send(producer, (&name, 0), values);
            drain(producer);
        }
    }

    fn write_plain(&mut self, producer: usize) {
        let ((topic, partition), values) = (self.partition(0), self.batch());
        send(&self.plain[producer], (&topic, partition), values);
        drain(&self.plain[producer]);
    }

    fn write_in_transaction(&mut self, index: usize) {
        let ((topic, partition), values) = (self.partition(1), self.batch());
        let (producer, is_open) = &mut self.transactional[index];
        if !std::mem::replace(is_open, true) {
            producer.begin_transaction().expect("no transaction is open");
        }
        send(producer, (&topic, partition), values);
        drain(producer);
    }

    fn end_transaction(&mut self, index: usize) {
        let ((producer, is_open), aborts) = (&mut self.transactional[index], self.rng.u8(..5) < 2);
        if std::mem::take(is_open) {
            let ended = if aborts { producer.abort_transaction(TIMEOUT) } else { producer.commit_transaction(TIMEOUT) };
            ended.expect("the transaction ends");
        }
    }

    /// Makes a partition end in a commit marker, aborted records and an abort marker.
    fn end_with_aborted_records(&mut self) {
        let (name, batches) = (self.topic(TopicKind::Transactional).name.clone(), [self.batch(), self.batch()]);
        let producer = &self.transactional[0].0;
        for (values, end) in
            batches.into_iter().zip([BaseProducer::commit_transaction, BaseProducer::abort_transaction])
        {
            producer.begin_transaction().expect("no transaction is open");
            send(producer, (&name, 0), values);
            drain(producer);
            end(producer, TIMEOUT).expect("the transaction ends");
        }
    }

    /// A random partition of the topics from the index `first` on.
    fn partition(&mut self, first: usize) -> (String, i32) {
        let topic = &self.topics[self.rng.usize(first..self.topics.len())];
        (topic.name.clone(), self.rng.i32(0..topic.partitions))
    }

    fn batch(&mut self) -> Vec<NewRecord> {
        let (age, size) = (AGES[self.rng.usize(..AGES.len())], if self.rng.bool() { 1..3 } else { 3..30 });
        self.values(size, age)
    }

    /// Records that are at least `age` old. Their timestamps are out of order, by up to a minute.
    fn values(&mut self, count: Range<u32>, age: i64) -> Vec<NewRecord> {
        let (count, newest, spread) = (self.rng.u32(count), now() - age, if age == 0 { 1 } else { 60_000 });
        let record = |_| {
            self.written += 1;
            let value =
                json!({ "id": format!("ref{}", self.written), "amount": self.rng.u32(..100), "pad": "x".repeat(40) });
            let key = format!("key-{}", self.rng.u32(..KEYS));
            NewRecord { key, value: value.to_string(), timestamp: newest - self.rng.i64(0..spread) }
        };
        (0..count).map(record).collect()
    }
}

struct NewRecord {
    key: String,
    value: String,
    timestamp: i64,
}

/// A producer whose transactions do not time out during the test.
pub(super) fn transactional(mut config: ClientConfig, id: &str) -> BaseProducer {
    config.set("transactional.id", id).set("transaction.timeout.ms", "900000");
    let producer: BaseProducer = config.create().expect("a valid client config");
    producer.init_transactions(TIMEOUT).expect("the coordinator responds");
    producer
}

fn send(producer: &BaseProducer, (topic, partition): (&str, i32), records: Vec<NewRecord>) {
    for NewRecord { key, value, timestamp } in records {
        let record = BaseRecord::to(topic).partition(partition).key(&key).payload(&value).timestamp(timestamp);
        producer.send(record).expect("the queue has room");
    }
}

/// Waits for the acknowledgements. `flush` would take at least 100 ms.
pub(super) fn drain(producer: &BaseProducer) {
    while producer.in_flight_count() > 0 {
        producer.poll(Duration::from_millis(2));
    }
}
