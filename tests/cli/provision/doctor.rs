//! Checks that `doctor` tells a slow login from a broker that does not respond.

use broker::{Cluster, Fault, FaultEffect, RequestFault};
use topology_tests::binary::{self, Outcome};
use topology_tests::project;

/// Runs `doctor` on two brokers that have a fault. The first is the bootstrap server.
fn doctor(fault: Fault) -> Outcome {
    let cluster = Cluster::builder().brokers(2).start().expect("a cluster starts");
    let servers = cluster.bootstrap_servers();
    let first = servers.split(',').next().expect("there is a broker");
    let folder = project::manifest(&format!(
        "topology: desk\nversion: 1\ntopics: {{ notes: {{ value: string, replication_factor: 1 }} }}\n\
         environments: {{ prod: {{ cluster: {{ provider: external, bootstrap_servers: '{first}' }} }} }}\n"
    ));
    cluster.inject(fault).expect("a valid fault");
    binary::run(folder.path(), &["doctor"])
}

#[test]
fn brokers_with_a_slow_handshake_are_reachable() {
    let delay = RequestFault::api("ApiVersions", FaultEffect::Delay { millis: 2200 });
    let report = doctor(Fault::Requests(delay)).expect_code(0).stdout;
    assert!(report.contains("2 reachable"), "{report}");
}

#[test]
fn only_the_broker_that_never_responds_has_timed_out() {
    let silence = RequestFault { broker: Some(2), ..RequestFault::any(FaultEffect::Delay { millis: 600_000 }) };
    let report = doctor(Fault::Requests(silence)).expect_code(3).stdout;
    let line = report.lines().find(|line| line.contains("broker 2 at"));
    assert!(line.is_some_and(|line| line.contains("timed out") && !line.contains("broker 1")), "{report}");
}
