//! Finds the records that stores miss: those since the removal of a stage that returns, those in flight that `--force`
//! discards, and the updates in flight that derived stores already include. Also changes the group's offsets and the checkpoints, so that the new flow starts without them.

use std::collections::{BTreeMap, BTreeSet};

use topology_codec::internal::migration::{Force, MigrateRequest, Returning, retracts};
use topology_codec::pack;

use super::partition::{DeclaredStore, PartitionMigration};
use crate::admin::driver::{Driver, Phase, blocking};
use crate::admin::reader::MergingReader;
use crate::engine::RawRecord;
use crate::engine::group::checkpointer::GroupOffset;
use crate::engine::watermark::Framing;
use crate::librdkafka::OffsetCommit;
use crate::processor::Processor;
use crate::service::ServiceError;
use crate::streams::checkpoint::{CheckpointRecord, Layout, Recovery, STORE_KEY};
use crate::streams::watermark::checkpoint::{self, Checkpoint};

#[derive(Default)]
pub(super) struct MissedRecords {
    /// The retired changelogs, each with its id in the offset metadata.
    pub(super) returning: BTreeMap<&'static str, (Returning, u64)>,
    /// The number of discarded records in each internal topic.
    pub(super) in_flight: BTreeMap<&'static str, usize>,
    changelogs: Vec<&'static str>,
    /// Where the processor continues, including the offsets that only its checkpoints have.
    offsets: Vec<GroupOffset>,
    /// The internal topics whose readers are recomputed from the rows that have caused their records.
    superseded: BTreeSet<&'static str>,
    /// The ends of the internal topics whose records are skipped.
    ends: Vec<(&'static str, i32, i64)>,
}

impl MissedRecords {
    pub(super) async fn find(
        processor: &Processor,
        stores: &[DeclaredStore],
        force: Force,
        driver: &Driver<MigrateRequest>,
    ) -> Result<Self, ServiceError> {
        let Some(layout) = processor.layout() else { return Ok(Self::default()) };
        let recovery = blocking(|| Recovery::new(layout.clone(), &driver.config, driver.service.shutdown()))?;
        let identities = stores.iter().map(|store| (store.changelog, &store.identity));
        let returning = blocking(|| recovery.returning(identities))?;
        let mut missed = Self { returning, changelogs: layout.changelogs, ..Self::default() };
        if force == Force::StoresAndRecords || !missed.returning.is_empty() {
            missed.offsets = blocking(|| recovery.offsets())?;
        }
        if force == Force::StoresAndRecords {
            let mut partitions = driver.partitions(&layout.inputs)?;
            partitions.retain(|(topic, _)| layout.internal.contains(topic));
            missed.in_flight = missed.skip_unread(&partitions, driver).await?;
        }
        Ok(missed)
    }

    /// Notes the topics that only the branches read which these migrations derive.
    pub(super) fn skip_derived(
        &mut self,
        processor: &Processor,
        stores: &[DeclaredStore],
        outdated: &[PartitionMigration],
    ) {
        let stages: BTreeSet<&str> = outdated
            .iter()
            .flat_map(|one| &one.migration.derivation)
            .flat_map(|it| &it.stages)
            .map(String::as_str)
            .collect();
        let branches =
            processor.streams.derivable.iter().filter(|it| it.results.iter().any(|(stage, _)| stages.contains(stage)));
        let derived: BTreeSet<&str> = branches.flat_map(|branch| &branch.results).map(|(_, topic)| *topic).collect();
        let inputs = stores.iter().filter(|store| derived.contains(store.changelog)).flat_map(|store| &store.inputs);
        self.superseded = inputs.copied().filter(|topic| processor.application.own_topics.contains(topic)).collect();
    }

    /// Finds the ends of those topics. The group must be locked.
    pub(super) async fn locate_superseded(
        &mut self,
        layout: &Layout,
        driver: &Driver<MigrateRequest>,
    ) -> Result<(), ServiceError> {
        if self.superseded.is_empty() || !self.ends.is_empty() {
            return Ok(());
        }
        self.offsets =
            blocking(|| Recovery::new(layout.clone(), &driver.config, driver.service.shutdown())?.offsets())?;
        let partitions = driver.partitions(&Vec::from_iter(self.superseded.clone()))?;
        self.skip_unread(&partitions, driver).await.map(drop)
    }

    /// Whether the new flow reads none of the records that an internal topic has now.
    pub(super) fn skips(&self, topic: &str) -> bool {
        self.superseded.contains(topic) || self.ends.iter().any(|end| end.0 == topic)
    }

