//! Writes commands to the command topic, and waits for their replies.
//!
//! Every command is a record in the command topic, regardless of its sender. The instance that owns the partition
//! produces the record and then consumes it, so a crash loses no acknowledged command. Other instances forward commands
//! to the owner.

use std::hash::{BuildHasher as _, RandomState};
use std::sync::Arc;
use std::time::{Duration, Instant};

use serde_json::Value;
use topology_codec::Contract;

use crate::client::producer::Producer;
use crate::engine::reply::{AttemptOutcome, PendingReplies};
use crate::librdkafka::partitions::partition_of;
use crate::librdkafka::{Header, Outgoing};
use crate::record::error::{Chain, SendError};
use crate::record::headers::{CALL, COMMAND, EXPECTS};
use crate::schema::topic::Topic;
use crate::schema::topic_schemas::{SideSchemas, TopicSchemas, Undecodable};
use crate::streams::query::dispatch::Queries;
use crate::streams::query::json::{Described, JsonPrinter, Shape};
use crate::streams::state::key::Key;

/// How long a sender waits for the reply.
const REPLY_TIMEOUT: Duration = Duration::from_secs(10);

/// How often a waiting sender checks that the partition is still assigned to this instance.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Why the outcome is unknown if a sender has no time left to repeat a fenced attempt.
pub(crate) const CONTENDED: &str = "the request timed out after another attempt with the same id was processed";

#[derive(Clone, Debug)]
pub(crate) struct CommandTopic {
    pub(crate) schemas: TopicSchemas,
    key: Shape,
    value: Shape,
    /// Checks that the aggregate can decode a value.
    check: fn(&[u8], &SideSchemas) -> Result<(), Undecodable>,
}

impl CommandTopic {
    pub(crate) fn of<K: Key, V: Key>(topic: Topic<K, V>) -> Self {
        Self {
            schemas: TopicSchemas::of(topic),
            key: Shape::of::<K>(),
            value: Shape::of::<V>(),
            check: |value, schemas| V::decode(Some(value), schemas).map(drop),
        }
    }
}

/// An encoded command.
#[derive(Clone, Debug)]
pub(crate) struct Command {
    /// The key and value of its record.
    pub(crate) key: Vec<u8>,
    pub(crate) value: Vec<u8>,
    /// The idempotency key, which makes it safe to retry until the outcome is known.
    pub(crate) id: String,
    /// The expected version of the aggregate.
    pub(crate) version: Option<u64>,
    /// The token with which the last attempt was fenced, or 0.
    pub(crate) fencing_token: u64,
    /// The sender's trace context.
    #[cfg(feature = "opentelemetry")]
    pub(crate) trace: opentelemetry::Context,
}

impl Command {
    pub(crate) fn new(key: Vec<u8>, value: Vec<u8>) -> Self {
        let random = || RandomState::new().hash_one(Instant::now());
        Self {
            key,
            value,
            id: format!("{:016x}{:016x}", random(), random()),
            version: None,
            fencing_token: 0,
            #[cfg(feature = "opentelemetry")]
            trace: opentelemetry::Context::current(),
        }
    }
}

/// Why a command got no reply.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CallError {
    #[error("cannot write the command")]
    Unwritten(#[source] SendError),
    #[error("the command was written, but its outcome is not known yet")]
    Unknown,
}

/// Writes the commands that arrive over HTTP.
#[derive(Debug)]
pub(crate) struct CommandGateway {
    pub(crate) commands: CommandTopic,
    json: JsonPrinter,
    producer: Producer,
    calls: Arc<PendingReplies>,
}

impl CommandGateway {
    /// Creates a gateway that writes with `producer`, and receives the tasks' replies through `calls`. `described` must
    /// include the descriptors of Protobuf commands.
    pub(crate) fn new(
        commands: CommandTopic,
        described: &[Described],
        producer: Producer,
        calls: Arc<PendingReplies>,
    ) -> Self {
        let json = commands.value.printer(described);
        Self { commands, json, producer, calls }
    }

