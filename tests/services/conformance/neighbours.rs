//! A generated consumer takes the place of a stock client, and obeys what its topics and its group declare.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write as _;
use std::net::TcpStream;
use std::time::Duration;

use bytes::Bytes;
use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use kafka_protocol::messages::{ApiKey, FetchRequest, FetchResponse, RequestHeader, ResponseHeader, TopicName};
use kafka_protocol::protocol::{Decodable as _, Encodable as _, StrBytes};
use rdkafka::Message as _;
use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::message::{Header, Headers as _, OwnedHeaders, OwnedMessage};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use topology_tests::late_requests::read_frame;
use topology_tests::poll;

use super::subject::Subject;
use super::system::{System, TIMEOUT, numbered};
use crate::admin::{self, Servers as _};

const TRACE: &str = "00-11111111111111111111111111111111-2222222222222222-01";
const JOB_HEADERS: [(&str, &str); 5] =
    [("reply_to", "replies"), ("traceparent", TRACE), ("ce_id", "e-1"), ("tenant", "acme"), ("baggage", "a=b")];
/// The value of the records that show where stock clients put each key.
const REFERENCE: &str = "reference";
const GZIP: u8 = 1;

pub(super) fn neighbours_notice_nothing_in_a_rolling_deployment(subject: Subject) {
    let cluster = admin::cluster();
    let system = System::on(&cluster, subject, "ported");
    let keys = numbered("key", 24);
    let mut upstream = Upstream { producer: admin::client(&system, &[]), keys: &keys, jobs: BTreeSet::new() };
    // While it closes, the client discards records, whose offsets it must not commit.
    let settings =
        [("group.id", &*system.group), ("auto.offset.reset", "earliest"), ("enable.auto.offset.store", "false")];
    let old: BaseConsumer = admin::client(&system, &settings);
    old.subscribe(&["jobs"]).expect("a client can subscribe");
    let mut handled = BTreeSet::new();
    let mut run_until_old_owns = |count: usize| {
        poll::until(&format!("the old instance owns {count} partitions"), 90, || {
            upstream.send(1);
            while let Some(Ok(record)) = old.poll(Duration::from_millis(20)) {
                handled.insert(text(record.payload()));
                old.store_offset_from_message(&record).expect("the partition is still assigned");
            }
            let owned = old.assignment().expect("the client has an assignment").count();
            if owned == count { Ok(()) } else { Err(format!("it owns {owned}")) }
        });
    };
    run_until_old_owns(4);
    let services = system.start_both(&[]);
    run_until_old_owns(2);
    services.consumer.wait_ready();
    upstream.send(keys.len());
    drop(old);
    upstream.send(2 * keys.len());
    poll::until("every job is handled", 90, || {
        handled.extend(admin::committed_values(&system, "ledger"));
        let missing = upstream.jobs.difference(&handled).count();
        if missing == 0 { Ok(()) } else { Err(format!("{missing} are missing\n{}", services.consumer.output())) }
    });
    system.put("requests", &keys.iter().map(|key| ["member ", key, "\n"].concat()).collect::<String>());
    services.producer().wait_for("member key-", keys.len());
    services.stop();

    for (topic, expected) in [
        ("ledger", &[("traceparent", TRACE), ("tenant", "acme"), ("baggage", "a=b")][..]),
        ("audits", &[("traceparent", TRACE), ("tenant", "auditor")]),
    ] {
        assert_eq!(first_codec(&system, topic), GZIP, "the codec of `{topic}`");
        for record in admin::committed_messages(&system, topic) {
            assert_eq!(headers(&record), expected, "the headers in `{topic}`");
        }
    }
    for (topic, partitioner) in [("ledger", None), ("members", None), ("audits", Some("murmur2_random"))] {
        assert_placed_as_by_librdkafka(&system, topic, partitioner, &keys);
    }
}

/// A producer of jobs with librdkafka's defaults.
struct Upstream<'k> {
    producer: BaseProducer,
    keys: &'k [String],
    jobs: BTreeSet<String>,
}

impl Upstream<'_> {
    fn send(&mut self, count: usize) {
        for _ in 0..count {
            let number = self.jobs.len();
            // librdkafka does not compress a batch that would grow.
            let job = format!("{number:0>500}");
            let headers = JOB_HEADERS.map(|(key, value)| Header { key, value: Some(value) });
            let headers = headers.into_iter().fold(OwnedHeaders::new(), OwnedHeaders::insert);
            let record = BaseRecord::to("jobs").key(&self.keys[number % self.keys.len()]).payload(&job);
            self.producer.send(record.headers(headers)).expect("the queue has room");
            self.jobs.insert(job);
        }
        self.producer.flush(TIMEOUT).expect("the jobs are written");
    }
}

/// Writes each key once more with a stock client, and asserts that no key is then in two partitions.
fn assert_placed_as_by_librdkafka(system: &System, topic: &str, partitioner: Option<&str>, keys: &[String]) {
    let written: BTreeSet<String> = admin::committed_messages(system, topic).iter().map(|it| text(it.key())).collect();
    assert_eq!(written.len(), keys.len(), "the keys of `{topic}`");
    let stock: BaseProducer = admin::client(system, partitioner.map(|name| ("partitioner", name)).as_slice());
    for key in keys {
        stock.send(BaseRecord::to(topic).key(key).payload(REFERENCE)).expect("the queue has room");
    }
    stock.flush(TIMEOUT).expect("the records are written");
    let mut partitions: BTreeMap<String, BTreeSet<i32>> = BTreeMap::new();
    for record in admin::committed_messages(system, topic) {
        partitions.entry(text(record.key())).or_default().insert(record.partition());
    }
    partitions.retain(|_, found| found.len() > 1);
    assert!(partitions.is_empty(), "keys of `{topic}` have moved: {partitions:?}");
}

fn text(bytes: Option<&[u8]>) -> String {
    String::from_utf8_lossy(bytes.unwrap_or_default()).into_owned()
}

fn headers(record: &OwnedMessage) -> Vec<(&str, &str)> {
    let all = record.headers().into_iter().flat_map(OwnedHeaders::iter);
    all.map(|it| (it.key, str::from_utf8(it.value.unwrap_or_default()).expect("the header is text"))).collect()
}

/// The codec of the first batch in partition 0, which clients do not reveal.
fn first_codec(system: &System, topic: &'static str) -> u8 {
    const VERSION: i16 = 10;
    const CODEC_POSITION: usize = 22;
    let partitions = vec![FetchPartition::default().with_partition_max_bytes(1 << 20)];
    let wanted = FetchTopic::default().with_topic(TopicName(StrBytes::from_static_str(topic)));
    let request = FetchRequest::default().with_topics(vec![wanted.with_partitions(partitions)]);
    let header = RequestHeader::default().with_request_api_key(ApiKey::Fetch as i16).with_request_api_version(VERSION);
    let mut body = Vec::new();
    header.encode(&mut body, 1).and_then(|()| request.encode(&mut body, VERSION)).expect("the request is valid");
    let length = u32::try_from(body.len()).expect("the request is small");
    let mut broker = TcpStream::connect(system.servers()).expect("the cluster has one broker");
    broker.write_all(&[&length.to_be_bytes()[..], &body].concat()).expect("the broker reads the request");
    let mut frame = Bytes::from(read_frame(&broker).expect("the broker responds")).slice(4..);
    let response = ResponseHeader::decode(&mut frame, 0).and_then(|_| FetchResponse::decode(&mut frame, VERSION));
    let fetched = response.expect("the response is valid").responses.remove(0).partitions.remove(0);
    fetched.records.expect("the partition has records")[CODEC_POSITION] & 0b111
}
