//! Fills a cluster with topics, records and groups.
//!
//! The console has to read records to tell the lag of these groups: some have a backlog, and others are followed only by
//! transaction markers and aborted records.

use std::thread;
use std::time::Duration;

use rdkafka::admin::{AdminClient, AdminOptions, NewTopic, TopicReplication};
use rdkafka::client::DefaultClientContext;
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer};
use rdkafka::{Offset, TopicPartitionList};
use topology_bench::cluster::ClusterUnderTest;

pub(crate) const TOPICS: usize = 10_000;
pub(crate) const GROUPS: usize = 1_000;

/// The number of records with which every topic starts.
const RECORDS: i64 = 20;

/// The number of further records in the active topic of a group that lags.
const BACKLOG: i64 = 2_000;

/// The number of batches that follow the first records. In a transactional topic each is a transaction, and the last
/// one is aborted.
const BATCHES: i64 = 4;

pub(crate) const TIMEOUT: Duration = Duration::from_mins(2);
const TOPICS_PER_GROUP: usize = TOPICS / GROUPS;
const TOPICS_PER_REQUEST: usize = 500;
const CLIENTS: usize = 8;
const ORDER: &str = r#"{"id":"order-1048576","customer":"customer-4096","amount":129.5,"status":"PAID","region":"EU"}"#;

pub(crate) fn topic(number: usize) -> String {
    format!("team-{}.orders-{number}", number % 97)
}

pub(crate) fn group(number: usize) -> String {
    format!("team-{}-billing-{number}", number % 97)
}

/// The topics that receive records while the console runs: the first of each group.
pub(crate) fn active_topics() -> impl Iterator<Item = usize> {
    (0..TOPICS).step_by(TOPICS_PER_GROUP)
}

/// Every third active topic is written in transactions.
fn is_transactional(topic: usize) -> bool {
    topic.is_multiple_of(3 * TOPICS_PER_GROUP)
}

/// Every twentieth group has lag on all of its topics.
pub(crate) fn has_lag(group: usize) -> bool {
    group.is_multiple_of(20)
}

/// The number of records in each later batch of an active topic.
fn batch_size(topic: usize) -> i64 {
    if has_lag(topic / TOPICS_PER_GROUP) { BACKLOG / BATCHES } else { 1 }
}

/// The offset that the group of a topic commits at first. Without lag, it follows the last committed record.
fn committed(topic: usize) -> i64 {
    if has_lag(topic / TOPICS_PER_GROUP) {
        RECORDS / 2
    } else if is_transactional(topic) {
        RECORDS + (BATCHES - 1) * (batch_size(topic) + 1) - 1
    } else if topic.is_multiple_of(TOPICS_PER_GROUP) {
        RECORDS + BATCHES * batch_size(topic)
    } else {
        RECORDS
    }
}

/// A plain and a transactional producer.
pub(crate) struct Producers {
    plain: BaseProducer,
    transactional: BaseProducer,
}

impl Producers {
    fn connect(cluster: &ClusterUnderTest) -> Self {
        let mut config = cluster.client();
        config.set("queue.buffering.max.messages", "1000000");
        let plain = config.create().expect("a client can be created");
        let transactional: BaseProducer =
            config.set("transactional.id", "orders").create().expect("a client can be created");
        transactional.init_transactions(TIMEOUT).expect("the coordinator responds");
        Self { plain, transactional }
    }

    /// Writes one record to every active topic.
    pub(crate) fn write_to_active_topics(&self) {
        self.write_batches(|_| 1);
        self.transactional.commit_transaction(TIMEOUT).expect("the transaction commits");
    }

    /// Writes a batch to every active topic, and leaves the transaction open.
    fn write_batches(&self, size: fn(usize) -> i64) {
        self.transactional.begin_transaction().expect("no transaction is open");
        for topic in active_topics() {
            send(if is_transactional(topic) { &self.transactional } else { &self.plain }, topic, size(topic));
        }
        for producer in [&self.plain, &self.transactional] {
            producer.flush(TIMEOUT).expect("all records are acknowledged");
        }
    }
}

/// A client that commits the offsets of one group.
pub(crate) struct Committer {
    group: usize,
    consumer: BaseConsumer,
}

impl Committer {
    pub(crate) fn connect(cluster: &ClusterUnderTest, number: usize) -> Self {
        let consumer = cluster.client().set("group.id", group(number)).create().expect("a client can be created");
        Self { group: number, consumer }
    }

    /// Commits the first offsets of the group, plus `progress` in its active topic.
    pub(crate) fn commit(&self, progress: i64) {
        let (active, mut offsets) = (self.group * TOPICS_PER_GROUP, TopicPartitionList::new());
        for number in active..active + TOPICS_PER_GROUP {
            let offset = Offset::Offset(committed(number) + if number == active { progress } else { 0 });
            offsets.add_partition_offset(&topic(number), 0, offset).expect("the offset is valid");
        }
        self.consumer.commit(&offsets, CommitMode::Sync).expect("the commit succeeds");
    }
}

/// Returns the producers that wrote the records.
pub(crate) fn fill(cluster: &ClusterUnderTest) -> Producers {
    create(cluster);
    let producers = Producers::connect(cluster);
    produce(&producers);
    thread::scope(|scope| {
        for client in 0..CLIENTS {
            let groups = (client..GROUPS).step_by(CLIENTS);
            scope.spawn(move || groups.for_each(|number| Committer::connect(cluster, number).commit(0)));
        }
    });
    producers
}

fn create(cluster: &ClusterUnderTest) {
    let runtime = tokio::runtime::Runtime::new().expect("a runtime can be created");
    let admin: AdminClient<DefaultClientContext> = cluster.client().create().expect("a client can be created");
    let names: Vec<String> = (0..TOPICS).map(topic).collect();
    for names in names.chunks(TOPICS_PER_REQUEST) {
        let topics: Vec<NewTopic<'_>> =
            names.iter().map(|name| NewTopic::new(name, 1, TopicReplication::Fixed(1))).collect();
        let options = AdminOptions::new().operation_timeout(Some(TIMEOUT)).request_timeout(Some(TIMEOUT));
        let created = runtime.block_on(admin.create_topics(&topics, &options)).expect("the cluster responds");
        for topic in created {
            topic.expect("the topic is new");
        }
    }
}

fn produce(producers: &Producers) {
    for topic in 0..TOPICS {
        send(&producers.plain, topic, RECORDS);
    }
    producers.plain.flush(TIMEOUT).expect("all records are acknowledged");
    for _ in 1..BATCHES {
        producers.write_batches(batch_size);
        producers.transactional.commit_transaction(TIMEOUT).expect("the transaction commits");
    }
    producers.write_batches(batch_size);
    producers.transactional.abort_transaction(TIMEOUT).expect("the transaction aborts");
}

fn send(producer: &BaseProducer, number: usize, count: i64) {
    let topic = topic(number);
    for _ in 0..count {
        producer.send(BaseRecord::<(), str>::to(&topic).payload(ORDER)).expect("the queue has room");
    }
    producer.poll(Duration::ZERO);
}
