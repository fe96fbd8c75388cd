//! Attempts of a command that arrive after the command was answered.

use std::io::{self, Read as _, Write as _};
use std::net::{Shutdown, TcpStream};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use rustix::process::Signal;
use topology_tests::mock_server::{MockServer, Request};
use topology_tests::poll;

use crate::accounts::{KEY_OF_EACH_PARTITION, create_topics};
use crate::admin;
use crate::fleet::SHORT_SESSION;
use crate::process::Service;

/// The network in front of an instance. It keeps a copy of each request, which the test delivers later.
#[derive(Default)]
struct Network {
    target: OnceLock<String>,
    copies: Mutex<Vec<Vec<u8>>>,
}

impl Network {
    fn relay(&self, mut stream: &TcpStream) -> io::Result<()> {
        let Request { head, body } = Request::read(stream)?;
        let request = [head.replacen("\r\n", "\r\nConnection: close\r\n", 1).into_bytes(), body].concat();
        self.copies.lock().expect("the lock is not poisoned").push(request.clone());
        io::copy(&mut connect_and_send(self.target.wait(), &request), &mut stream).map(drop)
    }

    fn take_copies(&self) -> Vec<Vec<u8>> {
        std::mem::take(&mut self.copies.lock().expect("the lock is not poisoned"))
    }
}

fn connect_and_send(address: &str, request: &[u8]) -> TcpStream {
    let mut stream = TcpStream::connect(address).expect("the service listens");
    stream.set_read_timeout(Some(Duration::from_secs(30))).expect("the timeout is not zero");
    stream.write_all(request).expect("the request is sent");
    stream
}

fn response(mut stream: TcpStream) -> String {
    let mut response = String::new();
    stream.read_to_string(&mut response).expect("the service closes the connection");
    response
}

/// Delivers each request until the instance has processed it.
fn deliver(requests: &[Vec<u8>], instance: &Service) {
    let address = instance.address().expect("the service listens");
    for request in requests {
        poll::until("the instance owns the aggregate", 60, || {
            let response = response(connect_and_send(&address, request));
            if response.starts_with("HTTP/1.1 5") { Err(response) } else { Ok(()) }
        });
    }
}

pub(crate) fn a_rejected_command_stays_rejected_until_it_is_resent() {
    let cluster = admin::cluster();
    create_topics(&cluster);
    let network = Arc::new(Network::default());
    let relay = Arc::clone(&network);
    let advertised = MockServer::start_raw(move |stream| relay.relay(stream)).address.to_string();
    let other = Service::start("account", &cluster, &[SHORT_SESSION[1], ("TOPOLOGY_INSTANCE", "0")]);
    other.wait_for("owns account-commands", 1);
    let variables = [SHORT_SESSION[1], ("TOPOLOGY_INSTANCE", "1"), ("TOPOLOGY_HTTP_STATE", &advertised)];
    let owner = Service::start("account", &cluster, &variables);
    owner.wait_for("owns account-commands", 1);
    network.target.get_or_init(|| owner.address().expect("the service listens"));
    let key = poll::until("a command is forwarded", 60, || {
        let is_forwarded = |key: &&str| {
            other.post(&format!("/commands?key={key}"), &"withdraw".into());
            !network.take_copies().is_empty()
        };
        KEY_OF_EACH_PARTITION.into_iter().find(is_forwarded).ok_or_else(|| owner.output())
    });
    let send = |instance: &Service, parameters: &str, command: &str| {
        instance.post(&format!("/commands?key={key}&{parameters}"), &command.into()).0
    };
    let events = || admin::committed_values(&cluster, "account-events");

    for _ in 0..2 {
        assert_eq!(send(&other, "id=rejected", "withdraw"), 422);
        assert_eq!(send(&other, "id=conflict&version=1", "withdraw"), 409);
    }
    let delayed = network.take_copies();

    // A caller stops waiting for a paused instance, and resends its command to another one.
    other.signal(Signal::STOP);
    let request = format!(
        "POST /commands?key={key}&id=abandoned HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n\
         Content-Length: 10\r\n\r\n\"withdraw\""
    );
    let abandoned = connect_and_send(&other.address().expect("the service listens"), request.as_bytes());
    abandoned.shutdown(Shutdown::Write).expect("the connection is open");
    assert_eq!(send(&owner, "id=abandoned", "withdraw"), 422);
    assert_eq!(send(&owner, "id=deposit", "deposit 1"), 200);
    other.signal(Signal::CONT);
    assert_eq!(response(abandoned), "");

    deliver(&delayed, &owner);
    assert_eq!(events(), ["deposited 1"]);
    owner.stop();
    deliver(&delayed, &other);
    assert_eq!(events(), ["deposited 1"], "the next owner restores the rejections");

    for parameters in ["id=conflict&version=1", "id=rejected", "id=rejected"] {
        assert_eq!(send(&other, parameters, "withdraw"), 200, "{parameters}");
    }
    deliver(&delayed, &other);
    assert_eq!(events(), ["deposited 1", "withdrew", "withdrew"]);

    // The first deposit of the Rust client has this key and id.
    assert_eq!(other.post("/commands?key=till&id=1", &"withdraw".into()).0, 422);
    let caller = Service::start("caller", &cluster, &[]);
    caller.wait_for("deposited 1", 1);
    assert!(!caller.output().contains("failed: "), "{}", caller.output());
}
