//! A proxy in front of one broker that delivers `EndTxn` requests late: in the middle of their producer's next transaction.

use std::io::{self, Read as _, Write as _};
use std::net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;

use crate::poll;

const PRODUCE: i16 = 0;
const END_TXN: i16 = 26;
const TXN_OFFSET_COMMIT: i16 = 28;
/// The position of the client id in a request frame, and that of the error code in an `EndTxn` response frame.
const CLIENT_ID: usize = 12;
const ERROR_CODE: usize = 12;

/// What the client sees of a request that is delivered late.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Symptom {
    /// Its connection closes.
    #[default]
    Disconnect,
    /// It gets no response.
    Timeout,
    /// Nothing: the request is delivered at once, and a copy of it later.
    None,
}

/// The proxy. It accepts connections until it is dropped.
#[derive(Debug)]
pub struct Proxy(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    address: SocketAddr,
    broker: String,
    is_closed: AtomicBool,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    symptom: Symptom,
    /// How many more requests are held back.
    remaining: usize,
    /// At most one for each transactional id.
    held: Vec<HeldRequest>,
    /// The error code of each late request; 0 if the broker accepted it.
    error_codes: Vec<i16>,
}

#[derive(Debug)]
struct HeldRequest {
    transactional_id: Vec<u8>,
    frame: Vec<u8>,
    /// Whether the next transaction has records.
    has_successor: bool,
}

impl Proxy {
    /// Starts a proxy for a cluster of one broker, which advertises the address `broker`.
    pub fn start(broker: &str) -> Self {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).expect("a port is free");
        let (address, broker) = (listener.local_addr().expect("the listener is bound"), broker.to_owned());
        let proxy =
            Self(Arc::new(Shared { address, broker, is_closed: AtomicBool::new(false), state: Mutex::default() }));
        let shared = Arc::clone(&proxy.0);
        thread::spawn(move || {
            let clients = listener.incoming().map_while(Result::ok);
            for client in clients.take_while(|_| !shared.is_closed.load(Ordering::Relaxed)) {
                let shared = Arc::clone(&shared);
                // Connections end with an error, and clients reconnect.
                thread::spawn(move || drop(shared.serve(&client)));
            }
        });
        proxy
    }

    /// The bootstrap server for clients.
    pub fn servers(&self) -> String {
        self.0.address.to_string()
    }

    /// Delivers the next `count` requests late.
    pub fn delay(&self, count: usize, symptom: Symptom) {
        let mut state = self.0.state();
        (state.remaining, state.symptom) = (count, symptom);
    }

    /// How many requests were delivered late.
    pub fn delivered(&self) -> usize {
        self.0.state().error_codes.len()
    }

    /// Waits until a total of `count` requests were delivered late. `log` returns the output of the clients.
    ///
    /// Panics if the broker has accepted one of them, or if a minute passes without the next one.
    #[track_caller]
    pub fn expect_refused(&self, count: usize, log: impl Fn() -> String) {
        for number in 1..=count {
            poll::until("a request is delivered late", 60, || {
                if self.delivered() >= number { Ok(()) } else { Err(log()) }
            });
        }
        let error_codes = self.0.state().error_codes.clone();
        assert!(!error_codes.contains(&0), "a late request has ended a later transaction: {error_codes:?}\n{}", log());
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        self.0.is_closed.store(true, Ordering::Relaxed);
        // This wakes the listener.
        drop(TcpStream::connect(self.0.address));
    }
}

impl Shared {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Forwards both directions of a connection until one of them ends.
    fn serve(&self, client: &TcpStream) -> io::Result<()> {
        let broker = TcpStream::connect(&self.broker)?;
        client.set_nodelay(true).and_then(|()| broker.set_nodelay(true))?;
        let close = |_: io::Result<()>| [client, &broker].map(|stream| stream.shutdown(Shutdown::Both).is_ok());
        thread::scope(|scope| {
            scope.spawn(|| close(self.forward_responses(&broker, client)));
            close(self.forward_requests(client, &broker));
        });
        Ok(())
    }

