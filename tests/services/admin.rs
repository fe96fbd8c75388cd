//! Admin, producer and consumer calls with which tests change and inspect a cluster while services run.

use std::collections::BTreeSet;
use std::time::Duration;

use broker::Cluster;
use rdkafka::admin::{
    AdminClient, AdminOptions, AlterConfig, NewPartitions, NewTopic, ResourceSpecifier, TopicReplication,
};
use rdkafka::client::DefaultClientContext;
use rdkafka::config::{ClientConfig, FromClientConfig};
use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::error::{KafkaError, KafkaResult};
use rdkafka::message::{Message, OwnedMessage};
use rdkafka::metadata::MetadataTopic;
use rdkafka::producer::{BaseProducer, BaseRecord, Producer};
use rdkafka::topic_partition_list::{Offset, TopicPartitionList};
use rdkafka::types::RDKafkaErrorCode;
use topology_tests::admin::block_on;
use topology_tests::kafka::Kafka;
use topology_tests::poll;

const TIMEOUT: Duration = Duration::from_secs(30);
/// The timeout of a request that is retried if it fails.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(2);

/// A cluster, as its clients see it.
pub(crate) trait Servers {
    /// Every broker's address, comma-separated.
    fn servers(&self) -> String;

    /// The environment variables of every service on this cluster. They override those of a test.
    fn variables(&self) -> &'static [(&'static str, &'static str)] {
        &[]
    }
}

impl Servers for Kafka {
    fn servers(&self) -> String {
        self.addresses().join(",")
    }
}

impl Servers for String {
    fn servers(&self) -> String {
        self.clone()
    }
}

impl Servers for Cluster {
    fn servers(&self) -> String {
        self.bootstrap_servers()
    }
}

/// An embedded cluster with one broker, and no initial rebalance delay.
pub(crate) fn cluster() -> Cluster {
    cluster_with(&[])
}

pub(crate) fn cluster_with(settings: &[(&str, &str)]) -> Cluster {
    let builder = Cluster::builder().brokers(1).config("group.initial.rebalance.delay.ms", "0");
    let builder = settings.iter().fold(builder, |builder, (key, value)| builder.config(key, value));
    builder.start().expect("a cluster starts")
}

pub(crate) fn client<T: FromClientConfig>(cluster: &dyn Servers, settings: &[(&str, &str)]) -> T {
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", cluster.servers());
    settings
        .iter()
        .fold(&mut config, |config, (key, value)| config.set(*key, *value))
        .create()
        .expect("the settings are valid")
}

pub(crate) fn administer<T>(
    cluster: &dyn Servers,
    work: impl AsyncFnOnce(AdminClient<DefaultClientContext>, AdminOptions) -> T,
) -> T {
    let admin = client(cluster, &[]);
    let options = AdminOptions::new().operation_timeout(Some(TIMEOUT));
    block_on(work(admin, options))
}

pub(crate) fn create(cluster: &dyn Servers, topic: &str, partitions: i32, config: &[(&str, &str)]) {
    administer(cluster, async |admin, options| {
        let topic = NewTopic::new(topic, partitions, TopicReplication::Fixed(-1));
        let topic = config.iter().fold(topic, |topic, (key, value)| topic.set(key, value));
        let created = admin.create_topics([&topic], &options).await.expect("the cluster responds");
        assert!(created.iter().all(Result::is_ok), "{created:?}");
    });
}

pub(crate) fn create_all(cluster: &dyn Servers, topics: &[&str], partitions: i32, config: &[(&str, &str)]) {
    for topic in topics {
        create(cluster, topic, partitions, config);
    }
}

pub(crate) fn delete(cluster: &dyn Servers, topic: &str) {
    administer(cluster, async |admin, options| {
        let deleted = admin.delete_topics(&[topic], &options).await.expect("the cluster responds");
        assert!(deleted.iter().all(Result::is_ok), "{deleted:?}");
    });
}

pub(crate) fn increase_partitions(cluster: &dyn Servers, topic: &str, partitions: usize) {
    administer(cluster, async |admin, options| {
        let increased = NewPartitions::new(topic, partitions);
        let increased = admin.create_partitions([&increased], &options).await.expect("the cluster responds");
        assert!(increased.iter().all(Result::is_ok), "{increased:?}");
    });
}

pub(crate) fn set_max_message_bytes(cluster: &dyn Servers, topic: &str, bytes: &str) {
    configure(cluster, topic, ("max.message.bytes", bytes));
}

/// Replaces the configuration of a topic with one setting.
pub(crate) fn configure(cluster: &dyn Servers, topic: &str, (key, value): (&str, &str)) {
    administer(cluster, async |admin, options| {
        let config = AlterConfig::new(ResourceSpecifier::Topic(topic)).set(key, value);
        let altered = admin.alter_configs([&config], &options).await.expect("the cluster responds");
        assert!(altered.iter().all(Result::is_ok), "{altered:?}");
    });
}

