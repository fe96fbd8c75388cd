//! Recomputes branches of a flow from the rows of the stores that they read, for a migration.
//!
//! This is a replay whose input is stored rows. It compares and replaces only the changelogs and sinks of those branches.

use std::any::Any;
use std::collections::BTreeSet;
use std::env::temp_dir;
use std::fmt::Display;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::Arc;

use tokio::runtime::Handle;
use tokio::task::block_in_place;
use topology_codec::admin::Operation;
use topology_codec::internal::migration::{MigrateRequest, SinkChanges};
use topology_codec::internal::migration_status::MigrationStatus;

use super::base_rows::{self, BaseRows};
use super::diff::{Difference, StateDiff};
use super::flow::Flow;
use super::identities::Identities;
use super::losses::{Consent, LossCheck};
use super::{RECORDS_PER_FLUSH, complete_state, derived_sinks, spill_error};
use crate::admin::driver::{Driver, Phase, ProcessError, RECORDS_PER_BATCH, blocking, error};
use crate::admin::migrate::{PartitionMigration, RowCounter};
use crate::admin::reader::MergingReader;
use crate::admin::schemas::RecordedSchemas;
use crate::admin::writer::StateWriter;
use crate::client::producer::{AckTracker, Producer};
use crate::engine::flow_settings::FlowSettings;
use crate::engine::offline::SpillConfig;
use crate::engine::output::Output;
use crate::engine::policy::Then;
use crate::engine::{Failure, RawRecord};
use crate::processor::Processor;
use crate::processor::stateful::offline::OfflineConfig;
use crate::record::error::HandlerError;
use crate::service::{ServiceError, Shutdown, panics};
use crate::streams::checkpoint::placement::{self, Placement};
use crate::streams::checkpoint::{CheckpointRecord, Layout};
use crate::streams::derivable::DerivableBranch;
use crate::streams::state::disk::budget::Budget;
use crate::streams::state::disk::directory::StateDirectory;

/// How many rows are scanned in the time that it takes to write one.
const SCANS_PER_WRITE: u64 = 2;

/// The recomputed rows of some branches, and their rows on the cluster.
pub(in crate::admin) struct DerivedRows {
    rows: StateDiff,
    schemas: RecordedSchemas,
    identities: Identities,
    checkpoints: Vec<CheckpointRecord>,
    /// The work of [`write`](Self::write), in written rows and bytes.
    pub(in crate::admin) size: (u64, u64),
    pub(in crate::admin) sinks: SinkChanges,
}

/// Passes stored rows through a flow in this process.
pub(super) struct Recomputation<'d, O> {
    pub(super) driver: &'d Driver<O>,
    pub(super) flow: Flow,
    pub(super) rows: StateDiff,
    pub(super) output: Output,
    pub(super) settings: FlowSettings,
}

