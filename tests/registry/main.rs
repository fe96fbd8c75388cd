//! Schema registries as processes, on embedded clusters: as their clients meet them over HTTP, under `kill -9`, under
//! faults of the cluster, and with logs that other registries wrote.
//!
//! Tests of the HTTP side share one registry as far as they can, each in a context of its own, so that ids and listings
//! are its own too.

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
mod ownership;
mod peer_tls;
mod permissions;
mod plans;
mod runs;
mod secured_cluster;
mod security;
