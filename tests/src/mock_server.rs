//! An HTTP/1.1 server on the loopback interface, whose responses come from a closure.
//!
//! It serves one request for each connection, and does not decode chunked bodies.

use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::thread;

use ureq::http::StatusCode;

/// A running server. It serves until the test process exits, even if this value is dropped.
#[derive(Debug)]
pub struct MockServer {
    /// The address on which it listens.
    pub address: SocketAddr,
    /// The same address as an `http://` URL, without a trailing slash.
    pub url: String,
}

/// A request as the client sent it.
#[derive(Debug)]
pub struct Request {
    /// The request line, the headers, and the empty line after them.
    pub head: String,
    /// The body.
    pub body: Vec<u8>,
}

/// A response, after which the connection is closed.
#[derive(Debug)]
pub struct Response {
    status: StatusCode,
    headers: String,
    body: String,
}

impl MockServer {
    /// Starts a server on a free port. If `handler` returns `None`, the connection is closed without a response.
    pub fn start(handler: impl Fn(&Request) -> Option<Response> + Send + Sync + 'static) -> Self {
        Self::start_raw(move |stream| {
            handler(&Request::read(stream)?).map_or(Ok(()), |response| response.write(stream))
        })
    }

    /// Starts a server that passes each connection to `handler`, on a new thread. Errors are ignored, because tests kill clients.
    pub fn start_raw(handler: impl Fn(&TcpStream) -> io::Result<()> + Send + Sync + 'static) -> Self {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).expect("a port is free");
        let (address, handler) = (listener.local_addr().expect("the listener is bound"), Arc::new(handler));
        thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let handler = Arc::clone(&handler);
                thread::spawn(move || handler(&stream));
            }
        });
        Self { address, url: format!("http://{address}") }
    }
}

impl Request {
    /// Reads one request. It fails at once if the client speaks another protocol, such as that of PostgreSQL.
    pub fn read(stream: &TcpStream) -> io::Result<Self> {
        let (mut reader, mut head, mut body) = (BufReader::new(stream), String::new(), Vec::new());
        if !reader.fill_buf()?.first().is_some_and(u8::is_ascii_uppercase) {
            return Err(io::ErrorKind::InvalidData.into());
        }
        while reader.read_line(&mut head)? > "\r\n".len() {}
        let length =
            head.to_lowercase().lines().find_map(|line| line.strip_prefix("content-length:")?.trim().parse().ok());
        reader.take(length.unwrap_or(0)).read_to_end(&mut body)?;
        Ok(Self { head, body })
    }

    /// The method and the path without its query, such as `GET /subjects`.
    pub fn route(&self) -> String {
        self.head.split(['?', ' ']).take(2).collect::<Vec<_>>().join(" ")
    }
}

impl Response {
    /// A response with this status and body.
    pub fn new(status: u16, body: impl Into<String>) -> Self {
        let status = StatusCode::from_u16(status).expect("the status has three digits");
        Self { status, headers: String::new(), body: body.into() }
    }

    /// Adds a header.
    pub fn header(mut self, name: &str, value: &str) -> Self {
        self.headers += &format!("{name}: {value}\r\n");
        self
    }

    /// Sends the response.
    pub fn write(&self, mut stream: &TcpStream) -> io::Result<()> {
        let (Self { status, headers, body }, length) = (self, self.body.len());
        let text = format!("HTTP/1.1 {status}\r\n{headers}Content-Length: {length}\r\nConnection: close\r\n\r\n{body}");
        stream.write_all(text.as_bytes())
    }
}
