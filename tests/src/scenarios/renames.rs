//! Renames a topic, and checks that its records and committed offsets are copied.

use std::time::Duration;

use rdkafka::config::ClientConfig;
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer as _};
use rdkafka::error::KafkaError;
use rdkafka::message::{Header, Headers as _, Message as _, OwnedHeaders, OwnedMessage};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use rdkafka::{Offset, TopicPartitionList};

use crate::poll;
use crate::team::Team;

const TIMEOUT: Duration = Duration::from_secs(30);

/// The topic under its old name.
pub const OLD: &str = "topics: { parcels: { key: string, value: string, partitions: 3, retention: forever } }\n";
/// The same topic under its new name.
pub const NEW: &str =
    "topics: { packets: { was: parcels, key: string, value: string, partitions: 3, retention: forever } }\n";

/// Renames a topic that has transactions, tombstones, an empty partition, and a group that has read part of it.
pub fn records_and_offsets_are_copied(servers: &str) {
    let post = Team::new("post", servers, OLD);
    post.expect(&["apply", "--yes"], 0, &[]);
    let writer = fill(servers);
    post.declare(NEW);
    write(&writer, 30..32);
    post.expect(
        &["apply", "--yes"],
        1,
        &["topic `parcels` cannot be renamed to `packets`: it still has an active producer"],
    );
    writer.commit_transaction(TIMEOUT).expect("the transaction commits");
    post.wait_for(&["plan"], "copied from topic parcels");
    post.expect(&["apply", "--yes", "--delete"], 0, &["of sorters", "topic parcels, once it has been copied"]);
    assert_copied(servers);
    post.expect(&["plan", "--detailed-exitcode"], 0, &["Topic packets has all records of parcels"]);

    write(&writer, 40..42);
    writer.commit_transaction(TIMEOUT).expect("the transaction commits");
    post.wait_for(&["plan"], "The copies are appended after the records");
    post.expect(&["apply", "--yes"], 0, &["topic/packets/records"]);
    assert_copied(servers);
    post.expect(&["apply", "--yes", "--delete", "--accept-loss", "parcels"], 0, &["- topic parcels"]);
    post.expect(&["plan", "--detailed-exitcode"], 0, &["No changes"]);
}

/// Writes three transactions to the old topic, and aborts the second. Commits offsets for the group `sorters`, in
/// partition 0 after the aborted transaction.
pub fn fill(servers: &str) -> BaseProducer {
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", servers).set("transactional.id", "post");
    let writer: BaseProducer = config.create().expect("a client can be created");
    writer.init_transactions(TIMEOUT).expect("transactions can be initialised");
    for (numbers, commits) in [(0..10, true), (10..20, false), (20..30, true)] {
        write(&writer, numbers);
        let ended = if commits { writer.commit_transaction(TIMEOUT) } else { writer.abort_transaction(TIMEOUT) };
        ended.expect("the transaction ends");
    }
    // In each partition that it writes, a transaction takes six offsets: five records and a marker.
    let mut offsets = TopicPartitionList::new();
    for (partition, offset) in [(0, 14), (1, 3), (2, 0)] {
        offsets.add_partition_offset("parcels", partition, Offset::Offset(offset)).expect("the offset is valid");
    }
    let sorters = consumer(servers);
    poll::until("the offsets are committed", 90, || {
        sorters.commit(&offsets, CommitMode::Sync).map_err(|error| error.to_string())
    });
    writer
}

/// Asserts that both topics have the same records, and that `sorters` has the same unread records in both.
pub fn assert_copied(servers: &str) {
    for from in [Offset::Beginning, Offset::Stored] {
        let old = read(servers, "parcels", from);
        assert!(old.len() >= if from == Offset::Stored { 10 } else { 20 }, "{old:?}");
        assert_eq!(read(servers, "packets", from), old, "from {from:?}");
    }
}

/// Begins a transaction, and writes these records alternately to partitions 0 and 1.
fn write(writer: &BaseProducer, numbers: std::ops::Range<i32>) {
    writer.begin_transaction().expect("no transaction is open");
    for number in numbers {
        let text = number.to_string();
        let headers = OwnedHeaders::new().insert(Header { key: "number", value: Some(&text) });
        let record = BaseRecord::to("parcels").partition(number % 2).key(&text).headers(headers);
        let record = record.timestamp(1_700_000_000_000 + i64::from(number));
        let record = if number % 7 == 0 { record } else { record.payload(&text) };
        writer.send(record).map_err(|(error, _)| error).expect("the queue has room");
    }
    writer.flush(TIMEOUT).expect("the records are delivered");
}

fn consumer(servers: &str) -> BaseConsumer {
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", servers).set("group.id", "sorters").set("enable.auto.commit", "false");
    config.set("enable.partition.eof", "true").set("auto.offset.reset", "error").set("fetch.wait.max.ms", "10");
    config.create().expect("a client can be created")
}

/// Formats the committed records of a topic with all their fields, ordered by partition.
fn read(servers: &str, topic: &str, from: Offset) -> Vec<String> {
    let (consumer, mut partitions) = (consumer(servers), TopicPartitionList::new());
    (0..3).try_for_each(|number| partitions.add_partition_offset(topic, number, from)).expect("the offset is valid");
    consumer.assign(&partitions).expect("the partitions can be assigned");
    let (mut records, mut ends): (Vec<OwnedMessage>, _) = (Vec::new(), 0);
    while ends < 3 {
        match consumer.poll(TIMEOUT).expect("the cluster responds") {
            Err(KafkaError::PartitionEOF(_)) => ends += 1,
            record => records.push(record.expect("the record can be read").detach()),
        }
    }
    records.sort_by_key(OwnedMessage::partition);
    let format_record = |record: &OwnedMessage| {
        let headers: Vec<_> = record.headers().iter().flat_map(|headers| headers.iter()).collect();
        format!("{:?}", (record.partition(), record.key(), record.payload(), record.timestamp(), headers))
    };
    records.iter().map(format_record).collect()
}
