//! Serialization: formats, topics, schema ids and schema evolution.
//!
//! * [`mod@format`]: how keys and values are encoded. [`topic`]: a topic's name and formats.
//! * [`spare`]: decoded values whose memory is reused.
//! * [`prefix`]: the names of topics, groups and subjects on the cluster.
//! * [`topic_schemas`]: the schema ids of one topic. [`registry`]: the schema registry client.
//! * [`key_version`]: keys that stay on a registered version of their schema.
//! * [`id_header`]: schema ids in record headers.
//! * [`resolution`]: reads Avro data of another writer schema. [`protobuf`]: message indexes.

pub(crate) mod format;
pub(crate) mod constant_headers;
pub(crate) mod id_header;
pub(crate) mod key_version;
pub(crate) mod prefix;
pub(crate) mod protobuf;
pub(crate) mod reference;
pub(crate) mod registry;
pub(crate) mod resolution;
mod spare;
pub mod topic;
pub(crate) mod topic_schemas;
