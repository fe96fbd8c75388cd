//! Moves committed offsets without discarding their metadata.
//!
//! A stateful processor uses the metadata to record which changelogs its offsets belong to. Without it, the processor
//! would mistake a recreated changelog for that of a new stage.

use std::collections::BTreeMap;

use rdkafka::consumer::Consumer as _;
use rdkafka::{Offset, TopicPartitionList};

use super::Commit;
use crate::cluster::{Error, REQUEST_TIMEOUT};
use crate::partitions::{PartitionId, Partitions};

impl Partitions {
    /// The metadata of the group's offset in a partition; empty if there is no offset.
    #[doc(hidden)]
    pub fn committed_metadata(&self, (topic, partition): &PartitionId) -> Result<String, Error> {
        let failed = |error| self.errors.error("return the committed offsets", error);
        let mut request = TopicPartitionList::new();
        request.add_partition(topic, *partition);
        let committed = self.client.committed_offsets(request, REQUEST_TIMEOUT).map_err(failed)?;
        let Some(element) = committed.find_partition(topic, *partition) else { return Ok(String::new()) };
        element.error().map_err(failed)?;
        Ok(element.metadata().to_owned())
    }

    /// Like [`commit`](Self::commit), but retains the metadata that is committed for each partition.
    pub fn commit_with_metadata(&self, offsets: &BTreeMap<PartitionId, i64>) -> Result<Commit, Error> {
        self.commit_replacing_metadata(offsets, str::to_owned)
    }

    /// Like [`commit`](Self::commit), with metadata that is derived from what is committed for each partition.
    pub fn commit_replacing_metadata(
        &self,
        offsets: &BTreeMap<PartitionId, i64>,
        replace: impl Fn(&str) -> String,
    ) -> Result<Commit, Error> {
        let failed = |error| self.errors.error("commit the offsets", error);
        let mut request = TopicPartitionList::with_capacity(offsets.len());
        for (topic, partition) in offsets.keys() {
            request.add_partition(topic, *partition);
        }
        let committed = self.client.committed_offsets(request, REQUEST_TIMEOUT).map_err(failed)?;
        let mut list = TopicPartitionList::with_capacity(offsets.len());
        for ((topic, partition), offset) in offsets {
            let mut element = list.add_partition(topic, *partition);
            element.set_offset(Offset::Offset(*offset)).map_err(failed)?;
            if let Some(before) = committed.find_partition(topic, *partition) {
                before.error().map_err(failed)?;
                element.set_metadata(replace(before.metadata()));
            }
        }
        self.commit_list(&list)
    }
}
