//! Tests the console while brokers fail, return or respond slowly, and the settings of brokers and topics.

use std::net::TcpListener;
use std::time::Duration;

use rdkafka::admin::{AdminClient, AdminOptions, NewTopic, TopicReplication};
use rdkafka::client::DefaultClientContext;
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer as _};
use rdkafka::{Offset, TopicPartitionList};
use serde_json::Value;
use tempfile::TempDir;
use topology_tests::binary::assert_contains;
use topology_tests::cluster::Cluster;
use topology_tests::{poll, ports};

use super::Console;
use crate::project::TestProject;

const TIMEOUT: Duration = Duration::from_secs(30);

fn admin(cluster: &Cluster) -> AdminClient<DefaultClientContext> {
    cluster.client_config().create().expect("a valid client config")
}

fn create(cluster: &Cluster, topic: &NewTopic<'_>) {
    let (admin, runtime) = (admin(cluster), tokio::runtime::Runtime::new().expect("a runtime can be created"));
    let created = runtime.block_on(admin.create_topics([topic], &AdminOptions::new())).expect("the cluster responds");
    assert!(created.iter().all(Result::is_ok), "{created:?}");
}

/// Three brokers, each with a replica of the 30 partitions of `orders`.
fn cluster() -> Cluster {
    let cluster = Cluster::start();
    create(&cluster, &NewTopic::new("orders", 30, TopicReplication::Fixed(3)).set("retention.ms", "259200000"));
    cluster
}

fn without_manifest(cluster: &Cluster, flags: &[&str]) -> (Console, TempDir) {
    let folder = tempfile::tempdir().expect("a temporary directory");
    (Console::start_in(folder.path(), &[&["--bootstrap-servers", &cluster.servers], flags].concat(), &[]), folder)
}

/// Commits offset 0 on the first partitions of a topic for the group `billing`.
fn commit(cluster: &Cluster, topic: &str, partitions: i32) {
    let consumer: BaseConsumer =
        cluster.client_config().set("group.id", "billing").create().expect("a valid client config");
    let mut offsets = TopicPartitionList::new();
    for partition in 0..partitions {
        offsets.add_partition_offset(topic, partition, Offset::Offset(0)).expect("a valid offset");
    }
    poll::until("the commit succeeds", 90, || {
        consumer.commit(&offsets, CommitMode::Sync).map_err(|error| error.to_string())
    });
}

/// Waits until librdkafka sees broker 2 outside every ISR, and returns the number of partitions.
fn under_replicated(cluster: &Cluster) -> usize {
    let admin = admin(cluster);
    poll::until("broker 2 has left every ISR", 90, || {
        let metadata = admin.inner().fetch_metadata(None, TIMEOUT).map_err(|error| error.to_string())?;
        let partitions: Vec<_> =
            metadata.topics().iter().flat_map(rdkafka::metadata::MetadataTopic::partitions).collect();
        if partitions.iter().any(|partition| partition.isr().contains(&2)) {
            Err(String::new())
        } else {
            Ok(partitions.len())
        }
    })
}

#[test]
fn a_broker_that_failed_before_the_start_is_counted_until_it_returns() {
    let cluster = cluster();
    cluster.fault(&["stop", "2"]);
    under_replicated(&cluster);
    let (console, _folder) = without_manifest(&cluster, &[]);
    console.wait_for_text("/", "Broker 2 is down.");
    // The first polls can have created the offsets topic, so the partitions are counted again.
    let count = under_replicated(&cluster);
    let tiles = ["<dd>2 / 3", &format!("<dd>{count}<"), "Broker 2 is down."];
    assert_contains(&console.wait_for_text("/", tiles[1]), &tiles);
    let page = console.get("/brokers", None).1;
    assert_contains(&page, &tiles);
    assert_eq!(
        page.matches(&format!("\">{count}</td>")).count(),
        4,
        "three even shares, and one count out of ISR: {page}"
    );
    let metrics = console.get("/metrics", None).1;
    let partitions = format!("\ntopology_partitions_under_replicated {count}\n");
    assert_contains(&metrics, &["topology_broker_up{broker_id=\"2\"} 0\n", &partitions]);
    assert_contains(&console.get("/brokers/2", None).1, &[">Down<", "only the broker itself reports"]);

    cluster.fault(&["start", "2"]);
    assert_contains(&console.wait_for_text("/", ">No problems<"), &["<dd>3 / 3", "broker 2 returned"]);
}

