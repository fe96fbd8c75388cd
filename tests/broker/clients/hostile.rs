//! Checks that hostile or broken clients use little of the cluster's memory, and do not affect other clients.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use rdkafka::config::ClientConfig;
use rdkafka::consumer::{BaseConsumer, Consumer};
use topology_tests::cluster::Cluster;
use topology_tests::ports;

/// The maximum memory growth that all hostile clients together may cause.
const MAX_GROWTH_MB: u64 = 60;

#[test]
fn hostile_clients_use_little_memory_and_block_no_other_client() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let cluster = Cluster::serve(folder.path(), &ports::ephemeral::<3>(), &[]);
    assert_responds(&cluster);
    let before = cluster.process.resident_megabytes();
    let address = cluster.servers.split(',').next().expect("the cluster has brokers").to_owned();
    let connect = || TcpStream::connect(&address).expect("the broker listens");

    let idle: Vec<TcpStream> = (0..500).map(|_| connect()).collect();
    let incomplete: Vec<TcpStream> = (0..100).map(|_| sent(connect(), &100_000_000_i32.to_be_bytes())).collect();
    let slow: Vec<TcpStream> = (0..3).map(|_| flood_without_reading(connect())).collect();
    for frame in garbage() {
        let mut stream = sent(connect(), &frame);
        stream.set_read_timeout(Some(Duration::from_secs(20))).expect("the timeout can be set");
        let mut rest = Vec::new();
        // The broker must close the connection, either immediately or after a response.
        assert!(stream.read_to_end(&mut rest).is_ok() || rest.is_empty(), "{frame:?} leaves the connection open");
    }
    assert_responds(&cluster);
    let after = cluster.process.resident_megabytes();
    assert!(after < before + MAX_GROWTH_MB, "{before} MB before, {after} MB with hostile clients");
    drop((idle, incomplete, slow));
    assert_responds(&cluster);
}

fn sent(mut stream: TcpStream, bytes: &[u8]) -> TcpStream {
    stream.write_all(bytes).expect("the write succeeds");
    stream
}

/// Sends Metadata requests until the socket's buffer is full, and never reads a response.
fn flood_without_reading(mut stream: TcpStream) -> TcpStream {
    let request = [0, 0, 0, 16, 0, 3, 0, 1, 0, 0, 0, 7, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0, 0];
    stream.set_write_timeout(Some(Duration::from_millis(200))).expect("the timeout can be set");
    while stream.write_all(&request.repeat(1000)).is_ok() {}
    stream
}

fn garbage() -> Vec<Vec<u8>> {
    let mut frames = vec![
        (-1_i32).to_be_bytes().to_vec(),
        i32::MAX.to_be_bytes().to_vec(),
        vec![0, 0, 0, 0],
        vec![0, 0, 0, 4, 0x7f, 0xff, 0, 0],
        b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n".to_vec(),
        vec![0x16, 0x03, 0x01, 0x02, 0x00, 0x01, 0x00, 0x01, 0xfc, 0x03, 0x03],
    ];
    // A Metadata request that announces two billion topics.
    frames.push(vec![0, 0, 0, 14, 0, 3, 0, 1, 0, 0, 0, 7, 0xff, 0xff, 0x7f, 0xff, 0xff, 0xff]);
    frames
}

#[track_caller]
fn assert_responds(cluster: &Cluster) {
    let client: BaseConsumer =
        ClientConfig::new().set("bootstrap.servers", &cluster.servers).create().expect("a valid client config");
    let metadata = client.fetch_metadata(None, Duration::from_mins(1)).expect("the cluster responds");
    assert_eq!(metadata.brokers().len(), 3);
}
