//! The offset checkpoint of one stateful task: verified after a restore, and written with every commit.

use std::sync::Arc;

use super::format::{FlowSummary, InputOffset, LogIdentity, OffsetCheckpoint, StoreSummary, store_record};
use super::guard::CheckpointGuard;
use super::loss::{Loss, Repair};
use crate::client::producer::AckTracker;
use crate::engine::queue::RecordQueue;
use crate::engine::transactions::ProcessedOffset;
use crate::service::ServiceError;
use crate::streams::erased::AnyState;
use crate::streams::watermark::checkpoint::Checkpointed;

/// The flow record is repeated at this interval, in offsets, so that it stays near the end of partition 0.
const FLOW_RECORD_INTERVAL: usize = 150;
/// The offsets that a commit uses in addition to its changes: the checkpoint and the transaction marker.
const OFFSETS_PER_COMMIT: usize = 2;

/// The changelogs and the input offsets of a task. No checkpoint is written until they are verified.
#[derive(Debug, Default)]
pub(crate) struct TaskCheckpoint {
    /// `None` for a simulated cluster.
    guard: Option<Arc<CheckpointGuard>>,
    /// The changelog partition of each store.
    logs: Vec<LogIdentity>,
    inputs: Vec<InputOffset>,
    offsets_since_flow_record: usize,
}

impl TaskCheckpoint {
    /// Whether no changelog has been recreated or truncated since the checkpoints in `stores` were written.
    pub(crate) fn is_current(stores: &Checkpointed, logs: &[LogIdentity]) -> bool {
        stores.offsets.iter().zip(logs).all(|(bytes, log)| {
            let checkpoint = bytes.as_deref().and_then(|bytes| OffsetCheckpoint::read(bytes).ok());
            loss(checkpoint.and_then(|checkpoint| checkpoint.store), *log, 0).is_none()
        })
    }

    /// Whether a checkpoint in `stores` was written to a changelog with another topic id, or with none.
    pub(crate) fn may_be_copied(stores: &Checkpointed, logs: &[LogIdentity]) -> bool {
        stores.offsets.iter().zip(logs).any(|(bytes, log)| {
            let summary = bytes.as_deref().and_then(|bytes| OffsetCheckpoint::read(bytes).ok()?.store);
            summary.is_some_and(|summary| summary.log.topic != log.topic)
        })
    }

    /// Checks that restored state is complete. State without a checkpoint is adopted, unless its changelog has lost records.
    pub(crate) fn verify(
        stores: &mut Checkpointed,
        (partition, logs): (i32, Vec<LogIdentity>),
        guard: Option<Arc<CheckpointGuard>>,
        repair: Repair,
    ) -> Result<Self, ServiceError> {
        let mut inputs: Vec<InputOffset> = Vec::new();
        for (((changelog, keys), bytes), log) in sizes(&mut stores.state).into_iter().zip(&stores.offsets).zip(&logs) {
            let checkpoint = bytes.as_deref().map(OffsetCheckpoint::read).transpose();
            let checkpoint = checkpoint.map_err(|_| ServiceError::Foreign { topic: changelog.to_owned() })?;
            let summary = checkpoint.as_ref().and_then(|checkpoint| checkpoint.store);
            // If the store has the recorded number of keys, the lost records held only values that were overwritten.
            let has_all_keys = summary.is_some_and(|summary| summary.keys == Some(keys));
            if let Some(loss) = loss(summary, *log, partition).filter(|_| !has_all_keys) {
                return Err(repair.lost_state(changelog, loss));
            }
            #[cfg(test)]
            assert!(
                has_all_keys || summary.is_none_or(|summary| summary.keys.is_none()),
                "`{changelog}` is restored with {keys} keys: {summary:?}"
            );
            guard.iter().for_each(|guard| guard.monitor.watch(changelog, partition, log.start));
            for input in checkpoint.into_iter().flat_map(|checkpoint| checkpoint.inputs) {
                match inputs.iter_mut().find(|known| known.topic == input.topic) {
                    Some(known) if known.offset < input.offset => *known = input,
                    Some(_) => {}
                    None => inputs.push(input),
                }
            }
        }
        Ok(Self { guard, logs, inputs, offsets_since_flow_record: 0 })
    }

    /// Ensures that no input starts before the offset that the state reflects. `topics` has the topic of each queue.
    pub(crate) fn align(&mut self, topics: &[&'static str], record_queues: &mut [RecordQueue]) {
        self.inputs.retain(|input| {
            let position = topics.iter().position(|topic| *topic == input.topic);
            position.is_some_and(|position| record_queues[position].resume(input.offset, input.id))
        });
    }

    /// Notes that the task writes this many records to its changelogs.
    pub(crate) fn add_changes(&mut self, count: usize) {
        self.offsets_since_flow_record = self.offsets_since_flow_record.saturating_add(count);
    }

    /// Adds a checkpoint for each store to the transaction that commits `ends`.
    pub(crate) fn write(&mut self, stores: &mut Checkpointed, ends: &[ProcessedOffset], acks: &mut AckTracker) {
        let Some(partition) = ends.first().map(|end| end.partition_state.partition()) else { return };
        for end in ends {
            match self.inputs.iter_mut().find(|input| input.topic == end.topic) {
                Some(input) => (input.id, input.offset) = (end.topic_id, end.end),
                None => self.inputs.push(InputOffset::of(end)),
            }
        }
        let unknown = FlowSummary::default();
        let flow = self.guard.as_ref().map_or(&unknown, |guard| &guard.flow);
        let sizes = sizes(&mut stores.state);
        if let Some(guard) = &self.guard {
            let own: Vec<&str> = sizes.iter().map(|(changelog, _)| *changelog).collect();
            ends.iter().for_each(|end| guard.announce(end, &own, acks));
            self.offsets_since_flow_record = self.offsets_since_flow_record.saturating_add(OFFSETS_PER_COMMIT);
            if partition == 0 && self.offsets_since_flow_record >= FLOW_RECORD_INTERVAL {
                self.offsets_since_flow_record = 0;
                own.into_iter().for_each(|changelog| guard.record_flow(changelog, acks));
            }
        }
        for (((changelog, keys), stored), log) in sizes.into_iter().zip(&mut stores.offsets).zip(&self.logs) {
            let value = flow.checkpoint(Some(StoreSummary { log: *log, keys: Some(keys) }), &self.inputs);
            // Snapshots and standby replicas read the checkpoint from here.
            stored.get_or_insert_default().clone_from(&value);
            acks.broadcast(store_record(changelog, partition, value));
        }
    }
}

/// How a changelog partition has lost records since its checkpoint, or since its creation if it has no checkpoint.
pub(super) fn loss(summary: Option<StoreSummary>, log: LogIdentity, partition: i32) -> Option<Loss> {
    Loss::between(summary.map_or(LogIdentity { topic: None, start: 0 }, |summary| summary.log), log, partition)
}

/// The changelog and the number of keys of each store.
fn sizes(state: &mut AnyState) -> Vec<(&'static str, i64)> {
    let mut sizes = Vec::new();
    state.each(&mut |changelog, store| sizes.push((changelog, i64::try_from(store.logged_len()).unwrap_or(i64::MAX))));
    sizes
}
