//! Tests the registry's limits on body size, path and header length, connections and request rate.

use std::io::{Read as _, Write as _};
use std::time::Duration;

use crate::client::{Request, connect, read};
use crate::fixtures::{Standalone, shared};

const PATH: &str = "/contexts/.limits/subjects/a/versions";

/// The maximum memory growth for a body of 100 MB: the body limit, plus the overhead of an unoptimized build.
const MAX_GROWTH_MB: u64 = 30;

#[test]
fn a_body_of_100_megabytes_is_rejected_without_being_buffered() {
    let registry = shared();
    registry.get("/subjects");
    let before = registry.resident_megabytes();
    let mut stream = connect(registry.address);
    let head = format!("POST {PATH} HTTP/1.1\r\nHost: r\r\nConnection: close\r\nContent-Type: application/json\r\n");
    stream.write_all(format!("{head}Content-Length: 100000000\r\n\r\n").as_bytes()).expect("the write succeeds");
    for _ in 0..100 {
        stream.write_all(&vec![b' '; 1_000_000]).expect("the registry reads and discards the body");
    }
    assert_eq!(read(stream).expect("a response").api_error(), (413, 413));
    let after = registry.resident_megabytes();
    assert!(after < before + MAX_GROWTH_MB, "{before} MB before, {after} MB after");
}

#[test]
fn a_chunked_body_is_rejected_at_the_limit() {
    let registry = shared();
    let mut stream = connect(registry.address);
    let head = format!("POST {PATH} HTTP/1.1\r\nHost: r\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n\r\n");
    stream.write_all(head.as_bytes()).expect("the write succeeds");
    for _ in 0..10 {
        stream.write_all(b"f4240\r\n").expect("the write succeeds");
        stream.write_all(&vec![b' '; 1_000_000]).expect("the write succeeds");
        stream.write_all(b"\r\n").expect("the write succeeds");
    }
    stream.write_all(b"0\r\n\r\n").expect("the write succeeds");
    assert_eq!(read(stream).expect("a response").api_error(), (413, 413));
}

#[test]
fn expect_continue_is_rejected_before_the_body_is_sent() {
    let registry = shared();
    let mut stream = connect(registry.address);
    let head = format!("POST {PATH} HTTP/1.1\r\nHost: r\r\nConnection: close\r\nExpect: 100-continue\r\n");
    stream.write_all(format!("{head}Content-Length: 100000000\r\n\r\n").as_bytes()).expect("the write succeeds");
    assert_eq!(read(stream).expect("a response").api_error(), (413, 413));
}

#[test]
fn long_paths_and_headers_are_rejected() {
    let registry = shared();
    let response = registry.get(&format!("/subjects/{}/versions", "a".repeat(20_000)));
    assert_eq!(response.api_error(), (414, 414));
    let request = Request::new("GET", "/subjects").header("X-Long", &"a".repeat(200_000));
    let mut stream = connect(registry.address);
    // The registry stops reading at its limit, so writing the rest may fail.
    drop(stream.write_all(&request.bytes()));
    let mut first = [0; 12];
    if stream.read_exact(&mut first).is_ok() {
        assert_eq!(&first, b"HTTP/1.1 431");
    }
    assert_eq!(registry.get("/subjects").status, 200);
}

#[test]
fn idle_connections_time_out_and_block_no_other_client() {
    let registry = Standalone::start(&["--idle-timeout", "1s", "--max-connections", "8"]);
    let mut idle: Vec<_> = (0..8).map(|_| connect(registry.address)).collect();
    let mut slow = connect(registry.address);
    slow.write_all(b"GET /subjects HTTP/1.1\r\nHost").expect("the write succeeds");
    assert_eq!(registry.get("/subjects").status, 200, "idle connections are closed for new clients");
    for stream in &mut idle {
        let mut rest = Vec::new();
        assert!(stream.read_to_end(&mut rest).is_ok(), "an idle connection is closed");
    }
}