    fn forward_responses(&self, broker: &TcpStream, mut client: &TcpStream) -> io::Result<()> {
        loop {
            let mut frame = read_frame(broker)?;
            replace_port(&mut frame, &self.broker, self.address.port());
            client.write_all(&frame)?;
        }
    }

    fn forward_requests(&self, client: &TcpStream, mut broker: &TcpStream) -> io::Result<()> {
        loop {
            let frame = read_frame(client)?;
            match self.intercept(&frame)? {
                Symptom::None => broker.write_all(&frame)?,
                Symptom::Disconnect => return Ok(()),
                Symptom::Timeout => return io::copy(&mut &*client, &mut io::sink()).map(drop),
            }
        }
    }

    /// Delivers the producer's held request if its next transaction has records. Holds back `frame` if a delay is due.
    fn intercept(&self, frame: &[u8]) -> io::Result<Symptom> {
        let (api, mut state) = (number_at(frame, 4), self.state());
        if !matches!(api, PRODUCE | TXN_OFFSET_COMMIT | END_TXN) {
            return Ok(Symptom::None);
        }
        if let Some(index) = state.held.iter().position(|held| contains_string(frame, &held.transactional_id)) {
            if !state.held[index].has_successor {
                state.held[index].has_successor = api == PRODUCE;
                return Ok(Symptom::None);
            }
            let mut broker = TcpStream::connect(&self.broker)?;
            broker.write_all(&state.held.remove(index).frame)?;
            state.error_codes.push(number_at(&read_frame(&broker)?, ERROR_CODE));
        }
        if api != END_TXN || state.remaining == 0 {
            return Ok(Symptom::None);
        }
        // librdkafka sends version 1, in which the transactional id directly follows the client id.
        let transactional_id = string_at(frame, CLIENT_ID + 2 + string_at(frame, CLIENT_ID).len()).to_vec();
        state.held.push(HeldRequest { transactional_id, frame: frame.to_vec(), has_successor: false });
        state.remaining -= 1;
        Ok(state.symptom)
    }
}

/// Replaces the port of the address `broker` wherever it follows its host in a response, so that clients keep using a proxy.
pub fn replace_port(frame: &mut [u8], broker: &str, proxy_port: u16) {
    let (host, port) = broker.rsplit_once(':').expect("an address has a port");
    let port: u32 = port.parse().expect("a port is a number");
    let advertised = [host.as_bytes(), &port.to_be_bytes()].concat();
    while let Some(position) = frame.windows(advertised.len()).position(|bytes| bytes == advertised) {
        frame[position + host.len()..][..4].copy_from_slice(&u32::from(proxy_port).to_be_bytes());
    }
}

/// A request or a response, with its length.
pub fn read_frame(mut stream: &TcpStream) -> io::Result<Vec<u8>> {
    let mut length = [0; 4];
    stream.read_exact(&mut length)?;
    let mut frame = vec![0; 4 + u32::from_be_bytes(length) as usize];
    frame[..4].copy_from_slice(&length);
    stream.read_exact(&mut frame[4..]).map(|()| frame)
}

/// The 16-bit number at a position of a frame.
pub fn number_at(frame: &[u8], position: usize) -> i16 {
    i16::from_be_bytes([frame[position], frame[position + 1]])
}

fn string_at(frame: &[u8], position: usize) -> &[u8] {
    &frame[position + 2..][..usize::from(number_at(frame, position).unsigned_abs())]
}

/// Whether a frame has a short string, after its length or, as in flexible versions, its length plus one.
fn contains_string(frame: &[u8], text: &[u8]) -> bool {
    let is_length = |byte: u8| (text.len()..=text.len() + 1).contains(&usize::from(byte));
    frame.windows(text.len() + 1).any(|bytes| is_length(bytes[0]) && bytes[1..] == *text)
}
