//! Services on the consumer rebalance protocol (KIP-848).

use topology_tests::kafka::Kafka;
use topology_tests::{binary, poll, project};

use crate::admin::{self, Servers};
use crate::process::Service;
use crate::watermarks::standalone;
use crate::{counts, gaps, topics};

const PROTOCOL: (&str, &str) = ("TOPOLOGY_KAFKA_GROUP_PROTOCOL", "consumer");
/// Brokers that notice a dead member within seconds.
const SHORT_SESSIONS: [(&str, &str); 4] = [
    ("group.consumer.heartbeat.interval.ms", "400"),
    ("group.consumer.min.heartbeat.interval.ms", "400"),
    ("group.consumer.min.session.timeout.ms", "4000"),
    ("group.consumer.session.timeout.ms", "4000"),
];

/// The bootstrap servers of a cluster whose services use the consumer protocol.
struct OptedIn(String);

impl Servers for OptedIn {
    fn servers(&self) -> String {
        self.0.clone()
    }

    fn variables(&self) -> &'static [(&'static str, &'static str)] {
        &[PROTOCOL, ("TOPOLOGY_KAFKA_SESSION_TIMEOUT_MS", ""), ("TOPOLOGY_KAFKA_HEARTBEAT_INTERVAL_MS", "")]
    }
}

/// The processor joins two co-partitioned topics, so a partition on the wrong instance changes its results.
pub(crate) fn counts_are_exact_through_rebalances_on_the_newest_kafka() {
    let kafka = Kafka::newest(&SHORT_SESSIONS);
    let mut cluster = OptedIn(kafka.servers());
    counts::create_topics(&cluster);
    counts::write_rates(&cluster);
    counts::kill_loop("KIP-848", &mut cluster, ("counter", 3), 3, |round, _, counters, random| {
        let instance = random.usize(..counters.count());
        match round % 3 {
            1 => counters.restart(instance),
            2 => counters.freeze(instance),
            _ => counters.kill(instance),
        }
    });
}

pub(crate) fn operations_work_on_the_embedded_cluster() {
    let cluster = admin::cluster_with(&SHORT_SESSIONS);
    a_group_is_converted_and_seen_as_active(&OptedIn(cluster.servers()));
}

pub(crate) fn operations_work_on_the_newest_kafka() {
    let kafka = Kafka::newest(&SHORT_SESSIONS);
    let cluster = OptedIn(kafka.servers());
    let tests: [fn(&dyn Servers); 8] = [
        a_group_is_converted_and_seen_as_active,
        a_static_member_resumes_where_it_started,
        standalone::an_aggregate_is_verified_and_rebuilt,
        standalone::a_processor_is_replayed,
        topics::new_partitions_are_consumed_and_count_in_the_lag,
        topics::a_recreated_topic_is_read_in_full_and_committed,
        gaps::a_recreated_topic_is_processed_once,
        gaps::deleted_records_are_reported,
    ];
    for test in tests {
        test(&cluster);
        for topic in admin::topics(&cluster).iter().filter(|topic| !topic.starts_with("__")) {
            admin::delete(&cluster, topic);
        }
    }
}

fn a_group_is_converted_and_seen_as_active(cluster: &dyn Servers) {
    let (folder, servers) = (
        project::manifest(
            "topology: tests\nversion: 1\ntopics: { orders: { value: string, partitions: 2, replication_factor: 1 } }\n",
        ),
        cluster.servers(),
    );
    let run =
        |arguments: &[&str]| binary::run(folder.path(), &[arguments, &["--bootstrap-servers", &servers]].concat());
    run(&["apply", "--yes"]).expect_code(0);
    let classic = Service::start("reader", &servers, &[]);
    classic.wait_for("owns orders[0] orders[1]", 1);
    // One instance is assigned no partition, and must still be ready.
    let instances = ["1", "2", "3"].map(|number| Service::start("reader", cluster, &[("TOPOLOGY_INSTANCE", number)]));
    instances.iter().for_each(Service::wait_ready);
    classic.stop();
    (0..2).for_each(|partition| admin::write(cluster, "orders", partition, &["tea"]));
    admin::wait_caught_up(cluster, "readers", "orders");

    let shown = run(&["offsets", "show", "readers", "--format", "json"]).expect_code(0).stdout;
    assert_eq!(shown.matches(r#""lag": 0"#).count().min(2), 2, "{shown}");
    let reset = || run(&["offsets", "reset", "readers", "--to", "earliest"]);
    let refusal = reset().expect_code(3).stderr;
    assert!(refusal.contains("reader-1") && refusal.contains("reader-3"), "{refusal}");
    let destroyed = run(&["destroy", "--yes"]);
    assert!(destroyed.code != 0 && destroyed.transcript().contains("readers"), "{}", destroyed.transcript());
    drop(instances.map(Service::stop));
    reset().expect_code(0);
    let classic = Service::start("reader", &servers, &[]);
    classic.wait_for("handled tea", 2);
    classic.stop();
}

fn a_static_member_resumes_where_it_started(cluster: &dyn Servers) {
    admin::create(cluster, "orders", 1, &[]);
    poll::until("the topic has a leader", 60, || admin::group_progress(cluster, "late", "orders"));
    admin::write(cluster, "orders", 0, &["before"]);
    let start = || Service::start("late", cluster, &[("TOPOLOGY_KAFKA_GROUP_INSTANCE_ID", "one")]);
    let first = start();
    first.wait_for("owns orders[0]", 1);
    start().wait_for("another member has this TOPOLOGY_KAFKA_GROUP_INSTANCE_ID", 1);
    let log = first.stop();
    admin::write(cluster, "orders", 0, &["between"]);
    let second = start();
    second.wait_for("handled between", 1);
    assert!(!(log + &second.stop()).contains("handled before"));
}

pub(crate) fn variables_that_the_brokers_would_override_are_refused() {
    let cluster = admin::cluster();
    admin::create(&cluster, "orders", 1, &[]);
    for (variable, help) in [
        (("TOPOLOGY_REJOIN_WITHIN", "2m"), "TOPOLOGY_KAFKA_GROUP_INSTANCE_ID"),
        (("TOPOLOGY_KAFKA_SESSION_TIMEOUT_MS", "9000"), "`consumer.session.timeout.ms`"),
        (("TOPOLOGY_KAFKA_GROUP_REMOTE_ASSIGNOR", "mine"), "`group.consumer.assignors`"),
    ] {
        let mut reader = Service::start("reader", &cluster, &[PROTOCOL, variable]);
        assert_eq!(reader.wait_exit(), 1);
        reader.wait_for(help, 1);
    }
}

pub(crate) fn a_cluster_without_the_protocol_stops_the_service() {
    let kafka = Kafka::single(&[("group.coordinator.rebalance.protocols", "classic")]);
    admin::create(&kafka, "orders", 1, &[]);
    let mut reader = Service::start("reader", &kafka, &[PROTOCOL]);
    assert_eq!(reader.wait_exit(), 1);
    reader.wait_for("the cluster does not support the consumer rebalance protocol", 1);
}