#[test]
fn a_failure_ends_the_back_off_and_leaves_no_old_figure() {
    let mut cluster = cluster();
    cluster.fault(&["delay", "200ms"]);
    let (console, _folder) = without_manifest(&cluster, &[]);
    console.wait_for_text("/", ">No problems<");
    cluster.fault(&["clear"]);
    cluster.fault(&["stop", "2"]);
    let count = under_replicated(&cluster);
    // After the slow start, the back-off would last 45 seconds.
    let system = poll::until("the overview has the new count", 20, || {
        let system = console.document("/api/system");
        if system["under_replicated_partitions"] == count { Ok(system) } else { Err(system["freshness"].to_string()) }
    });
    assert!(system["freshness"]["layout"]["age_ms"].as_u64() < Some(20_000), "{system:#}");
    assert_eq!((&system["brokers"], &system["attention"][0]["severity"]), (&2.into(), &"critical".into()));
    console.wait_for_text("/", "broker 2 failed");

    cluster.process.kill();
    let metrics = poll::until("the failed poll has removed its figures", 90, || {
        let metrics = console.get("/metrics", None).1;
        if metrics.contains("\ntopology_partitions_under_replicated ") { Err(metrics) } else { Ok(metrics) }
    });
    assert_contains(
        &metrics,
        &["topology_poll_age_seconds{source=\"layout\"} ", "topology_poll_stale{source=\"layout\"} 1\n"],
    );
    let system = console.document("/api/system");
    assert!(system["under_replicated_partitions"].is_null() && system["freshness"]["layout"]["failed"] == true);
    assert_contains(&console.get("/", None).1, &["The state of replicas is unknown.", "<dd>0 / 3"]);
}

#[test]
fn a_poll_that_hangs_is_reported_and_holds_up_no_other() {
    let project = TestProject::start();
    // The comparison waits for this registry, which accepts connections and never responds.
    let registry = TcpListener::bind("127.0.0.1:0").expect("a port is free");
    let url = format!("http://{}", registry.local_addr().expect("it is bound"));
    let console = Console::start_with(&project, &["--registry-url", &url], &[]);
    let page = console.get("/", None).1;
    assert_contains(&page, &["Some figures are stale.", "Topics and drift have not been read yet.", "<dd>1 / 1"]);
    assert!(!page.contains("No problems"), "{page}");
    assert_contains(&console.get("/topics", None).1, &["Some figures are stale."]);
    assert_eq!(console.document("/api/system")["freshness"]["comparison"]["stale"], true);
    assert_contains(&console.get("/metrics", None).1, &["topology_poll_stale{source=\"comparison\"} 1\n"]);
}

#[test]
fn all_settings_are_listed_with_their_sources_and_without_secrets() {
    let cluster = cluster();
    let registry = format!("http://127.0.0.1:{}", ports::free::<1>()[0]);
    let (console, _folder) = without_manifest(&cluster, &["--registry-url", &registry]);
    console.wait_for_text("/", "The schema registry is unavailable.");
    assert_contains(&console.get("/metrics", None).1, &["\ntopology_registry_up 0\n"]);

    let find = |document: &Value, name: &str| {
        let mut settings = document["settings"].as_array().into_iter().flatten();
        settings.find(|setting| setting["name"] == name).unwrap_or_else(|| panic!("{name}: {document}")).clone()
    };
    let topic = console.document("/api/topics/orders/config");
    assert_eq!([&find(&topic, "retention.ms")["source"], &find(&topic, "flush.ms")["source"]], ["topic", "default"]);
    assert_contains(&console.get("/topics/orders/config", None).1, &["min.cleanable.dirty.ratio", "Kafka default"]);
    let broker = console.document("/api/brokers/3/config");
    assert_eq!(find(&broker, "node.id")["value"], "3");
    let secret = find(&broker, "ssl.key.password");
    assert!(secret["is_sensitive"] == true && secret["value"].is_null(), "{secret}");
    assert_contains(&console.get("/brokers/3?search=ssl.key.password", None).1, &["Hidden (sensitive)"]);

    for path in ["/brokers/9", "/brokers/x", "/topics/nope/overview", "/topics/nope/partitions", "/topics/nope/config"]
    {
        let (status, page) = console.get(path, None);
        assert!(
            status == 404 && page.contains("The cluster has no ") && !page.contains("Throughput"),
            "{path}: {page}"
        );
    }
    create(&cluster, &NewTopic::new("nope", 2, TopicReplication::Fixed(1)));
    console.wait_for_text("/topics/nope/overview", "<dt>Partitions</dt><dd>2<");
}

#[test]
fn the_expected_brokers_include_one_that_only_has_replicas() {
    let cluster = cluster();
    cluster.fault(&["stop", "2"]);
    under_replicated(&cluster);
    let connection = provision::Connection::local(cluster.servers.split(',').map(str::to_owned).collect(), None);
    let runtime = tokio::runtime::Runtime::new().expect("a runtime can be created");
    let liveness = runtime.block_on(provision::liveness::expected_brokers(&connection)).expect("the cluster responds");
    let states: Vec<_> = liveness.brokers.iter().map(|broker| (broker.id, broker.problem.is_none())).collect();
    assert_eq!(states, [(1, true), (2, false), (3, true)]);
}

