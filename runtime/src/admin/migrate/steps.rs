//! The steps of a migration, as states that can only follow each other: check, confirm, pause, write, resume.
//!
//! The old instances run until the pause. Dropping a state before the write has committed lets them continue.

use std::collections::BTreeSet;

use tokio::task::block_in_place;
use topology_codec::internal::migration::{Force, MigrateRequest, MigratedStore};
use topology_codec::internal::savepoint::Drain;

use super::consent::{Caller, FlowRecords};
use super::in_flight::{InFlight, Unreadable};
use super::partition::{PartitionMigration, windows};
use super::read_ahead::{self, ReadAhead};
use super::survey::{INSTANCES_KEY, Survey, survey};
use super::transaction::{LockedGroup, Size};
use super::{conflicts, convert, not_migrated, status};
use crate::admin::driver::{Driver, error};
use crate::admin::replay::DerivedRows;
use crate::admin::savepoint::Savepoint;
use crate::admin::writer::StateRecord;
use crate::processor::Processor;
use crate::service::ServiceError;
use crate::streams::checkpoint::{CheckpointRecord, Layout};

/// A migration that has been requested.
pub(super) struct Requested<'d> {
    pub(super) processor: Processor,
    pub(super) layout: Layout,
    pub(super) force: Force,
    pub(super) caller: Caller,
    pub(super) records: FlowRecords,
    pub(super) driver: &'d Driver<MigrateRequest>,
}

/// The migration is possible and allowed, and no other command can start one.
pub(super) struct Confirmed<'d> {
    request: Requested<'d>,
    /// `None` if the CLI has it.
    savepoint: Option<Savepoint<'d, MigrateRequest>>,
    survey: Survey,
}

/// The instances have left the group, and this process is its only member.
pub(super) struct Paused<'d> {
    request: Requested<'d>,
    group: LockedGroup<'d>,
    savepoint: Option<Savepoint<'d, MigrateRequest>>,
    ahead: Option<ReadAhead>,
    /// The records for the wanted flow, and the number of instances that were running.
    wanted: Vec<CheckpointRecord>,
    instances: usize,
}

/// The transaction has committed, unless no store was outdated.
pub(super) struct Written<'d> {
    savepoint: Option<Savepoint<'d, MigrateRequest>>,
    flow: u32,
    stores: Vec<MigratedStore>,
}

impl<'d> Requested<'d> {
    /// Converts the state without writing it.
    pub(super) async fn dry_run(self) -> Result<Vec<MigratedStore>, ServiceError> {
        let Survey { mut outdated, .. } = survey(&self.processor, self.force, self.driver).await?;
        if !outdated.is_empty() && self.caller != Caller::Cli {
            conflicts::refuse(&self.processor, self.driver)?;
        }
        read_ahead::read(&mut outdated, None, self.driver).await?;
        windows::share_boundaries(&mut outdated);
        let derived = Box::pin(DerivedRows::compute(self.processor, &mut outdated, self.driver)).await?;
        block_in_place(|| convert(&outdated, None, self.driver)).map(|stores| with_sinks(stores, derived))
    }

    /// Whether the new flow can read the records in flight, if it empties the stores that it cannot convert.
    pub(super) async fn can_read_in_flight(&self) -> Result<bool, ServiceError> {
        let mut survey = survey(&self.processor, Force::Stores, self.driver).await?;
        read_ahead::read(&mut survey.outdated, None, self.driver).await?;
        Ok(InFlight::check(&self.processor, &survey, self.driver).await?.is_ok())
    }

    /// Waits for other commands. Returns `None` if no migration is needed, or no longer. The CLI needs the savepoint anyway.
    pub(super) async fn confirm(self) -> Result<Option<Confirmed<'d>>, ServiceError> {
        let mut survey = self.check().await?;
        let mut savepoint = None;
        if self.caller != Caller::Cli && !survey.outdated.is_empty() {
            savepoint = Some(Savepoint::claim(self.driver)?);
            survey = self.check().await?;
        }
        let is_needed = self.caller == Caller::Cli || !survey.outdated.is_empty();
        Ok(is_needed.then_some(Confirmed { request: self, savepoint, survey }))
    }

    /// Fails if the migration would be refused. The CLI resolves conflicts during the pause.
    async fn check(&self) -> Result<Survey, ServiceError> {
        let survey = Box::pin(survey(&self.processor, self.force, self.driver)).await?;
        if self.caller != Caller::Cli && !survey.outdated.is_empty() {
            conflicts::refuse(&self.processor, self.driver)?;
            self.records.require_consent(self.caller, &survey, self.driver)?;
        }
        Ok(survey)
    }
}

