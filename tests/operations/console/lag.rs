//! Compares the lag, the status and the record counts of the console with what a plain consumer reads.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use broker::Cluster;
use kafka_protocol::messages::CreateAclsRequest;
use kafka_protocol::messages::create_acls_request::AclCreation;
use kafka_protocol::protocol::StrBytes;
use rdkafka::admin::{AdminClient, AdminOptions, NewTopic, TopicReplication};
use rdkafka::client::DefaultClientContext;
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer as _};
use rdkafka::error::KafkaError;
use rdkafka::message::{Header, OwnedHeaders};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use rdkafka::{ClientConfig, Message as _, Offset, TopicPartitionList};
use serde_json::{Value, json};
use tempfile::TempDir;
use topology_tests::binary::assert_contains;
use topology_tests::{admin, binary, poll, protocol};

use super::Console;

const TIMEOUT: Duration = Duration::from_secs(30);
const DAY_MS: i64 = 86_400_000;

/// A cluster without a manifest. Its topics have one partition each.
struct Fixture {
    cluster: Cluster,
    folder: TempDir,
}

impl Fixture {
    fn start(topics: &[&str]) -> Self {
        let builder = Cluster::builder()
            .brokers(1)
            .config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer")
            .config("allow.everyone.if.no.acl.found", "true")
            .config("group.initial.rebalance.delay.ms", "0");
        let fixture = Self {
            cluster: builder.start().expect("a cluster starts"),
            folder: tempfile::tempdir().expect("a temporary directory"),
        };
        let topics: Vec<_> = topics.iter().map(|name| NewTopic::new(name, 1, TopicReplication::Fixed(1))).collect();
        admin::create_topics(&fixture.client(), &topics);
        fixture
    }

    fn client(&self) -> ClientConfig {
        let mut config = ClientConfig::new();
        config.set("bootstrap.servers", self.cluster.bootstrap_servers());
        config
    }

    fn console(&self) -> Console {
        Console::start_in(self.folder.path(), &["--bootstrap-servers", &self.cluster.bootstrap_servers()], &[])
    }

    fn producer(&self, transactional_id: Option<&str>) -> BaseProducer {
        let mut config = self.client();
        config.set("compression.type", "lz4").set("transaction.timeout.ms", "600000");
        let Some(id) = transactional_id else { return config.create().expect("a valid client config") };
        let producer: BaseProducer = config.set("transactional.id", id).create().expect("a valid client config");
        producer.init_transactions(TIMEOUT).expect("the producer gets an id");
        producer
    }

    fn commit(&self, group: &str, topic: &str, offset: i64) {
        let consumer: BaseConsumer = self.client().set("group.id", group).create().expect("a valid client config");
        consumer.commit(&at(topic, offset), CommitMode::Sync).expect("the commit succeeds");
    }

    /// The offset and the timestamp of each record that a `read_committed` consumer receives.
    fn consume(&self, topic: &str) -> Vec<(i64, i64)> {
        let mut config = self.client();
        config.set("group.id", "reference").set("enable.auto.commit", "false").set("enable.partition.eof", "true");
        let consumer: BaseConsumer =
            config.set("auto.offset.reset", "earliest").create().expect("a valid client config");
        consumer.assign(&at(topic, 0)).expect("the partition can be assigned");
        let mut records = Vec::new();
        loop {
            match consumer.poll(TIMEOUT).expect("a record or the end arrives") {
                Ok(record) => records.push((record.offset(), record.timestamp().to_millis().expect("a timestamp"))),
                Err(KafkaError::PartitionEOF(_)) => return records,
                Err(error) => panic!("{error}"),
            }
        }
    }
}

fn at(topic: &str, offset: i64) -> TopicPartitionList {
    let mut offsets = TopicPartitionList::new();
    offsets.add_partition_offset(topic, 0, Offset::Offset(offset)).expect("a valid offset");
    offsets
}

fn now_ms() -> i64 {
    SystemTime::now().duration_since(UNIX_EPOCH).expect("it is after 1970").as_millis().try_into().expect("it fits")
}

/// Sends records that are three days old, and one second apart.
fn send(producer: &BaseProducer, topic: &str, count: i64) {
    for number in 0..count {
        let record = BaseRecord::<(), str>::to(topic).payload("the same order as all the other orders");
        producer.send(record.timestamp(now_ms() - 3 * DAY_MS + number * 1000)).expect("the queue has room");
    }
    producer.flush(TIMEOUT).expect("the records are delivered");
}

/// Writes a committed transaction of three records and an aborted one of two, which take seven offsets.
fn commit_and_abort(producer: &BaseProducer, topic: &str) {
    producer.begin_transaction().expect("a transaction begins");
    send(producer, topic, 3);
    producer.commit_transaction(TIMEOUT).expect("the transaction commits");
    producer.begin_transaction().expect("a transaction begins");
    send(producer, topic, 2);
    producer.abort_transaction(TIMEOUT).expect("the transaction aborts");
}

