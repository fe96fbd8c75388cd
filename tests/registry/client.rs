//! A minimal HTTP client that sends requests verbatim, including invalid ones.

use std::io::{Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use serde_json::Value;
use topology_tests::registry::MEDIA_TYPE;

#[derive(Clone, Debug)]
pub(crate) struct Request {
    pub(crate) method: String,
    pub(crate) path: String,
    pub(crate) headers: Vec<(String, String)>,
    pub(crate) body: Vec<u8>,
}

#[derive(Clone, Debug)]
pub(crate) struct Response {
    pub(crate) status: u16,
    pub(crate) headers: Vec<(String, String)>,
    pub(crate) body: String,
}

impl Request {
    pub(crate) fn new(method: &str, path: &str) -> Self {
        Self { method: method.to_owned(), path: path.to_owned(), headers: Vec::new(), body: Vec::new() }
    }

    /// Sets a body with the registry's media type.
    pub(crate) fn json(self, body: impl Into<Vec<u8>>) -> Self {
        self.header("Content-Type", MEDIA_TYPE).body(body)
    }

    pub(crate) fn body(self, body: impl Into<Vec<u8>>) -> Self {
        Self { body: body.into(), ..self }
    }

    pub(crate) fn header(mut self, name: &str, value: &str) -> Self {
        self.headers.push((name.to_owned(), value.to_owned()));
        self
    }

    /// Encodes the request. It asks the server to close the connection after the response.
    pub(crate) fn bytes(&self) -> Vec<u8> {
        let Self { method, path, headers, body } = self;
        let mut head = format!("{method} {path} HTTP/1.1\r\nHost: registry\r\nConnection: close\r\n");
        for (name, value) in headers {
            head += &format!("{name}: {value}\r\n");
        }
        if !body.is_empty() || matches!(method.as_str(), "POST" | "PUT") {
            head += &format!("Content-Length: {}\r\n", body.len());
        }
        [head.as_bytes(), b"\r\n", body].concat()
    }

    /// Sends the request on a new connection, and reads the response.
    #[track_caller]
    pub(crate) fn send(&self, address: SocketAddr) -> Response {
        let mut stream = connect(address);
        stream.write_all(&self.bytes()).expect("the registry reads requests to their end");
        read(stream).unwrap_or_else(|error| panic!("{} {} got no response: {error}", self.method, self.path))
    }
}

impl Response {
    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        self.headers.iter().find(|(known, _)| known.eq_ignore_ascii_case(name)).map(|(_, value)| value.as_str())
    }

    #[track_caller]
    pub(crate) fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap_or_else(|_| panic!("{} is not JSON", self.body))
    }

    /// The status and the `error_code` of an error response. Asserts that the body has the registry's error format.
    #[track_caller]
    pub(crate) fn api_error(&self) -> (u16, u64) {
        let body = self.json();
        let fields = body.as_object().map_or(0, serde_json::Map::len);
        assert!(fields == 2 && body["message"].is_string(), "{} is not an error response", self.body);
        (self.status, body["error_code"].as_u64().expect("an error has a code"))
    }
}

/// Opens a connection with read and write timeouts of one minute.
pub(crate) fn connect(address: SocketAddr) -> TcpStream {
    let stream = TcpStream::connect(address).expect("the registry listens");
    stream.set_read_timeout(Some(Duration::from_mins(1))).expect("the timeout can be set");
    stream.set_write_timeout(Some(Duration::from_mins(1))).expect("the timeout can be set");
    stream
}

/// Reads a response until the server closes the connection.
pub(crate) fn read(mut stream: TcpStream) -> Result<Response, String> {
    let mut bytes = Vec::new();
    // The client's unread bytes can cause a reset after the response, so a read error matters only without a response.
    let result = stream.read_to_end(&mut bytes);
    let text = String::from_utf8_lossy(&bytes);
    let Some((head, body)) = text.split_once("\r\n\r\n") else { return Err(format!("{result:?} after {text:?}")) };
    let mut lines = head.lines();
    let status = lines.next().and_then(|line| line.split(' ').nth(1)?.parse().ok()).ok_or("no status")?;
    let headers = lines.filter_map(|line| line.split_once(": ")).map(|(name, value)| (name.into(), value.into()));
    Ok(Response { status, headers: headers.collect(), body: body.to_owned() })
}
