//! Feeds processors from producers that batch, pause, use transactions or have a wrong clock.

use std::path::PathBuf;
use std::sync::OnceLock;
use std::thread;
use std::time::{Duration, Instant, SystemTime};

use broker::Cluster;
use rdkafka::config::ClientConfig;
use rdkafka::message::Message as _;
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use topology_tests::kafka::{Kafka, SharedCluster};
use topology_tests::{poll, project};

use super::batch::{CLOSING_CUSTOMER, HOUR, Input, MINUTE, Order, SECOND, START};
use super::{Project, WRITE_TIMEOUT, expect_results, late_records, metric, producer, write};
use crate::admin::{self, Servers};
use crate::executables::build;
use crate::process::Service;

/// An empty variable leaves the delay of the manifest in effect.
pub(super) const DECLARED_DELAY: [(&str, &str); 1] = [("TOPOLOGY_MAX_PRODUCER_DELAY", "")];

fn now() -> i64 {
    i64::try_from(SystemTime::UNIX_EPOCH.elapsed().expect("the clock is past 1970").as_millis())
        .expect("the timestamp fits")
}

pub(super) fn producer_with(cluster: &dyn Servers, (name, value): (&str, &str)) -> BaseProducer {
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", cluster.servers()).set("partitioner", "murmur2").set("enable.idempotence", "true");
    // One test leaves its transactions open while a service starts.
    config.set("transaction.timeout.ms", "600000").set(name, value).create().expect("a client can be created")
}

/// The fixture `producers`, and a cluster with its topics.
fn meters() -> (&'static Project, Cluster) {
    static SHARED: OnceLock<Project> = OnceLock::new();
    let fixture = SHARED.get_or_init(|| Project::at(fixture(), "meters"));
    let cluster = admin::cluster();
    fixture.apply(&cluster);
    (fixture, cluster)
}

/// Writes a record and waits for its acknowledgement.
fn send(producer: &BaseProducer, (topic, partition): (&str, i32), (key, value): (&str, Option<i64>), time: i64) {
    let value = value.map(i64::to_be_bytes);
    let record = BaseRecord::<str, [u8; 8]>::to(topic).partition(partition).timestamp(time).key(key);
    producer.send(BaseRecord { payload: value.as_ref(), ..record }).expect("the queue has room");
    producer.flush(WRITE_TIMEOUT).expect("the record is written");
}

/// Waits until a topic starts with these values. `on_poll` runs before each check.
#[track_caller]
fn expect_values(cluster: &Cluster, (topic, expected): (&str, &[i64]), service: &Service, mut on_poll: impl FnMut()) {
    poll::until(&format!("`{topic}` has {expected:?}"), 90, || {
        on_poll();
        let records = admin::committed_messages(cluster, topic);
        let long = |bytes: &[u8]| i64::from_be_bytes(bytes.try_into().expect("the value has eight bytes"));
        let found: Vec<i64> = records.iter().filter_map(|record| record.payload().map(long)).collect();
        if found.starts_with(expected) { Ok(()) } else { Err(format!("{found:?}\n{}", service.output())) }
    });
}

pub(crate) fn fixture() -> PathBuf {
    let name = "services-producers";
    project::once(name, || build(project::fixture("producers", name), &["meters"]))
}

pub(crate) fn batching_and_a_fast_clock_make_no_record_late_on_the_embedded_cluster() {
    batching_and_a_fast_clock_make_no_record_late(&admin::cluster());
}

pub(crate) fn batching_and_a_fast_clock_make_no_record_late_on_apache_kafka() {
    batching_and_a_fast_clock_make_no_record_late(&Kafka::shared_exclusively(SharedCluster::Single));
}

/// Ten minutes of event time pass in ten seconds, with the default `max_producer_delay`.
fn batching_and_a_fast_clock_make_no_record_late(cluster: &dyn Servers) {
    let fixture = Project::shared();
    fixture.apply(cluster);
    let service = fixture.start(cluster, &DECLARED_DELAY);
    service.wait_ready();
    let producers = ["5", "200", "1000"].map(|linger| producer_with(cluster, ("linger.ms", linger)));
    let input = Input::generate(10 * MINUTE, SECOND, 40);
    let start_time = Instant::now();
    for second in 0..13 * 60 {
        let created = input.during(&(START + second * SECOND..START + (second + 1) * SECOND));
        for order in created.orders {
            super::enqueue(&producers[usize::try_from(order.partition % 3).unwrap_or_default()], &Input::of([order]));
        }
        super::enqueue(&producers[2], &Input { orders: Vec::new(), payments: created.payments });
        if second == 5 * 60 {
            write(&producers[0], &Input::of([Order::new(0, now() + HOUR, CLOSING_CUSTOMER)]));
        }
        // This sleep only paces the input.
        thread::sleep((Duration::from_secs(second.unsigned_abs()) / 60).saturating_sub(start_time.elapsed()));
    }
    let input = input.closed();
    write(&producers[2], &input.during(&(START + HOUR..)));
    expect_results(cluster, &input, || service.output());
    assert_eq!(late_records(&service), [0, 0], "{}", service.output());
    assert_eq!(metric(&service, "topology_records_ahead_total{topic=\"orders\"}"), Some(1), "{}", service.output());
    let log = service.stop();
    assert!(log.lines().any(|line| line.contains("WARN") && line.contains("`max_clock_skew`")), "{log}");
}

