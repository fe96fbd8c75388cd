//! Converts the state of an earlier flow for the flow of this build, for `topology migrate`.
//!
//! All stores are converted in one transaction, while the group is locked. Every entry of a converted store is written
//! again, so a restore arrives at the new state from any snapshot. Other stores and the source offsets stay as they are.
//!
//! * [`rollout`]: decides whether a command without the CLI has anything to do.
//! * [`survey`]: finds the changelog partitions that need a migration.
//! * [`missed_records`]: the stages that return, and the records in flight under `--force`.
//! * [`conflicts`]: refuses the edits that only the CLI can migrate.
//! * [`partition`]: collects the entries of one of them, and converts them.
//! * [`read_ahead`]: reads them before the instances stop. [`status`] reports the progress.
//! * [`transaction`]: locks the group, and commits.

pub(super) mod rollout;
mod survey;
mod missed_records;
mod conflicts;
mod partition;
mod read_ahead;
mod status;
mod transaction;

use std::fmt::Display;
use std::io;

use tokio::task::block_in_place;
use topology_codec::internal::migration::{Force, MigrateRequest, MigratedStore};
use topology_codec::internal::migration_status::MigrationStatus;

use super::driver::{Driver, blocking, error};
use super::replay::DerivedRows;
use super::savepoint::Savepoint;
use super::terminal::note;
use super::writer::{StateRecord, StateWriter};
use crate::client::standalone::with_small_fetches;
use crate::processor::Processor;
use crate::service::ServiceError;
use crate::streams::checkpoint::Recovery;
use missed_records::MissedRecords;
pub(super) use partition::PartitionMigration;
use read_ahead::ReadAhead;
pub(super) use status::RowCounter;
use transaction::{LockedGroup, Size};

/// Whether a migration may delete the stored values of a field.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Losses {
    Accepted,
    Refused,
}

/// Runs a request of the CLI, which has asked about the losses itself.
pub(super) async fn run(
    processor: Processor,
    request: MigrateRequest,
    driver: Driver<MigrateRequest>,
) -> Result<(), ServiceError> {
    migrate(processor, request, Losses::Accepted, driver).await
}

pub(super) async fn migrate(
    processor: Processor,
    mut request: MigrateRequest,
    losses: Losses,
    mut driver: Driver<MigrateRequest>,
) -> Result<(), ServiceError> {
    driver.config = with_small_fetches(driver.config);
    let layout = processor.layout().filter(|layout| !layout.repair.is_aggregate);
    let layout = layout.ok_or_else(|| error("the service has no state to migrate", "name a stateful processor"))?;
    // This names a changelog that does not exist yet.
    driver.partitions(&layout.changelogs)?;
    blocking(|| Recovery::new(layout.clone(), &driver.config, driver.service.shutdown())?.check_cluster_if_unknown())??;
    // Running instances drain their records.
    if request.force == Force::StoresAndRecords && !driver.members()?.is_empty() {
        request.force = Force::Stores;
    }
    let flow = processor.flow_digest();
    let mut savepoint = None;
    if driver.terminal.is_some() && !request.dry_run {
        savepoint = Box::pin(rollout::claim_if_needed(&processor, request.force, losses, &driver)).await?;
        if savepoint.is_none() {
            note("no store needs a migration");
            return Ok(());
        }
    }
    let mut ahead = None;
    if !request.dry_run {
        ahead = ReadAhead::start(survey::outdated(&processor, request.force, &driver).await?, &driver).await?;
        status::await_cli(&driver).await?;
        savepoint.iter().try_for_each(Savepoint::empty_group)?;
    }
    let group = if request.dry_run { None } else { Some(LockedGroup::join(&processor, layout, &driver)?) };
    if let Some(savepoint) = savepoint.as_ref().filter(|_| request.force != Force::StoresAndRecords) {
        savepoint.require_no_abandoned_records(&processor.application.own_topics)?;
    }
    let (mut partitions, missed) = survey::survey(&processor, request.force, &driver).await?;
    if partitions.is_empty() {
        if driver.terminal.is_some() {
            note("no store needs a migration");
        }
        return Ok(());
    }
    if !request.dry_run || driver.terminal.is_some() {
        conflicts::refuse(&processor, &driver)?;
    }
    if let Some(group) = &group {
        require_consent(&partitions, losses)?;
        if missed.in_flight.is_empty() {
            group.check_drained().await?;
        }
    }
    read_ahead::read(&mut partitions, ahead, &driver).await?;
    partition::windows::share_boundaries(&mut partitions);
    let mut derived = Box::pin(DerivedRows::compute(processor, &mut partitions, &driver)).await?;
    let mut stores = match group {
        Some(group) => commit((group, &missed), (&partitions, derived.as_mut()), losses, &driver).await?,
        None => block_in_place(|| convert(&partitions, None, &driver))?,
    };
    if let Some((last, derived)) = stores.last_mut().zip(derived) {
        last.sinks = Some(derived.sinks);
    }
    if let Some(savepoint) = savepoint {
        savepoint.retire_other_flows(flow);
    }
    stores.iter().try_for_each(|store| driver.send(store))
}

