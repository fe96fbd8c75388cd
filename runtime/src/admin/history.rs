//! Replays the events of aggregates instead of running the service, for `topology history` and `topology aggregates`.
//!
//! The process applies the events with the decider that it was built with, and writes nothing except in a rebuild. You
//! can therefore check a changed decider against the existing events before any instance runs it.
//!
//! The variable `TOPOLOGY_HISTORY` holds the request: `{"key": BASE64}` (see [`timeline`]), `{"verify": true}`, or
//! `{"rebuild": true}`, which rewrites the changelog. Each line of stdout is a JSON object.

mod timeline;

use std::collections::{HashMap, HashSet};
use std::io;
use std::io::Write as _;
use std::process::ExitCode;

use rdkafka::config::ClientConfig;
use rdkafka::error::KafkaError;
use serde_json::{Value, json};
use tokio::task::block_in_place;
use topology_codec::Cursor;

use crate::client::config;
use crate::client::producer::{Payload, Producer};
use crate::engine::{Failure, RawRecord};
use crate::eventsourcing::event_log::{EventLog, EventReplay};
use crate::processor::Processor;
use crate::schema::format::Bytes;
use crate::schema::topic::Topic;
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::{self, Service, ServiceError};
use crate::streams::checkpoint::{CheckpointRecord, Layout, Recovery, Rewrite};
use crate::streams::operator::global_table::follow::learn;
use crate::streams::state::restore::reading_whole;
use crate::streams::state::scanner::TopicScanner;
use timeline::TimelineRequest;

/// The environment variable that holds the request.
const REQUEST_VARIABLE: &str = "TOPOLOGY_HISTORY";
/// The prefix of reserved changelog keys: checkpoints and command ids.
const RESERVED_PREFIX: &[u8] = b"\xff\xfftopology-";
/// The maximum number of verification rounds. Running instances cause transient differences.
const MAX_ROUNDS: usize = 3;

/// The request from the CLI, if any.
pub(crate) fn asked() -> Option<Value> {
    serde_json::from_str(&std::env::var(REQUEST_VARIABLE).ok()?).ok()
}

/// The event log and the changelog of a service's aggregates.
pub(crate) struct History {
    pub(crate) past: EventLog,
    pub(crate) group: &'static str,
    /// The changelog topic, which holds the state of the aggregates.
    pub(crate) changelog: &'static str,
    pub(crate) layout: Layout,
}

/// Executes the request and returns the exit code.
pub(crate) fn run(processor: Processor, question: Value) -> ExitCode {
    let (info, group, layout) = (processor.application.info, processor.application.group, processor.layout());
    let history = |(past, layout): (EventLog, Layout)| History { past, group, changelog: layout.changelogs[0], layout };
    let Some(history) = processor.streams.past.zip(layout).map(history) else {
        writeln!(io::stderr(), "error: `{}` is not an aggregate", info.name).ok();
        return ExitCode::FAILURE;
    };
    service::run(info, async move |service| {
        service.look_up_optional(std::slice::from_ref(&history.past.schemas)).await?;
        match TimelineRequest::of(&question) {
            Some(wish) => history.tell(&wish, &service).await,
            None if question["rebuild"] == true => history.rebuild(&service).await,
            None => history.verify(&service).await,
        }
    })
}

fn print(line: &str) -> Result<(), ServiceError> {
    writeln!(io::stdout(), "{line}").map_err(ServiceError::client)
}

impl History {
    fn config(&self, service: &Service) -> ClientConfig {
        reading_whole(config::consumer_config(service, self.group))
    }

