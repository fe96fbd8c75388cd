//! Locks the group for a migration, and commits the migration in one transaction.

use std::collections::BTreeSet;
use std::time::Duration;

use rdkafka::topic_partition_list::{Offset, TopicPartitionList};
use tokio::task::block_in_place;
use topology_codec::internal::migration::MigrateRequest;

use super::missed_records::MissedRecords;
use super::{PartitionMigration, consent, not_migrated};
use crate::admin::driver::{Driver, blocking, error};
use crate::admin::group_lock::GroupLock;
use crate::admin::reader::REQUEST_TIMEOUT;
use crate::admin::writer::StateWriter;
use crate::client::config;
use crate::client::producer::TransactionWriter;
use crate::librdkafka::OffsetCommit;
use crate::processor::Processor;
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::ServiceError;
use crate::streams::admin_io::{Consumer as _, QuietContext};
use crate::streams::checkpoint::{CheckpointRecord, Layout, replaced_flows};

/// If this process dies, a restore waits until its transaction times out, so the timeout depends on the size.
const MIN_TIMEOUT: Duration = Duration::from_secs(30);
/// By default brokers allow 15 minutes (`transaction.max.timeout.ms`).
const MAX_TIMEOUT: Duration = Duration::from_mins(15);
/// The write throughput that every cluster is assumed to reach.
const BYTES_PER_SECOND: u64 = 1 << 20;
const RECORDS_PER_SECOND: u64 = 10_000;

/// The size of a transaction.
#[derive(Clone, Copy, Default)]
pub(super) struct Size {
    pub(super) records: u64,
    pub(super) bytes: u64,
}

/// The group of a processor, while this process is its only member.
pub(super) struct LockedGroup<'d> {
    driver: &'d Driver<MigrateRequest>,
    pub(super) layout: Layout,
    outputs: Vec<TopicSchemas>,
    /// The digest of the new flow.
    flow: u32,
    lock: GroupLock,
}

impl Size {
    pub(super) fn add(&mut self, key: &[u8], value: &[u8]) {
        self.records += 1;
        self.bytes += (key.len() + value.len()) as u64;
    }

    pub(super) fn plus(self, Self { records, bytes }: Self) -> Self {
        Self { records: self.records + records, bytes: self.bytes + bytes }
    }

    pub(super) fn timeout(self) -> Duration {
        let writing = Duration::from_secs(self.bytes / BYTES_PER_SECOND + self.records / RECORDS_PER_SECOND);
        (MIN_TIMEOUT + writing).min(MAX_TIMEOUT)
    }
}

impl<'d> LockedGroup<'d> {
    pub(super) fn join(
        processor: &Processor,
        layout: Layout,
        driver: &'d Driver<MigrateRequest>,
    ) -> Result<Self, ServiceError> {
        let count = driver.partitions(&layout.inputs)?.len();
        let lock =
            block_in_place(|| GroupLock::join(&driver.config, &layout.inputs, count, driver.service.shutdown()))?;
        let outputs = processor.application.outputs();
        let group = Self { driver, layout, outputs, flow: processor.flow_digest(), lock };
        // This aborts the transaction of a run that was killed, for which the reads would otherwise wait.
        group.connect(MIN_TIMEOUT)?;
        Ok(group)
    }

    /// The records that name the flows at the savepoint, whose answers are deleted after the migration.
    pub(super) fn replaced_flows(&self, partitions: &[PartitionMigration]) -> Vec<CheckpointRecord> {
        let mut flows = consent::paused_flows(&self.layout.inputs, self.driver);
        flows.remove(&self.flow);
        if flows.is_empty() {
            return Vec::new();
        }
        let changelogs: BTreeSet<_> = partitions.iter().map(|partition| partition.store.changelog).collect();
        changelogs.into_iter().map(|changelog| replaced_flows::record(changelog, &flows)).collect()
    }

    /// Commits the records that `write` produces, or none of them. `write` may block.
    pub(super) fn commit(
        self,
        timeout: Duration,
        missed: &MissedRecords,
        write: impl FnOnce(&StateWriter) -> Result<(), ServiceError>,
    ) -> Result<(), ServiceError> {
        let offsets = self.offsets(missed)?;
        let (writer, transaction) = self.connect(timeout)?;
        block_in_place(|| {
            transaction.open().map_err(not_migrated)?;
            let written = write(&writer).and_then(|()| transaction.flush().map_err(not_migrated));
            written.and_then(|()| self.driver.check_interrupt()).inspect_err(|_| drop(transaction.abort()))?;
            // Even unchanged offsets are committed, so that brokers reject the transaction if the lock was lost.
            let Err(cause) = transaction.commit_each(&offsets, &self.lock.metadata) else { return Ok(()) };
            if transaction.abort().is_ok() {
                return Err(not_migrated(cause));
            }
            Err(error(
                format!("cannot determine whether the state was migrated: {cause}"),
                "the state was migrated completely or not at all; run the command again",
            ))
        })
    }

    /// The offsets after the migration, with their complete metadata.
    fn offsets(&self, missed: &MissedRecords) -> Result<Vec<OffsetCommit<'static>>, ServiceError> {
        let partitions = self.driver.partitions(&self.layout.inputs)?;
        let mut list = TopicPartitionList::new();
        for (topic, partition) in &partitions {
            list.add_partition(topic, *partition);
        }
        let committed =
            blocking(|| QuietContext::consumer(&self.driver.config)?.committed_offsets(list, REQUEST_TIMEOUT))?;
        let found = partitions.into_iter().filter_map(|(topic, partition)| {
            let element = committed.find_partition(topic, partition)?;
            let offset = if let Offset::Offset(offset) = element.offset() { Some(offset) } else { None };
            missed.offset((topic, partition), offset, element.metadata())
        });
        let found = Some(found.collect::<Vec<_>>()).filter(|found| !found.is_empty());
        let help = "run the previous version until it has committed an offset; nothing was changed";
        found.ok_or_else(|| error(format!("group `{}` has no committed offsets", self.driver.group), help))
    }

    fn connect(&self, timeout: Duration) -> Result<(StateWriter, TransactionWriter), ServiceError> {
        let mut config = config::transactional_config(&self.driver.service, &self.outputs, self.driver.group);
        let timeout = timeout.as_millis().to_string();
        config.set("transaction.timeout.ms", &timeout).set("message.timeout.ms", &timeout);
        let writer = StateWriter::connect(&config, &self.outputs, &self.driver.service)?;
        let transaction = block_in_place(|| TransactionWriter::begin(writer.producer.clone())).map_err(not_migrated)?;
        Ok((writer, transaction))
    }
}
