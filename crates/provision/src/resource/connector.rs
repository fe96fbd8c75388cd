//! The connectors of Kafka Connect.
//!
//! A worker returns a configuration with its secrets, or with masks in their place. `value` translates it back into the
//! terms of the manifest while it is read, so that nothing after `observe` holds a secret. `validate` has a worker check
//! the steps of a plan, and `sharing` finds shared groups and slots. `startup` waits for tasks, and `import` reads connectors
//! for a new manifest. `storage` recognises the topics of the workers, and `diagnosis` is their check in `doctor`.
//! `snapshot` keeps the topics of a source equal to its tables, and `sink` says when a sink needs one.

pub(crate) mod model;
pub(crate) mod settings;
pub(crate) mod catalog;
mod defaults;
mod value;
mod written;
mod sharing;
mod sink;
pub(crate) mod status;
pub(crate) mod client;
pub(super) mod redaction;
mod plugins;
pub(crate) mod observe;
pub(crate) mod diff;
pub(crate) mod risk;
mod unknown_keys;
pub(crate) mod validate;
pub(crate) mod apply;
mod startup;
pub(crate) mod snapshot;
pub(super) mod revert;
pub(super) mod render;
mod import;
pub(crate) mod active_topics;
pub(crate) mod storage;
pub(crate) mod diagnosis;
