//! Code that the benchmark drivers share.
//!
//! * [`options`]: the jobs and options on the command line.
//! * [`cli`]: locates and measures the `topology` binary.
//! * [`cluster`]: clusters of three brokers. [`node`]: a single Apache Kafka broker.
//! * [`remote`]: makes a cluster look remote.
//! * [`generated`]: builds the services of a generated project.
//! * [`process`]: stops child processes.
//! * [`meter`]: measures the time and memory that a process uses.

pub mod options;
pub mod cli;
pub mod cluster;
pub mod node;
pub mod remote;
pub mod generated;
pub mod process;
pub mod meter;