    /// Encodes a JSON command as a record value. The error describes the mismatch.
    pub(crate) fn value(&self, json: &Value) -> Result<Vec<u8>, String> {
        let CommandTopic { schemas, value: shape, check, .. } = &self.commands;
        let contracts = shape.contracts();
        if contracts.is_empty() {
            let text = json.as_str().map_or_else(|| json.to_string(), str::to_owned);
            return shape.parse(&text).map_err(|expected| format!("the command must be {expected}"));
        }
        let (number, body) = select_contract(contracts, json)?;
        let value = schemas.value.framed(number, &self.json.bytes(number, body)?);
        check(&value, &schemas.value).map_err(|error| Chain(&error).to_string())?;
        Ok(value)
    }

    /// Returns the aggregate's partition among `count` partitions, and whether this instance runs its task.
    pub(crate) fn partition(&self, queries: &Queries, key: &[u8], count: i32) -> (i32, bool) {
        let partition = partition_of(key, count);
        // An aggregate has one sub-topology.
        (partition, queries.open_partitions(0).contains(&partition))
    }

    /// Writes a command to a locally owned partition, and waits for the reply.
    pub(crate) async fn call(
        &self,
        queries: &Queries,
        partition: i32,
        command: &Command,
    ) -> Result<AttemptOutcome, CallError> {
        let mut waiting = self.calls.begin();
        let call = format!("{}:{}", waiting.call, command.fencing_token);
        let version = command.version.map(|version| version.to_string());
        let headers =
            [(COMMAND, Some(command.id.as_str())), (EXPECTS, version.as_deref()), (CALL, Some(call.as_str()))];
        let headers: Vec<Header<'_>> =
            headers.iter().filter_map(|(name, value)| Some((name.as_bytes(), Some((*value)?.as_bytes())))).collect();
        let record = Outgoing {
            topic: 0,
            partition: Some(partition),
            key: Some(&command.key),
            value: Some(&command.value),
            headers: &headers,
            ..Outgoing::default()
        };
        let delivery = self.producer.deliver(&record);
        #[cfg(feature = "opentelemetry")]
        let delivery = opentelemetry::trace::FutureExt::with_context(delivery, command.trace.clone());
        delivery.await.map_err(CallError::Unwritten)?;
        let started_at = Instant::now();
        // After a rebalance the new owner decides the command, and cannot reply to this sender.
        while started_at.elapsed() < REPLY_TIMEOUT && queries.open_partitions(0).contains(&partition) {
            if let Ok(reply) = tokio::time::timeout(POLL_INTERVAL, &mut waiting.response).await {
                return reply.map_err(|_| CallError::Unknown);
            }
        }
        Err(CallError::Unknown)
    }
}

impl CommandTopic {
    pub(crate) fn key(&self, text: &str) -> Result<Vec<u8>, String> {
        self.key.parse(text).map_err(|expected| format!("the key must be {expected}"))
    }
}

/// Selects the command type: returns its index and body. With several types, the JSON is `{"Deposit": {...}}`.
pub(super) fn select_contract<'j>(contracts: &[Contract], json: &'j Value) -> Result<(usize, &'j Value), String> {
    if contracts.len() == 1 {
        return Ok((0, json));
    }
    let simple = |contract: &Contract| contract.name.rsplit('.').next().unwrap_or_default();
    let named = json.as_object().filter(|object| object.len() == 1).and_then(|object| object.iter().next());
    let found = named.and_then(|(name, body)| {
        let is_it = |contract: &Contract| contract.name == name || simple(contract) == name;
        Some((contracts.iter().position(is_it)?, body))
    });
    found.ok_or_else(|| {
        let names: Vec<&str> = contracts.iter().map(simple).collect();
        format!("expected `{{\"{}\": {{...}}}}`, where the field name is one of {}", names[0], names.join(", "))
    })
}
