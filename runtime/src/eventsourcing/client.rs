//! Sends commands from a service to aggregates, and waits for their replies.
//!
//! The instance that owns a partition stores its address in the metadata of the offsets that it commits. The client
//! sends each command to that address over HTTP, and the response carries the outcome.

use std::collections::HashMap;
use std::fmt;
use std::future::IntoFuture;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use rdkafka::consumer::Consumer as _;
use rdkafka::error::KafkaError;
use serde_json::Value;
use tokio::task::spawn_blocking;

use super::forward::post;
use super::gateway::{CONTENDED, Command};
use crate::client::config;
use crate::client::producer::Producer;
use crate::client::standalone::{QuietContext, StandaloneConsumer};
use crate::engine::reply::AttemptOutcome;
use crate::librdkafka::partitions::{offset_metadata, partition_of};
use crate::producer_service::ProducerService;
use crate::record::error::SendError;
use crate::schema::format::Format;
use crate::schema::prefix;
use crate::schema::topic::Topic;
use crate::service::token::HttpTokens;
use crate::service::{Service, ServiceError};
use crate::streams::query::address::InstanceAddress;

/// How long a command is retried if it was not sent or its outcome is unknown.
const RETRY_TIMEOUT: Duration = Duration::from_secs(30);
/// The pause before a retry.
const RETRY_BACKOFF: Duration = Duration::from_millis(200);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);
/// How long the partition count of a topic is cached.
const METADATA_MAX_AGE: Duration = Duration::from_secs(5);

/// Why a command did not succeed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum CommandError {
    /// The aggregate rejected the command.
    #[error("{reason}")]
    Refused {
        /// The reason that the aggregate gave.
        reason: String,
        /// The version of the aggregate: its number of events.
        version: u64,
    },
    /// A version conflict: the aggregate is not at the expected version.
    #[error("version conflict: the aggregate is at version {version}")]
    Outdated {
        /// The current version of the aggregate.
        version: u64,
    },
    /// Processing the command failed permanently, for example because the decider panicked.
    #[error("{reason}")]
    Failed {
        /// The cause.
        reason: String,
    },
    /// The command was not written to Kafka.
    #[error("the command was not sent: {reason}")]
    Unsent {
        /// The cause.
        reason: String,
    },
    /// The command may or may not have been processed. It is safe to retry if you gave it an [id](CommandRequest::id).
    #[error("the outcome of the command is unknown: {reason}")]
    Unknown {
        /// The cause.
        reason: String,
    },
}

impl CommandError {
    /// Whether the aggregate did not have the expected version: a conflict of optimistic concurrency control.
    pub fn is_version_conflict(&self) -> bool {
        matches!(self, Self::Outdated { .. })
    }
}

/// A command that is sent when you `.await` it. Resolves to the version of the aggregate once the command's events are
/// committed.
#[must_use = "the command is sent by `.await`"]
pub struct CommandRequest<'a> {
    producer: &'a Producer,
    topic: &'static str,
    request: Result<Command, SendError>,
}

