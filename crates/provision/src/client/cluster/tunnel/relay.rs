//! Copies bytes between a socket and a TLS connection, with one thread for each direction.
//!
//! The threads share the TLS session, so neither may block while it holds the session. After the handshake, OpenSSL
//! therefore reads and writes buffers, which the threads fill and drain.

use std::collections::VecDeque;
use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpStream};
use std::sync::Mutex;
use std::thread;

use openssl::ssl::{self, ErrorCode, SslStream};

use super::{locked, other};
use crate::model::error::Reason;

const BUFFER_BYTES: usize = 64 << 10;

/// The transport under OpenSSL: the socket during the handshake, and then the buffers.
#[derive(Debug)]
pub(super) struct Wire {
    socket: Option<TcpStream>,
    received: VecDeque<u8>,
    unsent: Vec<u8>,
}

impl Wire {
    pub(crate) fn new(socket: TcpStream) -> Self {
        Self { socket: Some(socket), received: VecDeque::new(), unsent: Vec::new() }
    }
}

/// Returns when either side has closed its connection. The error is a failure of TLS.
pub(super) fn run(client: &TcpStream, mut stream: SslStream<Wire>) -> Result<(), Reason> {
    let Some(broker) = stream.get_mut().socket.take() else { return Ok(()) };
    broker.set_read_timeout(None).and(broker.set_nodelay(true)).and(client.set_nodelay(true)).map_err(other)?;
    let stream = Mutex::new(stream);
    thread::scope(|scope| {
        let sending = || {
            send(client, &broker, &stream).ok();
            broker.shutdown(Shutdown::Both).ok();
        };
        thread::Builder::new().spawn_scoped(scope, sending).map_err(other)?;
        let outcome = receive(&broker, client, &stream);
        // Either call ends the other thread, wherever it blocks.
        client.shutdown(Shutdown::Read).ok();
        broker.shutdown(Shutdown::Both).ok();
        outcome
    })
}

/// Converts an OpenSSL error. Alerts are worded as rustls words them, because the help text matches on that wording.
pub(super) fn reason(error: &ssl::Error) -> Reason {
    match error.ssl_error().and_then(|stack| stack.errors().first()?.reason()) {
        Some(cause) => Reason::Tls(match cause.split_once(" alert ") {
            Some((_, alert)) => format!("received fatal alert: {alert}"),
            None => cause.to_owned(),
        }),
        None => Reason::Closed,
    }
}

fn send(mut client: &TcpStream, mut broker: &TcpStream, stream: &Mutex<SslStream<Wire>>) -> io::Result<()> {
    let mut buffer = vec![0; BUFFER_BYTES];
    while let count @ 1.. = client.read(&mut buffer)? {
        let encrypted = {
            let mut stream = locked(stream);
            stream.write_all(&buffer[..count])?;
            std::mem::take(&mut stream.get_mut().unsent)
        };
        broker.write_all(&encrypted)?;
    }
    Ok(())
}

fn receive(mut broker: &TcpStream, mut client: &TcpStream, stream: &Mutex<SslStream<Wire>>) -> Result<(), Reason> {
    let mut buffer = vec![0; BUFFER_BYTES];
    loop {
        let decrypted = locked(stream).ssl_read(&mut buffer);
        let copied = match decrypted {
            Ok(count) => client.write_all(&buffer[..count]).map(|()| count),
            Err(error) if error.code() == ErrorCode::WANT_READ => {
                broker.read(&mut buffer).inspect(|count| locked(stream).get_mut().received.extend(&buffer[..*count]))
            }
            Err(error) if error.code() == ErrorCode::ZERO_RETURN => return Ok(()),
            Err(error) => return Err(reason(&error)),
        };
        if !matches!(copied, Ok(1..)) {
            return Ok(());
        }
    }
}

impl Read for Wire {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match &mut self.socket {
            Some(socket) => socket.read(buffer),
            None if self.received.is_empty() => Err(io::ErrorKind::WouldBlock.into()),
            None => self.received.read(buffer),
        }
    }
}

impl Write for Wire {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match &mut self.socket {
            Some(socket) => socket.write(bytes),
            None => self.unsent.write(bytes),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
