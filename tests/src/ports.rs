//! Finds ports for the servers that tests start.

use std::net::{Ipv4Addr, SocketAddr, TcpListener, UdpSocket};
use std::sync::atomic::{AtomicU16, Ordering};

/// The range is below the ephemeral ports, so no outgoing connection takes a free port before its server binds it.
const FIRST: u16 = 12_000;
const COUNT: u16 = 20_000;

/// Reserves loopback ports on which nothing listens, and which no other running test has reserved.
#[must_use]
pub fn free<const N: usize>() -> [u16; N] {
    std::array::from_fn(|_| next_free())
}

/// Reserves one port like [`free`], and returns its loopback address.
#[must_use]
pub fn free_address() -> SocketAddr {
    (Ipv4Addr::LOCALHOST, next_free()).into()
}

/// Ports that the operating system has just chosen as free. They are not reserved, so prefer [`free`].
#[must_use]
pub fn ephemeral<const N: usize>() -> [u16; N] {
    let listeners = [0; N].map(|port| TcpListener::bind((Ipv4Addr::LOCALHOST, port)).expect("a port is free"));
    listeners.map(|listener| listener.local_addr().expect("the listener is bound").port())
}

fn next_free() -> u16 {
    static NEXT: AtomicU16 = AtomicU16::new(0);
    // Concurrent test processes start at different offsets in the range.
    let begin = u32::from(COUNT) / 64 * (std::process::id() % 64);
    let mut candidates = (0..COUNT).map(|_| {
        let offset = (begin + u32::from(NEXT.fetch_add(1, Ordering::Relaxed))) % u32::from(COUNT);
        FIRST + u16::try_from(offset).expect("the offset is below `COUNT`")
    });
    candidates.find(|port| reserve(*port)).expect("one of twenty thousand ports is free")
}

/// Reserves a free TCP port among all test processes, by holding the same UDP port until this process exits.
fn reserve(port: u16) -> bool {
    let address = (Ipv4Addr::LOCALHOST, port);
    let reservation = UdpSocket::bind(address).ok().filter(|_| TcpListener::bind(address).is_ok());
    reservation.map(std::mem::forget).is_some()
}
