//! Tests the embedded cluster with unmodified third-party clients (Kafka's own tools, a Kafka Streams application,
//! Python's confluent-kafka, kcat), with `kill -9`, and with hostile clients.
//!
//! Each test has its own cluster, which starts in milliseconds.

mod crash;
mod hostile;
mod java;
mod kcat;
mod python;
mod streams;
mod tools;
