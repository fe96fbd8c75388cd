//! Rebuilds a processor's state from its sources while the service keeps running, for `topology replay`.
//!
//! The process runs the flow that it was built with. It reads the sources from the log start offset to the group's
//! committed offsets, without joining the group, committing or producing. It then compares the rebuilt state with the
//! state on the cluster. It replaces that state only on request.
//!
//! * [`flow`]: runs a whole flow in one process.
//! * [`mod@derive`]: runs branches of it on the [`base_rows`] of a store, for a migration; [`derived_sinks`] reports that.
//! * [`latest_values`]: sorts the records of that store.
//! * [`diff`]: compares rebuilt and stored rows; [`spill`] moves them to disk.
//! * [`swap`]: replaces the stored rows; [`in_flight`]: records that are still in repartition topics.
//! * [`placement`]: rejects records that were written before partitions were added to their topic.
//! * [`identities`]: records that the current flow built the state.
//! * [`losses`]: what a swap would lose or repeat, through [`lookups`], [`final_windows`] and [`other_topics`].
//! * [`backfill`]: limits a replay to some stores, or to some of their [`fields`].

mod flow;
mod complete_state;
mod derive;
mod base_rows;
mod latest_values;
mod derived_sinks;
mod spill;
mod diff;
mod swap;
mod in_flight;
mod placement;
mod identities;
mod losses;
mod lookups;
mod final_windows;
mod other_topics;
pub(super) mod backfill;
mod fields;

use std::env::temp_dir;
use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use rdkafka::error::KafkaResult;
use tokio::task::block_in_place;
use topology_codec::admin::internal::CheckedMessage;
use topology_codec::admin::{ReplayMessage, ReplayOutput, ReplayRequest};

use super::driver::{Driver, Phase, ProcessError, RECORDS_PER_BATCH, blocking, error};
use super::reader::MergingReader;
use super::schemas::RecordedSchemas;
use crate::client::producer::Producer;
use crate::engine::group::checkpointer::GroupOffset;
use crate::engine::offline::SpillConfig;
use crate::engine::{Failure, RawRecord};
use crate::processor::Processor;
use crate::processor::stateful::offline::OfflineConfig;
use crate::record::time::EventTimeLimit;
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::ServiceError;
use crate::streams::checkpoint::{Recovery, RecreatedSource, Rewrite};
use crate::streams::watermark::ends::Offsets;
pub(super) use base_rows::{BaseRows, is_readable};
pub(super) use derive::DerivedRows;
use diff::{Difference, StateDiff};
use flow::{Flow, ReplayFailure};
use identities::Identities;
use lookups::Lookups;
pub(super) use losses::Consent;
use losses::LossCheck;
use placement::Placements;
#[cfg(not(test))]
pub(super) use swap::await_confirmation;

#[cfg(test)]
pub(super) use crate::streams::tests::simulation::admin::await_confirmation;

/// The maximum number of comparison rounds. Running instances cause transient differences.
const MAX_ROUNDS: usize = 10;
/// No further round starts after this time, because comparing many rows is slow.
const COMPARE_TIMEOUT: Duration = Duration::from_mins(1);
/// The pause between rounds, which lets the service commit the records that it has in flight.
const ROUND_INTERVAL: Duration = Duration::from_millis(500);
/// The number of records between flushes. Unflushed state changes must fit in memory.
const RECORDS_PER_FLUSH: usize = 100 * RECORDS_PER_BATCH;

/// What the operator has allowed a replay to do.
#[derive(Clone, Copy)]
pub(super) struct ReplayOptions {
    pub(super) consent: Consent,
    pub(super) skip_failed: bool,
}

pub(super) async fn run(
    processor: Processor,
    request: ReplayRequest,
    mut driver: Driver<ReplayRequest>,
    ReplayOptions { consent, skip_failed }: ReplayOptions,
) -> Result<(), ServiceError> {
    // Progress is always reported, because every CLI release understands the progress messages of a replay.
    driver.reports_progress = true;
    let mut replay = Replay::open(processor, &request, &driver, consent).await?;
    replay.flow.skip_failed = skip_failed;
    let difference = replay.compare().await?;
    let is_outdated = difference.differing_rows() > 0
        || replay.schemas.has_obsolete()
        || replay.placements.are_outdated()
        || replay.identities.are_outdated()
        || replay.stranded.is_some()
        || !replay.recreated.is_empty();
    if request.swap && (is_outdated || replay.needs_checkpoints()?) {
        replay.loss_check.require_consent()?;
        return replay.swap(difference).await;
    }
    Ok(())
}