/// Waits until the value at `pointer` in a document has these fields, and returns it.
#[track_caller]
pub(super) fn wait_for(console: &Console, path: &str, pointer: &str, fields: &Value) -> Value {
    poll::until(&format!("{path} has {fields}"), 90, || {
        let found = console.document(path).pointer(pointer).cloned().unwrap_or_default();
        let is_right = fields.as_object().into_iter().flatten().all(|(name, value)| found[name] == *value);
        if is_right { Ok(found) } else { Err(format!("{found:#}")) }
    })
}

#[track_caller]
fn wait_for_partition(console: &Console, group: &str, fields: &Value) -> Value {
    wait_for(console, &format!("/api/groups/{group}"), "/group/partitions/0", fields)
}

#[test]
fn lag_is_what_a_consumer_reads_from_every_offset() {
    let fixture = Fixture::start(&["orders"]);
    let producer = fixture.producer(Some("checkout"));
    (0..2).for_each(|_| commit_and_abort(&producer, "orders"));
    (0..=14).for_each(|offset| fixture.commit(&format!("at-{offset}"), "orders", offset));
    let (console, records) = (fixture.console(), fixture.consume("orders"));
    for offset in 0..=14 {
        let unread: Vec<_> = records.iter().filter(|(other, _)| *other >= offset).collect();
        let (next, verdict) = (unread.first(), if unread.is_empty() { "keeps-up" } else { "stopped" });
        let expected = json!({
            "lag": unread.len(), "lag_accuracy": "exact", "verdict": verdict, "behind_accuracy": "exact",
            "next_offset": next.map(|next| next.0), "next_timestamp_ms": next.map(|next| next.1),
        });
        let behind = wait_for_partition(&console, &format!("at-{offset}"), &expected)["behind_ms"].as_i64();
        assert!(
            behind.is_some_and(|behind| (behind - next.map_or(0, |next| now_ms() - next.1)).abs() < 60_000),
            "{behind:?}"
        );
    }
    wait_for(&console, "/api/topics/orders/count", "/count", &json!({ "records": records.len(), "accuracy": "exact" }));
    assert_contains(
        &console.get("/groups/at-3", None).1,
        &["href=\"/topics/orders?partition=0&amp;offset=7\"", "<dd>3 d"],
    );
    let servers = fixture.cluster.bootstrap_servers();
    let listing = binary::run_with(
        fixture.folder.path(),
        &["offsets", "show", "at-3", "--format", "json", "--bootstrap-servers", &servers],
        &[],
    );
    assert_eq!(listing.expect_code(0).json()["groups"][0]["partitions"][0]["lag"], 3);

    commit_and_abort(&producer, "orders");
    producer.begin_transaction().expect("a transaction begins");
    send(&producer, "orders", 4);
    wait_for_partition(&console, "at-14", &json!({ "lag": 3, "lag_accuracy": "exact", "pending_offsets": 4 }));
    producer.commit_transaction(TIMEOUT).expect("the transaction commits");
    wait_for_partition(&console, "at-14", &json!({ "lag": 7, "lag_accuracy": "exact", "pending_offsets": 0 }));
    let metrics = console.get("/metrics", None).1;
    assert_contains(
        &metrics,
        &[
            "topology_topic_records_in_total{topic_name=\"orders\"} 7\n",
            "kminion_kafka_consumer_group_topic_lag{group_id=\"at-14\",topic_name=\"orders\"} 7\n",
            "topology_consumer_group_lag_exact{group_id=\"at-14\"} 1\n",
            "topology_consumer_group_oldest_seconds{group_id=\"at-14\"} 2592",
        ],
    );
}

