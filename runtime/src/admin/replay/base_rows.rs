//! Collects the rows of one store, and restores them one at a time for a derivation. Nothing is written to its changelog.
//!
//! As in the restore of a task, the last identity and all schemas also apply to the values before them.

use std::collections::BTreeMap;
use std::env::temp_dir;
use std::io;
use std::path::Path;

use tokio::task::block_in_place;
use topology_codec::internal::migration::MigrateRequest;
use topology_codec::state_identity::KEY;

use super::latest_values::LatestValues;
use crate::admin::driver::{Driver, Phase, blocking, error};
use crate::admin::migrate::PartitionMigration;
use crate::admin::reader::MergingReader;
use crate::engine::RawRecord;
use crate::processor::Processor;
use crate::service::ServiceError;
use crate::streams::erased::{AnyState, StateType};
use crate::streams::state::disk::budget::Budget;
use crate::streams::state::disk::checkpoint::Sealed;
use crate::streams::state::disk::directory::StateDirectory;
use crate::streams::state::elements::ElementStore;
use crate::streams::state::evolution::is_schema_key;
use crate::streams::state::restore::of_store;
use crate::streams::state::store::RESERVED_PREFIX;
use crate::streams::watermark::checkpoint::Checkpointed;

/// One partition of the store.
pub(in crate::admin) struct BaseRows {
    changelog: &'static str,
    partition: i32,
    state_type: StateType,
    directory: StateDirectory,
    description: Description,
    has_elements: bool,
    /// The records so far, or why one of them was lost.
    values: io::Result<LatestValues>,
}

/// The last identity of a changelog partition, and its schema records in order.
#[derive(Default)]
struct Description {
    identity: Option<Vec<u8>>,
    schemas: Vec<(Vec<u8>, Option<Vec<u8>>)>,
}

/// Whether this build can restore every value of a changelog.
pub(in crate::admin) async fn is_readable(
    processor: &Processor,
    changelog: &'static str,
    driver: &Driver<MigrateRequest>,
) -> Result<bool, ServiceError> {
    let Some(store) = processor.streams.state_types.iter().find(|store| store.0 == changelog) else { return Ok(true) };
    for rows in restore(*store, &mut [], &scratch_directory(driver), driver).await?.into_values() {
        match block_in_place(|| rows.each(|_, _| Ok(()))) {
            Err(ServiceError::Record { .. }) => return Ok(false),
            other => other?,
        }
    }
    Ok(true)
}

pub(super) fn scratch_directory(driver: &Driver<MigrateRequest>) -> StateDirectory {
    let settings = driver.service.settings();
    StateDirectory::new(
        settings.state_dir().map_or_else(temp_dir, Path::to_owned),
        Budget::new(settings.state_memory()),
    )
}

