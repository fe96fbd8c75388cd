//! Reads global tables from a cluster: to their ends before processing starts, and continuously after that.

use std::sync::Arc;
use std::time::{Duration, Instant};

use auth::kafka::ClientConfig;
use rdkafka::consumer::Consumer as _;
use rdkafka::error::{KafkaError, RDKafkaErrorCode};
use rdkafka::topic_partition_list::Offset;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;
use tokio::time::timeout;

use super::{GlobalTable, Globals};
use crate::client::follower::{Followed, Follower};
use crate::client::prefetch::Prefetch;
use crate::client::standalone::{QuietContext, StandaloneConsumer};
use crate::engine::{Failure, RawRecord};
use crate::schema::registry::{Registry, RegistryError};
use crate::schema::topic_schemas::{SchemaMapping, SideSchemas};
use crate::service::backoff::Backoff;
use crate::service::drops::DropReason;
use crate::service::metrics::Metrics;
use crate::service::readiness::{Need, Readiness};
use crate::service::{Service, Shutdown};

const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// How long the lookup of an unknown schema id is retried: a new schema reaches the followers of a registry after its
/// leader.
const UNKNOWN_SCHEMA_TIMEOUT: Duration = Duration::from_secs(5);
/// How long to wait for records before the client is polled again.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// How often the partition count is refreshed.
const METADATA_INTERVAL: Duration = Duration::from_secs(5);

#[derive(Clone)]
struct GlobalTableFollower {
    globals: Arc<Globals>,
    number: usize,
    config: ClientConfig,
    registry: Registry,
    shutdown: Shutdown,
    readiness: Arc<Readiness>,
    metrics: Arc<Metrics>,
    /// Each partition task drops its clone at the end of the partition, so the channel closes once all are loaded.
    mapping: Option<mpsc::Sender<()>>,
}

impl Globals {
    /// Returns when every table is read to its end, or when the service shuts down.
    pub(crate) async fn follow(self: &Arc<Self>, config: &ClientConfig, service: &Service) {
        let (mapping, mut read) = mpsc::channel(1);
        for (number, table) in self.0.iter().enumerate() {
            let mut follower = GlobalTableFollower {
                globals: Arc::clone(self),
                number,
                config: config.clone(),
                registry: service.registry().clone(),
                shutdown: service.shutdown().clone(),
                readiness: Arc::clone(service.readiness()),
                metrics: Arc::clone(service.metrics()),
                mapping: Some(mapping.clone()),
            };
            let (topic, mut backoff) = (table.schemas.topic, Backoff::startup());
            let started = loop {
                match follower.begin(0).await {
                    Ok(started) => break started,
                    Err(_) if service.shutdown().is_set() => return,
                    Err(error) => {
                        service.set_waiting(Need::State, &format!("waiting for the global table `{topic}`: {error}"))
                    }
                }
                service.pause(backoff.pause()).await;
            };
            service.set_waiting_quietly(Need::State, &format!("reading the global table `{topic}`"));
            follower.mapping = None;
            tokio::spawn(follower.watch_partitions(started));
        }
        drop(mapping);
        tokio::select! {
            _ = read.recv() => {}
            () = service.shutdown().wait() => {}
        }
        for table in self.0.iter().filter(|_| !service.shutdown().is_set()) {
            table.writer().is_loaded = true;
            table.report_undeleted(service.metrics());
        }
        service.readiness().mark_met(Need::State);
    }
}

impl GlobalTableFollower {
    fn table(&self) -> &GlobalTable {
        &self.globals.0[self.number]
    }

    /// Follows the partitions from `first` on with a new client. Returns the client and the partition count.
    async fn begin(&self, first: i32) -> Result<(Arc<StandaloneConsumer>, i32), KafkaError> {
        let (config, topic) = (self.config.clone(), self.table().schemas.topic);
        let started = tokio::task::spawn_blocking(move || {
            let client = Arc::new(QuietContext::consumer(&config)?);
            let count = count(&client, topic)?;
            let starts: Vec<_> = (first..count).map(|partition| (topic, partition, Offset::Beginning)).collect();
            let followers = Follower::start(&client, &starts, Some(&Prefetch::within(&config)))?;
            Ok((client, followers, count))
        });
        let (client, followers, count) = join_blocking(started).await?;
        self.table().writer().partitions = Some(count);
        for follower in followers {
            tokio::spawn(self.clone().partition(follower));
        }
        Ok((client, count))
    }

