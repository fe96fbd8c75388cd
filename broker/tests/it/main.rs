//! Tests a cluster through its public API, its listeners and its control socket.

mod client;
mod damage;
mod faults;
mod process;
