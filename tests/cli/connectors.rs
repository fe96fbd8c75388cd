//! Tests Kafka Connect connectors.

mod faults;
mod import;
mod project;
mod status;
mod worker;
