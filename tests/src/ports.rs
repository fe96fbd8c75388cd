//! Ports for the servers that tests start.

use std::net::{Ipv4Addr, SocketAddr, TcpListener, UdpSocket};
use std::sync::atomic::{AtomicU16, Ordering};

/// Ports that the system gives to no outgoing connection: one that is free stays free until its server takes it.
const FIRST: u16 = 12_000;
const COUNT: u16 = 20_000;

/// Ports on the loopback interface that nothing listens on, and that no other running test has been given.
///
/// # Panics
///
/// If every port is taken.
#[must_use]
pub fn free<const N: usize>() -> [u16; N] {
    std::array::from_fn(|_| next_free())
}

/// An address on the loopback interface that nothing listens on.
///
/// # Panics
///
/// If every port is taken.
#[must_use]
pub fn free_address() -> SocketAddr {
    (Ipv4Addr::LOCALHOST, next_free()).into()
}

fn next_free() -> u16 {
    static GIVEN: AtomicU16 = AtomicU16::new(0);
    // Two programs of tests that run at the same time begin at different places.
    let begin = u32::from(COUNT) / 64 * (std::process::id() % 64);
    let mut candidates = (0..COUNT).map(|_| {
        let place = (begin + u32::from(GIVEN.fetch_add(1, Ordering::Relaxed))) % u32::from(COUNT);
        FIRST + u16::try_from(place).expect("it is below the count")
    });
    candidates.find(|port| reserve(*port)).expect("one of twenty thousand ports is free")
}

/// Reserves a free TCP port among all test processes: this one holds the UDP port of the same number until it exits.
fn reserve(port: u16) -> bool {
    let address = (Ipv4Addr::LOCALHOST, port);
    let reservation = UdpSocket::bind(address).ok().filter(|_| TcpListener::bind(address).is_ok());
    reservation.map(std::mem::forget).is_some()
}
