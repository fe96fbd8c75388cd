//! librdkafka's C interface, where its Rust client is too slow, keeps silent or panics.
//!
//! The only module with `unsafe`. Each call is one of librdkafka's documented functions, on pointers that this module or the
//! Rust client owns; one is of the C library. [`fetch`] and [`headers`] also rely on internals of the pinned version. In reading order:
//!
//! * [`fetch`]: what partitions have fetched, many records at a time.
//! * [`write`](mod@write): a client that writes records, and is told of their fate many at a time.
//! * [`outgoing`], [`report`]: a record on its way to it, and what it says of those that it has taken.
//! * [`transactions`]: its transactions.
//! * [`headers`]: the headers of records as bytes.
//! * [`topic_ids`]: what a cluster knows topics by.
//! * [`delete_records`]: frees partitions of what was read.
//! * `places`: where keys and partitions are.
//! * [`exit`](mod@exit): terminates a process whose clients hang.
//! * [`memory`]: what a process has besides its clients.
#![expect(unsafe_code, reason = "librdkafka is a C library")]

mod delete_records;
mod exit;
mod fetch;
mod headers;
mod memory;
mod offsets;
mod outgoing;
pub(crate) mod partitions;
mod report;
mod topic_ids;
mod transactions;
mod write;

pub(crate) use delete_records::DeleteRecords;
pub(crate) use exit::exit;
pub(crate) use fetch::{Batch, Fetched, PartitionQueue};
pub(crate) use headers::{Header, Headers};
pub(crate) use memory::{share_arenas, wait_for_clients};
pub(crate) use outgoing::CombineFn;
pub(crate) use outgoing::{Compaction, Outgoing};
pub(crate) use report::{Receipt, Report, Reports};
pub(crate) use topic_ids::{TopicId, TopicIds};
pub(crate) use transactions::{GroupMetadata, TransactionError};
pub(crate) use write::{Refused, Writer, WriterContext};
