//! Code that the benchmark drivers share.
//!
//! * [`cli`]: locates the `topology` binary.
//! * [`cluster`]: clusters of three brokers. [`node`]: a single Apache Kafka broker.
//! * [`latency`]: makes a cluster look remote.
//! * [`generated`]: builds the services of a generated project.
//! * [`process`]: stops child processes.
//! * [`meter`]: measures the time and memory that a process uses.

pub mod cli;
pub mod cluster;
pub mod node;
pub mod latency;
pub mod generated;
pub mod process;
pub mod meter;
