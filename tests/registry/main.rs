//! Tests schema registry processes on embedded clusters: their HTTP API, `kill -9`, cluster faults, and schemas topics
//! that other registries wrote.
//!
//! The HTTP tests share one registry where they can. Each uses its own context, which isolates its ids and listings.

mod apache;
mod apply_cluster_faults;
mod apply_registry_faults;
mod backup;
mod client;
mod clients;
mod converter;
mod crash;
mod fault_proxy;
mod faults;
mod fixtures;
mod foreign_logs;
mod fuzz;
mod http;
mod kubernetes_job;
mod limits;
mod other_registries;
mod ownership;
mod peer_tls;
mod permissions;
mod plans;
mod runs;
mod secured_cluster;
mod security;
