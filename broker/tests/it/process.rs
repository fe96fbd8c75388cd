//! Tests the startup and shutdown of a cluster, and its control socket.

use std::sync::mpsc;
use std::thread;

use topology_broker::remote::{Client as Remote, ClientError};
use topology_broker::{BrokerState, Cluster, Error, Fault, FaultError, serve};
use topology_tests::ports;

use super::client::Client;

#[test]
fn dropping_a_cluster_releases_its_ports() {
    let ports = ports::free::<3>();
    let cluster = Cluster::builder().ports(ports).start().expect("free ports");
    let mut client = Client::connect(&cluster, 1).expect("the connection succeeds");
    client.create_topic("t", &[1]);
    let taken = Cluster::builder().ports(ports).start().expect_err("the ports are in use");
    assert!(matches!(taken, Error::Port { broker: 1, .. }), "{taken:?}");
    drop(cluster);
    Cluster::builder().ports(ports).start().expect("the ports are free again");
}

#[test]
fn data_directory_remembers_its_ports() {
    let folder = tempfile::tempdir().expect("a directory");
    // Any other process could take an ephemeral port between the two clusters.
    let first = Cluster::builder().ports(ports::free::<3>()).folder(folder.path()).start().expect("free ports");
    let addresses = first.addresses().clone();
    drop(first);
    let second = Cluster::builder().folder(folder.path()).start().expect("the same ports");
    assert_eq!(*second.addresses(), addresses);
}

#[test]
fn automatically_chosen_ports_are_saved() {
    let folder = tempfile::tempdir().expect("a directory");
    let cluster = Cluster::builder().folder(folder.path()).start().expect("free ports");
    let saved = std::fs::read_to_string(folder.path().join("ports.json")).expect("the file exists");
    for address in cluster.addresses().values() {
        assert!(saved.contains(address.trim_start_matches("127.0.0.1")), "{address}: {saved}");
    }
}

#[tokio::test]
async fn cluster_starts_and_stops_inside_a_tokio_runtime() {
    let cluster = Cluster::builder().brokers(1).start().expect("a free port");
    cluster.broker(1).stop().expect("the broker is running");
    cluster.broker(1).start().expect("the broker is stopped");
}

#[test]
fn served_cluster_is_controlled_over_its_socket() {
    let (ready, started) = mpsc::channel();
    let process = thread::spawn(move || {
        let builder = Cluster::builder();
        serve(&builder, |started| ready.send(started.clone()).expect("the receiver is alive"), std::future::pending())
    });
    let started = started.recv().expect("the cluster starts");
    let socket = started.control.expect("the control socket is open");
    let mut remote = Remote::connect(&socket).expect("the connection succeeds");
    let status = remote.status().expect("a response");
    assert_eq!((status.brokers.len(), status.pid), (3, std::process::id()));
    let id = remote.inject(Fault::BrokerStopped { broker: 3 }).expect("the broker is running");
    let status = remote.status().expect("a response");
    assert_eq!(status.brokers[2].state, BrokerState::Stopped);
    assert_eq!(remote.faults().expect("a response")[0].id, id);
    remote.clear(id).expect("the fault is active");
    let again = remote.clear(id).expect_err("the fault is no longer active");
    assert!(matches!(again, ClientError::Refused(FaultError::NotInForce)), "{again:?}");
    remote.stop().expect("the cluster stops");
    process.join().expect("no panic").expect("`serve` succeeds");
    assert!(matches!(Remote::connect(&socket), Err(ClientError::Unreachable { .. })));
    assert!(!socket.parent().expect("a directory").exists(), "the socket's temporary directory is removed");
}
