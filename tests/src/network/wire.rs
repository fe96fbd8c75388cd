//! Recognises the requests and responses of Kafka and HTTP/1.1, without reading their payloads.

use std::io::Read as _;
use std::net::TcpStream;
use std::sync::Arc;

use kafka_protocol::messages::ApiKey;

use crate::late_requests::{number_at, read_frame, replace_port};

const METHODS: [&str; 6] = ["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE"];
/// An upper bound for the id, host, port and rack of a local broker in a response, and for the response header.
const ENDPOINT_BYTES: usize = 64;

#[derive(Clone, Debug)]
pub(super) enum Protocol {
    Kafka(Arc<[Redirect]>),
    Http,
}

/// The advertised address of a broker, and the port that clients use instead.
#[derive(Debug)]
pub(super) struct Redirect {
    pub(super) broker: String,
    pub(super) proxy_port: u16,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Header {
    /// The name of the Kafka API, or the HTTP method.
    pub(super) api: String,
    /// Empty for HTTP, which has one request in flight on a connection.
    correlation_id: Vec<u8>,
}

impl Header {
    pub(super) fn is_answered_by(&self, response: &[u8]) -> bool {
        response.get(4..).unwrap_or_default().starts_with(&self.correlation_id)
    }
}

impl Protocol {
    /// The next Kafka frame, or the available bytes of an HTTP connection. Returns `None` once the peer has closed.
    pub(super) fn read(&self, mut stream: &TcpStream) -> Option<Vec<u8>> {
        if let Self::Kafka(_) = self {
            return read_frame(stream).ok();
        }
        let mut buffer = [0; 16 * 1024];
        let length = stream.read(&mut buffer).ok().filter(|length| *length > 0)?;
        Some(buffer[..length].to_vec())
    }

    /// The header of the request that starts with these bytes, if one does.
    pub(super) fn header(&self, bytes: &[u8]) -> Option<Header> {
        if let Self::Http = self {
            let method = METHODS.into_iter().find(|method| bytes.starts_with(format!("{method} /").as_bytes()))?;
            return Some(Header { api: method.to_owned(), correlation_id: Vec::new() });
        }
        let correlation_id = bytes.get(8..12)?.to_vec();
        let key = number_at(bytes, 4);
        let api = ApiKey::try_from(key).ok().map_or_else(|| format!("API {key}"), |api| format!("{api:?}"));
        Some(Header { api, correlation_id })
    }

    /// Replaces the addresses of brokers in a response with those of their proxies.
    pub(super) fn redirect(&self, api: &str, response: &mut [u8]) {
        let Self::Kafka(redirects) = self else { return };
        let length = response.len();
        let endpoints = length.min(ENDPOINT_BYTES * (redirects.len() + 1));
        let range = match api {
            "Metadata" => 0..endpoints,
            "FindCoordinator" | "DescribeCluster" => 0..length,
            // After a leader change, these end with the addresses of the new leaders (KIP-951).
            "Produce" | "Fetch" | "ShareFetch" | "ShareAcknowledge" => length - endpoints..length,
            _ => return,
        };
        for redirect in redirects.iter() {
            replace_port(&mut response[range.clone()], &redirect.broker, redirect.proxy_port);
        }
    }
}
