//! Restores one store into temporary files, so that a derivation can read its rows. Nothing is written to its changelog.
//!
//! As in the restore of a task, the last identity and all schemas also apply to the values before them.

use std::collections::BTreeMap;
use std::io;

use tokio::task::block_in_place;
use topology_codec::internal::migration::MigrateRequest;
use topology_codec::state_identity::KEY;

use crate::admin::driver::{Driver, Phase, blocking, error};
use crate::admin::migrate::PartitionMigration;
use crate::admin::reader::MergingReader;
use crate::engine::RawRecord;
use crate::service::ServiceError;
use crate::streams::derivable::DerivableBranch;
use crate::streams::erased::AnyState;
use crate::streams::state::disk::checkpoint::Sealed;
use crate::streams::state::disk::directory::StateDirectory;
use crate::streams::state::disk::scratch::ScratchStore;
use crate::streams::state::evolution::is_schema_key;
use crate::streams::state::restore::of_store;
use crate::streams::state::store::RESERVED_PREFIX;
use crate::streams::watermark::checkpoint::Checkpointed;

/// One partition of the store.
pub(super) struct BaseRows {
    changelog: &'static str,
    stores: Checkpointed,
    /// The keys that have a value, each with one byte that is 1 if the value is readable.
    keys: ScratchStore,
}

/// The last identity of a changelog partition, and its schema records in order.
#[derive(Default)]
struct Description {
    identity: Option<Vec<u8>>,
    schemas: Vec<(Vec<u8>, Option<Vec<u8>>)>,
}

/// Restores all partitions of the store that a branch reads, with the rows that `migrations` leave in them.
pub(super) async fn restore(
    branch: &DerivableBranch,
    migrations: &[PartitionMigration],
    directory: &StateDirectory,
    driver: &Driver<MigrateRequest>,
) -> Result<BTreeMap<i32, BaseRows>, ServiceError> {
    let rewritten =
        migrations.iter().filter(|one| one.store.changelog == branch.base && one.migration.rewrites_values());
    let rewritten: BTreeMap<i32, &PartitionMigration> = rewritten.map(|one| (one.partition, one)).collect();
    let mut unchanged = driver.partitions(&[branch.base])?;
    unchanged.retain(|(_, partition)| !rewritten.contains_key(partition));
    // A rewritten partition has the schemas and the function order of this build.
    let converted = rewritten.iter().filter(|(_, one)| !one.migration.is_emptied);
    let mut descriptions: BTreeMap<i32, _> = converted.map(|(number, _)| (*number, Description::default())).collect();
    read(&unchanged, driver, |raw| descriptions.entry(raw.partition).or_default().observe(raw)).await?;
    let mut all = BTreeMap::new();
    for (partition, description) in descriptions {
        let mut stores = Checkpointed::new(branch.state_type);
        description.apply(&mut stores, branch.base);
        if stores.is_misread(branch.base) {
            stores = stores.restarted(branch.base);
            description.apply(&mut stores, branch.base);
        }
        all.insert(partition, BaseRows::new(stores, (branch.base, partition), directory)?);
    }
    let observe = |raw: &RawRecord<'_>| {
        if let Some(rows) = all.get_mut(&raw.partition) {
            rows.observe(raw.key.unwrap_or_default(), raw.value, raw.timestamp);
        }
    };
    read(&unchanged, driver, observe).await?;
    for (partition, rows) in &mut all {
        let Some(migration) = rewritten.get(partition) else { continue };
        block_in_place(|| {
            migration.convert(&mut |record| {
                rows.observe(record.key, record.value, record.timestamp);
                driver.check_interrupt()
            })
        })?;
    }
    Ok(all)
}

async fn read(
    partitions: &[(&'static str, i32)],
    driver: &Driver<MigrateRequest>,
    mut observe: impl FnMut(&RawRecord<'_>),
) -> Result<(), ServiceError> {
    if partitions.is_empty() {
        return Ok(());
    }
    let mut reader = blocking(|| MergingReader::open_unread(&driver.config, partitions, &[]))?;
    let process = |_, raw: &RawRecord<'_>| {
        observe(raw);
        Ok(())
    };
    driver.read(&mut reader, Phase::Comparing, process).await
}

impl Description {
    fn observe(&mut self, raw: &RawRecord<'_>) {
        let key = raw.key.unwrap_or_default();
        if key == KEY {
            self.identity = raw.value.map(<[u8]>::to_vec);
        } else if is_schema_key(key) {
            let record = (key.to_vec(), raw.value.map(<[u8]>::to_vec));
            if self.schemas.last() != Some(&record) {
                self.schemas.push(record);
            }
        }
    }

    /// Errors are ignored, because they recur when the records are applied with the values.
    fn apply(&self, stores: &mut Checkpointed, changelog: &str) {
        of_store(stores, changelog, |store| store.restore(KEY, self.identity.as_deref(), 0)).ok();
        stores.fix_order(changelog);
        for (key, value) in &self.schemas {
            of_store(stores, changelog, |store| store.restore(key, value.as_deref(), 0)).ok();
        }
        stores.end_schema_search(changelog);
    }
}

impl BaseRows {
    pub(super) fn new(
        mut stores: Checkpointed,
        (changelog, partition): (&'static str, i32),
        directory: &StateDirectory,
    ) -> Result<Self, ServiceError> {
        stores.spill(directory, partition).map_err(ServiceError::Disk)?;
        let keys = ScratchStore::open(directory, &format!("{changelog}-{partition}.keys"));
        Ok(Self { changelog, stores, keys: keys.map_err(ServiceError::Disk)? })
    }

    pub(super) fn observe(&mut self, key: &[u8], value: Option<&[u8]>, time: Option<i64>) {
        let time = time.unwrap_or_default();
        let is_readable = of_store(&mut self.stores, self.changelog, |store| store.restore(key, value, time)).is_ok();
        self.keys.put(key, value.and(Some(&[u8::from(is_readable)][..])));
        self.stores.seal_due(|_| Some(None)).into_iter().for_each(Sealed::flush);
    }

    /// Visits the key of each row, with the state that has the row. Fails if a value is unreadable. Blocks.
    pub(super) fn each(
        mut self,
        mut visit: impl FnMut(&[u8], &mut AnyState) -> Result<(), ServiceError>,
    ) -> Result<(), ServiceError> {
        let is_misread = self.stores.is_misread(self.changelog);
        let visit_key = |key: &[u8], is_readable: bool| {
            if is_misread || !is_readable {
                return Err(io::Error::other(error(
                    format!("`{}` has a value whose schema is unknown or has changed incompatibly", self.changelog),
                    "revert that edit, or rebuild the state with `topology replay`; nothing was changed",
                )));
            }
            if key.starts_with(RESERVED_PREFIX) {
                return Ok(());
            }
            visit(key, &mut self.stores.state).map_err(io::Error::other)
        };
        let visited = self.keys.each(|value| Some(value == [1]), visit_key);
        self.stores.check_disks().and(visited).map_err(|cause| cause.downcast().unwrap_or_else(ServiceError::Disk))
    }
}
