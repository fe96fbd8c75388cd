//! Tests Kafka Connect connectors.

mod acls;
mod databases;
mod equality;
mod faults;
mod import;
mod mirror;
mod project;
mod rebalance;
mod snapshots;
mod status;
mod worker;
