//! An embedded Kafka cluster for development and tests: one process that acts as N brokers, without a JVM.
//!
//! Never use it in production: all brokers share one store, and replication is only simulated. Everything that a client
//! can observe follows Apache Kafka 4.3. Start with [`Cluster`], or with [`serve`] for a separate process.
//!
//! The crate has four layers, and each imports only those before it:
//!
//! - `protocol`: the Kafka wire protocol and record batches
//! - `storage`: partition logs, cluster metadata, configs and the data directory
//! - `api`: the request handlers, and the state machine that they share
//! - `server`: sockets, TLS, the clock, and the public handles of a cluster

mod error;
mod protocol;
mod storage;
mod api;
mod server;
mod aliases;

#[doc(hidden)]
pub use aliases::*;
pub use api::fault::{Action, Coordinator, Fault, FaultEffect, FaultInForce, RequestFault};
pub use api::status::{BrokerState, BrokerStatus, Status};
pub use error::{Error, FaultError, TlsError};
pub use server::cluster::{BrokerHandle, Builder, Cluster, Listener, Protocol, Started};
pub use server::net::tls::{ClientCertificates, Tls};
pub use server::remote::{self, serve};
pub use storage::data_dir::Recovery;
pub use storage::log::recovery::Truncated;