/// Deletes the records of a partition before an offset.
pub(crate) fn truncate(cluster: &dyn Servers, topic: &str, partition: i32, offset: Offset) {
    administer(cluster, async |admin, options| {
        let mut first = TopicPartitionList::new();
        first.add_partition_offset(topic, partition, offset).expect("the offset is valid");
        let deleted = admin.delete_records(&first, &options).await.expect("the cluster responds");
        assert!(deleted.elements().iter().all(|element| element.error().is_ok()), "{deleted:?}");
    });
}

pub(crate) fn write(cluster: &dyn Servers, topic: &str, partition: i32, values: &[impl AsRef<str>]) {
    let producer: BaseProducer = client(cluster, &[("message.max.bytes", "5000000")]);
    for value in values {
        let record: BaseRecord<'_, [u8], str> = BaseRecord::to(topic).partition(partition).payload(value.as_ref());
        producer.send(record).expect("the queue has room");
    }
    producer.flush(TIMEOUT).expect("the records are written");
}

pub(crate) fn write_keyed(cluster: &dyn Servers, topic: &str, partition: i32, key: &str, value: &str) {
    let producer: BaseProducer = client(cluster, &[]);
    producer.send(BaseRecord::to(topic).partition(partition).key(key).payload(value)).expect("the queue has room");
    producer.flush(TIMEOUT).expect("the record is written");
}

pub(crate) fn topics(cluster: &dyn Servers) -> Vec<String> {
    let consumer: BaseConsumer = client(cluster, &[]);
    let metadata = consumer.fetch_metadata(None, TIMEOUT).expect("the cluster responds");
    metadata.topics().iter().map(|topic| topic.name().to_owned()).collect()
}

