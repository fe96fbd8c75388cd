//! Tests connections with well-behaved and malicious clients, over an in-memory pipe and with a paused clock.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};
use tokio::task::JoinHandle;

use super::{ConnectionError, serve};
use crate::api::machine::{ConnectionId, Machine};
use crate::server::net::shared::Shared;
use crate::storage::config::Settings;

fn connect(configs: &[(&str, &str)], pipe: usize) -> (DuplexStream, JoinHandle<Result<(), ConnectionError>>) {
    let configs: BTreeMap<String, String> =
        configs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
    let settings = Settings { configs, ..Settings::default() };
    let machine = Machine::in_memory(settings, 0, 0);
    let shared = Arc::new(Shared::new(machine));
    let peer = IpAddr::V4(Ipv4Addr::LOCALHOST);
    let connection = shared.with(|machine| machine.connected(ConnectionId(1), 1, "PLAINTEXT", peer));
    let (client, server) = duplex(pipe);
    (client, tokio::spawn(serve(shared, connection, server)))
}

/// Encodes an `ApiVersions` v0 request without a client id.
fn api_versions(correlation: u8) -> Vec<u8> {
    vec![0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, correlation, 0xff, 0xff]
}

async fn read_response(client: &mut DuplexStream) -> Vec<u8> {
    let length = client.read_u32().await.unwrap();
    let mut response = vec![0; usize::try_from(length).unwrap()];
    client.read_exact(&mut response).await.unwrap();
    response
}

#[tokio::test(start_paused = true)]
async fn pipelined_requests_get_responses_in_order() {
    let (mut client, _server) = connect(&[], 1 << 20);
    let requests: Vec<u8> = (1..=5).flat_map(api_versions).collect();
    client.write_all(&requests).await.unwrap();
    for correlation in 1..=5 {
        assert_eq!(read_response(&mut client).await[..4], [0, 0, 0, correlation]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_length_over_the_limit_closes_the_connection() {
    let (mut client, server) = connect(&[("socket.request.max.bytes", "1000")], 1 << 20);
    client.write_all(&1001_u32.to_be_bytes()).await.unwrap();
    assert!(matches!(server.await.unwrap(), Err(ConnectionError::Frame(_))));
}

#[tokio::test(start_paused = true)]
async fn a_malformed_frame_closes_the_connection() {
    let (mut client, server) = connect(&[], 1 << 20);
    client.write_all(&[0, 0, 0, 14, 0, 3, 0, 1, 0, 0, 0, 1, 0xff, 0xff, 0x7f, 0xff, 0xff, 0xff]).await.unwrap();
    assert!(matches!(server.await.unwrap(), Err(ConnectionError::Frame(_))));
}

#[tokio::test(start_paused = true)]
async fn idle_connection_is_closed() {
    let (_client, server) = connect(&[("connections.max.idle.ms", "5000")], 1 << 20);
    let before = tokio::time::Instant::now();
    assert!(matches!(server.await.unwrap(), Err(ConnectionError::Idle)));
    assert_eq!(before.elapsed(), Duration::from_secs(5));
}

#[tokio::test(start_paused = true)]
async fn client_that_does_not_read_responses_gets_backpressure() {
    let (mut client, server) = connect(&[("connections.max.idle.ms", "60000")], 1024);
    // Each 14-byte request has a response of several hundred bytes. The client reads none, so the pipe fills both ways.
    let flood = async {
        loop {
            client.write_all(&api_versions(1)).await.unwrap();
        }
    };
    assert!(
        tokio::time::timeout(Duration::from_secs(30), flood).await.is_err(),
        "the server reads requests without backpressure"
    );
    assert!(matches!(server.await.unwrap(), Err(ConnectionError::Idle)));
}
