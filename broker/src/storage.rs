//! The durable state of a cluster, on disk or in memory. This layer knows nothing about requests or the state machine.
//!
//! - [`metadata`]: brokers, topics, partitions, ACLs and quotas, and the journal that persists them
//! - [`config`]: the configs of Kafka 4.3, and their effective values
//! - [`log`]: partition logs, with recovery, retention and compaction
//! - [`data_dir`]: locks a data directory, and loads the metadata and the logs from it

pub(crate) mod metadata;
pub(crate) mod config;
pub(crate) mod log;
pub(crate) mod data_dir;
