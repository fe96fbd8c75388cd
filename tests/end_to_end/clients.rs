//! Reads and writes the shop's topics with librdkafka and `apache-avro`, which share no code with the runtime's serialization.
//!
//! These clients run in the test's own process, so the test cases that use them need no other program.

use std::collections::BTreeSet;
use std::time::{Duration, Instant, UNIX_EPOCH};

use apache_avro::Schema;
use apache_avro::reader::datum::GenericDatumReader;
use apache_avro::types::Value as Avro;
use apache_avro::writer::datum::GenericDatumWriter;
use rdkafka::config::ClientConfig;
use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::error::KafkaError;
use rdkafka::producer::{FutureProducer, FutureRecord};
use rdkafka::{Message as _, Offset, TopicPartitionList};
use serde_json::Value;
use topology_tests::poll;

use crate::scenario::Scenario;

/// The timeout for reading a topic to its end, or for producing one record.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Produces one paid order, and returns the id of its schema.
pub(crate) fn produce_order(scenario: &mut Scenario, id: &str) -> u32 {
    let (schema_id, schema) = latest_schema(scenario, "orders");
    let now = UNIX_EPOCH.elapsed().expect("the clock is past 1970").as_millis();
    let fields = [
        ("id", Avro::String(id.to_owned())),
        ("customer", Avro::String("test".to_owned())),
        ("region", Avro::Enum(0, "EU".to_owned())),
        ("status", Avro::Enum(1, "PAID".to_owned())),
        ("amount", Avro::Decimal(apache_avro::Decimal::new(1250_i16.to_be_bytes()).expect("two bytes are a decimal"))),
        ("lines", Avro::Array(Vec::new())),
        ("note", Avro::Union(1, Box::new(Avro::String("from another client".to_owned())))),
        ("created_at", Avro::TimestampMillis(i64::try_from(now).expect("the timestamp fits"))),
    ];
    let order = Avro::Record(fields.map(|(name, value)| (name.to_owned(), value)).into());
    let writer = GenericDatumWriter::builder(&schema).build().expect("the schema resolves");
    let mut payload = framed(schema_id, &[]);
    writer.write_value(&mut payload, order).expect("the order matches its schema");
    produce(config(scenario).set("partitioner", "murmur2_random"), "orders", &[(id, payload)]);
    schema_id
}

/// Produces three payments that no consumer can deserialize.
pub(crate) fn produce_poison(scenario: &mut Scenario) {
    let (schema_id, _) = latest_schema(scenario, "payments");
    let records = [
        ("not framed", b"hello".to_vec()),
        ("unknown id", framed(999_999, &[0])),
        ("cut off", framed(schema_id, b"\x08ab")),
    ];
    produce(&config(scenario), "payments", &records);
}

/// The committed values of a topic as JSON, without those that its latest schema cannot deserialize.
pub(crate) fn values(scenario: &mut Scenario, topic: &str) -> Result<Vec<Value>, String> {
    let (schema_id, schema) = latest_schema(scenario, topic);
    let reader = GenericDatumReader::builder(&schema).build().expect("the schema resolves");
    let prefix = framed(schema_id, &[]);
    let decode = |payload: Vec<u8>| {
        let mut datum = payload.strip_prefix(prefix.as_slice())?;
        Value::try_from(reader.read_value(&mut datum).ok()?).ok()
    };
    Ok(payloads(scenario, topic)?.into_iter().filter_map(decode).collect())
}

fn payloads(scenario: &mut Scenario, topic: &str) -> Result<Vec<Vec<u8>>, String> {
    let mut config = config(scenario);
    config.set("group.id", "audit").set("enable.auto.commit", "false");
    config.set("enable.partition.eof", "true").set("fetch.wait.max.ms", "50");
    let consumer: BaseConsumer = config.create().expect("a client can be created");
    let metadata = consumer.fetch_metadata(Some(topic), TIMEOUT).map_err(|error| error.to_string())?;
    let (mut assignment, mut unread) = (TopicPartitionList::new(), BTreeSet::new());
    for partition in metadata.topics()[0].partitions() {
        assignment.add_partition_offset(topic, partition.id(), Offset::Beginning).expect("the offset is valid");
        unread.insert(partition.id());
    }
    consumer.assign(&assignment).map_err(|error| error.to_string())?;
    let (deadline, mut payloads) = (Instant::now() + TIMEOUT, Vec::new());
    while !unread.is_empty() {
        if Instant::now() >= deadline {
            return Err(format!("the partitions {unread:?} of {topic} are not read to their ends"));
        }
        match consumer.poll(Duration::from_millis(200)) {
            Some(Ok(record)) => payloads.extend(record.payload().map(<[u8]>::to_vec)),
            Some(Err(KafkaError::PartitionEOF(partition))) => unread.retain(|other| *other != partition),
            // The client reports a stopped broker, and finds the new leaders by itself.
            _ => {}
        }
    }
    Ok(payloads)
}

fn produce(config: &ClientConfig, topic: &str, records: &[(&str, Vec<u8>)]) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime can be created");
    let producer: FutureProducer = config
        .clone()
        .set("message.timeout.ms", TIMEOUT.as_millis().to_string())
        .create()
        .expect("a client can be created");
    for (key, payload) in records {
        let record = FutureRecord::to(topic).key(*key).payload(payload);
        runtime.block_on(producer.send(record, TIMEOUT)).expect("the cluster accepts the record");
    }
}

fn config(scenario: &mut Scenario) -> ClientConfig {
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", scenario.endpoint("bootstrap_servers"));
    config
}

/// The id and the definition of the latest schema of a topic's values.
fn latest_schema(scenario: &mut Scenario, topic: &str) -> (u32, Schema) {
    let url = format!("{}/subjects/{topic}-value/versions/latest", scenario.endpoint("schema_registry"));
    let latest: Value = poll::until("the registry responds", 60, || {
        let response = ureq::get(&url).call();
        response.and_then(|mut response| response.body_mut().read_json()).map_err(|error| error.to_string())
    });
    let id = latest["id"].as_u64().and_then(|id| u32::try_from(id).ok()).expect("a schema has an id");
    (id, Schema::parse_str(latest["schema"].as_str().expect("the schema is a string")).expect("the schema is Avro"))
}

fn framed(schema_id: u32, datum: &[u8]) -> Vec<u8> {
    let mut payload = vec![0];
    payload.extend(schema_id.to_be_bytes());
    payload.extend_from_slice(datum);
    payload
}
