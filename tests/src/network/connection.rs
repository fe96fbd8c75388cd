//! Forwards one connection. In each direction one thread reads and another writes, so that the delays overlap.

use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::io::{self, Write as _};
use std::net::{Shutdown, TcpStream};
use std::sync::{Arc, Mutex, mpsc};
use std::time::{Duration, Instant};
use std::{iter, thread};

use super::traffic::Counters;
use super::wire::{Header, Protocol};
use super::{Delays, lock};

/// The path from a proxy to its server.
#[derive(Clone, Debug)]
pub(super) struct Link {
    pub(super) server: String,
    pub(super) protocol: Protocol,
    pub(super) delays: Delays,
    pub(super) counters: Arc<Mutex<Counters>>,
}

#[derive(Clone, Default)]
struct Request {
    header: Header,
    depth: u64,
}

struct Message {
    bytes: Vec<u8>,
    due: Instant,
    response_to: Option<Request>,
}

impl Link {
    /// Forwards both directions until they have closed.
    pub(super) fn serve(&self, client: &TcpStream) -> io::Result<()> {
        let depth = lock(&self.counters).connect();
        thread::sleep(self.delays.round_trip);
        lock(&self.counters).complete(depth);
        let server = TcpStream::connect(&self.server)?;
        client.set_nodelay(true).and_then(|()| server.set_nodelay(true))?;
        let (sender, in_flight) = mpsc::channel();
        thread::scope(|scope| {
            scope.spawn(|| self.forward(self.requests(client, sender), client, &server));
            self.forward(self.responses(&server, in_flight), &server, client);
        });
        Ok(())
    }

    fn requests(&self, client: &TcpStream, in_flight: mpsc::Sender<Request>) -> impl Iterator<Item = Message> {
        iter::from_fn(move || {
            let bytes = self.protocol.read(client)?;
            let mut counters = lock(&self.counters);
            counters.send(bytes.len());
            if let Some(header) = self.protocol.header(&bytes) {
                drop(in_flight.send(Request { depth: counters.request(&header.api), header }));
            }
            Some(Message { bytes, due: Instant::now() + self.delays.round_trip / 2, response_to: None })
        })
    }

    fn responses(&self, server: &TcpStream, in_flight: mpsc::Receiver<Request>) -> impl Iterator<Item = Message> {
        let mut request = Request::default();
        (0..u64::MAX).map_while(move |number| {
            let mut bytes = self.protocol.read(server)?;
            // A `Produce` request with `acks=0` has no response, and an HTTP response may have several parts.
            if let Some(next) = in_flight.try_iter().find(|next| next.header.is_answered_by(&bytes)) {
                request = next;
            }
            let due = Instant::now() + self.response_delay(&request.header.api, number);
            self.protocol.redirect(&request.header.api, &mut bytes);
            Some(Message { bytes, due, response_to: Some(request.clone()) })
        })
    }

    fn response_delay(&self, api: &str, number: u64) -> Duration {
        let Delays { round_trip, jitter, seed, slow_broker, produce } = self.delays;
        let [random, ..] = BuildHasherDefault::<DefaultHasher>::new().hash_one((seed, api, number)).to_le_bytes();
        let delay = round_trip / 2 + slow_broker + jitter * u32::from(random) / u32::from(u8::MAX);
        if api == "Produce" { delay + produce } else { delay }
    }

    /// Writes each message when it is due. Messages in transit still arrive after their sender has closed.
    fn forward(&self, mut messages: impl Iterator<Item = Message> + Send, from: &TcpStream, mut to: &TcpStream) {
        let (sender, in_transit) = mpsc::channel();
        thread::scope(|scope| {
            scope.spawn(move || messages.all(|message| sender.send(message).is_ok()));
            for Message { bytes, due, response_to } in in_transit {
                thread::sleep(due.saturating_duration_since(Instant::now()));
                if let Some(request) = response_to {
                    let mut counters = lock(&self.counters);
                    counters.receive(&request.header.api, bytes.len());
                    counters.complete(request.depth);
                }
                if to.write_all(&bytes).is_err() {
                    break;
                }
            }
            drop(from.shutdown(Shutdown::Read));
            drop(to.shutdown(Shutdown::Write));
        });
    }
}