#[test]
fn watermark_markers_are_no_lag_except_for_a_drain() {
    // A record is `r`, and a watermark marker is `w`. A transaction ends at each dot.
    const LOG: &str = "w.wrwrw.ww.r.ww.";
    let topics = ["a-repartition", "a-answers", "orders"];
    let fixture = Fixture::start(&topics);
    let producer = fixture.producer(Some("report"));
    for transaction in LOG.split_terminator('.') {
        producer.begin_transaction().expect("a transaction begins");
        for (topic, kind) in transaction.chars().flat_map(|kind| topics.map(|topic| (topic, kind))) {
            let key = if kind == 'w' { "topology-watermark" } else { "topology-origin" };
            let headers = OwnedHeaders::new().insert(Header { key, value: Some("1") });
            producer.send(BaseRecord::<(), ()>::to(topic).headers(headers)).expect("the queue has room");
        }
        producer.commit_transaction(TIMEOUT).expect("the transaction commits");
    }
    let groups = [0_u8, 3, 4, 6, 12].map(|offset| (format!("at-{offset}"), offset));
    for (group, offset) in &groups {
        fixture.commit(group, "a-repartition", (*offset).into());
    }
    let console = fixture.console();
    for (group, offset) in &groups {
        let unread: Vec<_> = LOG.match_indices('r').map(|it| it.0).filter(|it| *it >= usize::from(*offset)).collect();
        let verdict = if unread.is_empty() { "keeps-up" } else { "stopped" };
        let expected =
            json!({ "lag": unread.len(), "lag_accuracy": "exact", "verdict": verdict, "next_offset": unread.first() });
        wait_for_partition(&console, group, &expected);
    }
    for (topic, records) in topics.into_iter().zip([3, 3, 11]) {
        let expected = json!({ "records": records, "accuracy": "exact" });
        wait_for(&console, &format!("/api/topics/{topic}/count"), "/count", &expected);
    }
    console.wait_for_text("/metrics", "_topic_lag{group_id=\"at-0\",topic_name=\"a-repartition\"} 3\n");
    let servers = fixture.cluster.bootstrap_servers();
    let arguments = ["offsets", "show", "at-12", "--format", "json", "--bootstrap-servers", &servers];
    let listing = binary::run(fixture.folder.path(), &arguments).expect_code(0).json();
    assert_eq!(listing["groups"][0]["partitions"][0]["lag"], 2);
}

#[test]
fn offsets_that_are_missing_or_outside_the_log_have_their_own_statuses() {
    let fixture = Fixture::start(&["orders", "payments"]);
    send(&fixture.producer(None), "orders", 100);
    commit_and_abort(&fixture.producer(Some("checkout")), "payments");
    for (group, topic, offset) in [("lost", "orders", 10), ("beyond", "orders", 500), ("done", "payments", 3)] {
        fixture.commit(group, topic, offset);
    }
    let mut config = fixture.client();
    config.set("group.id", "silent").set("client.id", "pod-a").set("enable.auto.commit", "false");
    let silent: BaseConsumer = config.set("auto.offset.reset", "earliest").create().expect("a valid client config");
    silent.subscribe(&["payments"]).expect("a client can subscribe");
    poll::until("the consumer has a record", 90, || {
        silent.poll(Duration::from_millis(100)).map(drop).ok_or_else(String::new)
    });
    let admin: AdminClient<DefaultClientContext> = fixture.client().create().expect("a valid client config");
    let delete = |topic, offset| {
        admin::block_on(admin.delete_records(&at(topic, offset), &AdminOptions::new())).expect("records are deleted")
    };
    delete("orders", 90);

    let console = fixture.console();
    wait_for_partition(&console, "lost", &json!({ "verdict": "data-lost", "lag": 10, "lost": 80, "next_offset": 90 }));
    wait_for_partition(&console, "beyond", &json!({ "verdict": "out-of-range", "lag": null }));
    let uncommitted = wait_for_partition(
        &console,
        "silent",
        &json!({ "verdict": "uncommitted", "lag": 3, "lag_accuracy": "at-most" }),
    );
    assert_eq!(uncommitted["owner"]["client_id"], "pod-a");
    assert_contains(&console.get("/groups/silent", None).1, &["Not committing", "at most 3", "pod-a"]);
    assert_contains(
        &console.get("/", None).1,
        &["at most 80 records were deleted unread", "beyond the end offset 100"],
    );
    assert_contains(
        &console.get("/metrics", None).1,
        &["{group_id=\"lost\",verdict=\"data-lost\"} 1\n", "_lost_records{group_id=\"lost\"} 80\n"],
    );

    // The console has read the deleted offsets of `done`, so it knows that they were no records.
    wait_for_partition(&console, "done", &json!({ "verdict": "keeps-up", "lag": 0 }));
    delete("payments", 7);
    wait_for_partition(&console, "done", &json!({ "verdict": "keeps-up", "lost": 0, "log_start_offset": 7 }));
}

