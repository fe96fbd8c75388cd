//! Records and positions of consumer groups: read, written and moved by hand.
//!
//! In reading order:
//! * [`point`]: a place in partitions, as people name it; [`moment`]: times.
//! * [`misfit`]: why a value does not fit its schema, and where.
//! * [`frame`], [`plain`]: what the bytes of keys and values are. `avro`, `protobuf` and `json_schema` hold values of
//!   schemas that are only known when records come.
//! * [`mod@decode`], [`encode`]: bytes to JSON and back; [`sample`]: made-up values; [`partial`]: some fields of a value.
//! * [`filter`]: conditions on records.
//! * [`cluster`]: a cluster as librdkafka reaches it.
//! * [`partitions`], [`read`], [`headers`]: which records there are, and reading them; `growth`: partitions that are new.
//! * [`partitioner`]: the partition of a key.
//! * [`positions`]: where groups are, and where they go.
//! * [`mod@document`]: a record as JSON; [`write`](mod@write): writing new ones; [`copy`](mod@copy): into another topic.
//! * [`letters`]: records that failed, and how a group handles one again; [`mailbox`]: those of a group, and [`replayed`]:
//!   which of them were handled again.
//!
//! All above `cluster` is pure. This crate knows neither manifests nor registries: schemas are looked up by whoever uses
//! it. It joins no group, and changes positions only where it is told to.

pub mod point;
pub mod moment;
pub mod misfit;
pub mod frame;
pub mod plain;
mod avro;
mod protobuf;
mod json_schema;
pub mod decode;
pub mod encode;
pub mod sample;
pub mod partial;
pub mod filter;
pub mod cluster;
pub mod partitions;
pub mod partitioner;
pub mod headers;
mod growth;
pub mod read;
pub mod positions;
pub mod document;
pub mod write;
pub mod copy;
pub mod letters;
pub mod replayed;
pub mod mailbox;

pub use cluster::{Cluster, Error};
pub use partitions::Partitions;
pub use plain::Payload;
pub use point::{Place, Point};
pub use read::{Reader, Record};
pub use write::{NewRecord, Writer};
