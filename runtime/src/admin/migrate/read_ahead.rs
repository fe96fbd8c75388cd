//! Reads the changelogs while the instances still run, so that only their last records are read during the pause.
//!
//! Nothing is decided here. The partitions are surveyed again once the group is locked, and are read again from their
//! start unless the result is the same.

use std::env::temp_dir;
use std::path::Path;

use tokio::task::block_in_place;
use topology_codec::internal::migration::MigrateRequest;

use super::disk_error;
use super::partition::PartitionMigration;
use crate::admin::driver::{Driver, Phase, ProcessError, blocking};
use crate::admin::reader::MergingReader;
use crate::engine::RawRecord;
use crate::service::ServiceError;
use crate::streams::checkpoint::LogIdentity;
use crate::streams::state::disk::budget::Budget;
use crate::streams::state::disk::directory::StateDirectory;

/// Partitions that have been read up to some offsets.
pub(super) struct ReadAhead {
    partitions: Vec<PartitionMigration>,
    read: PartitionRead,
}

/// A read of the partitions that need a migration, which can be continued.
struct PartitionRead {
    names: Vec<(&'static str, i32)>,
    reader: MergingReader,
    logs: Vec<LogIdentity>,
}

impl ReadAhead {
    /// Reads the partitions to their current ends; `None` if there are none.
    pub(super) async fn start(
        mut partitions: Vec<PartitionMigration>,
        driver: &Driver<MigrateRequest>,
    ) -> Result<Option<Self>, ServiceError> {
        if partitions.is_empty() {
            return Ok(None);
        }
        let mut read = PartitionRead::open(&mut partitions, driver)?;
        read.catch_up(&mut partitions, driver).await?;
        block_in_place(|| partitions.iter_mut().try_for_each(PartitionMigration::measure))?;
        Ok(Some(Self { partitions, read }))
    }

    /// Moves what has been read into `partitions`, unless they or their topics have changed since.
    fn resume(self, partitions: &mut [PartitionMigration]) -> Option<PartitionRead> {
        let is_same = self.read.names == names(partitions)
            && partitions.iter().zip(&self.partitions).all(|(now, before)| now.migration == before.migration)
            && blocking(|| self.read.reader.logs()).is_ok_and(|logs| logs == self.read.logs);
        is_same.then(|| {
            partitions.iter_mut().zip(self.partitions).for_each(|(now, before)| now.continue_from(before));
            self.read
        })
    }
}

/// Reads the partitions to their ends.
pub(super) async fn read(
    partitions: &mut [PartitionMigration],
    ahead: Option<ReadAhead>,
    driver: &Driver<MigrateRequest>,
) -> Result<(), ServiceError> {
    if partitions.is_empty() {
        return Ok(());
    }
    let resumed = ahead.and_then(|ahead| ahead.resume(partitions));
    let mut read = resumed.map_or_else(|| PartitionRead::open(partitions, driver), Ok)?;
    read.catch_up(partitions, driver).await
}

impl PartitionRead {
    /// The entries of the partitions share the memory budget of the stores on disk.
    fn open(partitions: &mut [PartitionMigration], driver: &Driver<MigrateRequest>) -> Result<Self, ServiceError> {
        let settings = driver.service.settings();
        let path = settings.state_dir().map_or_else(temp_dir, Path::to_owned);
        let directory = StateDirectory::new(path, Budget::new(settings.state_memory()));
        let names = names(partitions);
        partitions.iter_mut().try_for_each(|one| one.open(&directory, names.len())).map_err(disk_error)?;
        let reader = blocking(|| MergingReader::open(&driver.config, &names))?;
        Ok(Self { names, logs: blocking(|| reader.logs())?, reader })
    }

    async fn catch_up(
        &mut self,
        partitions: &mut [PartitionMigration],
        driver: &Driver<MigrateRequest>,
    ) -> Result<(), ServiceError> {
        let Self { names, reader, logs } = self;
        blocking(|| reader.extend_to_ends())?;
        let observe = |topic, raw: &RawRecord<'_>| match names.iter().position(|name| *name == (topic, raw.partition)) {
            Some(index) => partitions[index].observe(raw).map_err(ProcessError::Fatal),
            None => Ok(()),
        };
        driver.read(reader, Phase::Comparing, observe).await?;
        for ((topic, partition, end), log) in reader.ends().zip(&*logs) {
            if let Some(index) = names.iter().position(|name| *name == (topic, partition)) {
                partitions[index].set_end(log.topic, end);
            }
        }
        Ok(())
    }
}

fn names(partitions: &[PartitionMigration]) -> Vec<(&'static str, i32)> {
    partitions.iter().map(|one| (one.store.changelog, one.partition)).collect()
}
