//! Replays the events of aggregates, for `topology aggregates history` and `topology aggregates`.
//!
//! The process applies the events with the decider that it was built with, and writes nothing except in a rebuild. You
//! can therefore check a changed decider against the existing events before any instance runs it.
//!
//! * [`timeline`]: lists the events of one aggregate.
//! * [`verify`]: compares the replayed state with the changelog.

mod timeline;
mod verify;

use std::collections::HashMap;
use std::fmt;

use tokio::task::block_in_place;
use topology_codec::admin::{HistoryOutput, HistoryRequest};

use super::driver::{Driver, Phase, ProcessError, blocking, error};
use super::reader::MergingReader;
use super::schemas::RecordedSchemas;
use super::writer::{StateRecord, StateWriter};
use crate::client::config;
use crate::engine::{Failure, RawRecord};
use crate::eventsourcing::event_log::{EventLog, EventReplay};
use crate::processor::Processor;
use crate::schema::format::Bytes;
use crate::schema::topic::Topic;
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::ServiceError;
use crate::streams::checkpoint::{CheckpointRecord, Layout, Recovery, Rewrite};
use crate::streams::state::changelog::MemoryChangelogs;
use crate::streams::state::evolution::StoreSchema;

/// The event log and the changelog of a service's aggregates.
struct History {
    driver: Driver<HistoryRequest>,
    event_log: EventLog,
    changelog: &'static str,
    layout: Layout,
    schemas: Vec<StoreSchema>,
}

/// The result of replaying the whole event log. Aggregates are keyed by their changelog key.
struct ReplayedAggregates {
    /// The changelog value of each aggregate, and its timestamp.
    states: HashMap<Vec<u8>, (Vec<u8>, i64)>,
    events: u64,
    /// The aggregates whose replay stopped at an event.
    failed: HashMap<Vec<u8>, FailedEvent>,
}

/// An event that cannot be replayed.
#[derive(Clone, Debug, PartialEq, Eq)]
struct FailedEvent {
    partition: i32,
    offset: i64,
    reason: String,
}

pub(super) async fn run(
    processor: Processor,
    request: HistoryRequest,
    driver: Driver<HistoryRequest>,
) -> Result<(), ServiceError> {
    let (name, layout) = (processor.application.info.name, processor.layout());
    let Some((event_log, layout)) = processor.streams.past.zip(layout) else {
        return Err(error(
            format!("`{name}` is not an aggregate"),
            "name a service that is declared under `aggregates`",
        ));
    };
    driver.service.look_up_optional(std::slice::from_ref(&event_log.schemas)).await?;
    let (changelog, schemas) = (layout.changelogs[0], processor.streams.schemas);
    let history = History { driver, event_log, changelog, layout, schemas };
    match request {
        HistoryRequest::Timeline(request) => history.timeline(&request).await,
        HistoryRequest::Rebuild { rebuild: true } => history.rebuild().await,
        HistoryRequest::Rebuild { .. } | HistoryRequest::Verify { .. } => history.verify().await,
    }
}

impl History {
    /// Writes the replayed state of every aggregate to the changelog. No instance may run meanwhile.
    async fn rebuild(&self) -> Result<(), ServiceError> {
        if !self.event_log.begin().keys_determine_partition() {
            let message = "cannot rebuild the state: the aggregate's key has a schema";
            return Err(error(message, "use a string, number or bytes key for the aggregate"));
        }
        // Fail now if the changelog is missing, because the writer would wait for the topic.
        self.driver.partition_count(self.changelog)?;
        self.driver.require_inactive_group()?;
        // A rebuild retains the offsets of the commands, so they must belong to this cluster.
        let shutdown = self.driver.service.shutdown();
        blocking(|| Recovery::new(self.layout.clone(), &self.driver.config, shutdown)?.check_cluster())??;
        // Wait for open transactions: stopping at the last stable offset would miss committed events after it.
        let partitions = self.event_partitions()?;
        let mut reader = blocking(|| MergingReader::open(&self.driver.config, &partitions))?;
        blocking(|| reader.extend_to_ends())?;
        let ReplayedAggregates { states, events, failed } = self.replay_all(reader).await?;
        if let Some(event) = failed.values().next() {
            return Err(event.to_error(self.event_log.schemas.topic));
        }
        let (service, topic) = (&self.driver.service, self.changelog);
        let topics = [TopicSchemas::of(Topic::<Bytes, Bytes>::on_cluster(topic))];
        let writer = StateWriter::connect(&config::producer_config(service, &topics), &topics, service)?;
        writer.producer.await_topics(service).await?;
        let schemas = self.read_changelog(|_| {}).await?;
        // An instance may have started while the events were read.
        self.driver.require_inactive_group()?;
        let written = block_in_place(|| {
            schemas.begin_rewrite(&writer)?;
            states.iter().try_for_each(|(key, (value, time))| {
                // The changelog is co-partitioned with the commands, so the key determines the partition.
                writer.write(StateRecord { topic, partition: None, key, value: Some(value), timestamp: Some(*time) })
            })
        });
        written.map_err(ServiceError::Lost)?;
        block_in_place(|| writer.producer.flush_blocking()).map_err(ServiceError::Lost)?;
        // Checkpoints declare the state complete, so they are written after it.
        let checkpoints = self.checkpoints()?;
        let written =
            block_in_place(|| schemas.end_rewrite(&writer).and_then(|()| writer.write_checkpoints(&checkpoints)));
        written.map_err(ServiceError::Lost)?;
        block_in_place(|| writer.producer.flush_blocking()).map_err(ServiceError::Lost)?;
        self.driver.send(&HistoryOutput::Totals { events, aggregates: states.len() as u64, differ: None })
    }

