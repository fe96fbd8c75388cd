//! Kafka clients: their configuration, and the producer.
//!
//! * [`config`]: the librdkafka properties of every client, and waiting for topics.
//! * [`decompression`]: reports a batch that cannot be decompressed.
//! * [`follower`]: follows partitions for as long as a service runs.
//! * [`group_description`]: the members of a group and their partitions.
//! * [`log_offsets`]: the start and end offsets of many partitions.
//! * [`prefetch`]: the memory budget of all consumers.
//! * [`producer`]: sends records and tracks their acknowledgements.
//! * [`range_read`]: reads ranges of offsets. [`read_watch`]: a warning for a read that does not advance.
//! * [`standalone`]: a consumer outside any group.

pub(crate) mod config;
pub(crate) mod decompression;
pub(crate) mod follower;
pub(crate) mod group_description;
pub(crate) mod log_offsets;
pub(crate) mod prefetch;
pub(crate) mod producer;
pub(crate) mod range_read;
pub(crate) mod read_watch;
pub(crate) mod standalone;
