//! Checks that `topology` removes only its own replication throttles, also after a kill and while a broker is down.

use std::process::Stdio;

use broker::{Cluster, Fault, FaultEffect, RequestFault};
use rdkafka::admin::ResourceSpecifier::{Broker, Topic};
use topology_tests::scenarios::risks::{self, Operator, RATE, THROTTLED};
use topology_tests::team::Team;
use topology_tests::{binary, poll, project};

const ORDERS: &str = "topics: { orders: { value: string } }\n";

fn cluster(brokers: u16) -> Cluster {
    Cluster::builder().brokers(brokers).start().expect("a cluster starts")
}

#[test]
fn an_operators_throttle_survives_apply_and_a_reassignment() {
    risks::an_operators_throttle_survives(&cluster(3).bootstrap_servers());
}

#[test]
fn the_throttle_of_a_killed_run_is_removed_and_the_earlier_rate_restored() {
    let cluster = cluster(2);
    let servers = cluster.bootstrap_servers();
    let (team, operator) = (Team::new("shop", &servers, ORDERS), Operator(&servers));
    team.expect(&["apply", "--yes"], 0, &[]);
    team.expect(&["topic", "reassign", "orders", "--brokers", "1", "--yes"], 0, &[]);
    operator.set(Broker(1), RATE, "7000");
    // After an error the run would remove the throttle itself, so the request has to hang until the kill.
    let fault = RequestFault::api("AlterPartitionReassignments", FaultEffect::Delay { millis: 600_000 });
    cluster.inject(Fault::Requests(fault)).expect("a valid fault");
    let mut command = binary::command();
    command.args(["topic", "reassign", "orders", "--brokers", "2", "--throttle", "50MB", "--yes"]);
    command.current_dir(team.folder()).stdout(Stdio::null()).stderr(Stdio::null());
    let mut run = command.spawn().expect("the binary starts");
    poll::until("the throttle is set", 90, || match cluster.faults().as_slice() {
        [fault] if fault.hits > 0 => Ok(()),
        faults => Err(format!("{faults:?}")),
    });
    run.kill().expect("the process can be killed");
    run.wait().expect("the process exits");
    cluster.lift_all().expect("faults can be cleared");
    operator.wait_for(Broker(1), RATE, Some("50000000"));

    team.expect(&["apply", "--yes"], 0, &["throttle", "-> (none)"]);
    operator.wait_for(Topic("orders"), THROTTLED, None);
    operator.wait_for(Broker(1), RATE, Some("7000"));
    operator.wait_for(Broker(2), RATE, None);
    team.expect(&["plan", "--detailed-exitcode"], 0, &["No changes"]);
}

#[test]
fn a_stopped_broker_is_drained_with_a_throttle() {
    let cluster = cluster(4);
    let servers = cluster.addresses()[&1].clone();
    let team =
        Team::new("shop", &servers, "topics: { orders: { value: string, partitions: 4, replication_factor: 2 } }\n");
    project::edit(&team.folder().join("topology.yaml"), "brokers: 1", "brokers: 4");
    team.expect(&["apply", "--yes"], 0, &[]);
    cluster.inject(Fault::BrokerStopped { broker: 4 }).expect("a valid fault");
    team.expect(&["topic", "reassign", "orders", "--brokers", "1,2,3", "--throttle", "50MB", "--yes"], 0, &["1 of 1"]);
    let operator = Operator(&servers);
    operator.wait_for(Topic("orders"), THROTTLED, None);
    (1..=3).for_each(|id| operator.wait_for(Broker(id), RATE, None));
    team.expect(&["apply", "--yes"], 0, &["No changes"]);
}
