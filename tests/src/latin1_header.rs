//! Writes and finds a record header whose name is not valid UTF-8, which our client libraries cannot do.

use bytes::{Bytes, BytesMut};
use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use kafka_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use kafka_protocol::messages::{FetchRequest, ProduceRequest, TopicName};
use kafka_protocol::protocol::StrBytes;
use kafka_protocol::records::{Compression, Record, RecordBatchEncoder, RecordEncodeOptions, TimestampType};

use crate::protocol;

/// The name of the header, in Latin-1.
const NAME: &[u8] = b"caf\xe9";
/// A name of the same length that the encoder accepts. It is replaced in the encoded batch.
const PLACEHOLDER: &str = "caf~";
/// The position of the checksum in a batch. It covers all bytes after it.
const CHECKSUM: std::ops::Range<usize> = 17..21;

/// Writes a record to partition 0, with the Latin-1 header, whose value is null, and a header `trace`.
pub fn write(server: &str, topic: &str, value: &'static str) {
    let header = |name, value| (StrBytes::from_static_str(name), value);
    let record = Record {
        transactional: false,
        control: false,
        delete_horizon: false,
        partition_leader_epoch: -1,
        producer_id: -1,
        producer_epoch: -1,
        timestamp_type: TimestampType::Creation,
        offset: 0,
        sequence: -1,
        timestamp: 1_700_000_000_000,
        key: None,
        value: Some(Bytes::from_static(value.as_bytes())),
        headers: [header(PLACEHOLDER, None), header("trace", Some(Bytes::from_static(b"1")))].into_iter().collect(),
    };
    let options = RecordEncodeOptions { version: 2, compression: Compression::None };
    let mut batch = BytesMut::new();
    RecordBatchEncoder::encode(&mut batch, [&record], &options).expect("a batch can be written");
    let start = position(&batch, PLACEHOLDER.as_bytes()).expect("the header is in the batch");
    batch[start..start + NAME.len()].copy_from_slice(NAME);
    let checksum = crc32c::crc32c(&batch[CHECKSUM.end..]);
    batch[CHECKSUM].copy_from_slice(&checksum.to_be_bytes());

    let data = PartitionProduceData::default().with_index(0).with_records(Some(batch.freeze()));
    let data = TopicProduceData::default().with_name(name(topic)).with_partition_data(vec![data]);
    let request = ProduceRequest::default().with_acks(-1).with_timeout_ms(5_000).with_topic_data(vec![data]);
    let response = protocol::request(server, 9, &request);
    assert_eq!(response.responses[0].partition_responses[0].error_code, 0);
}

/// Whether the records of a partition contain the name of the Latin-1 header.
pub fn is_in_partition(server: &str, topic: &str, partition: i32) -> bool {
    let partition =
        FetchPartition::default().with_partition(partition).with_fetch_offset(0).with_partition_max_bytes(1 << 20);
    let topic = FetchTopic::default().with_topic(name(topic)).with_partitions(vec![partition]);
    let request = FetchRequest::default().with_max_wait_ms(100).with_max_bytes(1 << 20).with_topics(vec![topic]);
    let response = protocol::request(server, 11, &request);
    let records = response.responses[0].partitions[0].records.clone().unwrap_or_default();
    position(&records, NAME).is_some()
}

fn position(bytes: &[u8], part: &[u8]) -> Option<usize> {
    bytes.windows(part.len()).position(|window| window == part)
}

fn name(topic: &str) -> TopicName {
    TopicName(StrBytes::from_string(topic.to_owned()))
}
