//! The thread that fetches end offsets from a cluster: once a second, and more often while a task waits for them.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::thread;
use std::time::{Duration, Instant};

use auth::kafka::ClientConfig;
use rdkafka::consumer::Consumer as _;
use rdkafka::error::KafkaError;
use rdkafka::topic_partition_list::{Offset, TopicPartitionList};
use tokio::runtime::Handle;

use super::ends::{Ends, History, Offsets, Snapshot};
use super::peers::{FetchSchema, PeerReader};
use crate::client::standalone::{QuietContext, StandaloneConsumer};
use crate::record::time::milliseconds;
use crate::service::{Service, ServiceError, Shutdown};
use crate::streams::operator::global_table::follow::{count_within, fetch_schema};

/// The shortest time between two requests.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
const METADATA_INTERVAL: Duration = Duration::from_secs(1);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);

/// Publishes the end offsets of `topics` until the service ends, if any task needs them.
pub(crate) fn spawn(
    ends: &Arc<Ends>,
    topics: Vec<&'static str>,
    config: &ClientConfig,
    service: &Service,
) -> Result<(), ServiceError> {
    if !ends.is_needed.load(Ordering::Relaxed) {
        return Ok(());
    }
    // This client reads only committed records, because an aborted record must not close any window.
    let reader = Arc::new(QuietContext::consumer(config).map_err(ServiceError::client)?);
    let mut config = config.clone();
    // Records of an open transaction count as unread input.
    config.set("isolation.level", "read_uncommitted");
    let client = QuietContext::consumer(&config).map_err(ServiceError::client)?;
    let (poller, peers) =
        (Poller { client, reader, topics, counts: HashMap::new() }, PeerReader::new(schema_fetcher(service)));
    let (ends, shutdown) = (Arc::clone(ends), service.shutdown().clone());
    let thread = thread::Builder::new().name("end-offsets".to_owned());
    thread.spawn(move || poller.run(peers, &ends, &shutdown)).map(drop).map_err(ServiceError::Threads)
}

fn schema_fetcher(service: &Service) -> FetchSchema {
    let (runtime, registry, shutdown) = (Handle::current(), service.registry().clone(), service.shutdown().clone());
    Box::new(move |schemas, id| {
        let (registry, shutdown) = (registry.clone(), shutdown.clone());
        runtime.spawn(async move { fetch_schema(&registry, &shutdown, &schemas, id).await });
    })
}

struct Poller {
    client: StandaloneConsumer,
    /// The client of the [`PeerReader`], which sees only committed records.
    reader: Arc<StandaloneConsumer>,
    topics: Vec<&'static str>,
    counts: HashMap<&'static str, i32>,
}

impl Poller {
    fn run(mut self, mut peers: PeerReader, ends: &Ends, shutdown: &Shutdown) {
        let (started_at, mut history, mut counted) = (Instant::now(), History::new(ends), None::<Instant>);
        let pause = Duration::from_millis((ends.declared.limits.producer_delay / History::RESOLUTION).unsigned_abs());
        let pause = pause.clamp(POLL_INTERVAL, METADATA_INTERVAL);
        let report = |error: KafkaError| tracing::debug!("cannot read the last records of a source now: {error}");
        ends.poller.get_or_init(thread::current);
        while !shutdown.is_set() {
            while self.client.poll(Duration::ZERO).is_some() {}
            peers.poll(&self.reader).unwrap_or_else(report);
            let requested = milliseconds(started_at.elapsed());
            let is_due = counted.is_none_or(|counted| counted.elapsed() >= METADATA_INTERVAL);
            if is_due {
                match self.count() {
                    Ok(()) => counted = Some(Instant::now()),
                    Err(error) => {
                        tracing::debug!("cannot fetch partition counts now: {error}");
                        history.fail([requested, milliseconds(started_at.elapsed())]);
                    }
                }
            }
            if counted.is_some() && (ends.take_wanted() || is_due) {
                let offsets = self.offsets();
                let snapshot = history.push(offsets, [requested, milliseconds(started_at.elapsed())]);
                peers.begin(&self.reader, ends, &snapshot).unwrap_or_else(report);
                ends.publish(Snapshot { peers: peers.times.clone(), ..snapshot });
            }
            if peers.is_reading() {
                thread::sleep(POLL_INTERVAL);
                continue;
            }
            thread::sleep(pause);
            thread::park_timeout(
                counted.map_or(POLL_INTERVAL, |counted| METADATA_INTERVAL.saturating_sub(counted.elapsed())),
            );
        }
    }

    fn count(&mut self) -> Result<(), KafkaError> {
        for topic in &self.topics {
            let now = count_within(&self.client, topic, REQUEST_TIMEOUT)?;
            if let Some(before) = self.counts.insert(topic, now).filter(|before| *before < now) {
                tracing::info!(topic, "the topic has grown from {before} to {now} partitions; watermarks wait for all");
            }
        }
        Ok(())
    }

    fn offsets(&self) -> Offsets {
        let mut wanted = TopicPartitionList::new();
        for (topic, count) in &self.counts {
            wanted.add_partition_range(topic, 0, count - 1);
        }
        let found =
            wanted.set_all_offsets(Offset::End).and_then(|()| self.client.offsets_for_times(wanted, REQUEST_TIMEOUT));
        let found = found.inspect_err(|error| tracing::debug!("cannot fetch end offsets now: {error}")).ok();
        let end = |topic: &str, partition: i32| {
            let found = found.as_ref()?.find_partition(topic, partition).filter(|found| found.error().is_ok())?;
            if let Offset::Offset(end) = found.offset() { Some(end) } else { None }
        };
        let ends = |topic: &str, count: i32| (0..count).map(|partition| end(topic, partition)).collect();
        self.counts.iter().map(|(topic, count)| (*topic, ends(topic, *count))).collect()
    }
}
