//! Reads the copy progress of a topic rename.
//!
//! The progress is stored as the committed offsets of a group that has no members: for each old partition the next
//! offset to copy, and for each new partition the offset that this record gets. The group is named after the id of the
//! new topic, so the copy restarts if that topic is recreated.

use std::collections::BTreeMap;

use krafka::admin::{ListOffsetsOptions, OffsetSpec, TopicPartition};
use schema::internal::CollectMap as _;

use super::{ObservedRename, Stretch};
use crate::client::cluster::Cluster;
use crate::client::cluster::errors::failed;
use crate::client::cluster::offsets::{CommittedOffsets, leader_unavailable};
use crate::model::error::Error;

/// The name prefix of the groups that store copy progress. It is a stored format, and must never change.
pub(crate) const PROGRESS_GROUP_PREFIX: &str = "__topology_rename.1.";

impl Cluster {
    /// Reads the old topic of a rename, and how much of it has been copied. The new topic need not exist yet.
    pub(crate) async fn rename(&self, old: &str, new: &str) -> Result<ObservedRename, Error> {
        let count = self.partition_count(old);
        let ends = self.bounds(old, OffsetSpec::Latest, ListOffsetsOptions::default()).await?;
        let stable = self.bounds(old, OffsetSpec::Latest, ListOffsetsOptions::default().read_committed(true)).await?;
        let begins = self.bounds(old, OffsetSpec::Earliest, ListOffsetsOptions::default()).await?;
        let written = self.bounds(new, OffsetSpec::Latest, ListOffsetsOptions::default()).await?;
        let progress = if written.is_empty() {
            CommittedOffsets::new()
        } else {
            self.committed_offsets(&self.progress_group(new)).await?
        };
        let stretch = |(number, (begin, end)): (i32, (&i64, &i64))| Stretch {
            begin: *begin,
            end: *end,
            copied: progress.get(&(old.to_owned(), number)).copied().flatten(),
        };
        let seen = self.topic_usage(&BTreeMap::from([(old.to_owned(), count)])).await?.remove(old);
        let partitions: Vec<Stretch> = (0..).zip(begins.iter().zip(&ends)).map(stretch).collect();
        let new_begins = self.bounds(new, OffsetSpec::Earliest, ListOffsetsOptions::default()).await?;
        let deleted = (0..).zip(partitions.iter().zip(new_begins)).filter_map(|(number, (stretch, new_begin))| {
            let retained = (progress.get(&(new.to_owned(), number)).copied()?? - new_begin).max(0);
            // Only the old topic has offset gaps, so the number of missing copies is at most the new log start offset.
            u64::try_from((stretch.next() - stretch.begin - retained).min(new_begin)).ok()
        });
        let mut described: BTreeMap<_, _> = self.overview().topics.remove_entry(old).into_iter().collect_map();
        self.describe(&described.keys().cloned().collect::<Vec<_>>(), &mut described).await?;
        Ok(ObservedRename {
            from: old.to_owned(),
            old: described.remove(old).unwrap_or_default(),
            deleted_copies: deleted.sum(),
            partitions,
            is_in_transaction: stable.iter().zip(&ends).any(|(stable, end)| stable < end),
            seen: seen.unwrap_or_default(),
            is_new_in_use: written.iter().any(|end| *end > 0),
        })
    }

    /// The group whose committed offsets store the progress of the copy to this topic.
    pub(super) fn progress_group(&self, new: &str) -> String {
        let id = krafka::__private::kafka_metadata(&self.kafka).topic_id_for_name(new).filter(|id| *id != [0; 16]);
        let name = id.map_or_else(|| new.to_owned(), |id| format!("{:032x}", u128::from_be_bytes(id)));
        format!("{PROGRESS_GROUP_PREFIX}{name}")
    }

    /// 0 for a topic that does not exist.
    fn partition_count(&self, topic: &str) -> u32 {
        let count = krafka::__private::kafka_metadata(&self.kafka).partition_count(topic);
        count.and_then(|count| count.try_into().ok()).unwrap_or_default()
    }

    /// Lists an offset of each partition of a topic, in partition order.
    async fn bounds(&self, topic: &str, spec: OffsetSpec, options: ListOffsetsOptions) -> Result<Vec<i64>, Error> {
        let numbers = (0..self.partition_count(topic)).map(u32::cast_signed);
        let specs = numbers.clone().map(|number| (TopicPartition::new(topic, number), spec));
        let action = "return the start and end offsets of its partitions";
        let mut responses = self.admin.list_offsets(specs, options).await.map_err(|error| failed(action, error))?;
        let offset = |number| match responses.remove(&TopicPartition::new(topic, number)) {
            Some(response) => response.map(|response| response.offset).map_err(|error| failed(action, error)),
            None => Err(leader_unavailable(&(topic.to_owned(), number))),
        };
        numbers.map(offset).collect()
    }
}
