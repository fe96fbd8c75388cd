//! Tests the round trips and the bytes of `plan` and `apply` on a distant cluster, and servers that limit their clients.

use std::fmt::Write as _;
use std::time::Duration;

use broker::{Cluster, Fault, FaultEffect, RequestFault};
use rdkafka::admin::{NewTopic, TopicReplication};
use rdkafka::config::ClientConfig;
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use serde_json::json;
use topology_tests::admin::create_topics;
use topology_tests::network::{Delays, Network, Traffic};
use topology_tests::poll;
use topology_tests::registry::Registry;
use topology_tests::team::Team;

use super::{brokers_with_authorizer, cluster_with_authorizer};

const APPLY: &[&str] = &["apply", "--yes", "--parallelism", "64"];
const PLAN: &[&str] = &["plan", "--detailed-exitcode"];

/// Declares topics with a subject and four ACLs each. `days` is the retention of the first topic.
fn declare(team: &Team<'_>, prefix: &str, count: usize, days: usize) {
    let fields: Vec<_> = (0..12).map(|field| json!({ "name": format!("field_{field}"), "type": "string" })).collect();
    let [mut schemas, mut topics, mut grants] = ["schemas:\n", "topics:\n", "access:\n  grants:\n"].map(String::from);
    for number in 0..count {
        let name = format!("{prefix}{number}");
        let days = if number == 0 { days } else { 3 };
        team.write(&format!("{name}.avsc"), &json!({ "type": "record", "name": name, "fields": fields }).to_string());
        writeln!(schemas, "  {name}: {name}.avsc").expect("a string grows");
        writeln!(topics, "  {name}: {{ value: {name}, partitions: 1, retention: {days}d }}").expect("a string grows");
        for reader in 0..4 {
            writeln!(grants, "    - {{ principal: 'User:{prefix}{reader}', read: [{name}] }}").expect("a string grows");
        }
    }
    team.declare(&[schemas, topics, grants].concat());
}

fn traffic(network: &Network, team: &Team<'_>, command: &[&str]) -> Traffic {
    network.take_traffic();
    team.expect(command, 0, &[]);
    network.take_traffic()
}

fn fail(cluster: &Cluster, api: &str, error: &str) {
    let fault = RequestFault::api(api, FaultEffect::Fail { error: error.into() }).times(1);
    cluster.inject(Fault::Requests(fault)).expect("a valid fault");
}

#[test]
fn a_plan_fetches_little_and_completes_under_a_rate_limit() {
    let cluster = cluster_with_authorizer();
    let registry = Registry::spawn(&cluster.bootstrap_servers(), &["--rate-limit", "25"]);
    registry.wait_ready();
    let network = Network::new(Delays::round_trip_ms(30));
    let servers = network.kafka(&cluster.bootstrap_servers());
    let team = Team::with_registry("shop", &servers, &network.http(&registry.endpoint("")), "");
    declare(&team, "orders", 40, 3);
    team.expect(APPLY, 0, &[]);
    team.expect(PLAN, 0, &["No changes: 80 topics and subjects"]);
    declare(&team, "orders", 40, 4);
    let plan = traffic(&network, &team, &["plan"]);
    assert_eq!(plan.count("Fetch"), 1, "{plan}");
    assert!(plan.received_by_api["Fetch"] < 30_000, "{plan}");
}

#[test]
fn ownership_is_recorded_on_a_cluster_that_refuses_compression() {
    let cluster = cluster_with_authorizer();
    let servers = cluster.bootstrap_servers();
    let team = Team::new("post", &servers, "topics: { notes: { value: string } }\n");
    fail(&cluster, "Produce", "UNSUPPORTED_FOR_MESSAGE_FORMAT");
    team.expect(APPLY, 0, &[]);
    team.expect(&["runs"], 0, &["post"]);
    team.expect(&["plan", "--destroy"], 0, &["1 to destroy"]);
}

#[test]
fn ownership_records_are_read_to_the_end_despite_errors_and_aborted_records() {
    let cluster = cluster_with_authorizer();
    let servers = cluster.bootstrap_servers();
    let team = Team::new("post", &servers, "topics: { notes: { value: string } }\n");
    team.expect(APPLY, 0, &[]);
    let timeout = Duration::from_secs(30);
    let producer: BaseProducer =
        ClientConfig::new().set("bootstrap.servers", &servers).set("transactional.id", "other").create().unwrap();
    producer.init_transactions(timeout).unwrap();
    producer.begin_transaction().unwrap();
    // These records take several responses, and would damage the ownership record if they were committed.
    let value = "x".repeat(600_000);
    for _ in 0..3 {
        producer.send(BaseRecord::to("__topology_claims").key(r#"{"topic":"notes"}"#).payload(&value)).unwrap();
    }
    producer.flush(timeout).unwrap();
    producer.abort_transaction(timeout).unwrap();
    team.declare("topics: { letters: { value: string } }\n");
    team.expect(APPLY, 0, &[]);
    fail(&cluster, "Fetch", "NOT_LEADER_OR_FOLLOWER");
    fail(&cluster, "ListOffsets", "OFFSET_NOT_AVAILABLE");
    team.expect(&["plan", "--destroy"], 0, &["2 to destroy"]);
}

#[test]
fn a_changed_key_encoding_is_found_after_the_leader_has_moved() {
    let cluster = cluster_with_authorizer();
    let mut config = ClientConfig::new();
    let servers = cluster.bootstrap_servers();
    config.set("bootstrap.servers", &servers);
    // Without ownership records, the first Fetch is that of the sample.
    create_topics(&config, &[NewTopic::new("notes", 1, TopicReplication::Fixed(1))]);
    let producer: BaseProducer = config.create().unwrap();
    producer.send(BaseRecord::to("notes").key("a").payload("b")).unwrap();
    producer.flush(Duration::from_secs(30)).unwrap();
    fail(&cluster, "Fetch", "NOT_LEADER_OR_FOLLOWER");
    let team = Team::new(
        "post",
        &servers,
        "topics: { notes: { value: string, partitions: 1 } }\nproducers: { writer: { topics: [notes] } }\n",
    );
    team.expect(&["plan"], 0, &["get other bytes"]);
}

#[cfg(test)]
mod large {
    use super::*;

    #[test]
    fn five_hundred_subjects_take_few_round_trips() {
        let cluster = brokers_with_authorizer(3);
        let registry = Registry::start(&cluster.bootstrap_servers());
        // With a shorter round trip, the time that a debug build computes would separate concurrent requests.
        let network = Network::new(Delays::round_trip_ms(150 * u64::from(poll::slowdown())));
        let servers = network.kafka(&cluster.bootstrap_servers());
        let server = servers.split(',').next().unwrap();
        let url = network.http(&registry.endpoint(""));
        let [large, small] = ["large", "small"].map(|name| Team::with_registry(name, server, &url, ""));
        declare(&large, "large", 500, 3);
        declare(&small, "small", 10, 3);
        large.expect(APPLY, 0, &[]);
        small.expect(APPLY, 0, &[]);
        let plan = traffic(&network, &large, PLAN);
        assert!(plan.round_trips <= 25, "{plan}");
        // The first run follows that of another team, so it plans again under the lease.
        for (days, limit) in [(4, 50), (5, 35)] {
            declare(&large, "large", 500, days);
            let apply = traffic(&network, &large, APPLY);
            assert!(apply.round_trips <= limit, "{apply}");
        }
        let plan = traffic(&network, &small, PLAN);
        assert!(plan.received_bytes <= 500_000, "{plan}");
    }
}
