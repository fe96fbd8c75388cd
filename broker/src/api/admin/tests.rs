//! Tests the admin APIs on an in-memory state machine. The expected results are the responses of Apache Kafka 4.3.1.

mod cluster;
mod configs;
mod topics;
mod world;
