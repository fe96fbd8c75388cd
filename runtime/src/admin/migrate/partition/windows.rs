//! Migrates a store whose windows change. All its partitions get the same boundary, so that the keys of one window can
//! be combined downstream.

use topology_codec::internal::migration::Migration;
use topology_codec::state_identity::StateIdentity;

use super::{PartitionMigration, RecordSink, ScratchStore, each_entry};
use crate::service::ServiceError;
use crate::streams::state::elements::ElementStore;

/// Adds the partitions of such stores that have never had a record.
pub(in crate::admin::migrate) fn add_unused(outdated: &mut Vec<PartitionMigration>, unused: &[(&'static str, i32)]) {
    for &(changelog, partition) in unused {
        let has_new_windows =
            |one: &&PartitionMigration| one.store.changelog == changelog && one.migration.window.is_some();
        let Some(used) = outdated.iter().find(has_new_windows) else { continue };
        let recorded = StateIdentity { is_empty: true, ..used.recorded.clone() };
        let migration = Migration { fields: Vec::new(), ..used.migration.clone() };
        let added = PartitionMigration::new(used.store.clone(), partition, recorded, migration);
        outdated.push(added);
    }
}

/// Tells each partition the latest time in its whole store. The partitions must have been read.
pub(in crate::admin::migrate) fn share_boundaries(partitions: &mut [PartitionMigration]) {
    let latest = |one: &PartitionMigration| {
        (one.store.changelog, one.content.stream_time.max(one.content.checkpoint.watermark).max(one.latest_in_flight))
    };
    let times: Vec<_> = partitions.iter().map(latest).collect();
    for PartitionMigration { store, migration, .. } in partitions {
        let Some(window) = &mut migration.window else { continue };
        window.latest = times.iter().filter(|(topic, _)| *topic == store.changelog).filter_map(|(_, time)| *time).max();
    }
}

impl PartitionMigration {
    /// The new fingerprint, if the windows change and the values have no schema by which they could be converted.
    pub(super) fn fingerprint_without_schema(&self) -> Option<u32> {
        self.store
            .window_fingerprint
            .filter(|_| self.store.schema.is_none() && self.migration.window.is_some() && !self.migration.is_emptied)
    }

    /// Writes all entries again, and returns the number of accumulators.
    pub(super) fn replace_fingerprints(
        &self,
        entries: &ScratchStore,
        fingerprint: u32,
        sink: RecordSink<'_>,
    ) -> Result<u64, ServiceError> {
        let mut count = 0;
        each_entry(entries, |key, value, time| {
            if ElementStore::owns(key) {
                return sink(self.record(key, Some(value), Some(time)));
            }
            let body = value.get(size_of::<u32>()..).ok_or_else(|| self.unreadable())?;
            count += 1;
            sink(self.record(key, Some(&[&fingerprint.to_be_bytes()[..], body].concat()), Some(time)))
        })?;
        Ok(count)
    }
}
