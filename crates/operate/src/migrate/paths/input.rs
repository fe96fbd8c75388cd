//! Reads and commits the offsets of one group in one topic.

use std::collections::BTreeMap;

use codec::flow_record::{GroupInput, Refusal};
use codec::internal::offset_metadata::{Mark, OffsetMetadata};
use records::internal::committed;
use records::offsets::Commit;
use records::partitions::{Bounds, PartitionId};
use records::read::Range;
use records::{Cluster, Partitions};
use schema::internal::CollectMap as _;

use super::PathMigration;
use crate::failure::Failure;
use crate::offsets::Offsets;
use crate::operations::context::{self, ClusterContext};
use crate::operations::plan::paths::on_cluster;
use crate::{interrupt, log};

/// The offsets of an input at one moment.
pub(super) struct InputOffsets {
    group: String,
    client: Partitions,
    /// Empty if the topic does not exist. The ends are before any open transaction.
    bounds: BTreeMap<PartitionId, Bounds>,
    committed: BTreeMap<PartitionId, (i64, String)>,
}

impl PathMigration<'_> {
    pub(super) fn offsets(&self, input: &GroupInput) -> Result<InputOffsets, Failure> {
        InputOffsets::fetch(self.context, self.group_id(&input.group), &on_cluster(self.topology, &input.topic))
    }

    /// The number of offsets between two positions, or 0 if none of them is a record.
    pub(super) fn distance(&self, one: &Offsets, other: &Offsets) -> Result<i64, Failure> {
        let pairs = one.iter().filter_map(|(partition, one)| Some((partition, *one, *other.get(partition)?)));
        let pairs: Vec<_> = pairs.filter(|(_, one, other)| one != other).collect();
        if pairs.is_empty() {
            return Ok(0);
        }
        let count = pairs.iter().map(|(_, one, other)| (one - other).abs()).sum();
        let ranges = pairs.into_iter().map(|(partition, one, other)| {
            (partition.clone(), Range { from: one.min(other), to: Some(one.max(other)) })
        });
        interrupt::block_on(async {
            let mut reader = log::read(&self.context.cluster, ranges.collect_map())?;
            while let Some(record) = reader.next().await? {
                if !record.is_watermark() {
                    return Ok(count);
                }
            }
            Ok(0)
        })
    }

    /// The lag of a group up to these ends, or 0 if it has read every record before them.
    pub(super) fn lag(&self, offsets: &InputOffsets, ends: &Offsets) -> Result<i64, Failure> {
        let mut next = offsets.next();
        next.retain(|partition, offset| ends.get(partition).is_some_and(|end| *offset < *end));
        // An open transaction hides the committed records after it.
        if offsets.bounds.iter().any(|(partition, bounds)| ends.get(partition).is_some_and(|end| bounds.end < *end)) {
            return Ok(next.iter().map(|(partition, offset)| ends[partition] - offset).sum());
        }
        self.distance(&next, ends)
    }
}

impl InputOffsets {
    pub(super) fn fetch(context: &ClusterContext, group: String, topic: &str) -> Result<Self, Failure> {
        let numbers = context.client.of(topic)?.unwrap_or_default();
        let partitions: Vec<PartitionId> = numbers.into_iter().map(|number| (topic.to_owned(), number)).collect();
        let client = Partitions::connect(&context.cluster, Some(&group))?;
        let mut committed = if partitions.is_empty() { BTreeMap::new() } else { committed(&client, &partitions)? };
        committed.retain(|_, (_, metadata)| !Refusal::is_placeholder(metadata));
        Ok(Self { group, client, bounds: context.client.bounds(&partitions)?, committed })
    }

    pub(super) fn exist(&self) -> bool {
        !self.committed.is_empty()
    }

    pub(super) fn has_had_records(&self) -> bool {
        self.bounds.values().any(|bounds| bounds.end > 0)
    }

    /// Where the group continues in each partition.
    pub(super) fn next(&self) -> Offsets {
        let next = |(partition, bounds): (&PartitionId, &Bounds)| {
            (partition.clone(), self.committed.get(partition).map_or(bounds.first, |(offset, _)| *offset))
        };
        self.bounds.iter().map(next).collect_map()
    }

    /// The present ends of the partitions, after any open transaction.
    pub(super) fn ends(&self, context: &ClusterContext) -> Result<Offsets, Failure> {
        let mut properties = context::properties(&context.connection);
        properties.insert("isolation.level".to_owned(), "read_uncommitted".to_owned());
        let cluster = Cluster::new(properties).with_credentials(context.connection.credentials().clone());
        let partitions: Vec<PartitionId> = self.bounds.keys().cloned().collect();
        let bounds = Partitions::connect(&cluster, None)?.bounds(&partitions)?;
        Ok(bounds.into_iter().map(|(partition, bounds)| (partition, bounds.end)).collect_map())
    }

    pub(super) fn metadata(&self) -> impl Iterator<Item = OffsetMetadata> {
        self.committed.values().map(|(_, metadata)| OffsetMetadata::parse(metadata))
    }

    /// The input that the `Replaced` mark names.
    pub(super) fn successor(&self) -> Option<GroupInput> {
        self.metadata().find_map(|metadata| match metadata.mark {
            Some(Mark::Replaced(successor)) => Some(successor),
            _ => None,
        })
    }

    pub(super) fn commit(&self, offsets: &Offsets, metadata: impl Fn(&str) -> String) -> Result<(), Failure> {
        if offsets.is_empty() || self.client.commit_replacing_metadata(offsets, metadata)? == Commit::Done {
            return Ok(());
        }
        Err(Failure::environment(format!("a consumer has joined group `{}` during the migration", self.group)))
    }
}
