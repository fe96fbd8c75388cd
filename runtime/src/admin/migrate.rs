//! Converts the state of an earlier flow for the flow of this build.
//!
//! All stores are converted in one transaction, while the group is locked. Every entry of a converted store is written
//! again, so a restore arrives at the new state from any snapshot. Other stores and the source offsets stay as they are.
//!
//! [`steps`] checks and writes the state, for the CLI, an operator and a rollout. It uses:
//!
//! * [`survey`]: finds the changelog partitions that need a migration.
//! * [`consent`]: whether the caller may migrate them. [`conflicts`]: refuses the edits that only the CLI can migrate.
//! * [`in_flight`]: whether the new flow can read the records in flight. [`missed_records`]: those that it skips.
//! * [`partition`]: collects the entries of one partition, and converts them.
//! * [`read_ahead`]: reads them before the instances stop. [`status`] reports the progress.
//! * [`transaction`]: locks the group, and commits.

mod steps;
mod survey;
mod consent;
mod conflicts;
mod in_flight;
mod missed_records;
mod partition;
mod read_ahead;
mod status;
mod transaction;

use std::fmt::Display;
use std::io;

use topology_codec::internal::migration::{Force, MigrateRequest, MigratedStore};
use topology_codec::internal::migration_status::MigrationStatus;

use super::driver::{Driver, blocking, error};
use super::terminal::note;
use super::writer::StateWriter;
use crate::client::standalone::with_small_fetches;
use crate::processor::Processor;
use crate::service::ServiceError;
use crate::streams::checkpoint::Recovery;
pub(super) use consent::{Caller, FlowRecords};
pub(super) use partition::PartitionMigration;
pub(super) use status::RowCounter;
use steps::Requested;

/// What a starting instance has to do.
pub(super) enum Startup {
    /// The state is that of its flow. The last migration has just stopped this many instances.
    Start {
        stopped_instances: usize,
    },
    Migrate,
    /// It may not migrate the state, for this reason.
    Wait(String),
}

/// Runs a request of the CLI.
pub(super) async fn run(
    processor: Processor,
    request: MigrateRequest,
    driver: Driver<MigrateRequest>,
) -> Result<(), ServiceError> {
    migrate(processor, request, Caller::Cli, driver).await
}

pub(super) async fn migrate(
    processor: Processor,
    MigrateRequest { force, dry_run }: MigrateRequest,
    caller: Caller,
    mut driver: Driver<MigrateRequest>,
) -> Result<(), ServiceError> {
    driver.config = with_small_fetches(driver.config);
    let layout = processor.layout().filter(|layout| !layout.repair.is_aggregate);
    let layout = layout.ok_or_else(|| error("the service has no state to migrate", "name a stateful processor"))?;
    // This names a changelog that does not exist yet.
    driver.partitions(&layout.changelogs)?;
    blocking(|| Recovery::new(layout.clone(), &driver.config, driver.service.shutdown())?.check_cluster_if_unknown())??;
    let records = FlowRecords::open(&processor, layout.clone(), &driver)?;
    let mut requested = Requested { processor, layout, force, caller, records, driver: &driver };
    // Running instances drain their records.
    if force == Force::StoresAndRecords
        && (driver.member_count()? > 0 || Box::pin(requested.can_read_in_flight()).await?)
    {
        requested.force = Force::Stores;
    }
    let stores = if dry_run {
        Box::pin(requested.dry_run()).await?
    } else if caller == Caller::Cli {
        Box::pin(requested.run_for_cli()).await?
    } else {
        Box::pin(requested.run()).await?
    };
    if stores.is_empty() && caller != Caller::Cli {
        note("no store needs a migration");
    }
    stores.iter().try_for_each(|store| driver.send(store))
}

/// Decides for a rollout, without disturbing the running instances. Fails if any caller would be refused.
pub(super) async fn startup(
    processor: &Processor,
    records: &FlowRecords,
    driver: &Driver<MigrateRequest>,
) -> Result<Startup, ServiceError> {
    let survey = survey::survey(processor, Force::No, driver).await?;
    if survey.outdated.is_empty() {
        return Ok(Startup::Start { stopped_instances: survey.stopped_instances });
    }
    conflicts::refuse(processor, driver)?;
    Ok(match records.obstacle(&survey, driver)? {
        None => Startup::Migrate,
        Some(_) if survey.outdated.iter().all(|one| one.migration.is_optional) => {
            Startup::Start { stopped_instances: 0 }
        }
        Some(reason) => Startup::Wait(reason),
    })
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
