//! Records the cluster of a processor's state, and refuses state that was copied from another cluster.
//!
//! Copied records have other offsets, so copied checkpoints do not show which records the state includes. Partition 0
//! of every changelog has one key for each cluster on which the state was written. A service only adds the key of its
//! own cluster. An adoption or a replay deletes the others, in the transaction that sets the offsets.

use std::sync::Arc;

use rdkafka::error::KafkaResult;
use tokio::task::spawn_blocking;
use topology_codec::offset_metadata::hash;

use super::changelog_ids::ChangelogIds;
use super::format::{InputOffset, OffsetCheckpoint, differ};
use super::guard::CheckpointGuard;
use super::recovery::Recovery;
use super::rewrite::CheckpointRecord;
use crate::client::producer::{Broadcast, BroadcastContent};
use crate::engine::group::checkpointer::GroupOffset;
use crate::engine::partition_state::PartitionState;
use crate::service::ServiceError;
use crate::service::backoff::Backoff;
use crate::streams::operator::global_table::follow::join_blocking;

/// Precedes the cluster id. Earlier releases skip keys with the prefix of checkpoints. The number is the format version.
const KEY_PREFIX: &[u8] = b"\xff\xfftopology-offsets-cluster1/";
/// The key has all the information.
const VALUE: &[u8] = b"written";

impl Recovery {
    /// Fails if the state was copied from another cluster. Blocks to read partition 0 of the changelogs.
    pub(crate) fn check_cluster(&self) -> KafkaResult<Result<(), ServiceError>> {
        let recorded = self.recorded_clusters()?;
        let own = self.probe.cluster_id();
        let origin = match recorded.iter().find(|(_, id)| own.as_ref().is_some_and(|own| own != id)) {
            Some((_, id)) => format!("cluster `{}`", id.escape_debug()),
            None if recorded.is_empty() && self.has_copied_checkpoints()? => "another cluster or a backup".to_owned(),
            None => return Ok(Ok(())),
        };
        let service = self.layout.repair.service;
        Ok(Err(ServiceError::Record {
            record: format!(
                "the state of `{service}` was copied from {origin}, and its offsets do not apply on this cluster: \
                 continuing would skip records or apply them twice"
            ),
            help: format!(
                "stop the mirroring. If the service had processed every record that its topics now have, run `topology \
                 processors adopt {service} --to latest`. Otherwise add `--offset TOPIC:PARTITION:OFFSET` for the first \
                 unprocessed record of each partition"
            ),
        }))
    }

    /// As [`Self::check_cluster`], but reads no changelog if the group's offsets show that the processor has run here.
    pub(crate) fn check_cluster_if_unknown(&self) -> KafkaResult<Result<(), ServiceError>> {
        let has_run = self.has_run_here(&self.changelog_ids()?, &self.probe.committed(&self.layout.inputs)?);
        if has_run { Ok(Ok(())) } else { self.check_cluster() }
    }

    /// Whether the group's offsets make [`Self::check_cluster`] unnecessary at startup. Those of an aggregate name no
    /// changelog, but all its tasks are stateful and check the cluster after their restore.
    pub(super) fn has_run_here(&self, ids: &ChangelogIds, offsets: &[GroupOffset]) -> bool {
        offsets.iter().filter(|offset| offset.has_checkpoint()).any(|offset| {
            let listed = ChangelogIds::in_metadata(&offset.metadata);
            self.layout.repair.is_aggregate || self.layout.changelogs.iter().any(|name| listed.agree_on(ids, name))
        })
    }

    /// The records that make this cluster the only one of the state. Blocks.
    pub(super) fn move_to_this_cluster(&self) -> KafkaResult<Vec<CheckpointRecord>> {
        let recorded = self.recorded_clusters()?;
        let Some(own) = self.probe.cluster_id() else { return Ok(Vec::new()) };
        let write = |changelog, id: &str, value| CheckpointRecord { changelog, partition: 0, key: key(id), value };
        let deleted = recorded.iter().filter(|(_, id)| *id != own).map(|(changelog, id)| write(*changelog, id, None));
        let added = self.layout.changelogs.iter().map(|changelog| write(*changelog, &own, Some(VALUE.to_vec())));
        Ok(deleted.chain(added).collect())
    }

    /// The cluster ids in the changelogs, each with its changelog.
    fn recorded_clusters(&self) -> KafkaResult<Vec<(&'static str, String)>> {
        let scan = self.read_some(&self.layout.changelogs, |_| false)?;
        let ids = scan.reserved_keys().filter_map(|(changelog, key)| Some((changelog, key.strip_prefix(KEY_PREFIX)?)));
        Ok(ids.map(|(changelog, id)| (changelog, String::from_utf8_lossy(id).into_owned())).collect())
    }

    /// Recognises a copy of state without a cluster id: all changelogs and inputs have new topic ids.
    fn has_copied_checkpoints(&self) -> KafkaResult<bool> {
        let checkpoints = self.read_some(&self.layout.changelogs, |_| false)?.checkpoints();
        if checkpoints.is_empty() {
            return Ok(false);
        }
        let changelog_ids = self.changelog_ids()?;
        let is_copy = |checkpoint: &OffsetCheckpoint| {
            let before = &checkpoint.flow.changelogs;
            let mut changelogs = self.layout.changelogs.iter().filter(|name| before.contains(name)).peekable();
            changelogs.peek().is_some() && changelogs.all(|name| before.is_recreated_in(&changelog_ids, name))
        };
        if !checkpoints.iter().all(is_copy) {
            return Ok(false);
        }
        let ids = self.probe.ids(&self.layout.inputs)?;
        let has_new_id = |input: &InputOffset| {
            self.layout.inputs.iter().zip(&ids).any(|(topic, id)| *topic == input.topic && differ(input.id, Some(*id)))
        };
        Ok(checkpoints.iter().flat_map(|checkpoint| &checkpoint.inputs).any(has_new_id))
    }
}

impl CheckpointGuard {
    /// Repeats [`Recovery::check_cluster`] until the cluster responds or the partition is halted.
    pub(crate) async fn check_cluster(&self, partition_state: &PartitionState) -> Result<(), ServiceError> {
        let mut backoff = Backoff::startup();
        loop {
            let recovery = Arc::clone(&self.recovery);
            tokio::select! {
                () = partition_state.halted() => return Ok(()),
                checked = join_blocking(spawn_blocking(move || recovery.check_cluster())) => match checked {
                    Ok(outcome) => return outcome,
                    Err(error) => tracing::warn!("waiting to check the cluster of the state: {error}"),
                },
            }
            tokio::time::timeout(backoff.pause(), partition_state.halted()).await.ok();
        }
    }
}

/// The record that a changelog was written on this cluster.
pub(super) fn cluster_record(changelog: &'static str, cluster_id: &str) -> Broadcast {
    let content = BroadcastContent::Keyed { key: key(cluster_id), value: VALUE.to_vec() };
    // All tasks share this sender, so a transaction writes the record once.
    Broadcast { topic: changelog, partitions: 0..1, sender: (hash(KEY_PREFIX), -1), content }
}

fn key(cluster_id: &str) -> Vec<u8> {
    [KEY_PREFIX, cluster_id.as_bytes()].concat()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::streams::checkpoint::is_reserved;

    #[test]
    fn format_1_is_neither_state_nor_a_checkpoint() {
        assert_eq!(key("east"), b"\xff\xfftopology-offsets-cluster1/east");
        assert!(is_reserved(&key("east")) && OffsetCheckpoint::read(VALUE).is_err());
    }
}
