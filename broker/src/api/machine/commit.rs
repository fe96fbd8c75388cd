//! Commits metadata changes: writes them to the journal, applies them, and notifies the affected components.

use super::Machine;
use crate::storage::metadata::TopicPartition;
use crate::storage::metadata::change::Change;

impl Machine {
    /// Writes changes to the journal and applies them in order. If the journal cannot be written, nothing changes.
    pub(crate) fn commit(&mut self, changes: Vec<Change>) -> std::io::Result<()> {
        self.write_and_apply(changes).inspect_err(|error| tracing::error!(%error, "cannot store a metadata change"))
    }

    fn write_and_apply(&mut self, changes: Vec<Change>) -> std::io::Result<()> {
        self.journal.append(&changes)?;
        let (mut moved, mut created) = (Vec::new(), false);
        for change in changes {
            created |= matches!(change, Change::TopicCreated { .. } | Change::PartitionsAdded { .. });
            moved.extend(crate::api::controller::moved_coordinator(self, &change));
            self.metadata.apply(&change);
            self.on_metadata_change(&change)?;
            crate::api::log_cleaner::on_metadata_change(self, &change);
        }
        // The changes are already committed, so a failure to compact the journal must not fail them.
        if self.journal.has_grown()
            && let Err(error) = self.journal.rewrite(&self.metadata.snapshot())
        {
            tracing::warn!(%error, "cannot rewrite the metadata journal");
        }
        crate::api::fault::inject::fill_disks(self);
        crate::api::controller::move_coordinators(self, &moved);
        if created {
            // Replicas may have been placed on brokers that are down.
            crate::api::controller::brokers::elect_for_new_partitions(self)?;
        }
        Ok(())
    }

    /// Updates the logs and the other components after a metadata change.
    fn on_metadata_change(&mut self, change: &Change) -> std::io::Result<()> {
        match change {
            Change::TopicCreated { id, name, partitions } => {
                for index in 0..partitions.len() {
                    self.logs.create(*id, name, i32::try_from(index).unwrap_or(i32::MAX))?;
                }
            }
            Change::PartitionsAdded { id, first, partitions } => {
                let name = self.metadata.topic_by_id(*id).map_or_default(|topic| topic.name.clone());
                for index in 0..partitions.len() {
                    self.logs.create(*id, &name, first + i32::try_from(index).unwrap_or(i32::MAX))?;
                }
            }
            Change::TopicDeleted { id, name } => {
                self.logs.delete(*id)?;
                crate::api::data::topic_deleted(self, *id);
                crate::api::group::topic_deleted(self, *id, name);
                crate::api::share::topic_deleted(self, *id);
                crate::api::transaction::topic_deleted(self, *id);
            }
            Change::PartitionChanged { id, partition, to } => {
                let key = TopicPartition { topic: *id, partition: *partition };
                if let Some(log) = self.logs.get_mut(key).filter(|_| to.leader >= 0) {
                    log.start_leader_epoch(to.leader_epoch);
                }
                crate::api::data::partition_changed(self, *id, *partition);
            }
            Change::ConfigChanged { .. } => crate::api::data::config_changed(self),
            _ => {}
        }
        Ok(())
    }
}
