//! The story of a topic that gets another name. It holds on the embedded cluster and on Apache Kafka.

use std::time::Duration;

use rdkafka::config::ClientConfig;
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer as _};
use rdkafka::error::KafkaError;
use rdkafka::message::{Header, Headers as _, Message as _, OwnedHeaders, OwnedMessage};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use rdkafka::{Offset, TopicPartitionList};

use crate::poll;
use crate::team::Team;

const PATIENCE: Duration = Duration::from_secs(30);

/// The topic under its old name.
pub const OLD: &str = "topics: { parcels: { key: string, value: string, partitions: 3, retention: forever } }\n";
/// The same topic under its new name.
pub const NEW: &str =
    "topics: { packets: { was: parcels, key: string, value: string, partitions: 3, retention: forever } }\n";

/// Lets a manifest rename a topic with transactions, a tombstone, an empty partition and a group in its middle.
pub fn records_and_positions_follow(servers: &str) {
    let post = Team::new("post", servers, OLD);
    post.says(&["apply", "--yes"], 0, &[]);
    let writer = fill(servers);
    post.declare(NEW);
    write(&writer, 30..32);
    post.says(
        &["apply", "--yes"],
        1,
        &["topic `parcels` cannot be renamed to `packets`: it still has an active producer"],
    );
    writer.commit_transaction(PATIENCE).expect("it can be committed");
    post.comes_to_say(&["plan"], "copied from topic parcels");
    post.says(&["apply", "--yes", "--delete"], 0, &["of sorters", "topic parcels, once it has been copied"]);
    is_copied(servers);
    post.says(&["plan", "--detailed-exitcode"], 0, &["Topic packets has all records of parcels"]);

    write(&writer, 40..42);
    writer.commit_transaction(PATIENCE).expect("it can be committed");
    post.comes_to_say(&["plan"], "The copies are appended after the records");
    post.says(&["apply", "--yes"], 0, &["topic/packets/records"]);
    is_copied(servers);
    post.says(&["apply", "--yes", "--delete", "--accept-loss", "parcels"], 0, &["- topic parcels"]);
    post.says(&["plan", "--detailed-exitcode"], 0, &["No changes"]);
}

/// Writes the old topic, with a transaction that is aborted, and lets the group `sorters` be behind that one.
pub fn fill(servers: &str) -> BaseProducer {
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", servers).set("transactional.id", "post");
    let writer: BaseProducer = config.create().expect("a client can be made");
    writer.init_transactions(PATIENCE).expect("the cluster has transactions");
    for (numbers, is_kept) in [(0..10, true), (10..20, false), (20..30, true)] {
        write(&writer, numbers);
        let ended = if is_kept { writer.commit_transaction(PATIENCE) } else { writer.abort_transaction(PATIENCE) };
        ended.expect("the transaction ends");
    }
    // Each transaction is five records and a mark in a partition.
    let mut positions = TopicPartitionList::new();
    for (partition, offset) in [(0, 14), (1, 3), (2, 0)] {
        positions.add_partition_offset("parcels", partition, Offset::Offset(offset)).expect("it is an offset");
    }
    let sorters = consumer(servers);
    poll::until("the group has positions", 30, || {
        sorters.commit(&positions, CommitMode::Sync).map_err(|error| error.to_string())
    });
    writer
}

/// Asserts that both names have the same records, and that `sorters` has the same ones ahead in both.
pub fn is_copied(servers: &str) {
    for from in [Offset::Beginning, Offset::Stored] {
        let old = read(servers, "parcels", from);
        assert!(old.len() >= if from == Offset::Stored { 10 } else { 20 }, "{old:?}");
        assert_eq!(read(servers, "packets", from), old, "from {from:?}");
    }
}

/// Begins a transaction with these records, which two partitions share.
fn write(writer: &BaseProducer, numbers: std::ops::Range<i32>) {
    writer.begin_transaction().expect("none is open");
    for number in numbers {
        let text = number.to_string();
        let headers = OwnedHeaders::new().insert(Header { key: "number", value: Some(&text) });
        let record = BaseRecord::to("parcels").partition(number % 2).key(&text).headers(headers);
        let record = record.timestamp(1_700_000_000_000 + i64::from(number));
        let record = if number % 7 == 0 { record } else { record.payload(&text) };
        writer.send(record).map_err(|(error, _)| error).expect("there is room");
    }
    writer.flush(PATIENCE).expect("the cluster takes them");
}

fn consumer(servers: &str) -> BaseConsumer {
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", servers).set("group.id", "sorters").set("enable.auto.commit", "false");
    config.set("enable.partition.eof", "true").set("auto.offset.reset", "error").set("fetch.wait.max.ms", "10");
    config.create().expect("a client can be made")
}

/// All that the committed records of a topic hold, partition by partition.
fn read(servers: &str, topic: &str, from: Offset) -> Vec<String> {
    let (consumer, mut partitions) = (consumer(servers), TopicPartitionList::new());
    (0..3).try_for_each(|number| partitions.add_partition_offset(topic, number, from)).expect("it is an offset");
    consumer.assign(&partitions).expect("they are partitions");
    let (mut records, mut ends): (Vec<OwnedMessage>, _) = (Vec::new(), 0);
    while ends < 3 {
        match consumer.poll(PATIENCE).expect("the cluster answers") {
            Err(KafkaError::PartitionEOF(_)) => ends += 1,
            record => records.push(record.expect("it can be read").detach()),
        }
    }
    records.sort_by_key(OwnedMessage::partition);
    let told = |record: &OwnedMessage| {
        let headers: Vec<_> = record.headers().iter().flat_map(|headers| headers.iter()).collect();
        format!("{:?}", (record.partition(), record.key(), record.payload(), record.timestamp(), headers))
    };
    records.iter().map(told).collect()
}