    /// Passes each changelog record to `visit`, except schema records. Returns the recorded schemas.
    async fn read_changelog(&self, mut visit: impl FnMut(&RawRecord<'_>)) -> Result<RecordedSchemas, ServiceError> {
        let mut reader = self.open(&self.driver.partitions(&[self.changelog])?)?;
        let mut schemas = RecordedSchemas::new(&self.schemas, &self.driver)?;
        let observe = |topic, raw: &RawRecord<'_>| {
            if !schemas.observe(topic, raw) {
                visit(raw);
            }
            Ok(())
        };
        self.driver.read(&mut reader, Phase::Comparing, observe).await?;
        Ok(schemas)
    }

    fn checkpoints(&self) -> Result<Vec<CheckpointRecord>, ServiceError> {
        let records = block_in_place(|| {
            let recovery = Recovery::new(self.layout.clone(), &self.driver.config, self.driver.service.shutdown())?;
            Rewrite::new(&recovery)?.in_place()
        });
        records.map_err(|cause| {
            let message = format!("cannot read topic `{}`: {cause}", self.changelog);
            error(message, "check the cluster, and run the command again")
        })
    }

    /// Replays all events. After an event fails, the later events of its aggregate are ignored.
    async fn replay_all(&self, mut reader: MergingReader) -> Result<ReplayedAggregates, ServiceError> {
        let mut replays: HashMap<i32, Box<dyn EventReplay>> = HashMap::new();
        let (mut events, mut failed) = (0, HashMap::new());
        let apply = |_, raw: &RawRecord<'_>| {
            if failed.is_empty() || !failed.contains_key(&self.event_log.id(raw)) {
                match replays.entry(raw.partition).or_insert_with(|| self.event_log.begin()).apply(raw) {
                    Ok(()) => {}
                    Err(Failure::UnknownSchema { schemas, id }) => {
                        return Err(ProcessError::UnknownSchema { schemas, id });
                    }
                    Err(failure) => drop(failed.insert(self.event_log.id(raw), FailedEvent::of(raw, &failure))),
                }
            }
            events += 1;
            Ok(())
        };
        self.driver.read(&mut reader, Phase::Replaying, apply).await?;
        let mut states = HashMap::new();
        for replay in replays.values_mut() {
            replay.each(&mut |_, key, value, time| drop(states.insert(key.to_vec(), (value.to_vec(), time))));
        }
        Ok(ReplayedAggregates { states, events, failed })
    }

    fn event_partitions(&self) -> Result<Vec<(&'static str, i32)>, ServiceError> {
        self.driver.partitions(&[self.event_log.schemas.topic])
    }

    fn open(&self, partitions: &[(&'static str, i32)]) -> Result<MergingReader, ServiceError> {
        blocking(|| MergingReader::open_to_stable_offsets(&self.driver.config, partitions))
    }

    /// Renders an aggregate's changelog value as JSON.
    fn state_json(&self, key: &[u8], value: Option<&[u8]>) -> String {
        let (memory, mut replay) = (MemoryChangelogs::default(), self.event_log.begin());
        if let Some(value) = value {
            memory.put(self.changelog, 0, key.to_vec(), (Some(value.to_vec()), 0));
            replay.resume(&memory, 0);
        }
        replay.state_json(key)
    }
}

impl FailedEvent {
    fn of(raw: &RawRecord<'_>, failure: &Failure) -> Self {
        Self { partition: raw.partition, offset: raw.offset, reason: failure.to_string() }
    }

    fn to_error(&self, topic: &str) -> ServiceError {
        let Self { partition, offset, reason } = self;
        error(
            format!("the event at offset {offset} of partition {partition} of `{topic}` cannot be replayed: {reason}"),
            "the decider must accept every event ever written, in order; nothing was changed",
        )
    }
}

impl fmt::Display for FailedEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { partition, offset, reason } = self;
        write!(f, "the event at offset {offset} of partition {partition} cannot be replayed: {reason}")
    }
}
