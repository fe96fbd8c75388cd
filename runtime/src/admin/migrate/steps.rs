//! The steps of a migration that need the new flow: it checks the edit, reads the stores, and writes them.
//!
//! They take turns with the steps of the savepoint, whose sequence is in `topology_codec::internal::savepoint`.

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
use crate::admin::savepoint::GroupClient;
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

/// The migration is possible and allowed, and has read the stores beside the running instances.
struct Prepared<'d> {
    request: Requested<'d>,
    ahead: Option<ReadAhead>,
    /// The records for the wanted flow, and the number of instances that were running.
    wanted: Vec<CheckpointRecord>,
    instances: usize,
}

impl<'d> Requested<'d> {
    /// Migrates the outdated stores at a savepoint of its own.
    pub(super) async fn run(self) -> Result<Vec<MigratedStore>, ServiceError> {
        if self.check().await?.outdated.is_empty() {
            return Ok(Vec::new());
        }
        let driver = self.driver;
        let client = GroupClient::connect(driver)?;
        let claimed = client.claim()?;
        // The command that held the savepoint may have migrated the state.
        let survey = self.check().await?;
        if survey.outdated.is_empty() {
            return Ok(Vec::new());
        }
        let prepared = self.prepare(survey).await?;
        let drained = client.run(|group| claimed.empty_group(group, Drain::IfPossible))?;
        let paused = drained.stop_remaining(|| driver.require_inactive_group())?;
        let group = prepared.lock()?;
        let Requested { processor, force, .. } = &prepared.request;
        if *force != Force::StoresAndRecords {
            client.require_no_abandoned_records(&processor.application.own_topics)?;
        }
        let flow = processor.flow_digest();
        let stores = Box::pin(prepared.write(group)).await?;
        if !stores.is_empty() {
            block_in_place(|| paused.resume(Some(flow)));
        }
        Ok(stores)
    }

    /// Migrates the outdated stores once the CLI has paused the instances.
    pub(super) async fn run_for_cli(self) -> Result<Vec<MigratedStore>, ServiceError> {
        let survey = self.check().await?;
        let prepared = self.prepare(survey).await?;
        status::await_cli(prepared.request.driver).await?;
        let group = prepared.lock()?;
        Box::pin(prepared.write(group)).await
    }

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

    /// Fails if the migration would be refused. The CLI resolves conflicts during the pause.
    async fn check(&self) -> Result<Survey, ServiceError> {
        let survey = Box::pin(survey(&self.processor, self.force, self.driver)).await?;
        if self.caller != Caller::Cli && !survey.outdated.is_empty() {
            conflicts::refuse(&self.processor, self.driver)?;
            self.records.require_consent(self.caller, &survey, self.driver)?;
        }
        Ok(survey)
    }

    async fn prepare(self, survey: Survey) -> Result<Prepared<'d>, ServiceError> {
        let replaces_wanted = self.caller != Caller::Rollout && !survey.outdated.is_empty();
        let wanted = if replaces_wanted { self.records.replacements(&survey)? } else { Vec::new() };
        let ahead = ReadAhead::start(survey.outdated, self.driver).await?;
        let instances = self.driver.member_count().unwrap_or_default();
        Ok(Prepared { request: self, ahead, wanted, instances })
    }
}

impl<'d> Prepared<'d> {
    fn lock(&self) -> Result<LockedGroup<'d>, ServiceError> {
        let Requested { processor, layout, driver, .. } = &self.request;
        LockedGroup::join(processor, layout.clone(), driver)
    }

    /// Checks everything again, and writes the converted and the derived rows in one transaction.
    async fn write(self, group: LockedGroup<'d>) -> Result<Vec<MigratedStore>, ServiceError> {
        let Self { request, ahead, wanted, instances } = self;
        let Requested { processor, force, caller, records, driver, .. } = request;
        let mut survey = survey(&processor, force, driver).await?;
        if !survey.outdated.is_empty() {
            conflicts::refuse(&processor, driver)?;
            records.require_consent(caller, &survey, driver)?;
        }
        read_ahead::read(&mut survey.outdated, ahead, driver).await?;
        let in_flight = InFlight::check(&processor, &survey, driver).await?.map_err(|Unreadable(error)| error)?;
        if survey.outdated.is_empty() {
            return Ok(Vec::new());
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
        Ok(with_sinks(stores, derived))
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
