//! Tests without Kafka: each request is decided on a state, and its records are applied to that state.

mod harness;
mod register;
mod references;
mod deleting;
mod settings;
mod importing;
mod contexts;
mod reading;
mod compatibility;
mod untrusted_input;
