//! Kafka clients: their configuration, and the producer.
//!
//! * [`config`]: the librdkafka properties of every client, and waiting for topics.
//! * [`producer`]: sends records and tracks their acknowledgements.
//! * [`standalone`]: a consumer outside any group.

pub(crate) mod config;
pub(crate) mod producer;
pub(crate) mod standalone;
