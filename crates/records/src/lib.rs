//! Reads and produces records, and reads and changes the committed offsets of consumer groups.
//!
//! In reading order:
//! * [`point`]: a position in a partition, as given on the command line; [`timestamp`]: timestamps.
//! * [`validation`]: validation errors.
//! * [`frame`], [`plain`]: the wire format and primitive types. `avro`, `protobuf` and `json_schema` handle schemas
//!   that are known only at run time. [`precision`]: JSON numbers that would be rounded.
//! * `json_logical`: the logical types of JSON Schema.
//! * `schema_header`: schema ids in record headers.
//! * `deserializer`, `detect`: the formats of bytes. `json_text`, `datum`: values that are read in place.
//! * [`mod@decode`], [`encode`]: bytes to JSON and back; [`sample`]: sample values; [`partial`]: partial values in
//!   tests.
//! * [`filter`]: record filters.
//! * [`cluster`]: client settings and errors.
//! * [`partitions`], [`read`], [`headers`]: partition offsets and reading records; `partition_watcher`: new partitions.
//! * `pack`: the records inside a pack of a repartition topic.
//! * [`partitioner`]: the partition of a key.
//! * [`offsets`]: committed offsets.
//! * [`mod@document`]: a record as JSON; [`write`](mod@write): producing; [`copy`](mod@copy): copying to another topic.
//! * [`dlq_headers`]: the headers of failed records; [`dlq`]: the dead-letter queue of a group; [`replayed`]: which
//!   dead letters were replayed.
//!
//! The modules listed before `cluster` are pure. This crate does not depend on manifests or registries: the caller
//! looks up schemas. It never joins a consumer group, and commits offsets only on request.

pub mod point;
pub mod timestamp;
pub mod validation;
pub mod frame;
mod schema_header;
pub mod plain;
mod avro;
mod protobuf;
mod json_schema;
mod json_logical;
pub mod precision;
mod deserializer;
mod json_text;
mod detect;
mod datum;
pub mod decode;
pub mod encode;
pub mod sample;
pub mod partial;
pub mod filter;
pub mod cluster;
pub mod partitions;
pub mod partitioner;
pub mod headers;
mod partition_watcher;
pub mod read;
mod pack;
pub mod offsets;
pub mod document;
pub mod write;
pub mod copy;
pub mod dlq_headers;
pub mod replayed;
pub mod dlq;
mod aliases;

pub use cluster::{Cluster, Error};
pub use partitions::Partitions;
pub use plain::Payload;
pub use point::{Place, Point};
pub use read::{Reader, Record};
pub use write::{NewRecord, Writer};

#[doc(hidden)]
pub use aliases::{letters, mailbox, misfit, moment, positions};

/// What only the other crates of this workspace use. It may change in any release.
#[doc(hidden)]
pub mod internal {
    pub use crate::decode::{FORBIDDEN_NULL, RecordTypes};
    pub use crate::deserializer::{Deserializer, Deserializers, UnknownDeserializer};
    pub use crate::document::{Described, describe, original_bytes, original_headers};
    pub use crate::filter::{Match, RecordFilter, Tally, literal_bytes};
    pub use crate::offsets::group::{committed, delete_group, is_denied};
    pub use crate::partitioner::crc32_partition_of;
    pub use crate::protobuf::message_name;
    pub use crate::schema_header::{SchemaHeader, SchemaId};
    pub use crate::write::writer_with;
}