impl CommandRequest<'_> {
    /// Sets an idempotency key: a later command with the same id has no effect, even from another process. An aggregate
    /// deduplicates all commands for five minutes, and its last 100 commands indefinitely.
    pub fn id(mut self, id: impl Into<String>) -> Self {
        if let Ok(request) = &mut self.request {
            request.id = id.into();
        }
        self
    }

    /// Sets the expected version: the command fails with a version conflict unless the aggregate has exactly this many
    /// events.
    pub fn version(mut self, version: u64) -> Self {
        if let Ok(request) = &mut self.request {
            request.version = Some(version);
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
            let mut request = Arc::new(self.request.map_err(|error| unsent(error.to_string()))?);
            let client = self.producer.extensions::<CommandClient>().find(|client| client.topic == self.topic);
            let client =
                client.ok_or_else(|| unsent("the producer is not connected to a cluster (as in a test)".to_owned()))?;
            let (started_at, mut is_in_doubt) = (Instant::now(), false);
            loop {
                let pending = Arc::clone(&client);
                let attempt = Arc::clone(&request);
                let result = spawn_blocking(move || pending.ask(&attempt)).await;
                let (result, may_retry) = match result {
                    Ok(Ok(AttemptOutcome::Answered(HttpReply { outcome, is_denied }))) => (outcome, !is_denied),
                    Ok(Ok(AttemptOutcome::Fenced(token))) if started_at.elapsed() < RETRY_TIMEOUT => {
                        Arc::make_mut(&mut request).fencing_token = token;
                        continue;
                    }
                    Ok(Ok(AttemptOutcome::Fenced(_))) => {
                        return Err(CommandError::Unknown { reason: CONTENDED.to_owned() });
                    }
                    Ok(Err(error)) => (Err(error), true),
                    Err(error) => (Err(unsent(error.to_string())), true),
                };
                match result {
                    // The command has an id, so retrying is idempotent.
                    Err(error @ (CommandError::Unsent { .. } | CommandError::Unknown { .. }))
                        if may_retry && started_at.elapsed() < RETRY_TIMEOUT =>
                    {
                        is_in_doubt |= matches!(error, CommandError::Unknown { .. });
                        tracing::debug!(topic = self.topic, "retrying a command: {error}");
                        tokio::time::sleep(RETRY_BACKOFF).await;
                    }
                    // An earlier attempt may have been processed.
                    Err(CommandError::Unsent { reason }) if is_in_doubt => {
                        return Err(CommandError::Unknown { reason });
                    }
                    result => return result,
                }
            }
        })
    }
}

/// Routes commands to the instances that own their aggregates.
pub(crate) struct CommandClient {
    topic: &'static str,
    client: StandaloneConsumer,
    host: String,
    tokens: HttpTokens,
    known: Mutex<RoutingCache>,
}

struct HttpReply {
    outcome: Result<u64, CommandError>,
    /// Whether the instance rejected the token, in which case a retry cannot succeed.
    is_denied: bool,
}

#[derive(Debug, Default)]
struct RoutingCache {
    /// The partition count of the topic, and when it was fetched.
    partitions: Option<(i32, Instant)>,
    addresses: HashMap<i32, String>,
}

impl CommandClient {
    /// Creates a client for `group`, which consumes `topic`. The client does not join the group.
    pub(crate) fn of(service: &Service, group: &str, topic: &'static str) -> Result<Arc<Self>, ServiceError> {
        let (mut config, tokens) = (config::consumer_config(service, group), service.settings().http_tokens().clone());
        config.set("enable.auto.commit", "false").set("statistics.interval.ms", "0");
        let client = QuietContext::consumer(&config).map_err(ServiceError::client)?;
        Ok(Arc::new(Self { topic, client, host: config::host_name(), tokens, known: Mutex::default() }))
    }

    fn known(&self) -> MutexGuard<'_, RoutingCache> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Sends a command to the instance that owns its aggregate. Blocks.
    fn ask(&self, request: &Command) -> Result<AttemptOutcome<HttpReply>, CommandError> {
        let unsent = |reason| CommandError::Unsent { reason };
        let partition = partition_of(&request.key, self.partitions().map_err(unsent)?);
        let known = self.known().addresses.get(&partition).cloned();
        let address = known.map_or_else(|| self.address(partition), Ok).map_err(unsent)?;
        let result = match post(&address, request, &self.tokens) {
            Ok(AttemptOutcome::Answered(response)) => Ok(response),
            Ok(AttemptOutcome::Fenced(token)) => return Ok(AttemptOutcome::Fenced(token)),
            Err(reason) => Err(CommandError::Unknown { reason }),
        };
        let is_denied = matches!(result, Ok((401, _)));
        let result = result.and_then(|(status, text)| response(&address, status, &text));
        if matches!(result, Err(CommandError::Unsent { .. } | CommandError::Unknown { .. })) {
            self.known().addresses.remove(&partition);
        } else {
            self.known().addresses.insert(partition, address);
        }
        Ok(AttemptOutcome::Answered(HttpReply { outcome: result, is_denied }))
    }