/// Writes the converted and the derived rows in one transaction, which an unreadable value aborts.
async fn commit(
    (group, missed): (LockedGroup<'_>, &MissedRecords),
    (partitions, derived): (&[PartitionMigration], Option<&mut DerivedRows>),
    losses: Losses,
    driver: &Driver<MigrateRequest>,
) -> Result<Vec<MigratedStore>, ServiceError> {
    if let Some(derived) = derived.as_ref().filter(|rows| rows.sinks.needs_consent && losses == Losses::Refused) {
        return Err(error(
            format!("the migration changes output topics: {}", derived.sinks.lines.join("; ")),
            "pass `--yes` to write these rows; nothing was changed",
        ));
    }
    let mut kept = partitions.iter().filter(|one| !one.migration.is_emptied);
    kept.try_for_each(PartitionMigration::check_due_results)?;
    let (records, bytes) = derived.as_ref().map_or((0, 0), |rows| rows.size);
    let size = partitions.iter().map(PartitionMigration::size).fold(Size { records, bytes }, Size::plus);
    let mut stores = Vec::new();
    let mut checkpoints = missed.checkpoints(driver).await?;
    checkpoints.extend(group.replaced_flows(partitions));
    group.commit(size.timeout(), missed, |writer| {
        let mut write = |record: StateRecord<'_>| writer.write(record).map_err(not_migrated);
        partitions.iter().try_for_each(|partition| partition.begin_rewrite(&mut write))?;
        derived.map_or(Ok(()), |rows| rows.write(writer, driver.service.shutdown())).map_err(not_migrated)?;
        stores = convert(partitions, Some(writer), driver)?;
        partitions.iter().try_for_each(|partition| partition.end_rewrite(&mut write))?;
        writer.write_checkpoints(&checkpoints).map_err(not_migrated)
    })?;
    Ok(stores)
}

fn require_consent(partitions: &[PartitionMigration], losses: Losses) -> Result<(), ServiceError> {
    if let Some(lossy) = partitions.iter().find(|one| losses == Losses::Refused && one.migration.loses_values()) {
        return Err(error(
            format!("the migration deletes stored values of stage `{}`", lossy.migration.stage),
            "see the fields with `--dry-run`, and pass `--yes` to migrate anyway; nothing was changed",
        ));
    }
    Ok(())
}

/// Converts all partitions, and writes the records if there is a `writer`. Blocks.
fn convert(
    partitions: &[PartitionMigration],
    writer: Option<&StateWriter>,
    driver: &Driver<MigrateRequest>,
) -> Result<Vec<MigratedStore>, ServiceError> {
    let mut stores: Vec<MigratedStore> = Vec::new();
    let mut rows =
        RowCounter::new(driver, if writer.is_some() { MigrationStatus::Written } else { MigrationStatus::Checked });
    for partition in partitions {
        let entries = partition.convert(&mut |record| {
            driver.check_interrupt()?;
            rows.add()?;
            writer.map_or(Ok(()), |writer| writer.write(record)).map_err(not_migrated)
        })?;
        let topic = partition.store.changelog.to_owned();
        match stores.iter_mut().find(|store| store.topic == topic && store.migration == partition.migration) {
            Some(store) => store.entries += entries,
            None => stores.push(MigratedStore { topic, migration: partition.migration.clone(), entries, sinks: None }),
        }
    }
    // An empty partition has no fields, and says nothing that the others do not.
    let with_fields = stores.iter().filter(|store| !store.migration.fields.is_empty());
    let with_fields: Vec<String> = with_fields.map(|store| store.topic.clone()).collect();
    stores.retain(|store| !store.migration.fields.is_empty() || !with_fields.contains(&store.topic));
    for store in stores.iter_mut().filter(|store| store.migration.is_emptied) {
        store.migration.discarded.push(format!("stored entries that are deleted: {}", store.entries));
    }
    Ok(stores)
}

fn needs_rebuild(reason: impl Display) -> ServiceError {
    error(reason, "revert that edit, or rebuild the state with `topology replay`; nothing was changed")
}

fn not_migrated(cause: impl Display) -> ServiceError {
    error(format!("cannot migrate the state: {cause}"), "run the command again; nothing was changed")
}

/// Reports a failure of the temporary files, unless it wraps the error of a visitor of their entries.
fn disk_error(cause: io::Error) -> ServiceError {
    cause.downcast().unwrap_or_else(ServiceError::Disk)
}
