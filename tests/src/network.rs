//! Makes local Kafka brokers and HTTP servers look remote, with proxies that delay and count their traffic.
//!
//! Requests are pipelined, as on a real network. The proxies do not limit the bandwidth, and do not support TLS.

mod connection;
mod traffic;
mod wire;

use std::collections::HashMap;
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Duration;

use connection::Link;
use traffic::Counters;
pub use traffic::Traffic;
use wire::{Protocol, Redirect};

/// The delays of a [`Network`]. They add up, and never reorder the messages of a connection.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Delays {
    /// The round-trip time. Opening a connection also takes one round trip.
    pub round_trip: Duration,
    /// The upper bound of a random delay of each response.
    pub jitter: Duration,
    /// The seed of the jitter.
    pub seed: u64,
    /// The delay of each response from the last broker that is passed to [`Network::kafka`].
    pub slow_broker: Duration,
    /// The delay of each `Produce` response, as on brokers that write to object storage.
    pub produce: Duration,
}

impl Delays {
    /// A round-trip time, and no other delay.
    pub fn round_trip_ms(milliseconds: u64) -> Self {
        Self { round_trip: Duration::from_millis(milliseconds), ..Self::default() }
    }
}

/// Proxies that share their delays and counters. They accept connections until this value is dropped.
#[derive(Debug)]
pub struct Network {
    delays: Delays,
    counters: Arc<Mutex<Counters>>,
    is_closed: Arc<AtomicBool>,
    /// The proxies of each cluster or HTTP server.
    proxies: Mutex<HashMap<String, Vec<SocketAddr>>>,
}

impl Network {
    /// A network that has no proxies yet.
    pub fn new(delays: Delays) -> Self {
        Self { delays, counters: Arc::default(), is_closed: Arc::default(), proxies: Mutex::default() }
    }

    /// The bootstrap servers that reach a cluster through this network.
    ///
    /// `servers` must list the advertised address of every broker, because clients connect to the others directly.
    pub fn kafka(&self, servers: &str) -> String {
        let mut proxies = lock(&self.proxies);
        let proxies = proxies.entry(servers.to_owned()).or_insert_with(|| self.start_kafka(servers));
        proxies.iter().map(SocketAddr::to_string).collect::<Vec<_>>().join(",")
    }

    /// The URL that reaches `http://HOST:PORT`, with an optional path, through this network.
    pub fn http(&self, url: &str) -> String {
        let rest = url.strip_prefix("http://").expect("the URL starts with http://");
        let (server, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
        let start = || vec![self.serve(bind(), self.link(server, Protocol::Http))];
        format!("http://{}{path}", lock(&self.proxies).entry(url.to_owned()).or_insert_with(start)[0])
    }

    /// The traffic of all proxies since the previous call.
    pub fn take_traffic(&self) -> Traffic {
        lock(&self.counters).take()
    }

    fn start_kafka(&self, servers: &str) -> Vec<SocketAddr> {
        let listeners: Vec<_> = servers.split(',').map(|broker| (broker, bind())).collect();
        let redirects: Arc<[Redirect]> = listeners
            .iter()
            .map(|(broker, listener)| Redirect { broker: (*broker).to_owned(), proxy_port: address(listener).port() })
            .collect();
        let proxies = listeners.into_iter().zip(1..).map(|((broker, listener), number)| {
            let mut link = self.link(broker, Protocol::Kafka(Arc::clone(&redirects)));
            if number == redirects.len() {
                link.delays.slow_broker = self.delays.slow_broker;
            }
            self.serve(listener, link)
        });
        proxies.collect()
    }

    fn link(&self, server: &str, protocol: Protocol) -> Link {
        let delays = Delays { slow_broker: Duration::ZERO, ..self.delays };
        Link { server: server.to_owned(), protocol, delays, counters: Arc::clone(&self.counters) }
    }

    fn serve(&self, listener: TcpListener, link: Link) -> SocketAddr {
        let proxy = address(&listener);
        let is_closed = Arc::clone(&self.is_closed);
        thread::spawn(move || {
            for client in listener.incoming().take_while(|_| !is_closed.load(Ordering::SeqCst)).flatten() {
                let link = link.clone();
                // If the server is down, the client sees a closed connection.
                thread::spawn(move || drop(link.serve(&client)));
            }
        });
        proxy
    }
}

impl Drop for Network {
    fn drop(&mut self) {
        self.is_closed.store(true, Ordering::SeqCst);
        for proxy in lock(&self.proxies).values().flatten() {
            // This wakes the listener.
            drop(TcpStream::connect(proxy));
        }
    }
}

fn bind() -> TcpListener {
    TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).expect("a port is free")
}

fn address(listener: &TcpListener) -> SocketAddr {
    listener.local_addr().expect("the listener is bound")
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