    /// Passes each event of the partitions that `of` selects to `see`, up to their end offsets. Stops at the first
    /// failure.
    async fn events(
        &self,
        service: &Service,
        of: impl FnOnce(i32) -> Vec<i32> + Send + 'static,
        mut see: impl FnMut(&RawRecord<'_>) -> Result<(), Failure>,
    ) -> Result<(), ServiceError> {
        let topic = self.past.schemas.topic;
        let scanner = TopicScanner::open(self.config(service), topic, of).await;
        let mut scanner = scanner.map_err(|error| unread(topic, &error))?;
        while let Some(batch) = scanner.next(service).await {
            for record in
                (0..batch.len()).filter_map(|index| batch.get(index)).filter(|record| record.error().is_none())
            {
                let raw = RawRecord::fetched(record);
                while let Err(failure) = see(&raw) {
                    match failure {
                        Failure::UnknownSchema { schemas, id } if !service.ending().is_set() => {
                            learn(service.registry(), service.ending(), &schemas, id).await;
                        }
                        failure => return Err(HistoryError::of(&raw, &failure).into_error(topic)),
                    }
                }
            }
        }
        Ok(())
    }

    /// Compares the stored state of every aggregate with its replayed state. The last line of output has the totals.
    async fn verify(&self, service: &Service) -> Result<(), ServiceError> {
        let mut before: Differences = HashMap::new();
        for round in 1..=MAX_ROUNDS {
            let Rebuilt { aggregates: made, events, cut } = self.made(service).await?;
            // Read the changelog second, so that it includes everything committed with these events.
            let kept = self.kept(service).await?;
            let count = made.len();
            let mut differences = differences(made, kept, cut);
            // A difference caused by a running instance changes from round to round.
            let is_settled = |(key, difference): (&Vec<u8>, &Difference)| before.get(key) == Some(difference);
            if round == MAX_ROUNDS || differences.iter().all(is_settled) {
                differences.retain(|key, difference| is_settled((key, difference)));
                for (key, difference) in &differences {
                    print(&self.difference(key, difference).to_string())?;
                }
                return print(
                    &json!({ "events": events, "aggregates": count, "differ": differences.len() }).to_string(),
                );
            }
            before = differences;
        }
        Ok(())
    }

    /// Writes the replayed state of every aggregate to the changelog. No instance may run meanwhile.
    async fn rebuild(&self, service: &Service) -> Result<(), ServiceError> {
        if !self.past.begin().keys_determine_partition() {
            return Err(ServiceError::Record {
                record: "cannot rebuild the state: the aggregate's key has a schema".to_owned(),
                help: "use a string, number or bytes key for the aggregate".to_owned(),
            });
        }
        let Rebuilt { aggregates: made, events, mut cut } = self.made(service).await?;
        if service.ending().is_set() {
            return Err(ServiceError::Record {
                record: "the rebuild was interrupted before all events were read".to_owned(),
                help: "run the command again; nothing was changed".to_owned(),
            });
        }
        if let Some((_, failure)) = cut.drain().next() {
            return Err(failure.into_error(self.past.schemas.topic));
        }
        let topic: Topic<Bytes, Bytes> = Topic::new(self.changelog);
        let topics = [TopicSchemas::of(topic)];
        let producer = Producer::connect(&config::producer_config(service, &topics), &topics, service)?;
        producer.await_topics(service).await?;
        let count = made.len();
        for (key, (value, time)) in made {
            // The changelog is co-partitioned with the commands, so the key determines the partition.
            let written = producer.queue(&topic, Payload::Given(key), Payload::Given(value)).timestamp(time);
            written.await.map_err(ServiceError::Lost)?;
        }
        producer.flush().await.map_err(ServiceError::Lost)?;
        // Checkpoints declare the state complete, so they are written after it.
        for CheckpointRecord { partition, key, value, .. } in self.checkpoints(service)? {
            let written = producer.queue(&topic, Payload::Given(key), Payload::Given(value)).partition(partition);
            written.await.map_err(ServiceError::Lost)?;
        }
        producer.flush().await.map_err(ServiceError::Lost)?;
        print(&json!({ "events": events, "aggregates": count }).to_string())
    }

    /// The checkpoints of the rebuilt state.
    fn checkpoints(&self, service: &Service) -> Result<Vec<CheckpointRecord>, ServiceError> {
        let records = block_in_place(|| {
            let recovery = Recovery::new(self.layout.clone(), &self.config(service), service.ending())?;
            Rewrite::new(&recovery)?.in_place()
        });
        records.map_err(|error| unread(self.changelog, &error))
    }

    /// Replays all events, and returns the resulting state of each aggregate.
    async fn made(&self, service: &Service) -> Result<Rebuilt, ServiceError> {
        let mut replays: HashMap<i32, Box<dyn EventReplay>> = HashMap::new();
        let (mut events, mut cut) = (0, HashMap::new());
        let all = |partitions| (0..partitions).collect();
        let happen = |raw: &RawRecord<'_>| {
            // Ignore the events of an aggregate after one of them has failed.
            if cut.is_empty() || !cut.contains_key(&self.past.id(raw)) {
                let replay = replays.entry(raw.partition).or_insert_with(|| self.past.begin());
                match replay.happen(raw) {
                    Ok(()) => {}
                    Err(failure @ Failure::UnknownSchema { .. }) => return Err(failure),
                    Err(failure) => drop(cut.insert(self.past.id(raw), HistoryError::of(raw, &failure))),
                }
            }
            events += 1;
            Ok(())
        };
        self.events(service, all, happen).await?;
        let mut aggregates = HashMap::new();
        for replay in replays.values_mut() {
            replay.each(&mut |_, key, value, time| drop(aggregates.insert(key.to_vec(), (value.to_vec(), time))));
        }
        Ok(Rebuilt { aggregates, events, cut })
    }

    /// Reads the stored state of each aggregate from the changelog.
    async fn kept(&self, service: &Service) -> Result<HashMap<Vec<u8>, Vec<u8>>, ServiceError> {
        let scanner =
            TopicScanner::open(self.config(service), self.changelog, |partitions| (0..partitions).collect()).await;
        let mut scanner = scanner.map_err(|error| unread(self.changelog, &error))?;
        let mut kept = HashMap::new();
        while let Some(batch) = scanner.next(service).await {
            for record in
                (0..batch.len()).filter_map(|index| batch.get(index)).filter(|record| record.error().is_none())
            {
                let key = record.key().unwrap_or_default().to_vec();
                match record.value().filter(|_| !key.starts_with(RESERVED_PREFIX)) {
                    Some(value) => drop(kept.insert(key, value.to_vec())),
                    None => drop(kept.remove(&key)),
                }
            }
        }
        Ok(kept)
    }

