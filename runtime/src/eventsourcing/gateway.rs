//! Hands commands to the instance that has their aggregate, and waits for what becomes of them.
//!
//! A command is a record of the topic of commands, whoever sends it. The instance that has the partition writes it there and
//! sees it come back, so that a crash loses no command that somebody was told about. Others hand it on to that instance.

use std::hash::{BuildHasher as _, RandomState};
use std::sync::Arc;
use std::time::{Duration, Instant};

use serde_json::Value;
use topology_codec::Contract;

use crate::client::producer::Producer;
use crate::engine::reply::{CommandReply, PendingReplies};
use crate::librdkafka::partitions::partition_of;
use crate::librdkafka::{Header, Outgoing};
use crate::record::error::{Chain, SendError};
use crate::record::headers::{CALL, COMMAND, EXPECTS};
use crate::schema::topic::Topic;
use crate::schema::topic_schemas::{SideSchemas, TopicSchemas, Undecodable};
use crate::streams::query::dispatch::Queries;
use crate::streams::query::json::{Described, JsonPrinter, Shape};
use crate::streams::state::key::Key;

/// How long somebody waits for an answer.
const PATIENCE: Duration = Duration::from_secs(10);

/// How often it is looked whether the aggregate is still here.
const GLANCE: Duration = Duration::from_millis(200);

/// The topic of commands, and what is in it.
#[derive(Clone, Debug)]
pub(crate) struct CommandTopic {
    pub(crate) schemas: TopicSchemas,
    key: Shape,
    value: Shape,
    /// Whether the aggregate will be able to read a value.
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

/// A command on its way.
#[derive(Clone, Debug)]
pub(crate) struct Command {
    /// The bytes of its record.
    pub(crate) key: Vec<u8>,
    pub(crate) value: Vec<u8>,
    /// What it is known by if it comes again. So it can be sent until somebody says what has become of it.
    pub(crate) id: String,
    /// The version that the aggregate has to have.
    pub(crate) version: Option<u64>,
}

impl Command {
    /// One with an id that no other has.
    pub(crate) fn new(key: Vec<u8>, value: Vec<u8>) -> Self {
        let random = || RandomState::new().hash_one(Instant::now());
        Self { key, value, id: format!("{:016x}{:016x}", random(), random()), version: None }
    }
}

/// Why nobody knows what has become of a command.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CallError {
    #[error("it was not written")]
    Unwritten(#[source] SendError),
    #[error("it was written, and nobody knows yet what has become of it")]
    Unknown,
}

/// Whoever hands on commands.
#[derive(Debug)]
pub(crate) struct CommandGateway {
    pub(crate) commands: CommandTopic,
    /// What knows the JSON of commands.
    json: JsonPrinter,
    producer: Producer,
    calls: Arc<PendingReplies>,
}

impl CommandGateway {
    /// Writes commands with `producer`; whoever decides about them tells `calls`. Those in Protobuf are among the messages that
    /// are described.
    pub(crate) fn new(
        commands: CommandTopic,
        described: &[Described],
        producer: Producer,
        calls: Arc<PendingReplies>,
    ) -> Self {
        let json = commands.value.printer(described);
        Self { commands, json, producer, calls }
    }

    /// The value that JSON stands for; or what is wrong with it.
    pub(crate) fn value(&self, json: &Value) -> Result<Vec<u8>, String> {
        let CommandTopic { schemas, value: shape, check, .. } = &self.commands;
        let contracts = shape.contracts();
        if contracts.is_empty() {
            let text = json.as_str().map_or_else(|| json.to_string(), str::to_owned);
            return shape.parse(&text).map_err(|why| why.replace("keys", "commands"));
        }
        let (number, body) = chosen(contracts, json)?;
        let mut value = Vec::new();
        schemas.value.write_frame(number, &mut value);
        value.extend(self.json.bytes(number, body)?);
        check(&value, &schemas.value).map_err(|error| Chain(&error).to_string())?;
        Ok(value)
    }

    /// The partition of an aggregate, of so many, and whether its task is here.
    pub(crate) fn partition(&self, queries: &Queries, key: &[u8], count: i32) -> (i32, bool) {
        let partition = partition_of(key, count);
        // An aggregate has one part.
        (partition, queries.open_partitions(0).contains(&partition))
    }

    /// Writes a command to a partition whose task is here, and waits for its answer.
    pub(crate) async fn call(
        &self,
        queries: &Queries,
        partition: i32,
        demand: &Command,
    ) -> Result<CommandReply, CallError> {
        let mut waiting = self.calls.begin();
        let (call, version) = (waiting.call.to_string(), demand.version.map(|version| version.to_string()));
        let headers = [(COMMAND, Some(demand.id.as_str())), (EXPECTS, version.as_deref()), (CALL, Some(call.as_str()))];
        let headers: Vec<Header<'_>> =
            headers.iter().filter_map(|(name, value)| Some((name.as_bytes(), Some((*value)?.as_bytes())))).collect();
        let record = Outgoing {
            topic: 0,
            partition: Some(partition),
            key: Some(&demand.key),
            value: Some(&demand.value),
            headers: &headers,
            ..Outgoing::default()
        };
        self.producer.deliver(&record).await.map_err(CallError::Unwritten)?;
        let began = Instant::now();
        // Whoever gets the partition next decides, and does not know who waits here.
        while began.elapsed() < PATIENCE && queries.open_partitions(0).contains(&partition) {
            if let Ok(answer) = tokio::time::timeout(GLANCE, &mut waiting.answered).await {
                return answer.map_err(|_| CallError::Unknown);
            }
        }
        Err(CallError::Unknown)
    }
}

impl CommandTopic {
    /// The key that a text stands for; or, as a phrase, what keys are.
    pub(crate) fn key(&self, text: &str) -> Result<Vec<u8>, &'static str> {
        self.key.parse(text)
    }
}

/// Which of several kinds of commands it is: `{"Deposit": {...}}`.
fn chosen<'j>(contracts: &[Contract], json: &'j Value) -> Result<(usize, &'j Value), String> {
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
        format!("expected `{{\"{}\": {{...}}}}`, which names one of {}", names[0], names.join(", "))
    })
}
