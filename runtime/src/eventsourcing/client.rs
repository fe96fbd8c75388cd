//! Commands that a service sends to aggregates, and waits for.
//!
//! Whoever has an aggregate notes where it is beside the positions that its group commits. The command goes there, and comes back
//! with what has become of it.

use std::collections::HashMap;
use std::fmt;
use std::future::IntoFuture;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use rdkafka::config::{ClientConfig, FromClientConfigAndContext as _};
use rdkafka::consumer::Consumer as _;
use rdkafka::error::KafkaError;
use serde_json::Value;
use tokio::task::spawn_blocking;

use super::forward::post;
use super::gateway::Command;
use crate::client::config;
use crate::client::producer::Producer;
use crate::librdkafka::partitions::{notes, partition_of};
use crate::producer_service::ProducerService;
use crate::record::error::SendError;
use crate::schema::format::Format;
use crate::schema::topic::Topic;
use crate::service::ServiceError;
use crate::streams::query::address::InstanceAddress;
use crate::streams::state::restore::{QuietContext, StandaloneConsumer};

/// For how long a command is sent again until somebody says what has become of it.
const PATIENCE: Duration = Duration::from_secs(30);
/// A pause before it is looked again who has an aggregate.
const SOON: Duration = Duration::from_millis(200);
/// How long one question to the cluster may take.
const ANSWER: Duration = Duration::from_secs(2);
/// For how long it is taken for true how many partitions a topic has.
const REMEMBERED: Duration = Duration::from_secs(5);

/// Why a command has not done what was asked.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum CommandError {
    /// The aggregate refuses it.
    #[error("{reason}")]
    Refused {
        /// Why.
        reason: String,
        /// How many events the aggregate has had.
        version: u64,
    },
    /// The aggregate has not the version that the command was for.
    #[error("it is at version {version} by now")]
    Outdated {
        /// The one that it has.
        version: u64,
    },
    /// It could not be decided about, and was given up: a panic of the rules, for example.
    #[error("{reason}")]
    Failed {
        /// Why.
        reason: String,
    },
    /// It was not written.
    #[error("the command was not sent: {reason}")]
    Unsent {
        /// Why.
        reason: String,
    },
    /// It may have been handled or not. One with an id of your own can be sent again.
    #[error("nobody knows what has become of the command: {reason}")]
    Unknown {
        /// Why.
        reason: String,
    },
}

impl CommandError {
    /// Whether the aggregate did not have the expected version: a conflict of optimistic concurrency control.
    pub fn is_version_conflict(&self) -> bool {
        matches!(self, Self::Outdated { .. })
    }
}

/// A command that is sent by `.await`, which gives the version of the aggregate once everything is committed that follows.
#[must_use = "the command is sent by `.await`"]
pub struct CommandRequest<'a> {
    producer: &'a Producer,
    topic: &'static str,
    demand: Result<Command, SendError>,
}

impl CommandRequest<'_> {
    /// Gives the command an id of your own: if one with it comes again, it has no second effect, also from another process. An
    /// aggregate deduplicates for five minutes, and its last 100 commands for ever.
    pub fn id(mut self, id: impl Into<String>) -> Self {
        if let Ok(demand) = &mut self.demand {
            demand.id = id.into();
        }
        self
    }

    /// Lets the aggregate refuse the command unless it has had so many events.
    pub fn version(mut self, version: u64) -> Self {
        if let Ok(demand) = &mut self.demand {
            demand.version = Some(version);
        }
        self
    }
}

impl fmt::Debug for CommandRequest<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CommandRequest").field("topic", &self.topic).finish_non_exhaustive()
    }
}

impl<'a> IntoFuture for CommandRequest<'a> {
    type Output = Result<u64, CommandError>;
    type IntoFuture = Pin<Box<dyn Future<Output = Self::Output> + Send + 'a>>;

    fn into_future(self) -> Self::IntoFuture {
        Box::pin(async move {
            let unsent = |reason: String| CommandError::Unsent { reason };
            let demand = Arc::new(self.demand.map_err(|error| unsent(error.to_string()))?);
            let owners = self.producer.extensions::<CommandClient>().find(|owners| owners.topic == self.topic);
            let owners = owners.ok_or_else(|| unsent("no cluster is there, as in a test".to_owned()))?;
            let began = Instant::now();
            loop {
                let (asked, demand) = (Arc::clone(&owners), Arc::clone(&demand));
                let answer = spawn_blocking(move || asked.ask(&demand)).await;
                match answer.unwrap_or_else(|error| Err(unsent(error.to_string()))) {
                    // It has no second effect.
                    Err(error @ (CommandError::Unsent { .. } | CommandError::Unknown { .. }))
                        if began.elapsed() < PATIENCE =>
                    {
                        tracing::debug!(topic = self.topic, "a command is sent again: {error}");
                        tokio::time::sleep(SOON).await;
                    }
                    answer => return answer,
                }
            }
        })
    }
}

/// Who has which aggregates.
pub(crate) struct CommandClient {
    topic: &'static str,
    client: StandaloneConsumer,
    host: String,
    known: Mutex<RoutingCache>,
}