/// Restores all partitions of a store, with the rows that `migrations` leave in them.
pub(super) async fn restore(
    (changelog, state_type): (&'static str, StateType),
    migrations: &mut [PartitionMigration],
    directory: &StateDirectory,
    driver: &Driver<MigrateRequest>,
) -> Result<BTreeMap<i32, BaseRows>, ServiceError> {
    let own = migrations.iter_mut().filter(|one| one.store.changelog == changelog);
    let collected: BTreeMap<i32, BaseRows> = own.filter_map(|one| Some((one.partition, one.take_rows()?))).collect();
    let rewritten = migrations.iter().filter(|one| one.store.changelog == changelog && one.migration.rewrites_values());
    let rewritten: BTreeMap<i32, &PartitionMigration> = rewritten.map(|one| (one.partition, one)).collect();
    let mut unchanged = driver.partitions(&[changelog])?;
    let empty = |&(_, partition): &(&str, i32)| {
        (partition, BaseRows::new((changelog, state_type), partition, directory, unchanged.len()))
    };
    let mut all: BTreeMap<i32, BaseRows> = unchanged.iter().map(empty).collect();
    unchanged.retain(|(_, partition)| !rewritten.contains_key(partition) && !collected.contains_key(partition));
    all.extend(collected);
    let observe = |raw: &RawRecord<'_>| {
        if let Some(rows) = all.get_mut(&raw.partition) {
            rows.observe(raw.key.unwrap_or_default(), raw.value, raw.timestamp);
        }
    };
    read(&unchanged, driver, observe).await?;
    for (partition, rows) in &mut all {
        let Some(migration) = rewritten.get(partition).filter(|one| !one.migration.is_emptied) else { continue };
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
    fn observe(&mut self, key: &[u8], value: Option<&[u8]>) {
        if key == KEY {
            self.identity = value.map(<[u8]>::to_vec);
        } else if is_schema_key(key) {
            let record = (key.to_vec(), value.map(<[u8]>::to_vec));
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
    /// One of `count` partitions that share the memory budget of `directory`.
    pub(in crate::admin) fn new(
        (changelog, state_type): (&'static str, StateType),
        partition: i32,
        directory: &StateDirectory,
        count: usize,
    ) -> Self {
        Self {
            changelog,
            partition,
            state_type,
            directory: directory.clone(),
            description: Description::default(),
            has_elements: false,
            values: Ok(LatestValues::new(directory.clone(), directory.memory() / 2 / count.max(1))),
        }
    }

    pub(in crate::admin) fn observe(&mut self, key: &[u8], value: Option<&[u8]>, time: Option<i64>) {
        self.description.observe(key, value);
        self.has_elements |= ElementStore::owns(key);
        if let Ok(values) = &mut self.values
            && let Err(cause) = values.put(key, value, time.unwrap_or_default())
        {
            self.values = Err(cause);
        }
    }

    /// Visits the key of each row, with a state that has the row. Fails if a value is unreadable. Blocks.
    pub(super) fn each(
        self,
        visit: impl FnMut(&[u8], &mut AnyState) -> Result<(), ServiceError>,
    ) -> Result<(), ServiceError> {
        let mut stores = Checkpointed::new(self.state_type);
        self.description.apply(&mut stores, self.changelog);
        if stores.is_misread(self.changelog) {
            stores = stores.restarted(self.changelog);
            self.description.apply(&mut stores, self.changelog);
        }
        let visited = self.restore_each(&mut stores, visit);
        stores.check_disks().and(visited).map_err(|cause| cause.downcast().unwrap_or_else(ServiceError::Disk))
    }

    fn restore_each(
        self,
        stores: &mut Checkpointed,
        mut visit: impl FnMut(&[u8], &mut AnyState) -> Result<(), ServiceError>,
    ) -> io::Result<()> {
        let Self { changelog, has_elements, .. } = self;
        let mut values = self.values?;
        let put = |stores: &mut Checkpointed, key: &[u8], value: Option<&[u8]>, time: i64| {
            let restored = of_store(stores, changelog, |store| store.restore(key, value, time));
            stores.seal_due(|_| Some(None)).into_iter().for_each(Sealed::flush);
            restored.map_err(|_| unreadable(changelog))
        };
        // A row needs the elements of its collections, whose keys do not sort next to its own.
        if has_elements {
            stores.spill(&self.directory, self.partition)?;
            values.each(
                |key, value, time| if ElementStore::owns(key) { put(stores, key, Some(value), time) } else { Ok(()) },
            )?;
        }
        values.each(|key, value, time| {
            if !ElementStore::owns(key) {
                put(stores, key, Some(value), time)?;
            }
            if key.starts_with(RESERVED_PREFIX) {
                return Ok(());
            }
            visit(key, &mut stores.state).map_err(io::Error::other)?;
            if has_elements { Ok(()) } else { put(stores, key, None, time) }
        })?;
        if stores.is_misread(changelog) { Err(unreadable(changelog)) } else { Ok(()) }
    }
}

fn unreadable(changelog: &str) -> io::Error {
    io::Error::other(error(
        format!("`{changelog}` has a value whose schema is unknown or has changed incompatibly"),
        "revert that edit, or rebuild the state with `topology replay`; nothing was changed",
    ))
}
