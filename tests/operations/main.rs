//! Records and positions by hand: `topic`, `offsets`, `replay`, `dlq`, `console` and `cost` on a cluster and a registry of their own.
//!
//! Snapshots hold whole runs: exit code, stdout, stderr. Times are filtered.

mod apache;
mod console;
mod cost;
mod dlq;
mod gaps;
mod input;
mod offsets;
mod project;
mod replay;
mod state;
mod topic;
