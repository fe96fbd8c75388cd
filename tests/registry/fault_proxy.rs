//! An HTTP proxy in front of a registry, which injects a fault into one request.

use std::io::{self, Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use topology_tests::mock_server::{MockServer, Request, Response};

use crate::client;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FaultEffect {
    /// The proxy responds with a store error, and does not forward the request.
    Refuse,
    /// The request is forwarded only after the client has timed out.
    Delay,
    /// The connection is closed, and the request is not forwarded.
    CutBefore,
    /// The request is forwarded, and the connection is closed without the response.
    CutAfter,
}

#[derive(Debug)]
struct Fault {
    effect: FaultEffect,
    /// How many more requests pass before the fault applies.
    skip: u32,
    /// The request that the fault has hit. The fault also applies to every retry of that request.
    matched: Option<Vec<u8>>,
}

#[derive(Debug)]
pub(crate) struct FaultProxy {
    pub(crate) address: SocketAddr,
    fault: Arc<Mutex<Option<Fault>>>,
}

impl FaultProxy {
    pub(crate) fn start(registry: SocketAddr) -> Self {
        let fault = Arc::new(Mutex::new(None));
        let shared = Arc::clone(&fault);
        Self { address: MockServer::start_raw(move |client| forward(client, registry, &shared)).address, fault }
    }

    /// Applies `effect` to the request with this number, counted from now and from 1, and to every retry of it.
    pub(crate) fn inject(&self, number: u32, effect: FaultEffect) {
        *self.fault() = Some(Fault { effect, skip: number - 1, matched: None });
    }

    /// Removes the fault, and returns whether it has applied to a request.
    pub(crate) fn lift(&self) -> bool {
        self.fault().take().is_some_and(|fault| fault.matched.is_some())
    }

    fn fault(&self) -> MutexGuard<'_, Option<Fault>> {
        self.fault.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Fault {
    /// Counts a request, and returns the effect if the fault applies to it.
    fn apply(&mut self, request: &[u8]) -> Option<FaultEffect> {
        if self.matched.is_none() && self.skip == 0 {
            self.matched = Some(request.to_owned());
        }
        self.skip = self.skip.saturating_sub(1);
        (self.matched.as_deref() == Some(request)).then_some(self.effect)
    }
}

fn forward(mut client: &TcpStream, registry: SocketAddr, fault: &Mutex<Option<Fault>>) -> io::Result<()> {
    // With this header the registry closes the connection, which marks the end of its response.
    let Request { head, body } = Request::read(client)?;
    let request = [head.trim_end().as_bytes(), b"\r\nConnection: close\r\n\r\n", &body].concat();
    let effect = fault.lock().unwrap_or_else(PoisonError::into_inner).as_mut().and_then(|fault| fault.apply(&request));
    match effect {
        Some(FaultEffect::CutBefore) => return Ok(()),
        Some(FaultEffect::Refuse) => {
            return Response::new(500, r#"{"error_code":50001,"message":"the store is away"}"#).write(client);
        }
        Some(FaultEffect::Delay) => drop(client.read(&mut [0])),
        Some(FaultEffect::CutAfter) | None => {}
    }
    let mut stream = client::connect(registry);
    stream.write_all(&request)?;
    let mut response = Vec::new();
    stream.read_to_end(&mut response)?;
    if effect.is_none() { client.write_all(&response) } else { Ok(()) }
}
