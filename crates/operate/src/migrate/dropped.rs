//! Discards the pending results of [removed stages](codec::internal::dropped), so that the new flow may start.

use std::collections::{BTreeMap, HashSet};
use std::hash::{BuildHasher as _, RandomState};

use codec::flow_record::{CHANGELOG_SUFFIX, FlowRecord};
use codec::internal::dropped::DroppedStages;
use records::offsets::Commit;
use records::partitions::PartitionId;
use records::read::Range;
use records::write::NewRecord;
use records::{Partitions, Writer};
use schema::internal::CollectMap as _;

use super::{ProcessorMigration, StoreReport};
use crate::failure::Failure;
use crate::flow_records::{self, LastFlows};
use crate::interrupt;
use crate::log;

/// The prefix of the changelog keys that belong to no entry.
const RESERVED: &[u8] = b"\xff\xfftopology-";

impl ProcessorMigration<'_> {
    /// Completes the report of a dropped stage with the number of its entries.
    pub(super) fn dropped_stage(&self, mut report: StoreReport) -> Result<StoreReport, Failure> {
        if let Some(group) = self.program.service.group() {
            let count = self.count_entries(&format!("{group}-{}{CHANGELOG_SUFFIX}", report.stage))?;
            report.verbs.extend(count.map(|count| format!("entries in its store: {count}")));
        }
        Ok(StoreReport { loses_values: true, drops_stage: true, ..report })
    }

    /// Call it while the group is empty. The offsets come last, because a plan finds the stages there, so that another
    /// run finishes an interrupted one.
    pub(super) fn drop_stages(&self) -> Result<(), Failure> {
        let service = self.program.service;
        let is_reported = self.stores.iter().any(|store| store.drops_stage);
        let Some(processor) = service.processor().filter(|_| is_reported) else { return Ok(()) };
        let group = self.context.group(self.processor())?;
        self.drop_from_records(group.id())?;
        let own = self.program.topology.pending_results(service, processor);
        let inputs = group.status.partitions.iter().filter(|one| own.inputs.contains(&one.topic));
        let offsets: BTreeMap<PartitionId, i64> =
            inputs.filter_map(|one| Some(((one.topic.clone(), one.partition), one.committed?))).collect_map();
        let without = |metadata: &str| DroppedStages::default().take_from_metadata(&own, metadata);
        match Partitions::connect(&self.context.cluster, Some(group.id()))?
            .commit_replacing_metadata(&offsets, without)?
        {
            Commit::Done => Ok(()),
            Commit::Refused => {
                Err(Failure::environment(format!("a consumer joined group `{}` during the migration", group.id()))
                    .help("stop it and run the command again"))
            }
        }
    }

    fn drop_from_records(&self, group: &str) -> Result<(), Failure> {
        let topology = self.program.topology;
        let Some(flow) = topology.flow_records().remove(&self.program.service.name) else { return Ok(()) };
        let flow = FlowRecord { prefix: topology.prefix().to_owned(), ..flow };
        let mut changelogs = self.context.client.topics()?;
        changelogs.retain(|topic| topic.starts_with(&format!("{group}-")) && topic.ends_with(CHANGELOG_SUFFIX));
        let rewritten = |(topic, mut record): (String, FlowRecord)| {
            let mut dropped = DroppedStages::default();
            dropped.take_from_record(&flow, &mut record);
            (!dropped.0.is_empty()).then(|| flow_records::changelog_record(topic, &record))
        };
        interrupt::block_on(async {
            let LastFlows { records, unread } = flow_records::last(&self.context.cluster, changelogs).await;
            if let Some(topic) = unread.first() {
                return Err(Failure::environment(format!("cannot read the previous flow from changelog `{topic}`"))
                    .help("check that this principal has Read on it, and run the command again"));
            }
            let records: Vec<NewRecord> = records.into_iter().filter_map(rewritten).collect();
            Ok(Writer::connect(&self.context.cluster)?.write(&records, |_| {}).await?)
        })
    }

    /// `None` if the changelog was deleted.
    fn count_entries(&self, changelog: &str) -> Result<Option<usize>, Failure> {
        let Some(numbers) = self.context.client.of(changelog)? else { return Ok(None) };
        let partitions: Vec<PartitionId> = numbers.into_iter().map(|number| (changelog.to_owned(), number)).collect();
        let bounds = self.context.client.bounds(&partitions)?.into_iter();
        let ranges = bounds.map(|(partition, bounds)| (partition, Range { from: bounds.first, to: Some(bounds.end) }));
        interrupt::block_on(async {
            let mut reader = log::read(&self.context.cluster, ranges.collect_map())?;
            let hasher = RandomState::new();
            let mut keys = HashSet::new();
            while let Some(record) = reader.next().await? {
                let Some(key) = record.key.as_deref().filter(|key| !key.starts_with(RESERVED)) else { continue };
                let hash = hasher.hash_one((record.place.partition, key));
                if record.value.is_some() {
                    keys.insert(hash);
                } else {
                    keys.remove(&hash);
                }
            }
            Ok(Some(keys.len()))
        })
    }
}