struct Replay<'d> {
    driver: &'d Driver<ReplayRequest>,
    outputs: Vec<TopicSchemas>,
    /// The partitions of the flow's repartition topics.
    repartitions: Vec<(&'static str, i32)>,
    flow: Flow,
    sources: MergingReader,
    rows: StateDiff,
    schemas: RecordedSchemas,
    placements: Placements,
    identities: Identities,
    lookups: Lookups,
    loss_check: LossCheck,
    /// Reads the changelogs and tables.
    stored: MergingReader,
    recovery: Recovery,
    /// The offsets at which the service would resume if it started now.
    recovered: Vec<GroupOffset>,
    /// Why the service would refuse to resume at the `recovered` offsets, if it would.
    stranded: Option<String>,
    recreated: Vec<RecreatedSource>,
    /// How long a swap waits for slow source partitions, if the flow merges them by event time.
    producer_delay: Option<Duration>,
    backfill: Option<backfill::Backfill>,
}

impl<'d> Replay<'d> {
    async fn open(
        processor: Processor,
        request: &ReplayRequest,
        driver: &'d Driver<ReplayRequest>,
        consent: Consent,
    ) -> Result<Self, ServiceError> {
        let Driver { service, config, group, .. } = driver;
        let layout = processor.layout().ok_or_else(|| {
            error("the processor has no state to rebuild", "use `topology replay --from` to reprocess records")
        })?;
        let event_time = &processor.streams.event_time;
        let declared = Duration::from_millis(event_time.limits.producer_delay.unsigned_abs());
        let delay = driver.service.settings().max_producer_delay().unwrap_or(declared);
        let producer_delay = (request.swap && !event_time.shuffles.is_empty()).then_some(delay);
        let pending = layout.pending.clone();
        let loss_check = LossCheck::new(&layout, consent);
        let table_lookups = processor.streams.table_lookups;
        let recovery = blocking(|| Recovery::new(layout, config, service.shutdown()))?;
        let schemas = RecordedSchemas::new(&processor.streams.schemas, driver)?;
        let placements = Placements::new(
            processor.streams.topics.clone(),
            &processor.application.inputs,
            driver.partition_counts.clone(),
        );
        let identities = Identities::new(&processor, driver)?;
        let offline_config = OfflineConfig { horizon: EventTimeLimit::ONE_DAY, ..OfflineConfig::TEST };
        let offline = processor.into_offline(Producer::in_memory, offline_config);
        let application = &offline.application;
        service.look_up(&application.written).await?;
        service.look_up_optional(&application.schemas).await?;
        offline.state.globals.follow(config, service).await;
        let outputs = application.written.iter().map(|schemas| schemas.topic);
        let tables: Vec<&'static str> =
            outputs.filter(|topic| request.tables.iter().any(|table| table == topic)).collect();
        let directory = service.settings().state_dir().map_or_else(temp_dir, Path::to_owned);
        let rows = StateDiff::of(&offline.state, &tables, directory.join(format!("{group}-replay")));
        let inputs = application.routes.iter().map(|route| route.schemas().topic);
        let (internal, sources): (Vec<_>, Vec<_>) = inputs.partition(|topic| application.own_topics.contains(topic));
        let open = |topics: &[&'static str]| {
            let partitions = driver.partitions(topics)?;
            blocking(|| MergingReader::open(config, &partitions))
        };
        let (sources, stored) = (open(&sources)?, open(&rows.topics().collect::<Vec<_>>())?);
        // A replay writes no streams, so it needs the offsets up to which they have their results.
        if application.written.iter().any(|output| !rows.has(output.topic) && !internal.contains(&output.topic)) {
            blocking(|| recovery.check_cluster())??;
        }
        let repartitions = driver.partitions(&internal)?;
        let spill = SpillConfig::new(directory, service.settings().state_memory());
        let flow = Flow::of(&offline, service.context(), driver.partition_counts.clone(), spill);
        let recovered = blocking(|| recovery.offsets())?;
        let stranded = recovered.iter().find_map(|offset| pending.stranded(&offset.topic, &offset.metadata));
        // This also derives the flow record that a swap writes, so it must run in any case.
        let stranded = stranded.or(blocking(|| recovery.outdated())?);
        let recreated = blocking(|| recovery.recreated_sources())?;
        let outputs = offline.application.written;
        Ok(Self {
            driver,
            outputs,
            repartitions,
            lookups: Lookups::new(table_lookups, &sources),
            loss_check,
            flow,
            sources,
            rows,
            schemas,
            placements,
            identities,
            stored,
            recovery,
            recovered,
            stranded,
            recreated,
            producer_delay,
            backfill: None,
        })
    }

    /// Whether the service's checkpoints prevent it from starting. Only a swap replaces them.
    fn needs_checkpoints(&self) -> Result<bool, ServiceError> {
        blocking(|| Rewrite::new(&self.recovery)?.is_needed())
    }

    /// Sends the differences between the stored and the rebuilt state, and returns their total over all topics.
    async fn compare(&mut self) -> Result<Difference, ServiceError> {
        let (mut round, mut started) = (0, None);
        loop {
            round += 1;
            let has_waited = self.extend_sources().await?;
            self.catch_up().await?;
            let is_last = round == MAX_ROUNDS || started.get_or_insert_with(Instant::now).elapsed() > COMPARE_TIMEOUT;
            let differences = block_in_place(|| self.rows.differences()).map_err(|cause| spill_error(&cause))?;
            let total: Difference = differences.iter().map(|(_, difference)| *difference).sum();
            // Rows never stop moving under traffic, and two rounds show which differences remain.
            if total.moving == 0 || is_last || (has_waited && round > 1) {
                self.report(&differences).await?;
                return Ok(total);
            }
            self.rows.next_round();
            self.driver.service.pause(ROUND_INTERVAL).await;
        }
    }