#[test]
fn a_topic_that_cannot_be_read_gives_a_bound_and_no_status() {
    let fixture = Fixture::start(&["orders", "secrets"]);
    let producer = fixture.producer(Some("checkout"));
    for topic in ["orders", "secrets"] {
        commit_and_abort(&producer, topic);
        fixture.commit(topic, topic, 1);
    }
    // Everything is allowed on the topic, except Read.
    let acls = [(2, 3), (3, 2)].map(|(operation, permission)| {
        let acl = AclCreation::default().with_resource_type(2).with_resource_pattern_type(3);
        let acl =
            acl.with_resource_name(StrBytes::from_static_str("secrets")).with_host(StrBytes::from_static_str("*"));
        acl.with_principal(StrBytes::from_static_str("User:*"))
            .with_operation(operation)
            .with_permission_type(permission)
    });
    protocol::request(
        &fixture.cluster.bootstrap_servers(),
        2,
        &CreateAclsRequest::default().with_creations(acls.to_vec()),
    );
    let console = fixture.console();
    wait_for_partition(&console, "orders", &json!({ "verdict": "stopped", "lag": 2, "lag_accuracy": "exact" }));
    let bound = json!({ "verdict": "unknown", "lag": 6, "lag_accuracy": "at-most", "behind_accuracy": "at-least" });
    wait_for(&console, "/api/groups/secrets", "/group", &bound);
    assert_contains(&console.get("/groups/secrets", None).1, &["at most 6", "an ACL that allows this principal Read"]);
    console.wait_for_text("/topics?search=secrets", "at most 7");
    assert!(!console.get("/metrics", None).1.contains("oldest_seconds{group_id=\"secrets\"}"));
}

#[test]
fn lost_records_are_not_hidden_among_abandoned_groups() {
    let fixture = Fixture::start(&["orders", "payments"]);
    for topic in ["orders", "payments"] {
        send(&fixture.producer(None), topic, 20);
    }
    for group in ["a", "b", "c", "d", "e", "twin", "twin ", "twin\u{200b}"] {
        fixture.commit(group, "payments", 4);
    }
    fixture.commit("z-lost", "orders", 4);
    let admin: AdminClient<DefaultClientContext> = fixture.client().create().expect("a valid client config");
    let delete = |topic| {
        admin::block_on(admin.delete_records(&at(topic, 10), &AdminOptions::new())).expect("records are deleted")
    };
    delete("orders");
    let (home, servers) = (fixture.folder.path(), fixture.cluster.bootstrap_servers());
    let state = [("XDG_STATE_HOME", home.to_str().expect("the path is UTF-8"))];
    let console = Console::start_in(home, &["--bootstrap-servers", &servers], &state);
    let page = console.wait_for_text("/", "Mute all 8 abandoned groups");
    assert_contains(&page, &["z-lost has lost records on orders."]);
    let twins = [">twin</a>", ">&quot;twin &quot;</a>", r">&quot;twin\u{200b}&quot;</a>"];
    assert_contains(&console.get("/groups", None).1, &twins);

    let form = [("all", "yes"), ("token", super::messages::input(&page, "token"))];
    let page = console.post("/actions/mute", &console.address, &form).1;
    assert_contains(&page, &["z-lost has lost records on orders.", ">8 muted groups<", ">Stopped<"]);
    delete("payments");
    console.wait_for_text("/", "a has lost records on payments.");
    assert_eq!(console.document("/api/system")["muted_groups"], json!([]));
}

#[test]
fn a_topic_without_groups_has_a_dated_count_and_a_cleanup_policy() {
    let fixture = Fixture::start(&["orders", "empty"]);
    let console = fixture.console();
    let sent_at = now_ms();
    send(&fixture.producer(None), "orders", 5);
    let count = wait_for(&console, "/api/topics/orders/count", "/count", &json!({ "records": 5, "accuracy": "exact" }));
    let measured_at = count["measured_at_ms"].as_i64().expect("a time");
    assert!((sent_at - 5_000..=now_ms()).contains(&measured_at) && count["age_ms"].is_u64(), "{count:#}");
    assert_contains(&console.get("/topics/orders/overview", None).1, &["as of "]);
    assert_contains(&console.get("/topics", None).1, &["Record counts and rates were read up to "]);
    let labels = r#"{cleanup_policy="delete",partition_count="1",replication_factor="1",topic_name="empty"}"#;
    console.wait_for_text("/metrics", labels);
}

#[test]
fn a_recreated_topic_is_read_again_even_if_it_has_the_same_offsets() {
    let fixture = Fixture::start(&["other"]);
    let connection = provision::Connection::local(vec![fixture.cluster.bootstrap_servers()], None);
    let poller = provision::ClusterPoller::new(&connection);
    let runtime = tokio::runtime::Runtime::new().expect("a runtime can be created");
    let client: AdminClient<DefaultClientContext> = fixture.client().create().expect("a valid client config");
    for _ in 0..2 {
        admin::create_topics(&fixture.client(), &[NewTopic::new("orders", 1, TopicReplication::Fixed(1))]);
        send(&fixture.producer(None), "orders", 3);
        fixture.commit("billing", "orders", 0);
        let (_, report) = runtime.block_on(Box::pin(poller.poll_lag(&[], &[]))).expect("the cluster responds");
        let timestamp = report.groups[0].partitions[0].next.and_then(|next| next.timestamp_ms);
        assert_eq!(timestamp, Some(fixture.consume("orders")[0].1.unsigned_abs()));
        admin::block_on(client.delete_topics(&["orders"], &AdminOptions::new())).expect("the cluster responds");
    }
}
