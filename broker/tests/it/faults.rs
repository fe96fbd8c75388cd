//! Tests how injected faults appear to clients.

use std::io::ErrorKind;
use std::time::{Duration, Instant};

use kafka_protocol::ResponseError;
use kafka_protocol::messages::MetadataRequest;
use topology_broker::{Action, Cluster, Fault, FaultEffect, FaultError, RequestFault};

use super::client::Client;

/// How long a test waits to conclude that no response is coming.
const SILENCE: Duration = Duration::from_millis(200);

fn cluster() -> Cluster {
    let cluster = Cluster::builder().start().expect("free ports");
    Client::connect(&cluster, 1).expect("the connection succeeds").create_topic("t", &[1, 2, 3]);
    cluster
}

#[test]
fn stopped_broker_refuses_connections_and_loses_leadership() {
    let cluster = cluster();
    let mut before = Client::connect(&cluster, 1).expect("the connection succeeds");
    assert_eq!(before.produce("t", "a").expect("a response"), 0);
    cluster.broker(1).stop().expect("the broker is running");
    assert!(before.produce("t", "b").is_err(), "the broker's connections are closed");
    let refused = Client::connect(&cluster, 1).err().expect("the connection is refused").kind();
    assert_eq!(refused, ErrorKind::ConnectionRefused);
    let mut other = Client::connect(&cluster, 2).expect("the connection succeeds");
    let partition = other.partition("t");
    assert_eq!((partition.leader_id.0, partition.leader_epoch), (2, 1));
    assert_eq!(other.produce("t", "b").expect("a response"), 0);
    assert_eq!(cluster.broker(1).stop(), Err(FaultError::InForce { id: 1 }));
}

#[test]
fn restarted_broker_reuses_its_port_and_reports_the_new_leader() {
    let cluster = cluster();
    for _ in 0..3 {
        cluster.broker(1).stop().expect("the broker is running");
        cluster.broker(1).start().expect("the broker is stopped");
    }
    let mut client = Client::connect(&cluster, 1).expect("the broker listens again");
    assert_eq!(client.produce("t", "a").expect("a response"), ResponseError::NotLeaderOrFollower.code());
    let partition = client.partition("t");
    assert_eq!((partition.leader_id.0, partition.isr_nodes.len()), (2, 3));
}

#[test]
fn frozen_broker_responds_when_it_thaws() {
    let cluster = cluster();
    cluster.broker(2).freeze().expect("the broker is running");
    let mut client = Client::connect(&cluster, 2).expect("a frozen broker accepts connections");
    client.send(12, &MetadataRequest::default()).expect("the request is sent");
    assert!(client.is_silent_for(SILENCE));
    cluster.broker(2).thaw().expect("the broker is frozen");
    assert_eq!(client.receive::<MetadataRequest>(12).expect("a response").brokers.len(), 3);
}

#[test]
fn stopping_a_frozen_broker_drops_its_pending_requests() {
    let cluster = cluster();
    cluster.broker(2).freeze().expect("the broker is running");
    let mut client = Client::connect(&cluster, 2).expect("a frozen broker accepts connections");
    client.send(12, &MetadataRequest::default()).expect("the request is sent");
    cluster.broker(2).stop().expect("a frozen broker can be stopped");
    assert!(client.receive::<MetadataRequest>(12).is_err());
}

#[test]
fn isolated_broker_reports_itself_as_leader() {
    let cluster = cluster();
    cluster.broker(1).isolate().expect("the broker is running");
    let mut client = Client::connect(&cluster, 1).expect("clients can reach an isolated broker");
    assert_eq!(client.partition("t").leader_id.0, 1);
    assert_eq!(client.produce("t", "a").expect("a response"), ResponseError::NotLeaderOrFollower.code());
    assert_eq!(Client::connect(&cluster, 2).expect("the connection succeeds").partition("t").leader_id.0, 2);
    cluster.broker(1).rejoin().expect("the broker is isolated");
    assert_eq!(client.partition("t").leader_id.0, 2);
}