    fn partitions(&self) -> Result<i32, String> {
        let known = self.known().partitions;
        if let Some((count, _)) = known.filter(|(_, since)| since.elapsed() < METADATA_MAX_AGE) {
            return Ok(count);
        }
        let pending = self.client.fetch_metadata(Some(self.topic), REQUEST_TIMEOUT);
        let count = pending.map(|response| response.topics().first().map_or(0, |topic| topic.partitions().len()));
        match (count, known) {
            (Ok(count), _) if count > 0 => {
                let count = i32::try_from(count).unwrap_or(i32::MAX);
                self.known().partitions = Some((count, Instant::now()));
                Ok(count)
            }
            (_, Some((count, _))) => Ok(count),
            (Ok(_), None) => Err(format!("topic `{}` does not exist", self.topic)),
            (Err(error), None) => Err(lookup_error(&error)),
        }
    }

    /// Looks up the address of the instance that owns a partition.
    fn address(&self, partition: i32) -> Result<String, String> {
        let metadata = offset_metadata(&self.client, &[(self.topic, partition)], REQUEST_TIMEOUT)
            .map_err(|error| lookup_error(&error))?;
        let owner = metadata.into_iter().next().flatten().and_then(|entry| entry.parse::<InstanceAddress>().ok());
        let owner = owner.ok_or_else(|| {
            format!("no instance has committed an offset with its address for partition {partition} yet")
        })?;
        owner.from(&self.host).map(str::to_owned)
    }
}

fn lookup_error(error: &KafkaError) -> String {
    format!("cannot look up the owner of the aggregate: {error}")
}

/// Converts the HTTP response of an instance to the outcome of the command.
fn response(address: &str, status: u16, text: &str) -> Result<u64, CommandError> {
    let response: Value = serde_json::from_str(text).unwrap_or_default();
    let version = response["version"].as_u64().unwrap_or_default();
    let reason =
        response["error"].as_str().map_or_else(|| format!("{address} responded with status {status}"), str::to_owned);
    match status {
        200 => Ok(version),
        401 => {
            Err(CommandError::Unsent { reason: format!("{reason}; set TOPOLOGY_HTTP_TOKEN to the service's token") })
        }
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
    /// Sends a command to the aggregate `id`, through its command topic.
    pub fn ask<K: Format, V: Format>(
        &self,
        topic: &Topic<K, V>,
        id: &K::Borrowed,
        command: &V::Borrowed,
    ) -> CommandRequest<'_> {
        if self.is_starting() {
            let request = Err(self.not_connected(topic.cluster_name()));
            return CommandRequest { producer: self, topic: topic.cluster_name(), request };
        }
        let mut bytes = Vec::new();
        let request = self.encode(topic, id, command, &mut bytes).and_then(|(topic, key, value)| {
            self.check_open(topic)?;
            let owned = |span: crate::client::producer::Span| span.of(&bytes).unwrap_or_default().to_vec();
            Ok(Command::new(owned(key), owned(value)))
        });
        CommandRequest { producer: self, topic: topic.cluster_name(), request }
    }
}

impl ProducerService {
    /// Declares the consumer group of the aggregate whose command topic is `topic`. [`Producer::ask`] needs the group
    /// to find the aggregate's instances.
    #[must_use]
    pub fn asks<K: Format, V: Format>(mut self, topic: Topic<K, V>, group: &'static str) -> Self {
        let (topic, group) = (topic.cluster_name(), prefix::name(group));
        self.extensions.push(Box::new(move |service| Ok(CommandClient::of(service, group, topic)?)));
        self
    }
}