    /// Watches for new partitions and for undeleted rows until the service shuts down.
    async fn watch_partitions(self, (client, mut partitions): (Arc<StandaloneConsumer>, i32)) {
        let topic = self.table().schemas.topic;
        while timeout(METADATA_INTERVAL, self.shutdown.wait()).await.is_err() {
            // Until the table is loaded, a row that looks undeleted may still have an unread tombstone.
            if self.table().writer().is_loaded {
                self.table().report_undeleted(&self.metrics);
            }
            let request = Arc::clone(&client);
            let now = join_blocking(tokio::task::spawn_blocking(move || count(&request, topic))).await;
            if now.is_ok_and(|now| now > partitions)
                && let Ok((_, now)) = self.begin(partitions).await
            {
                partitions = now;
            }
        }
    }

    async fn partition(mut self, mut follower: Follower) {
        follower.report_stalls(Arc::clone(&self.readiness));
        while !self.shutdown.is_set() {
            let Some(batch) = follower.take() else {
                timeout(POLL_INTERVAL, follower.filled()).await.ok();
                continue;
            };
            for followed in batch.iter() {
                match followed {
                    Followed::Record(record) => self.put(&RawRecord::fetched(record)).await,
                    Followed::End(_) => self.mapping = None,
                }
            }
        }
    }

    async fn put(&self, raw: &RawRecord<'_>) {
        loop {
            match self.table().put(raw) {
                // Outdated rows are expected during the initial load, and count as dropped only afterwards.
                Ok(false) if self.table().writer().is_loaded => return self.dropped(raw, DropReason::OutdatedRow),
                Ok(_) => return,
                Err(Failure::UnknownSchema { schemas, id }) => {
                    let mut fetching = std::pin::pin!(fetch_schema(&self.registry, &self.shutdown, &schemas, id));
                    if timeout(POLL_INTERVAL, &mut fetching).await.is_err() {
                        let _stall = self.readiness.stall(format!("waiting for the registry to return schema id {id}"));
                        fetching.await;
                    }
                }
                Err(failure) => {
                    let (topic, partition, offset) = (self.table().schemas.topic, raw.partition, raw.offset);
                    tracing::error!(topic, partition, offset, "skipped a record of a global table: {failure}");
                    return self.dropped(raw, DropReason::UnreadableRow);
                }
            }
            if self.shutdown.is_set() {
                return;
            }
        }
    }

    fn dropped(&self, raw: &RawRecord<'_>, reason: DropReason) {
        self.metrics.dropped(self.table().schemas.topic, reason, raw.timestamp.unwrap_or_default());
    }
}

/// Fetches the schema `id` from the registry, retrying until it responds or the service shuts down.
pub(crate) async fn fetch_schema(registry: &Registry, shutdown: &Shutdown, schemas: &SideSchemas, id: u32) {
    let (started_at, mut backoff) = (Instant::now(), Backoff::startup());
    while !shutdown.is_set() {
        match registry.schema(id, schemas.subjects()).await {
            Ok(writer) => return schemas.cache_mapping(id, SchemaMapping::of(schemas, &writer)),
            Err(RegistryError::NotFound { .. }) if started_at.elapsed() > UNKNOWN_SCHEMA_TIMEOUT => {
                return schemas.cache_mapping(id, SchemaMapping::unregistered());
            }
            Err(error) => tracing::warn!(id, "waiting for the registry to return a schema: {error}"),
        }
        timeout(backoff.pause(), shutdown.wait()).await.ok();
    }
}

pub(crate) fn count(client: &StandaloneConsumer, topic: &str) -> Result<i32, KafkaError> {
    count_within(client, topic, REQUEST_TIMEOUT)
}

/// As [`count`], with another timeout.
pub(crate) fn count_within(client: &StandaloneConsumer, topic: &str, timeout: Duration) -> Result<i32, KafkaError> {
    let metadata = client.fetch_metadata(Some(topic), timeout)?;
    match metadata.topics().first().map_or(0, |topic| topic.partitions().len()) {
        0 => Err(KafkaError::MetadataFetch(RDKafkaErrorCode::UnknownTopicOrPartition)),
        count => Ok(i32::try_from(count).unwrap_or(i32::MAX)),
    }
}

/// Awaits the result of a blocking Kafka call.
pub(crate) async fn join_blocking<T>(request: JoinHandle<Result<T, KafkaError>>) -> Result<T, KafkaError> {
    request.await.unwrap_or_else(|error| Err(KafkaError::ClientCreation(error.to_string())))
}