#[test]
fn matching_requests_fail_the_configured_number_of_times() {
    let cluster = cluster();
    let fails = FaultEffect::Fail { error: "NOT_ENOUGH_REPLICAS".to_owned() };
    cluster.inject(Fault::Requests(RequestFault::api("Produce", fails).times(2))).expect("the fault is valid");
    let mut client = Client::connect(&cluster, 1).expect("the connection succeeds");
    let codes: Vec<i16> = (0..3).map(|_| client.produce("t", "a").expect("a response")).collect();
    assert_eq!(codes, [ResponseError::NotEnoughReplicas.code(), ResponseError::NotEnoughReplicas.code(), 0]);
    assert!(cluster.faults().is_empty(), "the fault has expired");
}

#[test]
fn matching_requests_are_delayed_or_disconnected() {
    let cluster = cluster();
    let delay = FaultEffect::Delay { millis: 150 };
    let delayed = cluster.inject(Fault::Requests(RequestFault::api("Metadata", delay))).expect("the fault is valid");
    let mut client = Client::connect(&cluster, 1).expect("the connection succeeds");
    let before = Instant::now();
    client.partition("t");
    assert!(before.elapsed() >= Duration::from_millis(150));
    assert_eq!(cluster.faults()[0].hits, 1);
    assert_eq!(cluster.faults()[0].id, delayed);
    cluster.lift_all().expect("the faults are lifted");
    cluster.inject(Fault::Requests(RequestFault::any(FaultEffect::Disconnect).times(1))).expect("the fault is valid");
    assert!(client.produce("t", "a").is_err());
}

#[test]
fn request_takes_effect_although_its_response_is_lost() {
    let cluster = cluster();
    let mut client = Client::connect(&cluster, 1).expect("the connection succeeds");
    cluster
        .inject(Fault::Requests(RequestFault::api("Produce", FaultEffect::LoseAnswer).times(1)))
        .expect("the fault is valid");
    assert!(client.produce("t", "a").is_err());
    assert_eq!(Client::connect(&cluster, 1).expect("the connection succeeds").end("t"), 1);
}

#[test]
fn full_disk_rejects_writes_only_while_its_broker_leads() {
    let cluster = cluster();
    cluster.broker(1).fill_disk().expect("the disk is not full yet");
    let mut first = Client::connect(&cluster, 1).expect("the connection succeeds");
    assert_eq!(first.produce("t", "a").expect("a response"), ResponseError::KafkaStorageError.code());
    cluster.move_leader("t", 0, Some(2)).expect("2 is in sync");
    let mut second = Client::connect(&cluster, 2).expect("the connection succeeds");
    assert_eq!(second.produce("t", "a").expect("a response"), 0);
    cluster.move_leader("t", 0, Some(1)).expect("1 is in sync");
    cluster.broker(1).free_disk().expect("the disk is full");
    assert_eq!(first.produce("t", "a").expect("a response"), 0);
}

#[test]
fn invalid_faults_and_actions_are_rejected() {
    let cluster = cluster();
    assert_eq!(cluster.broker(9).stop(), Err(FaultError::UnknownBroker { broker: 9 }));
    let api = RequestFault::api("Teleport", FaultEffect::Disconnect);
    assert_eq!(cluster.inject(Fault::Requests(api)), Err(FaultError::UnknownApi { api: "Teleport".to_owned() }));
    let code = RequestFault::any(FaultEffect::Fail { error: "NOT_TODAY".to_owned() });
    let unknown = FaultError::UnknownErrorCode { code: "NOT_TODAY".to_owned() };
    assert_eq!(cluster.inject(Fault::Requests(code)), Err(unknown));
    assert_eq!(cluster.broker(1).start(), Err(FaultError::NotInForce));
    let nowhere = Action::MoveLeader { topic: "u".to_owned(), partition: 0, to: None };
    assert!(matches!(cluster.perform(nowhere), Err(FaultError::UnknownPartition { .. })));
}

#[test]
fn shift_clock_advances_the_cluster_clock() {
    let cluster = cluster();
    let before = cluster.status();
    cluster.shift_clock(Duration::from_hours(24));
    let after = cluster.status();
    assert_eq!(after.clock_shift_ms, 86_400_000);
    assert!(after.clock_ms >= before.clock_ms + 86_400_000);
}
