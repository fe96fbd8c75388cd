//! Confluent's REST API: routing, parameters and JSON bodies on top of `core`.
//!
//! In reading order:
//! * [`settings`]: the settings of the HTTP server.
//! * [`server`]: accepts connections. [`idle`] and [`write_timeout`] close idle and stalled connections.
//! * [`middleware`]: the checks that every request passes, including the [`rate_limit`], and the request [`metrics`].
//! * [`route`], [`query`], [`media_type`] and [`body`]: parse the parts of a request into a [`request`].
//! * [`api`]: dispatches a request to its handler in [`subjects`], [`schemas`], [`compatibility`], [`config`],
//!   [`mode`], [`contexts`], [`cluster`] or [`health`].
//! * [`reply`] and [`error`]: responses and error responses.
//! * [`forwarding`]: converts the requests and responses of writes that are forwarded to the leader.
//! * [`retry_advice`]: tells a client whether to retry an unconfirmed write.

pub(crate) mod settings;
pub(crate) mod server;
pub(crate) mod middleware;
pub(crate) mod api;
mod request;
mod subjects;
mod schemas;
mod compatibility;
mod config;
mod mode;
mod contexts;
mod cluster;
mod health;
mod route;
mod query;
mod media_type;
mod body;
mod write_timeout;
mod idle;
mod reply;
mod error;
mod forwarding;
mod retry_advice;
mod rate_limit;
mod metrics;

pub(crate) use health::Status;
