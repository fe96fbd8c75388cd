//! The [skip requests](topology_codec::offset_metadata::skips) that a member has found in the offsets of its partitions.
//!
//! They are consulted only after a record has failed, so they cost nothing per record, and a mistaken request cannot
//! drop a record that the flow can process.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use topology_codec::internal::offset_metadata::OffsetMetadata;
use topology_codec::offset_metadata::skips::{SkipRequest, SkipRequests};

use crate::engine::RawRecord;

type ByPartition = BTreeMap<(String, i32), SkipRequests>;

/// The requests of each partition, as of its last assignment to this member.
#[derive(Debug, Default)]
pub(crate) struct RequestedSkips(Mutex<ByPartition>);

impl RequestedSkips {
    /// Reads the requests of a newly assigned partition from the metadata of its offset.
    pub(crate) fn assign(&self, (topic, partition): (&str, i32), metadata: &str) {
        self.requests().insert((topic.to_owned(), partition), OffsetMetadata::parse(metadata).skips);
    }

    pub(crate) fn contains(&self, topic: &str, raw: &RawRecord<'_>) -> bool {
        let request = SkipRequest::new(raw.offset, raw.in_pack().map_or(0, |(_, index)| index), raw.value);
        self.requests().get(&(topic.to_owned(), raw.partition)).is_some_and(|requests| requests.contains(request))
    }

    /// The requests to commit with the offset of a partition, so that they survive a restart or a rebalance.
    pub(crate) fn of(&self, topic: &str, partition: i32) -> SkipRequests {
        self.requests().get(&(topic.to_owned(), partition)).cloned().unwrap_or_default()
    }

    fn requests(&self) -> MutexGuard<'_, ByPartition> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
