//! The network layer, and the timer that drives the state machine.

pub(crate) mod connection;
pub(crate) mod acceptor;
pub(crate) mod faults;
pub(crate) mod shared;
pub(crate) mod tls;