#[test]
fn idle_connections_are_evicted_at_the_connection_limit() {
    let registry = Standalone::start(&["--idle-timeout", "10m", "--max-connections", "8"]);
    let mut oldest = connect(registry.address);
    let request = b"GET /schemas/types HTTP/1.1\r\nHost: r\r\n\r\n";
    let _idle: Vec<_> = (0..40).map(|_| connect(registry.address)).collect();
    let mut slow = connect(registry.address);
    slow.write_all(b"GET /subjects HTTP/1.1\r\nHost").expect("the write succeeds");
    let started = std::time::Instant::now();
    assert_eq!(registry.get("/health/live").status, 200);
    assert!(started.elapsed() < Duration::from_secs(10), "{:?}", started.elapsed());
    // This connection was idle for the longest time, so it was closed first.
    drop(oldest.write_all(request));
    let mut rest = Vec::new();
    assert!(oldest.read_to_end(&mut rest).is_err() || rest.is_empty());
}

#[test]
fn the_rate_limit_responds_with_429_and_retry_after() {
    let registry = Standalone::start(&["--rate-limit", "2"]);
    let responses: Vec<_> = (0..60).map(|_| registry.get("/subjects")).collect();
    let refused =
        responses.iter().find(|response| response.status != 200).expect("a burst of 60 requests exceeds the limit");
    assert_eq!(refused.api_error(), (429, 429));
    assert_eq!(refused.header("retry-after"), Some("1"));
    topology_tests::poll::until("requests succeed again", 10, || match registry.get("/subjects").status {
        200 => Ok(()),
        status => Err(status.to_string()),
    });
}

#[test]
fn a_connection_serves_many_requests() {
    let registry = shared();
    let mut stream = connect(registry.address);
    stream.set_read_timeout(Some(Duration::from_secs(20))).expect("the timeout can be set");
    for _ in 0..3 {
        stream.write_all(b"GET /schemas/types HTTP/1.1\r\nHost: r\r\n\r\n").expect("the write succeeds");
        let mut bytes = [0; 4096];
        let count = stream.read(&mut bytes).expect("a response");
        assert!(bytes[..count].starts_with(b"HTTP/1.1 200"));
    }
}

#[test]
fn a_response_does_not_wait_for_an_incomplete_pipelined_request() {
    let registry = shared();
    let mut stream = connect(registry.address);
    let request = b"GET /schemas/types HTTP/1.1\r\nHost: r\r\n\r\n";
    let (partial, rest) = request.split_at(20);
    stream.write_all(&[&request[..], partial].concat()).expect("the write succeeds");
    let mut bytes = [0; 4096];
    let count = stream.read(&mut bytes).expect("the first response arrives");
    assert!(bytes[..count].starts_with(b"HTTP/1.1 200"));
    stream.write_all(rest).expect("the write succeeds");
    let count = stream.read(&mut bytes).expect("the second response arrives");
    assert!(bytes[..count].starts_with(b"HTTP/1.1 200"));
}

#[test]
fn malformed_http_gets_400() {
    let registry = shared();
    let requests: [(&[u8], u16); 5] = [
        (b"GET /sub jects HTTP/1.1\r\nHost: r\r\n\r\n", 400),
        (b"GET /subjects HTTP/1.1\r\nHost r\r\n\r\n", 400),
        (b"GET /subjects HTTP/3.7\r\n\r\n", 400),
        (b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03", 400),
        (b"POST /subjects/a HTTP/1.1\r\nHost: r\r\nContent-Length: 5\r\nContent-Length: 6\r\n\r\n", 400),
    ];
    for (request, status) in requests {
        let mut stream = connect(registry.address);
        stream.write_all(request).expect("the write succeeds");
        let text = String::from_utf8_lossy(request);
        assert_eq!(read(stream).map(|response| response.status), Ok(status), "{text}");
    }
}

#[test]
fn a_client_that_reads_no_responses_is_disconnected() {
    let registry = Standalone::start(&["--idle-timeout", "1s", "--max-connections", "1"]);
    let mut stalled = connect(registry.address);
    let request = b"GET /openapi.json HTTP/1.1\r\nHost: r\r\n\r\n";
    // At 94 kB each, the responses exceed the socket buffers.
    stalled.write_all(&request.repeat(500)).expect("the write succeeds");
    assert_eq!(registry.get("/subjects").status, 200, "the connection slot is free again");
}
