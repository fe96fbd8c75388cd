//! What the tests drive the binary with.
//!
//! * [`binary`]: where `topology` is, and one run of it with everything that it said.
//! * [`project`]: copies of projects that a test may change.
//! * [`up`]: a running `topology up`, its lines, and how it is stopped.
//! * [`deployed`]: the containers and units of an export, as local processes.
//! * [`browser`]: a browser, and what its page complains about.
//! * [`kafka`]: Apache Kafka itself, to be compared with.
//! * [`jars`]: Java libraries, to be compared with.
//! * [`late_requests`]: a proxy that delivers commit requests late.
//! * [`users`]: what becomes of a user, on any cluster.
//! * [`owners`]: what becomes of what manifests make, on any cluster.
//! * [`permissions`]: what `plan`, `apply` and `drift` do with limited ACLs, on any cluster.
//! * [`acls`]: every kind of ACL, on any cluster.
//! * [`teams`]: teams that apply concurrently and read each other's topics, on any cluster.
//! * [`renames`]: what becomes of a topic that gets another name, on any cluster.
//! * [`stakes`]: steps that can delete records or replace a throttle, on any cluster.
//! * [`json_fields`]: the fields of JSON documents, compared with released ones.
//! * [`ports`]: ports that nothing listens on.
//! * [`poll`]: waiting for a condition with a deadline; nothing here sleeps for a fixed time and hopes.
#![expect(clippy::missing_panics_doc, reason = "any failure panics, as in a test")]

pub mod binary;
pub mod browser;
mod class_archive;
pub mod deployed;
mod file_lock;
pub mod jars;
pub mod json_fields;
pub mod kafka;
pub mod late_requests;
pub mod poll;
pub mod ports;
pub mod project;
pub mod scenarios;
pub mod team;
pub mod up;
