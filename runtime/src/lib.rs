//! What generated services link: producers, consumers and processors on librdkafka.
//!
//! A service is one call of `run`: [`Consumer::run`], [`Processor::run`] or [`ProducerService::run`]. It reads its
//! settings from the environment, looks up its schema ids, joins its group, serves `/health`, `/ready`, `/metrics` and
//! `/state`, and ends cleanly on SIGTERM.
//!
//! In reading order:
//!
//! * [`mod@format`], [`topic`] and [`message`]: what travels, and how it is written as bytes.
//! * [`error`], [`policy`] and [`context`]: what a handler can say, what follows from it, and what it can ask.
//! * `settings`, `kafka`: the environment, and the librdkafka properties that follow from it.
//! * [`own_settings`]: what a service is told beside Kafka.
//! * `native`: librdkafka's C interface, where its Rust client is too slow or keeps silent.
//! * `schemas`, `registry`, `resolution`: schema ids, and reading what was written with another schema.
//! * [`producer`], `output`, `group`, `aside`, `reader`, [`consumer`], [`processor`]: the data plane.
//! * [`nullable`]: values of expressions that may be null.
//! * `stream`: what flows with state are made of.
//! * [`testing`]: services in tests, without a cluster.
//! * `service`, `readiness`, `metrics`, `stages`, `http`: the process around it.
//!
//! # Delivery
//!
//! Consumers and processors deliver **at least once, in order per partition**: an offset is committed after the
//! record's handler returned `Ok` (or, in a processor, after every record that it caused was acknowledged by all
//! in-sync replicas). After a crash or a rebalance the records since the last commit are handled again.
//! Partitions run in parallel.
//!
//! # Features
//!
//! * `tls` (off): TLS and SASL/SCRAM towards brokers, `https` towards the registry. Needs OpenSSL at build time.
//! * `streams` (off): `stream`, the processors that remember. Needs `hashbrown`.
//! * `protobuf` (off): JSON of the Protobuf messages that a processor keeps. Needs `prost-reflect`.
//! * `zstd` (off): batches compressed with zstd.
//! * `outbox-postgres`, `outbox-sqlite` (off): `producer::outbox` in a database of that kind. Needs `sqlx`.

#![deny(unsafe_code)]
#![warn(missing_docs, unreachable_pub)]

mod aside;
mod backoff;
pub mod consumer;
pub mod context;
pub mod error;
pub mod format;
mod group;
mod header;
mod http;
mod intake;
mod kafka;
mod logging;
pub mod message;
mod metrics;
mod native;
pub mod nullable;
mod panics;
mod protobuf;
mod output;
pub mod own_settings;
pub mod policy;
pub mod processor;
pub mod producer;
mod reader;
mod readiness;
mod registry;
mod resolution;
mod schemas;
mod service;
mod settings;
mod stages;
mod stopping;
#[cfg(feature = "streams")]
pub mod stream;
pub mod testing;
mod time;
pub mod topic;

pub use aside::FailureTopics;
pub use consumer::{BatchHandler, Consumer, Handler};
pub use context::{Context, ServiceInfo};
pub use error::{HandlerError, SendError};
pub use format::Format;
pub use futures_core::Stream;
pub use header::header;
pub use intake::Bounds;
pub use message::{Headers, Message};
pub use output::{Output, Staged};
pub use policy::{OnError, Start, Then};
pub use processor::Processor;
#[cfg(feature = "streams")]
pub use producer::{Asking, CommandError};
pub use producer::{Delivery, Producer, ProducerService, Queueing};
pub use settings::Secret;
#[cfg(feature = "outbox")]
pub use sqlx;
pub use time::Moment;
pub use topic::Topic;
pub use topology_codec as codec;