/// What was true a moment ago.
#[derive(Debug, Default)]
struct RoutingCache {
    /// How many partitions the topic has, and since when that is known.
    partitions: Option<(i32, Instant)>,
    addresses: HashMap<i32, String>,
}

impl CommandClient {
    /// Those of a group that reads `topic`. The client joins no group.
    pub(crate) fn of(mut config: ClientConfig, topic: &'static str) -> Result<Arc<Self>, ServiceError> {
        config.set("enable.auto.commit", "false").set("statistics.interval.ms", "0");
        let client =
            StandaloneConsumer::from_config_and_context(&config, QuietContext).map_err(ServiceError::client)?;
        Ok(Arc::new(Self { topic, client, host: config::host_name(), known: Mutex::default() }))
    }

    fn known(&self) -> MutexGuard<'_, RoutingCache> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Asks the instance that has the aggregate. Blocks.
    fn ask(&self, demand: &Command) -> Result<u64, CommandError> {
        let unsent = |reason| CommandError::Unsent { reason };
        let partition = partition_of(&demand.key, self.partitions().map_err(unsent)?);
        let known = self.known().addresses.get(&partition).cloned();
        let address = known.map_or_else(|| self.address(partition), Ok).map_err(unsent)?;
        let answer = post(&address, demand).map_err(|reason| CommandError::Unknown { reason });
        let answer = answer.and_then(|(status, text)| told(&address, status, &text));
        if matches!(answer, Err(CommandError::Unsent { .. } | CommandError::Unknown { .. })) {
            self.known().addresses.remove(&partition);
        } else {
            self.known().addresses.insert(partition, address);
        }
        answer
    }

    /// How many partitions the topic has.
    fn partitions(&self) -> Result<i32, String> {
        let known = self.known().partitions;
        if let Some((count, _)) = known.filter(|(_, since)| since.elapsed() < REMEMBERED) {
            return Ok(count);
        }
        let asked = self.client.fetch_metadata(Some(self.topic), ANSWER);
        let count = asked.map(|told| told.topics().first().map_or(0, |topic| topic.partitions().len()));
        match (count, known) {
            (Ok(count), _) if count > 0 => {
                let count = i32::try_from(count).unwrap_or(i32::MAX);
                self.known().partitions = Some((count, Instant::now()));
                Ok(count)
            }
            (_, Some((count, _))) => Ok(count),
            (Ok(_), None) => Err(format!("the cluster has no topic `{}`", self.topic)),
            (Err(error), None) => Err(untold(&error)),
        }
    }

    /// Where the instance is that has a partition; or, as a phrase, why nobody knows.
    fn address(&self, partition: i32) -> Result<String, String> {
        let noted = notes(&self.client, &[(self.topic, partition)], ANSWER).map_err(|error| untold(&error))?;
        let place = noted.into_iter().next().flatten().and_then(|note| note.parse::<InstanceAddress>().ok());
        let place = place.ok_or_else(|| format!("no instance has said yet that it has partition {partition}"))?;
        place.from(&self.host).map(str::to_owned)
    }
}

fn untold(error: &KafkaError) -> String {
    format!("the cluster does not tell who has it: {error}")
}

/// What an instance has answered.
fn told(address: &str, status: u16, text: &str) -> Result<u64, CommandError> {
    let told: Value = serde_json::from_str(text).unwrap_or_default();
    let version = told["version"].as_u64().unwrap_or_default();
    let reason = told["error"].as_str().map_or_else(|| format!("{address} answers {status}"), str::to_owned);
    match status {
        200 => Ok(version),
        409 => Err(CommandError::Outdated { version }),
        422 => Err(CommandError::Refused { reason, version }),
        500 => Err(CommandError::Failed { reason }),
        504 => Err(CommandError::Unknown { reason }),
        _ => Err(CommandError::Unsent { reason }),
    }
}

impl fmt::Debug for CommandClient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CommandClient").field("topic", &self.topic).finish_non_exhaustive()
    }
}

impl Producer {
    /// Asks an aggregate to do something, by the topic of its commands.
    pub fn ask<K: Format, V: Format>(
        &self,
        topic: &Topic<K, V>,
        id: &K::Borrowed,
        command: &V::Borrowed,
    ) -> CommandRequest<'_> {
        let mut bytes = Vec::new();
        let demand = self.encode(topic, id, command, &mut bytes).map(|(_, key, value)| {
            let owned = |span: crate::client::producer::Span| span.of(&bytes).unwrap_or_default().to_vec();
            Command::new(owned(key), owned(value))
        });
        CommandRequest { producer: self, topic: topic.name(), demand }
    }
}

impl ProducerService {
    /// Names the group of the aggregate that reads the commands in `topic`, so that they can be [waited for](Producer::ask).
    #[must_use]
    pub fn asks<K: Format, V: Format>(mut self, topic: Topic<K, V>, group: &'static str) -> Self {
        let topic = topic.name();
        self.extensions
            .push(Box::new(move |service| Ok(CommandClient::of(config::consumer_config(service, group), topic)?)));
        self
    }
}
