//! When the offsets of sources last moved, and which of them have stalled.

use std::time::{Duration, UNIX_EPOCH};

use rdkafka::admin::{NewTopic, TopicReplication};
use rdkafka::producer::{FutureProducer, FutureRecord};
use serde_json::{Value, json};
use topology_tests::admin::{block_on, create_topics};
use topology_tests::binary::{assert_contains, run};
use topology_tests::cluster::Cluster;
use topology_tests::console::Console;
use topology_tests::mock_server::{MockServer, Response};
use topology_tests::poll;

use super::project::Project;
use super::status::page_with;

/// Each source with its heartbeat interval, and the age in minutes of its last commit, heartbeat and row.
const SOURCES: [(&str, u32, [Option<i64>; 3], &str); 6] = [
    ("idle", 10_000, [Some(0), Some(0), Some(60)], "running"),
    ("stuck", 10_000, [Some(20), Some(0), Some(0)], "stalled"),
    ("quiet", 0, [Some(60), None, Some(60)], "running"),
    ("silent", 10_000, [None, Some(30), Some(60)], "stalled"),
    ("copying", 10_000, [None, Some(30), Some(0)], "running"),
    ("new", 10_000, [None, None, None], "running"),
];

const OFFSETS: &str = "shop-connect-offsets";

fn declarations() -> String {
    let topics = SOURCES.map(|(name, ..)| format!("{name}.s.t: {{ value: bytes }}, beat.{name}: {{ value: bytes }}"));
    let connectors = SOURCES.map(|(name, interval, ..)| {
        format!(
            "{name}: {{ class: io.debezium.connector.postgresql.PostgresConnector, writes: [{name}.s.t, beat.{name}], config: \
             {{ topic.prefix: {name}, slot.name: {name}, topic.heartbeat.prefix: beat, heartbeat.interval.ms: {interval} }} }}"
        )
    });
    format!("topics: {{ {} }}\nconnectors: {{ {} }}", topics.join(", "), connectors.join(", "))
}

#[test]
fn only_a_source_with_heartbeats_whose_offsets_stand_still_has_stalled() {
    let data = tempfile::tempdir().unwrap();
    let cluster = Cluster::in_memory(&data.path().join("data"));
    let worker = MockServer::start(|_| {
        let status = json!({ "connector": { "state": "RUNNING" }, "tasks": [{ "id": 0, "state": "RUNNING" }] });
        let entry = json!({ "status": status, "info": { "config": { "topology.manifest": "shop" } } });
        Some(Response::new(200, Value::from_iter(SOURCES.map(|(name, ..)| (name, entry.clone()))).to_string()))
    });
    let project = Project::new("shop", &cluster.servers, &format!("connect: {{ url: '{}' }}", worker.url));
    project.declare(&declarations());
    project.expect("apply --yes --skip-connectors", 0, &[]);
    assert!(!project.expect("connectors status", 0, &[]).contains(" ago"));

    create_topics(&cluster.client_config(), &[NewTopic::new(OFFSETS, 5, TopicReplication::Fixed(1))]);
    let producer: FutureProducer = cluster.client_config().create().unwrap();
    let now = i64::try_from(UNIX_EPOCH.elapsed().unwrap().as_millis()).unwrap();
    let write = |topic: &str, name: &str, minutes: i64| {
        let key = json!([name, { "server": name }]).to_string();
        let record = FutureRecord::to(topic).key(&key).payload("{}").timestamp(now - minutes * 60_000);
        block_on(producer.send(record, Duration::ZERO)).unwrap();
    };
    for (name, _, ages, _) in SOURCES {
        let topics = [OFFSETS.to_owned(), format!("beat.{name}"), format!("{name}.s.t")];
        for (topic, age) in topics.iter().zip(ages).filter_map(|(topic, age)| Some((topic, age?))) {
            write(topic, name, age);
        }
    }
    let report = poll::until("the topics are read in time", 60, || {
        let report = run(project.folder(), &["connectors", "status", "--format", "json"]).expect_code(0).json();
        if report["connectors"][4]["offsets_moved_at"].is_null() { Err(report.to_string()) } else { Ok(report) }
    });
    for (index, (name, _, [commit, others @ ..], status)) in SOURCES.into_iter().enumerate() {
        let moved = commit.or(others.into_iter().flatten().min()).map(|minutes| now - minutes * 60_000);
        let found = &report["connectors"][index];
        assert_eq!((found["status"].as_str(), found["offsets_moved_at"].as_i64()), (Some(status), moved), "{name}");
    }
    poll::until("the status names the remedy", 60, || {
        let text = project.expect("connectors status stuck", 0, &[]);
        if ["s ago", "for a lock", "restart --all"].iter().all(|it| text.contains(it)) { Ok(()) } else { Err(text) }
    });

    let console = Console::start(project.folder(), &[], &[]);
    page_with(&console, "/", "Connector stuck has stalled.");
    page_with(&console, "/connectors/quiet", "Offsets moved");
    write(OFFSETS, "stuck", 0);
    let metrics = page_with(&console, "/metrics", r#"_status{connector="stuck",status="running"} 1"#);
    assert_contains(&metrics, &[r#"topology_connector_offset_age_seconds{connector="quiet"} 3"#]);
}
