//! Tests a cluster through its public API, its listeners and its control socket.

mod client;
mod corruption;
mod faults;
mod process;
