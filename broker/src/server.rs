//! Runs the state machine on real sockets, threads and time.
//!
//! - [`net`]: listeners, connections, TLS, and the timer that ticks the state machine
//! - [`cluster`]: builds, starts and stops a cluster inside this process
//! - [`remote`]: runs a cluster as a separate process, and controls it through a Unix socket

pub(crate) mod net;
pub(crate) mod cluster;
pub mod remote;
