//! An HTTP server that records each request and refuses it, with its headers in the message. It also serves as a proxy.

use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::thread;

use serde_json::json;
use topology_tests::poll;

/// The secret that no output may contain. The target of a redirect has it in its query.
pub(crate) const MARKER: &str = "s3cret-marker";

pub(crate) struct RefusingServer {
    /// `host:port`.
    pub(crate) address: String,
    requests: Arc<Mutex<String>>,
}

impl RefusingServer {
    pub(crate) fn start(status: u16) -> Self {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).expect("a port is free");
        let server =
            Self { address: listener.local_addr().expect("it is bound").to_string(), requests: Arc::default() };
        let requests = Arc::clone(&server.requests);
        thread::spawn(move || {
            for stream in listener.incoming().map_while(Result::ok) {
                let requests = Arc::clone(&requests);
                thread::spawn(move || refuse(&stream, status, &requests));
            }
        });
        server
    }

    /// The heads of the requests since the last call.
    pub(crate) fn take(&self) -> String {
        std::mem::take(&mut self.requests.lock().expect("no thread panics with it"))
    }

    /// Waits for a request whose head contains all of `parts`.
    #[track_caller]
    pub(crate) fn wait_for(&self, parts: &[&str]) {
        poll::until(&format!("a request has {parts:?}"), 60, || {
            let heads = self.take();
            let found = heads.split("\r\n\r\n").any(|head| parts.iter().all(|part| head.contains(part)));
            if found { Ok(()) } else { Err(heads) }
        });
    }
}

fn refuse(mut stream: &TcpStream, status: u16, requests: &Mutex<String>) -> io::Result<()> {
    let (mut reader, mut head) = (BufReader::new(stream), String::new());
    if !reader.fill_buf()?.first().is_some_and(u8::is_ascii_uppercase) {
        return Ok(());
    }
    while reader.read_line(&mut head)? > 2 {}
    let length = head.lines().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
    reader.take(length.unwrap_or(0)).read_to_end(&mut Vec::new())?;
    requests.lock().expect("no thread panics with it").push_str(&head);
    let body = if head.contains("/v1/traces") { json!({}) } else { json!({ "error_code": status, "message": head }) }
        .to_string();
    write!(stream, "HTTP/1.1 {status} No\r\nLocation: /login?token={MARKER}\r\n")?;
    write!(stream, "Content-Length: {}\r\nConnection: close\r\n\r\n{body}", body.len())
}