    /// Skips the unread records of these partitions, and returns their number in each topic that has any.
    async fn skip_unread(
        &mut self,
        partitions: &[(&'static str, i32)],
        driver: &Driver<MigrateRequest>,
    ) -> Result<BTreeMap<&'static str, usize>, ServiceError> {
        let mut counts = BTreeMap::new();
        if partitions.is_empty() {
            return Ok(counts);
        }
        let mut reader = blocking(|| MergingReader::open_unread(&driver.config, partitions, &self.offsets))?;
        let count = |topic: &'static str, raw: &RawRecord<'_>| {
            if !matches!(Framing::of(raw), Framing::Marker(_)) {
                *counts.entry(topic).or_default() +=
                    raw.header(pack::HEADER).and_then(pack::declared_count).unwrap_or(1);
            }
            Ok(())
        };
        driver.read(&mut reader, Phase::Comparing, count).await?;
        if !counts.is_empty() {
            self.ends = reader.ends().collect();
        }
        Ok(counts)
    }

    /// The changelogs whose values cannot be used. An aggregation that misses an update would retract it later.
    pub(super) fn unusable(&self, stores: &[DeclaredStore]) -> BTreeSet<&'static str> {
        let is_unusable = |store: &&DeclaredStore| {
            let misses_records = store.inputs.iter().any(|input| self.in_flight.contains_key(input));
            self.starts_as_new(store.changelog) || (misses_records && retracts(&store.identity))
        };
        stores.iter().filter(is_unusable).map(|store| store.changelog).collect()
    }

    /// A line of a report for each topic whose records are discarded. Some of them may have been processed.
    pub(super) fn lines(&self) -> impl Iterator<Item = String> {
        self.in_flight.iter().map(|(topic, count)| {
            format!("records or partial aggregates in flight that are discarded from `{topic}`: up to {count}")
        })
    }

    /// The offset to commit in an input partition, given the one that the group has.
    pub(super) fn offset(
        &self,
        (topic, partition): (&'static str, i32),
        committed: Option<i64>,
        metadata: &str,
    ) -> Option<OffsetCommit<'static>> {
        let end = self.ends.iter().find(|end| (end.0, end.1) == (topic, partition)).map(|end| end.2);
        let recovered = || self.offsets.iter().find(|own| own.topic == topic && own.partition == partition)?.offset;
        let metadata =
            self.returning.values().fold(metadata.to_owned(), |text, (_, id)| Returning::reinstate(&text, *id));
        Some(OffsetCommit { topic, partition, offset: end.or(committed).or_else(recovered)?, metadata })
    }

    /// The checkpoints to write after all other records.
    pub(super) async fn checkpoints(
        &self,
        stores: &[DeclaredStore],
        driver: &Driver<MigrateRequest>,
    ) -> Result<Vec<CheckpointRecord>, ServiceError> {
        let mut partitions = driver.partitions(&self.changelogs)?;
        partitions.retain(|(changelog, _)| !self.ends.is_empty() || self.starts_as_new(changelog));
        if partitions.is_empty() {
            return Ok(Vec::new());
        }
        let mut reader = blocking(|| MergingReader::open_unread(&driver.config, &partitions, &[]))?;
        let mut records = BTreeMap::new();
        let observe = |changelog: &'static str, raw: &RawRecord<'_>| {
            let key = raw.key.unwrap_or_default();
            let has_offsets = matches!(key.strip_prefix(STORE_KEY), Some([] | [b'/', ..]));
            let is_deleted = self.starts_as_new(changelog);
            if key == checkpoint::KEY || (has_offsets && is_deleted) {
                let kept = raw.value.filter(|_| !is_deleted);
                let mut inputs =
                    stores.iter().filter(|store| store.changelog == changelog).flat_map(|store| &store.inputs);
                // Any other task keeps its progress in what it has read, and repeats the markers that were skipped.
                let skips = !self.in_flight.is_empty() || inputs.any(|input| self.skips(input));
                let adapt = if skips { Checkpoint::without_offsets } else { Checkpoint::without_markers };
                let value =
                    kept.map(|old| Checkpoint::read(old).map_or_else(|_| old.to_vec(), |old| adapt(old).to_bytes()));
                records.insert((changelog, raw.partition, key.to_vec()), value);
            }
            Ok(())
        };
        driver.read(&mut reader, Phase::Comparing, observe).await?;
        let record = |((changelog, partition, key), value)| CheckpointRecord { changelog, partition, key, value };
        Ok(records.into_iter().map(record).collect())
    }

    fn starts_as_new(&self, changelog: &str) -> bool {
        self.returning.get(changelog).is_some_and(|(returning, _)| *returning != Returning::Kept)
    }
}
