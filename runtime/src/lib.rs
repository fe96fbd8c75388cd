//! The runtime of generated services: producers, consumers and stream processors on librdkafka.
//!
//! A service is one call of `run`: [`Consumer::run`], [`Processor::run`] or [`ProducerService::run`]. It reads its settings from the
//! environment, looks up its schema ids, joins its group, serves `/health`, `/ready` and `/metrics`, and shuts down cleanly on SIGTERM.
//! [`embed`] runs the same service inside an application, and [`testing`] runs it without a cluster.
//!
//! # Delivery
//!
//! By default, consumers and processors deliver **at least once, in order for each partition**: an offset is committed after the
//! handler returned `Ok` and all in-sync replicas acknowledged its output. After a crash or a rebalance, the records since the last
//! commit are processed again. With `exactly_once`, which every stateful processor uses, output, state changes and offsets are
//! committed in one Kafka transaction. Partitions run in parallel.
//!
//! # Layers
//!
//! Each layer imports only those above it in this list; `cargo xtask guard` checks that.
//!
//! 1. `librdkafka`: the C interface, where the Rust client is too slow or incomplete. The only `unsafe` code.
//! 2. `record`: messages, headers, time and errors.
//! 3. `schema`: formats, topics, the registry client and schema resolution.
//! 4. `service`: settings, logs, metrics, readiness, the HTTP port and shutdown.
//! 5. `client`: client configuration and the producer.
//! 6. `engine`: group membership, the task loop, retries, dead letters and transactions.
//! 7. [`consumer`], `producer_service`, `outbox`: the services without state.
//! 8. `streams`: state stores, operators, watermarks and interactive queries.
//! 9. `eventsourcing`: deciders and commands.
//! 10. [`processor`]: declares and starts a processor of any kind.
//! 11. `admin`, [`testing`]: run a processor without its consumer group.
//! 12. `run`, `api`: the entry point of a processor, and the public paths.
//!
//! # Features
//!
//! * `tls` (off): TLS and SASL/SCRAM towards brokers, `https` towards the registry. Needs OpenSSL at build time.
//! * `streams` (off): `stream`, for stateful processors and aggregates.
//! * `protobuf` (off): JSON of the Protobuf messages in state stores and commands. Needs `prost-reflect`.
//! * `sql` (off): the functions that the stages of a SQL query call. Needs `jiff` and `regex-lite`.
//! * `opentelemetry` (off): spans for records, W3C trace context in headers, and OTLP export. Needs the OpenTelemetry SDK.
//! * `zstd` (off): batches compressed with zstd.
//! * `outbox-postgres`, `outbox-sqlite` (off): `producer::outbox` in a database of that kind. Needs `sqlx`.

#![deny(unsafe_code)]
#![warn(missing_docs, unreachable_pub)]
#![cfg_attr(
    not(feature = "streams"),
    allow(dead_code, unused_imports, unreachable_pub, reason = "the lower layers have hooks that only `streams` uses")
)]

#[cfg(feature = "streams")]
mod admin;
mod api;
mod client;
pub mod consumer;
mod engine;
#[cfg(feature = "streams")]
mod eventsourcing;
mod librdkafka;
#[cfg(feature = "outbox")]
mod outbox;
pub mod processor;
mod producer_service;
mod record;
mod run;
mod schema;
mod service;
#[cfg(feature = "streams")]
mod streams;
pub mod testing;

#[cfg(feature = "streams")]
pub use api::producer::{Asking, CommandError, CommandRequest};
pub use api::producer::{Delivery, Producer, ProducerService, Queueing, Sending};
pub use api::*;
pub use consumer::{BatchHandler, Consumer, Handler};
pub use engine::enrich::Bounds;
pub use engine::failure_router::FailureTopics;
#[doc(hidden)]
pub use engine::flow_settings::current_settings;
pub use engine::header::header;
pub use engine::output::{Output, Staged};
pub use engine::policy::{self, Assignor, OnError, Start, Then};
pub use futures_core::Stream;
pub use processor::Processor;
pub use record::error::{self, HandlerError, SendError};
#[doc(hidden)]
pub use record::expression;
pub use record::message::{self, Headers, Message};
pub use record::nullable;
pub use record::secret::Secret;
pub use record::time::Moment;
pub use schema::format::Format;
pub use schema::topic::{self, Topic};
pub use service::context::{self, Context, ServiceInfo};
pub use service::drops::DropReason;
pub use service::{embed, own_settings};
#[cfg(feature = "outbox")]
pub use sqlx;
pub use topology_codec as codec;
