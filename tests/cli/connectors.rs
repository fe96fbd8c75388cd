//! Tests Kafka Connect connectors.

mod acls;
mod databases;
mod equality;
mod faults;
mod import;
mod mirror;
mod mysql;
mod progress;
mod project;
mod rebalance;
mod losses;
mod sinks;
mod snapshots;
mod status;
mod worker;
