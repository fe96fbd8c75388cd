//! Checks plan steps that can delete records or replace a replication throttle.

use std::time::Duration;

use rdkafka::admin::{AdminClient, AdminOptions, AlterConfig, ConfigSource, ResourceSpecifier};
use rdkafka::client::DefaultClientContext;
use rdkafka::config::ClientConfig;
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};

use crate::admin::block_on;
use crate::poll;
use crate::team::Team;

const TIMEOUT: Duration = Duration::from_secs(30);

/// The topic setting that lists throttled leader replicas.
pub const THROTTLED: &str = "leader.replication.throttled.replicas";
/// The broker setting that limits the rate of those replicas.
pub const RATE: &str = "leader.replication.throttled.rate";
/// The arguments of `topic produce` for a record that is older than any retention.
pub const ANCIENT: [&str; 2] = ["--timestamp", "2020-01-01T00:00:00Z"];

/// An admin client for these bootstrap servers. It plays an operator who uses Kafka's own tools.
#[derive(Debug)]
pub struct Operator<'a>(pub &'a str);

impl Operator<'_> {
    /// Replaces the dynamic settings of a topic or broker, and waits until they are reported.
    pub fn set(&self, resource: ResourceSpecifier<'_>, key: &str, value: &str) {
        let (client, config) = (self.client(), AlterConfig::new(resource).set(key, value));
        let done = block_on(client.alter_configs([&config], &AdminOptions::new()));
        done.expect("the cluster responds").remove(0).expect("the broker accepts the setting");
        self.wait_for(resource, key, Some(value));
    }

    /// Waits until a dynamic setting has this value.
    #[track_caller]
    pub fn wait_for(&self, resource: ResourceSpecifier<'_>, key: &str, expected: Option<&str>) {
        let client = self.client();
        poll::until(key, 60, || {
            let response = block_on(client.describe_configs([&resource], &AdminOptions::new()));
            let entries =
                response.expect("the cluster responds").remove(0).expect("the resource can be described").entries;
            let mut set = entries.into_iter().filter(|entry| entry.name == key);
            let set =
                set.find(|entry| matches!(entry.source, ConfigSource::DynamicTopic | ConfigSource::DynamicBroker));
            let value = set.and_then(|entry| entry.value);
            if value.as_deref() == expected { Ok(()) } else { Err(format!("{resource:?} has {value:?}")) }
        });
    }

    fn client(&self) -> AdminClient<DefaultClientContext> {
        ClientConfig::new().set("bootstrap.servers", self.0).create().expect("a client can be created")
    }
}

/// A saved plan that shortens a retention runs after ordinary traffic, and stops after a backfill of old records.
pub fn a_shorter_retention_deletes_only_reviewed_records(servers: &str) {
    let topic = |retention: &str| format!("topics: {{ journal: {{ value: string, retention: {retention} }} }}\n");
    let team = Team::new("journals", servers, &topic("forever"));
    let backfill =
        |values: &[&str]| team.expect(&[&["topic", "produce", "journal"], &ANCIENT[..], values].concat(), 0, &[]);
    team.expect(&["apply", "--yes"], 0, &[]);
    backfill(&["one"]);
    team.declare(&topic("1d"));
    team.expect(&["plan", "--output", "one.json"], 0, &["Beyond the new retention now: 1 record."]);
    backfill(&["two", "three"]);
    team.expect(
        &["apply", "one.json"],
        3,
        &["about 3 records are beyond the new retention, and the reviewed plan counted 1"],
    );
    team.expect(&["plan", "--output", "three.json"], 0, &["-1 -> 86400000"]);
    team.expect(&["topic", "produce", "journal", "recent"], 0, &[]);
    team.expect(&["apply", "three.json"], 0, &["1 of 1 steps done"]);
}

/// A rename copies, in order, a record that fits `max.message.bytes` only when compressed.
pub fn a_compressed_record_follows_a_rename(servers: &str) {
    let team = Team::new("scanner", servers, "topics: { images: { value: string } }\n");
    team.expect(&["apply", "--yes"], 0, &[]);
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", servers).set("compression.type", "gzip").set("message.max.bytes", "10000000");
    let writer: BaseProducer = config.set("enable.idempotence", "true").create().expect("a client can be created");
    let large = "x".repeat(1_500_000);
    for value in ["first", &large, "last"] {
        writer
            .send(BaseRecord::<(), _>::to("images").payload(value))
            .map_err(|(error, _)| error)
            .expect("the queue has room");
    }
    writer.flush(TIMEOUT).expect("the records are delivered");
    let renamed = |limit: u32| {
        format!("topics: {{ scans: {{ was: images, value: string, config: {{ max.message.bytes: {limit} }} }} }}\n")
    };
    team.declare(&renamed(1_000));
    team.expect(&["apply", "--yes"], 3, &["Larger batches are rejected", "the record at offset 1 of partition 0"]);
    team.declare(&renamed(1_048_588));
    team.expect(&["apply", "--yes"], 0, &["topic/scans/records"]);
    let tail = ["topic", "tail", "scans", "--from", "earliest", "--until-end", "--format", "json"];
    let copies = crate::binary::run(team.folder(), &tail).expect_code(0).stdout;
    let copies: Vec<&str> = copies.lines().collect();
    assert_eq!(copies.len(), 3);
    assert!(copies[0].contains("first") && copies[1].contains(&large) && copies[2].contains("last"));
}

/// `apply` leaves an operator's throttle alone, and a throttled reassignment restores it. Needs the brokers 1 and 2.
pub fn an_operators_throttle_survives(servers: &str) {
    let (team, operator) = (Team::new("movers", servers, "topics: { crates: { value: string } }\n"), Operator(servers));
    let (topic, broker) = (ResourceSpecifier::Topic("crates"), ResourceSpecifier::Broker);
    team.expect(&["apply", "--yes"], 0, &[]);
    team.expect(&["topic", "reassign", "crates", "--brokers", "1", "--yes"], 0, &[]);
    operator.set(topic, THROTTLED, "0:3");
    operator.set(broker(1), RATE, "10000000");
    team.wait_for(&["apply", "--yes"], "are not removed (`kafka-reassign-partitions --verify` removes them): crates");
    let arguments = ["topic", "reassign", "crates", "--brokers", "2", "--throttle", "50MB", "--yes"];
    team.expect(&arguments, 0, &["already have a replication throttle: 1."]);
    operator.wait_for(topic, THROTTLED, Some("0:3"));
    operator.wait_for(topic, "follower.replication.throttled.replicas", None);
    operator.wait_for(broker(1), RATE, Some("10000000"));
    operator.wait_for(broker(1), "follower.replication.throttled.rate", None);
    operator.wait_for(broker(2), RATE, None);
}
