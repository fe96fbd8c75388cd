//! Checks that no changelog has lost rows, because results that were derived from the rest would replace correct ones.

use topology_codec::internal::migration::MigrateRequest;

use super::base_rows::scratch_directory;
use super::derive::not_derivable;
use crate::admin::driver::{Driver, Phase, blocking};
use crate::admin::reader::MergingReader;
use crate::engine::RawRecord;
use crate::service::ServiceError;
use crate::streams::checkpoint::{CheckpointRecord, Layout, Recovery, Rewrite};
use crate::streams::state::disk::scratch::ScratchStore;
use crate::streams::state::elements::ElementStore;
use crate::streams::state::store::RESERVED_PREFIX;

const LOST: &str = "a changelog has lost records";

/// Checks the changelogs in `bases`. Returns new checkpoints for those in `derived`, whose key counts become outdated.
pub(super) async fn require(
    layout: &Layout,
    bases: &[&str],
    derived: &[&str],
    driver: &Driver<MigrateRequest>,
) -> Result<Vec<CheckpointRecord>, ServiceError> {
    let recovery = blocking(|| Recovery::new(layout.clone(), &driver.config, driver.service.shutdown()))?;
    let rewrite = blocking(|| Rewrite::new(&recovery))?;
    if blocking(|| rewrite.has_recreated_changelog())? {
        return Err(not_derivable(LOST));
    }
    // An idle partition keeps the checkpoint from before an adoption. As in a restore, its key count decides.
    for (partition, keys) in blocking(|| rewrite.moved_logs())? {
        if bases.contains(&partition.0) && keys != Some(count_keys(partition, driver).await?) {
            return Err(not_derivable(LOST));
        }
    }
    let mut checkpoints = blocking(|| rewrite.in_place())?;
    checkpoints.retain(|checkpoint| derived.contains(&checkpoint.changelog));
    Ok(checkpoints)
}

async fn count_keys(partition: (&'static str, i32), driver: &Driver<MigrateRequest>) -> Result<i64, ServiceError> {
    let directory = scratch_directory(driver);
    let keys = ScratchStore::open(&directory, &format!("{}-{}.count", partition.0, partition.1));
    let keys = keys.map_err(ServiceError::Disk)?;
    let mut reader = blocking(|| MergingReader::open_unread(&driver.config, &[partition], &[]))?;
    let observe = |_, raw: &RawRecord<'_>| {
        let key = raw.key.unwrap_or_default();
        if ElementStore::owns(key) || !key.starts_with(RESERVED_PREFIX) {
            keys.put(key, raw.value.and(Some(&[1][..])));
        }
        Ok(())
    };
    driver.read(&mut reader, Phase::Comparing, observe).await?;
    let mut count = 0;
    let add = |_: &[u8], ()| {
        count += 1;
        Ok(())
    };
    keys.each(|_| Some(()), add).map_err(ServiceError::Disk)?;
    Ok(count)
}
