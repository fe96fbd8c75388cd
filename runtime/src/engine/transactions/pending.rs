//! The requests that a task submits to the commit thread.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use super::memory::Reservation;
use crate::client::producer::Broadcast;
use crate::client::producer::buffer::RecordBuffer;
use crate::client::producer::probe::Probe;
use crate::engine::offset_metadata::MemberMetadata;
use crate::engine::partition_state::PartitionState;
use crate::engine::worker::{Origins, Rollback, RollbackCause};
use crate::librdkafka::{OffsetCommit, TopicId};

/// The offset up to which one partition is processed.
#[derive(Debug)]
pub(crate) struct ProcessedOffset {
    pub(crate) partition_state: Arc<PartitionState>,
    pub(crate) topic: &'static str,
    /// The id of the topic that `end` belongs to, if the cluster has reported one.
    pub(crate) topic_id: Option<TopicId>,
    /// The offset after the last record.
    pub(crate) end: i64,
    /// Whether `end` is known to differ from the previous offset. Only then does a committed `end` prove that the
    /// commit succeeded.
    pub(crate) has_moved: bool,
}

impl ProcessedOffset {
    pub(super) fn to_commit(&self, offset_metadata: &MemberMetadata) -> OffsetCommit<'static> {
        let partition = self.partition_state.partition();
        let mut metadata = offset_metadata.of_offset((self.topic, self.end), self.topic_id);
        metadata.set_skips(offset_metadata.skips.of(self.topic, partition), self.end);
        metadata.reads_packs = self.partition_state.reads_packs();
        OffsetCommit { topic: self.topic, partition, offset: self.end, metadata: metadata.encode() }
    }
}

#[derive(Debug)]
pub(super) enum Request {
    Commit(PendingCommit),
    Probe(Probe),
}

impl Request {
    pub(super) fn abandon(self) {
        if let Self::Commit(pending) = self {
            pending.abandon();
        }
    }
}

/// The end offsets and the output of a batch of consecutive input records.
#[derive(Debug)]
pub(super) struct PendingCommit {
    /// One partition, or the same partition of several co-partitioned topics.
    pub(super) ends: Vec<ProcessedOffset>,
    pub(super) written: RecordBuffer,
    pub(super) _reservation: Reservation,
    pub(super) broadcasts: Vec<Broadcast>,
    /// The input records, if one can be skipped or dead-lettered individually when a topic refuses its output.
    pub(super) origins: Option<Origins>,
    /// Restarts the submitting task from its last commit. `None` for an offset renewal, which has no task.
    pub(super) rollback: Option<Arc<Rollback>>,
    /// The receipt that the commit acknowledges.
    pub(super) receipt: usize,
    pub(super) sent: Instant,
    /// Whether a caller is waiting for the commit.
    pub(super) is_awaited: bool,
    /// Whether its task has a backlog, and can continue for a while without this commit.
    pub(super) may_postpone: bool,
}

impl PendingCommit {
    /// Whether this commit must be dropped, because its partition was lost or its task is rolled back.
    pub(super) fn is_lost(&self) -> bool {
        self.ends.iter().any(|processed| processed.partition_state.is_lost())
            || self.rollback.as_ref().is_some_and(|rollback| rollback.cause().is_some())
    }

    /// Whether this is an offset renewal that would undo a later commit.
    pub(super) fn is_outdated(&self) -> bool {
        let is_behind = |processed: &ProcessedOffset| {
            let partition_state = &processed.partition_state;
            !partition_state.is_idle() || partition_state.next().is_some_and(|next| next != processed.end)
        };
        self.rollback.is_none() && self.ends.iter().any(is_behind)
    }

    /// Whether one of the offsets or records may belong to another topic of the same name than the newest.
    pub(super) fn has_recreated_input(&self) -> bool {
        self.ends.iter().any(|ProcessedOffset { partition_state, topic_id, .. }| {
            topic_id.is_some_and(|id| Some(id) != partition_state.topic.newest())
                || partition_state.serving.is_refuted()
        })
    }

    /// Abandons the commit during a shutdown, and wakes the task that waits for it.
    pub(super) fn abandon(self) {
        if let Some(rollback) = self.rollback {
            rollback.request(RollbackCause::InDoubt { committed: BTreeMap::new() });
        }
    }

    pub(super) fn is_halted(&self) -> bool {
        self.ends.iter().any(|processed| processed.partition_state.is_halted())
    }
}
