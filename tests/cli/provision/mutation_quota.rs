//! `apply` on a cluster with the quota `controller_mutation_rate`.

use std::time::{Duration, Instant};

use broker::Cluster;
use provision::{Connection, Parallelism, Plan};
use topology_tests::admin::block_on;
use topology_tests::team::Team;

const APPLY: &[&str] = &["apply", "--yes"];

/// A cluster that allows `rate` mutations per second, and as many in a burst.
fn limited_cluster(rate: u32) -> Cluster {
    let cluster =
        Cluster::builder().brokers(1).config("controller.quota.window.num", "1").start().expect("a cluster starts");
    let quota =
        format!("access: {{ quotas: [{{ client_id: topology-provision, controller_mutation_rate: {rate} }}] }}");
    Team::new("platform", &cluster.bootstrap_servers(), &quota).expect(APPLY, 0, &[]);
    cluster
}

fn topics(count: u32, partitions: u32) -> String {
    let topics: Vec<String> =
        (0..count).map(|n| format!("t{n}: {{ value: string, partitions: {partitions} }}")).collect();
    format!("topics: {{ {} }}", topics.join(", "))
}

#[test]
fn topics_are_created_grown_and_deleted_at_the_allowed_rate() {
    let cluster = limited_cluster(40);
    let servers = cluster.bootstrap_servers();
    let team = Team::new("shop", &servers, &topics(6, 20));
    let expected = ["Waiting for the quota `controller_mutation_rate`", "6 of 6 steps done"];
    team.expect(APPLY, 0, &expected);
    team.declare(&topics(6, 40));
    team.expect(APPLY, 0, &expected);
    team.expect(&["destroy", "--yes"], 0, &expected);
}

#[test]
fn a_run_keeps_its_lease_during_a_longer_throttle() {
    let cluster = limited_cluster(2);
    let servers = cluster.bootstrap_servers();
    let team = Team::new("shop", &servers, &topics(2, 24));
    // Each topic uses up the quota for 11 s. The lease lasts 9 s.
    team.expect(&["plan", "--output", "plan.json"], 0, &[]);
    let plan = Plan::from_json(&std::fs::read_to_string(team.folder().join("plan.json")).unwrap()).unwrap();
    let mut connection = Connection::local(vec![servers.clone()], None);
    connection.timeouts.call = Duration::from_secs(6);
    let invocation = block_on(provision::runs(&connection)).unwrap().runs.remove(0).errand;
    let start = Instant::now();
    let report =
        block_on(provision::apply_as(&invocation, &connection, &plan, Parallelism::default(), |_| {})).unwrap();
    assert!(report.is_complete(), "{report:?}");
    assert!(start.elapsed() > connection.timeouts.call);
}
