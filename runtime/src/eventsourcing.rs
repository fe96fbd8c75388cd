//! Event-sourced aggregates, built on stream processing.
//!
//! * [`decider`]: decides commands, and applies events to the state of an aggregate.
//! * [`routes`]: `POST /commands`. [`gateway`] writes a command and waits for its reply; [`forward`] sends it to the instance that
//!   owns its partition.
//! * [`client`]: sends commands from a producer service.
//! * [`event_log`]: rebuilds the state of aggregates from their events.

pub(crate) mod client;
pub(crate) mod decider;
pub(crate) mod event_log;
mod forward;
pub(crate) mod gateway;
pub(crate) mod routes;
