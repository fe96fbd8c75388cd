//! Schema registries as processes, on embedded clusters: as their clients meet them over HTTP, under `kill -9`, under
//! faults of the cluster, and with logs that other registries wrote.
//!
//! Tests of the HTTP side share one registry as far as they can, each in a context of its own, so that ids and listings
//! are its own too.

mod apache;
mod archive;
mod client;
mod clients;
mod converter;
mod crash;
mod encrypted;
mod every_call;
mod every_request;
mod exported;
mod fault_proxy;
mod faults;
mod fixtures;
mod foreign;
mod fuzz;
mod http;
mod limits;
mod ownership;
mod permissions;
mod plans;
mod runs;
mod secured;
mod security;