impl DerivedRows {
    /// Recomputes the branches that these migrations affect, from the rows as they leave them; `None` if there are none.
    pub(in crate::admin) async fn compute(
        mut processor: Processor,
        partitions: &mut [PartitionMigration],
        driver: &Driver<MigrateRequest>,
    ) -> Result<Option<Self>, ServiceError> {
        let derivations = partitions.iter().flat_map(|one| &one.migration.derivation);
        let stages: Vec<&str> = derivations.flat_map(|derivation| &derivation.stages).map(String::as_str).collect();
        let Some(layout) = processor.layout().filter(|_| !stages.is_empty()) else { return Ok(None) };
        let mut branches = std::mem::take(&mut processor.streams.derivable);
        branches.retain(|branch| branch.results.iter().any(|(stage, _)| stages.contains(stage)));
        let (names, topics): (Vec<&str>, Vec<&'static str>) =
            branches.iter().flat_map(|branch| branch.results.iter().copied()).unzip();
        if let Some(stage) = stages.iter().find(|stage| !names.contains(*stage)) {
            return Err(not_derivable(format!("this build cannot recompute stage `{stage}`")));
        }
        let bases: Vec<&str> = branches.iter().map(|branch| branch.base).collect();
        let checkpoints = complete_state::require(&layout, &bases, &topics, driver).await?;
        processor.streams.schemas.retain(|schema| topics.contains(&schema.changelog));
        processor.streams.identities.retain(|store| topics.contains(&store.changelog));
        let schemas = RecordedSchemas::new(&processor.streams.schemas, driver)?;
        let identities = Identities::new(&processor, driver)?;
        let rows = Recomputation::run(processor, &branches, partitions, driver).await?;
        let mut derived = Self { rows, schemas, identities, checkpoints, size: (0, 0), sinks: SinkChanges::default() };
        derived.read_stored(driver).await?;
        block_in_place(|| derived.compare(&layout)).map_err(|cause| spill_error(&cause))?;
        Ok(Some(derived))
    }

    async fn read_stored(&mut self, driver: &Driver<MigrateRequest>) -> Result<(), ServiceError> {
        let partitions = driver.partitions(&self.rows.topics().collect::<Vec<_>>())?;
        let mut reader = blocking(|| MergingReader::open_unread(&driver.config, &partitions, &[]))?;
        let mut misplaced = BTreeSet::new();
        let add = |topic: &'static str, raw: &RawRecord<'_>| {
            if raw.key == Some(placement::KEY) {
                let count = driver.partition_count(topic).map_err(ProcessError::Fatal)?;
                let other = raw.value.and_then(Placement::read).filter(|placement| placement.count != count);
                misplaced.remove(&(topic, raw.partition));
                misplaced.extend(other.map(|_| (topic, raw.partition)));
            }
            self.identities.observe(topic, raw);
            if !(self.rows.is_changelog(topic) && self.schemas.observe(topic, raw)) {
                self.rows.add_stored(topic, raw);
            }
            self.rows.take_error().map_or(Ok(()), |cause| Err(ProcessError::Fatal(spill_error(&cause))))
        };
        driver.read(&mut reader, Phase::Comparing, add).await?;
        misplaced.first().map_or(Ok(()), |(topic, _)| {
            Err(error(
                format!("the state in `{topic}` has not been moved to its added partitions"),
                "run `topology processors repartition` with the previous flow first; nothing was changed",
            ))
        })
    }

    /// Counts the differing rows. Blocks.
    fn compare(&mut self, layout: &Layout) -> io::Result<()> {
        self.rows.next_round();
        let mut differences = self.rows.differences()?;
        let total: Difference = differences.iter().map(|(_, difference)| *difference).sum();
        // The transaction also scans the rows that are equal.
        self.size = (total.differing_rows() + total.rows / SCANS_PER_WRITE, total.bytes);
        differences.retain(|(topic, _)| !self.rows.is_changelog(topic));
        self.sinks = derived_sinks::describe(&differences, &LossCheck::new(layout, Consent::Prompted));
        Ok(())
    }

    /// Writes the differing rows, with the schemas and identities of this build. Blocks.
    pub(in crate::admin) fn write(&mut self, writer: &StateWriter, shutdown: &Shutdown) -> io::Result<()> {
        self.schemas.begin_rewrite(writer).map_err(io::Error::other)?;
        self.rows.updates(|record| {
            if shutdown.is_set() {
                Err(io::ErrorKind::Interrupted.into())
            } else {
                writer.write(record).map_err(io::Error::other)
            }
        })?;
        self.schemas.end_rewrite(writer).map_err(io::Error::other)?;
        writer.write_checkpoints(&self.checkpoints).map_err(io::Error::other)?;
        self.identities.write(writer, &self.schemas).map_err(io::Error::other)
    }
}

impl<'d> Recomputation<'d, MigrateRequest> {
    /// The rows that the branches write to their changelogs and sinks.
    async fn run(
        processor: Processor,
        branches: &[DerivableBranch],
        partitions: &mut [PartitionMigration],
        driver: &'d Driver<MigrateRequest>,
    ) -> Result<StateDiff, ServiceError> {
        let mut topics: Vec<_> = branches.iter().flat_map(|branch| &branch.results).map(|(_, topic)| *topic).collect();
        let Driver { service, group, .. } = driver;
        let settings = processor.application.enrich_config.settings.clone();
        let mut offline = processor.into_offline(Producer::in_memory, OfflineConfig::TEST);
        // A skipped row would be retracted later, although it was never added.
        offline.application.on_error.then = Then::Stop;
        driver.partitions(&offline.application.own_topics)?;
        service.look_up(&offline.application.written).await?;
        service.look_up_optional(&offline.application.schemas).await?;
        offline.state.changelogs.retain(|changelog| topics.contains(changelog));
        topics.retain(|topic| !offline.state.changelogs.contains(topic));
        let path = service.settings().state_dir().map_or_else(temp_dir, Path::to_owned);
        let memory = service.settings().state_memory() / 2;
        let spill = SpillConfig::new(path.clone(), memory);
        let mut this = Self {
            driver,
            flow: Flow::of(&offline, service.context(), driver.partition_counts.clone(), spill),
            rows: StateDiff::of(&offline.state, &topics, path.join(format!("{group}-derive"))),
            output: Output::new(Some(offline.application.producer.clone())),
            settings,
        };
        let directory = StateDirectory::new(path, Budget::new(memory));
        let mut rows = RowCounter::new(driver, MigrationStatus::Derived);
        for branch in branches {
            for base in base_rows::restore((branch.base, branch.state_type), partitions, &directory, driver)
                .await?
                .into_values()
            {
                block_in_place(|| this.forward(branch, base, || rows.add()))?;
                this.flush(branch).await?;
            }
        }
        Ok(this.rows)
    }
}

impl<O: Operation> Recomputation<'_, O> {
    /// Passes the rows of one partition through a branch. Blocks.
    pub(super) fn forward(
        &mut self,
        branch: &DerivableBranch,
        base: BaseRows,
        mut on_row: impl FnMut() -> Result<(), ServiceError>,
    ) -> Result<(), ServiceError> {
        let runtime = Handle::current();
        let mut acks = AckTracker::new(&Arc::default());
        let mut count = 0_usize;
        base.each(|key, state| {
            self.output.clear();
            let forward = || self.settings.scope(|| (branch.forward)(key, state, &mut self.output));
            let panicked = |payload: Box<dyn Any + Send>| Err(HandlerError::reject(panics::message(&*payload)));
            let forwarded = catch_unwind(AssertUnwindSafe(forward)).unwrap_or_else(panicked);
            forwarded.map_err(|cause| row_error(branch, &Failure::Handler(cause)))?;
            runtime.block_on(self.output.write(None, &mut acks)).map_err(|failure| row_error(branch, &failure))?;
            count += 1;
            if count.is_multiple_of(RECORDS_PER_FLUSH) {
                runtime.block_on(self.flush(branch))?;
            } else if count.is_multiple_of(RECORDS_PER_BATCH) {
                runtime.block_on(self.process_queued(branch))?;
            }
            on_row()
        })
    }

    async fn process_queued(&mut self, branch: &DerivableBranch) -> Result<(), ServiceError> {
        self.flow.distribute(&mut self.rows);
        while let Err(failed) = self.flow.run(&mut self.rows).await {
            self.driver.recover(ProcessError::of(failed.failure, |failure| row_error(branch, failure))).await?;
        }
        self.driver.check_interrupt()
    }

    pub(super) async fn flush(&mut self, branch: &DerivableBranch) -> Result<(), ServiceError> {
        loop {
            self.process_queued(branch).await?;
            if !self.flow.flush(&mut self.rows).await? {
                return self.rows.take_error().map_or(Ok(()), |cause| Err(spill_error(&cause)));
            }
        }
    }
}

pub(super) fn not_derivable(reason: impl Display) -> ServiceError {
    error(
        format!("cannot derive the results: {reason}"),
        "rebuild the state with `topology replay`; nothing was changed",
    )
}

fn row_error(branch: &DerivableBranch, failure: &Failure) -> ServiceError {
    error(
        format!("the new flow cannot process a row of `{}`: {failure}", branch.base),
        "fix the flow, and run the command again; nothing was changed",
    )
}
