//! Fills a cluster with topics, records and groups.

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

/// The number of records in each topic.
pub(crate) const RECORDS: i64 = 20;

const TIMEOUT: Duration = Duration::from_mins(2);
const TOPICS_PER_REQUEST: usize = 500;
const CLIENTS: usize = 8;

pub(crate) fn topic(number: usize) -> String {
    format!("team-{}.orders-{number}", number % 97)
}

pub(crate) fn group(number: usize) -> String {
    format!("team-{}-billing-{number}", number % 97)
}

/// The committed offset of a group in each of its topics. Every twentieth group has lag.
pub(crate) fn committed(group: usize) -> i64 {
    if group.is_multiple_of(20) { RECORDS / 2 } else { RECORDS }
}

/// Each group reads ten topics.
pub(crate) fn topics_of(group: usize) -> impl Iterator<Item = usize> {
    let each = TOPICS / GROUPS;
    group * each..(group + 1) * each
}

/// The topics that receive records while the console runs: one of each group.
pub(crate) fn active_topics() -> impl Iterator<Item = String> {
    (0..TOPICS).step_by(TOPICS / GROUPS).map(topic)
}

/// Writes one record to every active topic.
pub(crate) fn produce_to_active_topics(producer: &BaseProducer) {
    for topic in active_topics() {
        producer.send(BaseRecord::<(), str>::to(&topic).payload("an order")).expect("the queue has room");
    }
    producer.flush(TIMEOUT).expect("all records are acknowledged");
}

pub(crate) fn fill(cluster: &ClusterUnderTest) {
    create(cluster);
    produce(cluster);
    thread::scope(|scope| {
        for client in 0..CLIENTS {
            scope.spawn(move || (client..GROUPS).step_by(CLIENTS).for_each(|number| commit(cluster, number)));
        }
    });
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

fn produce(cluster: &ClusterUnderTest) {
    let producer: BaseProducer =
        cluster.client().set("queue.buffering.max.messages", "1000000").create().expect("a client can be created");
    for number in 0..TOPICS {
        let topic = topic(number);
        for _ in 0..RECORDS {
            producer.send(BaseRecord::<(), str>::to(&topic).payload("an order")).expect("the queue has room");
        }
        producer.poll(Duration::ZERO);
    }
    producer.flush(TIMEOUT).expect("all records are acknowledged");
}

fn commit(cluster: &ClusterUnderTest, number: usize) {
    let consumer: BaseConsumer =
        cluster.client().set("group.id", group(number)).create().expect("a client can be created");
    let mut offsets = TopicPartitionList::new();
    for topic in topics_of(number) {
        offsets
            .add_partition_offset(&self::topic(topic), 0, Offset::Offset(committed(number)))
            .expect("the offset is valid");
    }
    consumer.commit(&offsets, CommitMode::Sync).expect("the commit succeeds");
}
