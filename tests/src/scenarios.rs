//! Provisioning scenarios that run twice: on the embedded cluster, and on Apache Kafka.
//!
//! Each scenario is a function that takes the addresses of a cluster, and panics if an assertion fails.
//!
//! * [`acls`]: every kind of ACL is applied, imported and removed.
//! * [`ownership`]: two manifests create, hand over and destroy shared resources.
//! * [`permissions`]: `plan`, `apply` and `drift` as a principal with limited ACLs.
//! * [`renames`]: a topic is renamed with its records and committed offsets.
//! * [`risks`]: steps that can delete records or replace a throttle.
//! * [`teams`]: teams apply concurrently and read each other's topics.
//! * [`users`]: a SCRAM user is created, changed and deleted.

pub mod acls;
pub mod ownership;
pub mod permissions;
pub mod renames;
pub mod risks;
pub mod teams;
pub mod users;