    async fn report(&mut self, differences: &[(&'static str, Difference)]) -> Result<(), ServiceError> {
        let topics = differences.iter().map(|(topic, difference)| difference.to_message(topic)).collect();
        let refusals = self.identities.refusals(|_| true).into_iter().chain(self.stranded.clone()).collect();
        let output = ReplayOutput::Compared { topics, skipped: self.flow.skipped };
        let message = CheckedMessage {
            message: ReplayMessage { output, refusals },
            losses: Box::pin(self.losses(differences)).await?,
            risks: self.risks(differences),
            downstream: self.loss_check.downstream(differences),
            is_deployed: self.backfill.as_ref().map(|_| self.identities.are_deployed(|topic| self.rows.has(topic))),
        };
        self.driver.send_serialised(&message, serde_json::to_string(&message))
    }

    /// Processes the sources as far as their read is extended, then reads the stored state.
    async fn catch_up(&mut self) -> Result<(), ServiceError> {
        self.flow.set_cluster_ends(blocking(|| self.cluster_ends())?);
        self.process_queued().await?;
        let (mut scan, mut count) = (self.driver.scan(Phase::Replaying), 0);
        loop {
            let queue = |topic, raw: &RawRecord<'_>| {
                self.placements.observe_source(topic, raw);
                self.lookups.observe(topic, raw);
                self.flow.push(topic, raw.to_owned_record(""));
                Ok(())
            };
            if !scan.next_batch(&mut self.sources, queue).await? {
                break;
            }
            self.process_queued().await?;
            count += RECORDS_PER_BATCH;
            if count.is_multiple_of(RECORDS_PER_FLUSH) {
                self.flow.flush(&mut self.rows).await?;
            }
        }
        self.drain().await?;
        blocking(|| self.stored.extend_to_ends())?;
        let add = |topic, raw: &RawRecord<'_>| {
            self.placements.observe_stored(topic, raw);
            self.identities.observe(topic, raw);
            if !(self.rows.is_changelog(topic) && self.schemas.observe(topic, raw)) {
                self.rows.add_stored(topic, raw);
            }
            self.rows.take_error().map_or(Ok(()), |cause| Err(ProcessError::Fatal(spill_error(&cause))))
        };
        self.driver.read(&mut self.stored, Phase::Comparing, add).await?;
        self.placements.check()
    }

    /// The current end offsets of the source partitions.
    fn cluster_ends(&self) -> KafkaResult<Offsets> {
        let mut offsets = Offsets::new();
        for (topic, partition, _) in self.sources.ends() {
            offsets.entry(topic).or_default().push(Some(self.sources.end_of(topic, partition)?));
        }
        Ok(offsets)
    }

    /// Processes the queued records, and fetches the schemas that they need.
    async fn process_queued(&mut self) -> Result<(), ServiceError> {
        self.sources.reached_ends().for_each(|(topic, partition, end)| self.flow.set_end(topic, partition, end));
        while let Err(failed) = self.flow.run(&mut self.rows).await {
            let error = match failed.failure {
                Failure::UnknownSchema { schemas, id } => ProcessError::UnknownSchema { schemas, id },
                _ => ProcessError::Fatal(record_error(&failed)),
            };
            self.driver.recover(error).await?;
        }
        self.rows.take_error().map_or(Ok(()), |cause| Err(spill_error(&cause)))
    }

    /// Processes as much as possible, up to the watermarks that the service had when its changelogs were last read. The
    /// sources were read after the changelogs, so advancing to those watermarks makes no source record late.
    async fn drain(&mut self) -> Result<(), ServiceError> {
        loop {
            self.process_queued().await?;
            if !self.flow.flush(&mut self.rows).await?
                && !self.flow.catch_up(&mut self.rows).await.map_err(|failed| record_error(&failed))?
            {
                return Ok(());
            }
        }
    }
}

fn spill_error(cause: &io::Error) -> ServiceError {
    error(
        format!("cannot spill the rebuilt state to disk: {cause}"),
        "free up space in TOPOLOGY_STATE_DIR, and run the command again; nothing was changed",
    )
}

fn record_error(ReplayFailure { topic, partition, offset, failure }: &ReplayFailure) -> ServiceError {
    let help = if failure.is_the_records_fault() && *offset >= 0 {
        "fix the flow, or pass `--skip-failed` to rebuild the state without the records that fail; nothing was changed"
    } else {
        "fix the cause, and run the command again; nothing was changed"
    };
    error(
        format!("cannot process the record at offset {offset} of partition {partition} of `{topic}`: {failure}"),
        help,
    )
}

#[cfg(test)]
mod tests;
