//! Makes a broker look like one without topic ids until it is upgraded, by hiding the API versions that have them.

use std::io::{self, Write as _};
use std::net::TcpStream;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use kafka_protocol::messages::{ApiKey, ApiVersionsResponse};
use kafka_protocol::protocol::{Decodable as _, Encodable as _};
use topology_tests::late_requests::{number_at, read_frame, replace_port};
use topology_tests::mock_server::MockServer;

/// The last versions without topic ids. Produce keeps its limit after the upgrade: it got ids only in Kafka 4.1, and Java's
/// producer hangs if a broker offers that version while the producer's metadata has no ids yet.
const OLD_VERSIONS: [(ApiKey, i16); 5] = [
    (ApiKey::Produce, 9),
    (ApiKey::Fetch, 12),
    (ApiKey::Metadata, 9),
    (ApiKey::OffsetCommit, 8),
    (ApiKey::OffsetFetch, 7),
];
/// The position of the body in an ApiVersions response, after the length and the correlation id.
const BODY: usize = 8;

pub(super) struct Relay {
    /// The bootstrap server for clients.
    pub(super) address: String,
    is_upgraded: Arc<AtomicBool>,
}

impl Relay {
    pub(super) fn start(broker: String) -> Self {
        let is_upgraded = Arc::new(AtomicBool::new(false));
        let shared = Arc::clone(&is_upgraded);
        let server = MockServer::start_raw(move |client| serve(client, &broker, &shared));
        Self { address: server.address.to_string(), is_upgraded }
    }

    /// Closes each open connection at its next request. New connections get topic ids.
    pub(super) fn upgrade(&self) {
        self.is_upgraded.store(true, Ordering::Relaxed);
    }
}

fn serve(mut client: &TcpStream, address: &str, is_upgraded: &AtomicBool) -> io::Result<()> {
    let mut broker = TcpStream::connect(address)?;
    let is_old = !is_upgraded.load(Ordering::Relaxed);
    loop {
        let request = read_frame(client)?;
        if is_old && is_upgraded.load(Ordering::Relaxed) {
            return Ok(());
        }
        broker.write_all(&request)?;
        let mut response = read_frame(&broker)?;
        replace_port(&mut response, address, client.local_addr()?.port());
        if number_at(&request, 4) == ApiKey::ApiVersions as i16 && number_at(&response, BODY) == 0 {
            let limits = if is_old { &OLD_VERSIONS[..] } else { &OLD_VERSIONS[..1] };
            hide_versions(&mut response, number_at(&request, 6), limits);
        }
        client.write_all(&response)?;
    }
}

fn hide_versions(frame: &mut Vec<u8>, version: i16, limits: &[(ApiKey, i16)]) {
    let mut body = Bytes::from(frame.split_off(BODY));
    let mut response = ApiVersionsResponse::decode(&mut body, version).expect("the response is valid");
    response.api_keys.retain(|api| api.api_key != ApiKey::DescribeTopicPartitions as i16);
    for api in &mut response.api_keys {
        if let Some((_, last)) = limits.iter().find(|(key, _)| *key as i16 == api.api_key) {
            api.max_version = *last;
        }
    }
    response.encode(&mut *frame, version).expect("the response is valid");
    let length = u32::try_from(frame.len() - 4).expect("the response is short");
    frame[..4].copy_from_slice(&length.to_be_bytes());
}