impl<'d> Confirmed<'d> {
    /// Reads the stores while the instances still run, and then stops them at a savepoint.
    pub(super) async fn pause(self) -> Result<Paused<'d>, ServiceError> {
        let Self { request, savepoint, survey } = self;
        let Requested { processor, layout, driver, .. } = &request;
        let replaces_wanted = request.caller != Caller::Rollout && !survey.outdated.is_empty();
        let wanted = if replaces_wanted { request.records.replacements(&survey)? } else { Vec::new() };
        let ahead = ReadAhead::start(survey.outdated, driver).await?;
        let instances = driver.member_count().unwrap_or_default();
        match &savepoint {
            Some(savepoint) => savepoint.empty_group(Drain::IfPossible)?,
            None => status::await_cli(driver).await?,
        }
        let group = LockedGroup::join(processor, layout.clone(), request.driver)?;
        if let Some(savepoint) = savepoint.as_ref().filter(|_| request.force != Force::StoresAndRecords) {
            savepoint.require_no_abandoned_records(&processor.application.own_topics)?;
        }
        Ok(Paused { request, group, savepoint, ahead, wanted, instances })
    }
}

impl<'d> Paused<'d> {
    /// Checks everything again, and writes the converted and the derived rows in one transaction.
    pub(super) async fn write(self) -> Result<Written<'d>, ServiceError> {
        let Self { request, group, savepoint, ahead, wanted, instances } = self;
        let Requested { processor, force, caller, records, driver, .. } = request;
        let flow = processor.flow_digest();
        let mut survey = survey(&processor, force, driver).await?;
        if !survey.outdated.is_empty() {
            conflicts::refuse(&processor, driver)?;
            records.require_consent(caller, &survey, driver)?;
        }
        read_ahead::read(&mut survey.outdated, ahead, driver).await?;
        let in_flight = InFlight::check(&processor, &survey, driver).await?.map_err(|Unreadable(error)| error)?;
        if survey.outdated.is_empty() {
            return Ok(Written { savepoint: None, flow, stores: Vec::new() });
        }
        let unchanged = in_flight.prepare(&mut survey);
        let Survey { stores: declared, mut outdated, mut missed, .. } = survey;
        missed.locate_superseded(&group.layout, driver).await?;
        windows::share_boundaries(&mut outdated);
        let mut derived = Box::pin(DerivedRows::compute(processor, &mut outdated, driver)).await?;
        if let Some(derived) = derived.as_ref().filter(|rows| rows.sinks.needs_consent && !caller.accepts_losses()) {
            return Err(error(
                format!("the migration changes output topics: {}", derived.sinks.lines.join("; ")),
                "run `topology migrate`, or pass `--yes` to `admin migrate`, to write these rows; nothing was changed",
            ));
        }
        outdated.iter().filter(|one| !one.migration.is_emptied).try_for_each(PartitionMigration::check_due_results)?;
        let (records, bytes) = derived.as_ref().map_or((0, 0), |rows| rows.size);
        let size = outdated.iter().map(PartitionMigration::size).fold(Size { records, bytes }, Size::plus);
        let mut checkpoints = missed.checkpoints(&declared, driver).await?;
        checkpoints.extend(group.replaced_flows(&outdated).into_iter().chain(wanted));
        checkpoints.extend(instance_records(&outdated, instances));
        let mut stores = Vec::new();
        group.commit(size.timeout(), &missed, |writer| {
            let mut write = |record: StateRecord<'_>| writer.write(record).map_err(not_migrated);
            outdated.iter().try_for_each(|partition| partition.begin_rewrite(&mut write))?;
            unchanged.iter().try_for_each(|partition| partition.convert(&mut write).map(drop))?;
            derived
                .as_mut()
                .map_or(Ok(()), |rows| rows.write(writer, driver.service.shutdown()))
                .map_err(not_migrated)?;
            stores = convert(&outdated, Some(writer), driver)?;
            outdated.iter().try_for_each(|partition| partition.end_rewrite(&mut write))?;
            writer.write_checkpoints(&checkpoints).map_err(not_migrated)
        })?;
        Ok(Written { savepoint, flow, stores: with_sinks(stores, derived) })
    }
}

impl Written<'_> {
    /// Lets only the instances of the new flow continue, and returns the report.
    pub(super) fn resume(self) -> Vec<MigratedStore> {
        self.savepoint.into_iter().for_each(|savepoint| savepoint.retire_other_flows(self.flow));
        self.stores
    }
}

fn with_sinks(mut stores: Vec<MigratedStore>, derived: Option<DerivedRows>) -> Vec<MigratedStore> {
    if let Some((last, derived)) = stores.last_mut().zip(derived) {
        last.sinks = Some(derived.sinks);
    }
    stores
}

fn instance_records(outdated: &[PartitionMigration], instances: usize) -> impl Iterator<Item = CheckpointRecord> {
    let changelogs: BTreeSet<_> = outdated.iter().filter(|_| instances > 1).map(|one| one.store.changelog).collect();
    changelogs.into_iter().map(move |changelog| CheckpointRecord {
        changelog,
        partition: 0,
        key: INSTANCES_KEY.to_vec(),
        value: Some(instances.to_string().into()),
    })
}
