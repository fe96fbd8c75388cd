//! Tests the tunnel's authentication and shutdown, without a broker.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use super::{Dialer, Tunnel};
use crate::client::connection::Connection;

fn tunnel() -> Tunnel {
    let dialer = Dialer::new(&Connection::local(Vec::new(), None)).unwrap();
    Tunnel::listen(Dialer { timeout: Duration::from_mins(1), ..dialer }).unwrap()
}

/// A client that has offered to connect without a password.
fn client(tunnel: &Tunnel) -> TcpStream {
    let (mut client, mut method) = (TcpStream::connect(tunnel.address).unwrap(), [0; 2]);
    client.write_all(&[5, 2, 0, 2]).unwrap();
    client.read_exact(&mut method).unwrap();
    assert_eq!(method, [5, 2], "a password is required");
    client
}

#[test]
fn only_its_own_password_opens_a_tunnel() {
    let (own, another) = (tunnel(), tunnel());
    let password = own.dialer.password.as_str();
    for given in [password, another.dialer.password.as_str(), &password[..31], ""] {
        let mut client = client(&own);
        client.write_all(&[1, 1, b'u', u8::try_from(given.len()).unwrap()]).unwrap();
        client.write_all(given.as_bytes()).unwrap();
        assert_eq!(client.read_exact(&mut [0; 2]).is_ok(), given == password);
    }
}

#[test]
fn a_dropped_tunnel_stops_listening_while_a_client_logs_in() {
    let tunnel = tunnel();
    let (pending, dialer) = (client(&tunnel), Arc::downgrade(&tunnel.dialer));
    drop(tunnel);
    // Only the thread of the pending client remains.
    let deadline = Instant::now() + Duration::from_secs(30);
    while dialer.strong_count() > 1 {
        assert!(Instant::now() < deadline, "the listener's thread still runs");
        thread::yield_now();
    }
    drop(pending);
}