pub(crate) fn end_offset(cluster: &dyn Servers, topic: &str, partition: i32) -> i64 {
    let consumer: BaseConsumer = client(cluster, &[]);
    consumer.fetch_watermarks(topic, partition, TIMEOUT).expect("the cluster responds").1
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct GroupProgress {
    /// The sum of the committed offsets. A partition without one contributes its log start offset.
    pub(crate) committed: i64,
    /// The sum of the lags of all partitions.
    pub(crate) lag: i64,
}

/// The progress of a group. Fails if the cluster does not respond at the moment.
pub(crate) fn group_progress(cluster: &dyn Servers, group: &str, topic: &str) -> Result<GroupProgress, String> {
    let consumer: BaseConsumer = client(cluster, &[("group.id", group)]);
    let text = |error: KafkaError| error.to_string();
    let metadata = consumer.fetch_metadata(Some(topic), ATTEMPT_TIMEOUT).map_err(text)?;
    let mut requested = TopicPartitionList::new();
    for partition in metadata.topics().iter().flat_map(MetadataTopic::partitions) {
        requested.add_partition(topic, partition.id());
    }
    let mut progress = GroupProgress { committed: 0, lag: 0 };
    for partition in consumer.committed_offsets(requested, ATTEMPT_TIMEOUT).map_err(text)?.elements() {
        let (first, end) = consumer.fetch_watermarks(topic, partition.partition(), ATTEMPT_TIMEOUT).map_err(text)?;
        let offset = partition.offset().to_raw().filter(|offset| *offset >= 0).unwrap_or(first);
        progress = GroupProgress { committed: progress.committed + offset, lag: progress.lag + end - offset };
    }
    Ok(progress)
}

pub(crate) fn check_caught_up(cluster: &dyn Servers, group: &str, topic: &str) -> Result<(), String> {
    match group_progress(cluster, group, topic)? {
        GroupProgress { lag: 0, .. } => Ok(()),
        behind => Err(format!("{behind:?}")),
    }
}

#[track_caller]
pub(crate) fn wait_caught_up(cluster: &dyn Servers, group: &str, topic: &str) {
    poll::until(&format!("`{group}` has no lag in `{topic}`"), 120, || check_caught_up(cluster, group, topic));
}

pub(crate) fn committed_offset(cluster: &dyn Servers, group: &str, topic: &str, partition: i32) -> Option<i64> {
    let consumer: BaseConsumer = client(cluster, &[("group.id", group)]);
    let mut requested = TopicPartitionList::new();
    requested.add_partition(topic, partition);
    let committed = consumer.committed_offsets(requested, TIMEOUT).expect("the cluster responds");
    match committed.elements().first()?.offset() {
        Offset::Offset(offset) => Some(offset),
        _ => None,
    }
}

/// All records of the topic's only partition.
pub(crate) fn read(cluster: &dyn Servers, topic: &str) -> Vec<OwnedMessage> {
    poll::until(&format!("`{topic}` can be read"), 120, || try_read(cluster, topic))
}

/// One attempt of [`read`], which fails if a broker goes down meanwhile.
fn try_read(cluster: &dyn Servers, topic: &str) -> Result<Vec<OwnedMessage>, String> {
    let consumer: BaseConsumer = client(cluster, &[("group.id", "readers-of-all")]);
    let text = |error: KafkaError| error.to_string();
    let (_, end) = consumer.fetch_watermarks(topic, 0, ATTEMPT_TIMEOUT).map_err(text)?;
    let mut all = TopicPartitionList::new();
    all.add_partition_offset(topic, 0, Offset::Beginning).expect("the offset is valid");
    consumer.assign(&all).expect("the partitions can be assigned");
    let mut records = Vec::new();
    while records.last().map_or(0, |last: &OwnedMessage| last.offset() + 1) < end {
        let record = consumer.poll(ATTEMPT_TIMEOUT * 2).ok_or_else(|| format!("{} of {end} records", records.len()))?;
        records.push(record.map_err(text)?.detach());
    }
    Ok(records)
}

/// Writes records to `topic`, with their original partitions, keys, values and headers.
pub(crate) fn copy(cluster: &dyn Servers, records: &[OwnedMessage], topic: &str) {
    let producer: BaseProducer = client(cluster, &[]);
    for record in records {
        let mut copy = BaseRecord::<[u8], [u8]>::to(topic).partition(record.partition());
        (copy.key, copy.payload, copy.headers) = (record.key(), record.payload(), record.headers().cloned());
        producer.send(copy).expect("the queue has room");
    }
    producer.flush(TIMEOUT).expect("the records are delivered");
}

/// The values of [`committed_messages`], as strings.
pub(crate) fn committed_values(cluster: &dyn Servers, topic: &str) -> Vec<String> {
    let pairs = committed_pairs(cluster, topic).into_iter();
    pairs.map(|(_, value)| String::from_utf8_lossy(&value).into_owned()).collect()
}

/// The keys and values of [`committed_messages`]. A null key or value becomes empty.
pub(crate) fn committed_pairs(cluster: &dyn Servers, topic: &str) -> Vec<(Vec<u8>, Vec<u8>)> {
    let bytes = |side: Option<&[u8]>| side.unwrap_or_default().to_vec();
    committed_messages(cluster, topic).iter().map(|record| (bytes(record.key()), bytes(record.payload()))).collect()
}

/// All records of a topic, except those of open or aborted transactions.
pub(crate) fn committed_messages(cluster: &dyn Servers, topic: &str) -> Vec<OwnedMessage> {
    let settings = [
        ("group.id", "readers-of-committed"),
        ("enable.auto.commit", "false"),
        ("enable.partition.eof", "true"),
        // Only an empty fetch reports the end, and under traffic a long one is never empty.
        ("fetch.wait.max.ms", "20"),
    ];
    let consumer: BaseConsumer = client(cluster, &settings);
    let metadata = retry(|| consumer.fetch_metadata(Some(topic), ATTEMPT_TIMEOUT));
    let partitions = metadata.topics()[0].partitions().len();
    let mut all = TopicPartitionList::new();
    for partition in 0..i32::try_from(partitions).expect("the count fits") {
        all.add_partition_offset(topic, partition, Offset::Beginning).expect("the offset is valid");
    }
    consumer.assign(&all).expect("the partitions can be assigned");
    // A partition reports its end again after new records arrive, so count the partitions in a set.
    let (mut records, mut ended) = (Vec::new(), BTreeSet::new());
    while ended.len() < partitions {
        let polled = consumer.poll(TIMEOUT);
        match polled.unwrap_or_else(|| {
            panic!("`{topic}`: timed out with only the partitions {ended:?} complete, and {} records", records.len())
        }) {
            Ok(record) => records.push(record.detach()),
            Err(KafkaError::PartitionEOF(partition)) => {
                ended.insert(partition);
            }
            Err(error) => assert!(is_transient(&error), "{error}"),
        }
    }
    records
}

/// Retries a request until it succeeds, because some brokers may be down.
#[track_caller]
fn retry<T>(request: impl Fn() -> KafkaResult<T>) -> T {
    poll::until("the cluster responds", 60, || request().map_err(|error| error.to_string()))
}

/// Whether the error only means that a broker is down, from which the client recovers by itself.
fn is_transient(error: &KafkaError) -> bool {
    use RDKafkaErrorCode::{AllBrokersDown, BrokerTransportFailure};
    matches!(error.rdkafka_error_code(), Some(AllBrokersDown | BrokerTransportFailure))
}
