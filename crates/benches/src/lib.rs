//! What several benchmarks share.
//!
//! * [`cli`]: the `topology` binary of a run.
//! * [`contender`]: clusters of three brokers; [`node`]: one Apache Kafka broker.
//! * [`generated`]: projects whose services are generated and built on demand.
//! * [`meter`]: the time and memory that a process uses.

pub mod cli;
pub mod contender;
pub mod node;
pub mod generated;
pub mod meter;