pub(crate) fn an_idle_partition_follows_the_watermark_of_its_peers() {
    let (fixture, cluster) = meters();
    let producer = producer(&cluster);
    send(&producer, ("readings", 0), ("retired", Some(1)), START + HOUR);
    for hour in (0..=4 * 24).step_by(12) {
        send(&producer, ("readings", 1), ("active", Some(10)), START + hour * HOUR);
    }
    // An idle partition must not follow the timestamp of an aborted record, which would close the fifth day too early.
    let aborting = producer_with(&cluster, ("transactional.id", "aborting"));
    aborting.init_transactions(WRITE_TIMEOUT).expect("transactions can be initialized");
    aborting.begin_transaction().expect("a transaction begins");
    // There are more aborted records than the first read of a partition's tail covers.
    for _ in 0..40 {
        send(&aborting, ("readings", 1), ("active", Some(100)), START + 30 * 24 * HOUR);
    }
    aborting.abort_transaction(WRITE_TIMEOUT).expect("the transaction is aborted");
    let service = fixture.start(&cluster, &DECLARED_DELAY);
    expect_values(&cluster, ("days", &[21, 20, 20]), &service, || {});
    send(&producer, ("readings", 0), ("retired", Some(5)), START + 100 * HOUR);
    send(&producer, ("readings", 1), ("active", Some(10)), START + 7 * 24 * HOUR);
    expect_values(&cluster, ("days", &[21, 20, 20, 20, 15]), &service, || {});
    assert_eq!(metric(&service, "topology_records_late_total"), Some(0), "{}", service.output());
    service.stop();
}

pub(crate) fn a_tombstone_takes_effect_no_later_than_the_next_row() {
    let (fixture, cluster) = meters();
    let producer = producer(&cluster);
    for (key, since) in [("ada", Some(10)), ("ada", None), ("eve", None), ("bob", Some(30)), ("bob", None)] {
        send(&producer, ("cards", 0), (key, since), now());
    }
    for (key, time) in [("ada", 20), ("ada", 40), ("bob", 50)] {
        send(&producer, ("visits", 0), (key, Some(time)), now());
    }
    let service = fixture.start(&cluster, &DECLARED_DELAY);
    expect_values(&cluster, ("admitted", &[10, 0, 30]), &service, || {});
    send(&producer, ("visits", 0), ("bob", Some(now())), now());
    expect_values(&cluster, ("admitted", &[10, 0, 30, 0]), &service, || {});
    service.stop();
}

pub(crate) fn overlapping_transactions_of_a_table_delay_a_lookup_and_are_reported() {
    let (fixture, cluster) = meters();
    let service = fixture.start(&cluster, &DECLARED_DELAY);
    let writers = ["one", "other"].map(|id| producer_with(&cluster, ("transactional.id", id)));
    let begin = |writer: &BaseProducer, key: &str| {
        writer.begin_transaction().expect("a transaction begins");
        send(writer, ("cards", 0), (key, Some(7)), now());
    };
    for (writer, key) in writers.iter().zip(["ada", "bob"]) {
        writer.init_transactions(WRITE_TIMEOUT).expect("transactions can be initialized");
        begin(writer, key);
    }
    send(&producer(&cluster), ("visits", 0), ("bob", Some(now())), now());

    let ready = service.ready_until("the lookup waits", |ready| ready["waits"][0]["reason"] == "unread_input");
    assert_eq!(
        (&ready["waits"][0]["topic"], &ready["waits"][0]["waits_for"]["topic"]),
        (&"visits".into(), &"cards".into())
    );
    let (servers, address) = (cluster.servers(), service.address().expect("the service listens"));
    let arguments = ["processors", "describe", "meters", "--bootstrap-servers", &servers, "--at", &address];
    let (described, reason) =
        (fixture.run(&arguments).expect_code(0).stdout, "visits[0] waits for cards[0], which has unprocessed");
    assert!(described.contains(reason), "{described}");
    service.wait_for(reason, 1);

    let mut turns = writers.iter().cycle();
    expect_values(&cluster, ("admitted", &[7]), &service, || {
        let writer = turns.next().expect("the iterator cycles");
        writer.commit_transaction(WRITE_TIMEOUT).expect("the transaction commits");
        begin(writer, "eve");
    });
    service.stop();
}

pub(crate) fn the_idle_timeout_runs_while_a_table_is_updated() {
    let (fixture, cluster) = meters();
    let (service, producer) = (fixture.start(&cluster, &DECLARED_DELAY), producer(&cluster));
    send(&producer, ("quotes", 0), ("tea", Some(3)), now() - SECOND);
    send(&producer, ("trades", 0), ("tea", Some(2)), now());
    expect_values(&cluster, ("values", &[6]), &service, || send(&producer, ("quotes", 0), ("milk", Some(1)), now()));
    service.stop();
}