#[test]
fn groups_that_a_broker_fails_to_list_are_unknown_and_not_gone() {
    let cluster = cluster();
    commit(&cluster, "orders", 1);
    let (console, _folder) = without_manifest(&cluster, &[]);
    console.wait_for_text("/api/groups", "keeps-up");
    cluster.fault(&["fail", "COORDINATOR_NOT_AVAILABLE", "--api", "ListGroups"]);
    console.wait_for_text("/", "Some consumer groups cannot be listed.");
    let groups = console.document("/api/groups");
    assert!(groups["error"].is_string() && groups["groups"][0]["verdict"] == "unknown", "{groups:#}");
    assert_eq!([console.get("/api/groups/billing", None).0, console.get("/api/groups/other", None).0], [200, 502]);
    let metrics = console.wait_for_text("/metrics", "topology_poll_stale{source=\"groups\"} 1\n");
    assert!(metrics.lines().any(|line| line.starts_with("kminion_exporter_up{") && line.ends_with(" 0")), "{metrics}");
    assert!(!metrics.contains("kminion_kafka_consumer_group_members{"), "{metrics}");
    let (later, _folder) = without_manifest(&cluster, &[]);
    later.wait_for_text("/", "Some consumer groups cannot be listed.");
    let timeline = later.document("/api/follow?key=a&topic=orders");
    assert!(timeline["consumers_problem"].is_string(), "{timeline:#}");
}

#[test]
fn an_offline_partition_has_no_rate_and_no_exact_loss() {
    let cluster = Cluster::start();
    create(&cluster, &NewTopic::new("single", 3, TopicReplication::Fixed(1)));
    commit(&cluster, "single", 3);
    let (console, _folder) = without_manifest(&cluster, &[]);
    let wait_for_rate = |is_known: bool| {
        poll::until("the rate is as expected", 60, || {
            let count = console.document("/api/topics/single/count")["count"].take();
            if count["rate_accuracy"].is_string() == is_known { Ok(()) } else { Err(count.to_string()) }
        });
    };
    wait_for_rate(true);
    cluster.fault(&["stop", "2"]);
    wait_for_rate(false);
    poll::until("the loss on the offline partition is unknown", 60, || {
        let group = console.document("/api/groups/billing")["group"].take();
        let mut partitions = group["partitions"].as_array().into_iter().flatten();
        if partitions.any(|found| found["lost_accuracy"] == "at-least") { Ok(()) } else { Err(group.to_string()) }
    });
}

#[test]
fn a_cluster_that_is_slow_as_a_whole_is_not_down() {
    let cluster = cluster();
    commit(&cluster, "orders", 1);
    cluster.fault(&["delay", "2100ms"]);
    let connection = provision::Connection::local(cluster.servers.split(',').map(str::to_owned).collect(), None);
    let (mut brokers, groups) =
        (provision::LivenessPoller::new(&connection), provision::ClusterPoller::new(&connection));
    let runtime = tokio::runtime::Runtime::new().expect("a runtime can be created");
    let (liveness, groups) =
        runtime.block_on(async { tokio::join!(Box::pin(brokers.look()), Box::pin(groups.look(&[]))) });
    assert_eq!(liveness.brokers.iter().filter(|broker| broker.problem.is_none()).count(), 3, "{liveness:?}");
    assert_eq!(groups.expect("the cluster responds")[0].lag, Some(0));
}

#[test]
fn a_slow_broker_is_up_although_a_new_connection_takes_several_requests() {
    let cluster = cluster();
    cluster.fault(&["delay", "1300ms", "--broker", "2"]);
    let connection = provision::Connection::local(cluster.servers.split(',').map(str::to_owned).collect(), None);
    let mut poller = provision::LivenessPoller::new(&connection);
    let runtime = tokio::runtime::Runtime::new().expect("a runtime can be created");
    let mut states = || -> Vec<bool> {
        runtime.block_on(Box::pin(poller.look())).brokers.iter().map(|broker| broker.problem.is_none()).collect()
    };
    assert_eq!(states(), [true; 3]);
    cluster.fault(&["clear"]);
    cluster.fault(&["stop", "2"]);
    assert_eq!(states(), [true, false, true]);

    // Now the connection alone takes longer than a probe waits.
    cluster.fault(&["delay", "2500ms", "--broker", "2", "--api", "ApiVersions"]);
    cluster.fault(&["start", "2"]);
    poll::until("broker 2 is up", 90, || Some(states()).filter(|up| *up == [true; 3]).ok_or_else(String::new));
}
