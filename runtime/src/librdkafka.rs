//! Bindings to librdkafka's C API, for the cases where the Rust client is too slow, hides errors or panics.
//!
//! This is the only module with `unsafe`. It calls documented librdkafka functions, on pointers that this module or the
//! Rust client owns, and a few functions of the C library. [`fetch`], [`gauge`] and [`headers`] also rely on internals of
//! the pinned version. In reading order:
//!
//! * [`fetch`]: takes fetched records in batches. [`gauge`]: measures their queues, and changes the fetch limits.
//! * [`write`](mod@write): a producer with batched delivery reports.
//! * [`outgoing`], [`report`]: its records and its delivery reports.
//! * [`transactions`]: the offsets in its transactions.
//! * [`headers`]: record headers as bytes.
//! * [`topic_ids`]: fetches topic ids. [`group_members`](mod@group_members): describes a consumer group.
//! * [`delete_records`]: deletes processed records.
//! * [`offsets`], [`partitions`]: offset lists, the partitioner, and the metadata of committed offsets.
//! * [`exit`](mod@exit): terminates a process whose clients hang.
//! * [`host_name`](mod@host_name): the name of this machine.
//! * [`open_files`]: the limit of open files.
//! * [`memory`]: allocator settings, and waiting for client threads.
#![expect(unsafe_code, reason = "librdkafka is a C library")]

mod delete_records;
mod exit;
mod fetch;
mod gauge;
mod group_members;
mod headers;
mod host_name;
mod memory;
mod offsets;
mod open_files;
mod outgoing;
pub(crate) mod partitions;
mod report;
mod topic_ids;
mod transactions;
mod write;

pub(crate) use auth::kafka::TransactionError;
pub(crate) use delete_records::DeleteRecords;
pub(crate) use exit::exit;
pub(crate) use fetch::{Batch, Fetched, PartitionQueue};
pub(crate) use gauge::{FetchLimit, QueueGauge, QueueReading};
pub(crate) use group_members::{GroupDescription, describe_group, group_members};
pub(crate) use headers::{Header, Headers};
pub(crate) use host_name::host_name;
pub(crate) use memory::{return_large_blocks, share_arenas, wait_for_clients};
pub(crate) use offsets::OffsetCommit;
pub(crate) use open_files::{open_files_advice, raise_open_files_limit};
pub(crate) use outgoing::{Compaction, Outgoing};
pub(crate) use report::{Receipt, Report, Reports};
pub(crate) use topic_ids::{NO_TOPIC_ID, TopicId, TopicIds};
pub(crate) use transactions::GroupMetadata;
pub(crate) use write::{Refused, TopicConfig, Writer, WriterContext};

#[cfg(test)]
mod tests {
    #[test]
    fn the_pinned_version_is_the_one_whose_internals_were_read() {
        let help = "read `fetch.rs`, `gauge.rs` and `headers.rs` against the new source, then update this test";
        assert_eq!(rdkafka::util::get_rdkafka_version().1, "2.16.0", "{help}");
    }
}