    fn difference(&self, key: &[u8], difference: &Difference) -> Value {
        let shown = |value: &Option<Vec<u8>>| {
            let state: Value = serde_json::from_str(&self.shown(key, value.as_deref())).unwrap_or_default();
            let version = value.as_deref().filter(|_| !state.is_null()).and_then(version);
            json!({ "version": version, "state": state })
        };
        let id: Value = serde_json::from_str(&self.past.begin().key_json(key)).unwrap_or_default();
        let [replayed, kept] = [&difference.made, &difference.kept].map(shown);
        let problem = if difference.kept.is_some() && kept["state"].is_null() {
            Some("the stored state does not match this version of `state`; run `aggregates rebuild`".to_owned())
        } else {
            difference.problem()
        };
        json!({ "key": id, "replayed": replayed, "kept": kept, "problem": problem })
    }
}

/// The result of replaying an event topic.
struct Rebuilt {
    aggregates: HashMap<Vec<u8>, StoredState>,
    events: u64,
    /// The aggregates whose replay failed, each with the failing event.
    cut: HashMap<Vec<u8>, HistoryError>,
}

/// An event that cannot be replayed.
#[derive(Clone, Debug, PartialEq, Eq)]
struct HistoryError {
    partition: i32,
    offset: i64,
    why: String,
}

impl HistoryError {
    fn of(raw: &RawRecord<'_>, failure: &Failure) -> Self {
        Self { partition: raw.partition, offset: raw.offset, why: failure.to_string() }
    }

    fn into_error(self, topic: &str) -> ServiceError {
        let Self { partition, offset, why } = self;
        ServiceError::Record {
            record: format!(
                "the event at offset {offset} of partition {partition} of `{topic}` cannot be replayed: {why}"
            ),
            help: "the decider must accept every event ever written, in order; nothing was changed".to_owned(),
        }
    }
}

/// The replayed and the stored state of an aggregate.
#[derive(Debug, PartialEq, Eq)]
struct Difference {
    made: Option<Vec<u8>>,
    kept: Option<Vec<u8>>,
    cut: Option<HistoryError>,
}

type Differences = HashMap<Vec<u8>, Difference>;

impl Difference {
    /// The problem with the event history itself, if one is known.
    fn problem(&self) -> Option<String> {
        if let Some(HistoryError { partition, offset, why }) = &self.cut {
            return Some(format!("the event at offset {offset} of partition {partition} cannot be replayed: {why}"));
        }
        let [made, kept] = [&self.made, &self.kept].map(|state| state.as_deref().and_then(version).unwrap_or_default());
        (kept > made).then(|| format!("the stored state reflects {kept} events, but the topic has {made}"))
    }
}

/// The changelog value of an aggregate, and its timestamp.
type StoredState = (Vec<u8>, i64);

fn differences(
    mut made: HashMap<Vec<u8>, StoredState>,
    mut kept: HashMap<Vec<u8>, Vec<u8>>,
    mut cut: HashMap<Vec<u8>, HistoryError>,
) -> Differences {
    let keys: HashSet<Vec<u8>> = made.keys().chain(kept.keys()).chain(cut.keys()).cloned().collect();
    let all = keys.into_iter().map(|key| {
        let made = made.remove(&key).map(|(made, _)| made);
        let difference = Difference { made, kept: kept.remove(&key), cut: cut.remove(&key) };
        (key, difference)
    });
    all.filter(|(_, difference)| difference.cut.is_some() || difference.made != difference.kept).collect()
}

/// The version (event count) in an aggregate's changelog value, where it follows the state fingerprint.
fn version(value: &[u8]) -> Option<u64> {
    Cursor::new(value.get(4..)?).long().ok().map(i64::cast_unsigned)
}

fn unread(topic: &str, error: &KafkaError) -> ServiceError {
    ServiceError::Record {
        record: format!("cannot read topic `{topic}`: {error}"),
        help: "run `topology apply` to create the project's topics".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn state_that_is_ahead_of_the_event_topic_is_reported() {
        // A form, and then a version in Avro's encoding.
        let after = |events: u8| vec![0, 0, 0, 1, events * 2];
        let made = HashMap::from([(b"ada".to_vec(), (after(2), 0)), (b"bob".to_vec(), (after(1), 0))]);
        let kept = HashMap::from([(b"ada".to_vec(), after(5)), (b"bob".to_vec(), after(1))]);
        let problems: Vec<_> = differences(made, kept, HashMap::new()).values().map(Difference::problem).collect();
        assert_eq!(problems, [Some("the stored state reflects 5 events, but the topic has 2".to_owned())]);
    }
}
