//! A minimal Kafka client that sends any request in any version.
//!
//! Unlike a client library, it sends nothing by itself: no `ApiVersions` request, no metadata request and no retry.

use std::io::{ErrorKind, Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use kafka_protocol::messages::{
    RequestHeader, ResponseHeader, SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest,
};
use kafka_protocol::protocol::{Decodable, Encodable, HeaderVersion, Request, StrBytes};

const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);

/// Sends one request on a new connection with an empty client id, and waits for the response without a timeout.
pub fn request<R: Request>(address: &str, version: i16, request: &R) -> R::Response {
    Connection::open(address, "", None).request(version, request).expect("the broker responds")
}

/// A connection to one broker.
#[derive(Debug)]
pub struct Connection {
    stream: TcpStream,
    correlation: i32,
    client_id: String,
}

impl Connection {
    /// Connects to a broker. Each response must arrive within 30 seconds.
    pub fn connect(address: &str, client_id: &str) -> Self {
        Self::open(address, client_id, Some(RESPONSE_TIMEOUT))
    }

    fn open(address: &str, client_id: &str, timeout: Option<Duration>) -> Self {
        let stream = TcpStream::connect(address).unwrap_or_else(|error| panic!("{address}: {error}"));
        stream.set_read_timeout(timeout).expect("the timeout can be set");
        stream.set_nodelay(true).expect("the option can be set");
        Self { stream, correlation: 0, client_id: client_id.to_owned() }
    }

    /// Sends a request and waits for its response. Returns `None` if the broker closes the connection instead.
    pub fn request<R: Request>(&mut self, version: i16, request: &R) -> Option<R::Response> {
        self.send(version, request);
        self.receive::<R>(version)
    }

    /// Authenticates with SASL/PLAIN, and returns the last response.
    pub fn authenticate(&mut self, user: &str, password: &str) -> Option<SaslAuthenticateResponse> {
        self.request(1, &SaslHandshakeRequest::default().with_mechanism(StrBytes::from_static_str("PLAIN")))?;
        let token = Bytes::from(format!("\0{user}\0{password}"));
        self.request(2, &SaslAuthenticateRequest::default().with_auth_bytes(token))
    }

    /// Sends a request without waiting.
    pub fn send<R: Request>(&mut self, version: i16, request: &R) {
        self.correlation += 1;
        let mut out = BytesMut::from(&[0; 4][..]);
        let header = RequestHeader::default()
            .with_request_api_key(R::KEY)
            .with_request_api_version(version)
            .with_correlation_id(self.correlation)
            .with_client_id(Some(StrBytes::from_string(self.client_id.clone())));
        header.encode(&mut out, R::header_version(version)).expect("a header can be written");
        request.encode(&mut out, version).expect("the request is valid in this version");
        let length = i32::try_from(out.len() - 4).expect("requests are short");
        out[..4].copy_from_slice(&length.to_be_bytes());
        self.send_bytes(&out);
    }

    /// Sends raw bytes. If the broker has closed the connection, the next read reports it.
    pub fn send_bytes(&mut self, bytes: &[u8]) {
        drop(self.stream.write_all(bytes));
    }

    /// Waits for the response to the last request.
    pub fn receive<R: Request>(&mut self, version: i16) -> Option<R::Response> {
        let mut frame = self.frame()?;
        let header_version = <R::Response as HeaderVersion>::header_version(version);
        let header = ResponseHeader::decode(&mut frame, header_version).expect("the response has a header");
        assert_eq!(header.correlation_id, self.correlation, "responses arrive in order");
        let response = R::Response::decode(&mut frame, version).expect("the response is valid in this version");
        assert!(frame.is_empty(), "{} bytes after the response", frame.len());
        Some(response)
    }

    /// Reads one frame. Returns `None` if the connection was closed.
    pub fn frame(&mut self) -> Option<Bytes> {
        let mut length = [0; 4];
        if let Err(error) = self.stream.read_exact(&mut length) {
            let closed = [ErrorKind::UnexpectedEof, ErrorKind::ConnectionReset, ErrorKind::BrokenPipe];
            assert!(closed.contains(&error.kind()), "no response: {error}");
            return None;
        }
        let mut frame = vec![0; usize::try_from(i32::from_be_bytes(length)).expect("a length is positive")];
        self.stream.read_exact(&mut frame).expect("the frame is complete");
        Some(Bytes::from(frame))
    }
}
