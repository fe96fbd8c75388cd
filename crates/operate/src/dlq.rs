//! Reads, replays and purges the dead-letter queue of a service or a sink connector.

mod replay;
mod sink;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicUsize, Ordering};

use records::decode::{Decoder, Schemas};
use records::dlq::{self, delete_before};
use records::dlq_headers::DeadLetterHeaders;
use records::headers::Header;
use records::partitions::PartitionId;
use records::read::Range;
use records::{Partitions, Place, Record, timestamp};
use schema::internal::CollectMap as _;
use serde::Serialize;
use serde_json::{Map, Value};
use topology::internal::ir::{Connector, Service, Then, Topology};

use crate::failure::Failure;
use crate::operations::context::{ClusterContext, Decoded, Owner};
use crate::{interrupt, log};

pub use self::replay::{DlqReplay, DlqReplayOptions};

const ENABLE_HELP: &str = "set `on_error: { then: dead_letter }` on a service to dead-letter the records that fail";

/// The dead-letter topic of a consumer group, up to the log end at the time it was opened.
#[derive(Debug)]
pub struct DeadLetterQueue<'c> {
    context: &'c ClusterContext,
    /// The group and its service.
    pub owner: Owner,
    /// The name of the topic.
    pub topic: String,
    sink: Option<&'c Connector>,
    /// The service, if its topic is declared, and so can have the dead letters of other services.
    sharer: Option<(&'c Topology, &'c Service)>,
    queue: dlq::DeadLetterQueue,
    /// For a stateful processor, the only topics whose dead letters can be replayed.
    stateless_inputs: Option<BTreeSet<String>>,
    unrecognized: AtomicUsize,
}

/// Selects dead letters. An empty list matches all.
#[derive(Clone, Copy, Debug, Default)]
pub struct DlqFilter<'a> {
    /// The locations of the original records.
    pub records: &'a [Place],
    /// The kinds of failure.
    pub kinds: &'a [String],
}

/// A dead letter, as `topology dlq list` and `topology dlq show` report it.
#[derive(Debug, Serialize)]
pub struct DeadLetter {
    service: Option<String>,
    group: String,
    /// The topic of the original record.
    pub topic: String,
    /// The partition of the original record.
    pub partition: i32,
    /// The offset of the original record.
    pub offset: i64,
    timestamp: Option<String>,
    /// The time of the last attempt, in RFC 3339 format.
    pub failed_at: Option<String>,
    /// The kind of failure, such as `poison`.
    pub kind: String,
    /// The number of attempts.
    pub tries: u32,
    /// The error of the last attempt.
    pub error: String,
    /// Whether the dead letter has been replayed.
    pub replayed: bool,
    /// The decoded key, value and headers. Empty in a listing.
    #[serde(flatten)]
    pub content: Map<String, Value>,
}

impl<'c> DeadLetterQueue<'c> {
    /// Opens the queue of a service, a sink connector or a consumer group.
    pub fn open(context: &'c ClusterContext, name: &str) -> Result<Self, Failure> {
        let owner = context.owner(name)?;
        if let Some((topology, sink)) = context.manifest().zip(context.sink_of(&owner)) {
            return Self::find(context, owner)?.ok_or_else(|| sink::no_queue(topology, sink));
        }
        let topic = context.dead_letter_topic(&owner);
        let reading = context.service_of(&owner).and_then(|service| service.reading());
        let is_declared = reading.is_some_and(|reading| reading.on_error.then == Then::DeadLetter);
        Self::find(context, owner)?.ok_or_else(|| {
            Failure::usage(format!("`{name}` has no dead-letter queue: topic `{topic}` does not exist"))
                .help(if is_declared { "run `topology apply` to create it" } else { ENABLE_HELP })
        })
    }

    /// Opens the queues of all services, and fails if there is none.
    pub fn open_all(context: &'c ClusterContext) -> Result<Vec<Self>, Failure> {
        let queues = Some(Self::existing(context)?).filter(|queues| !queues.is_empty());
        queues.ok_or_else(|| Failure::usage("no service has a dead-letter queue").help(ENABLE_HELP))
    }

    pub(crate) fn existing(context: &'c ClusterContext) -> Result<Vec<Self>, Failure> {
        // Opening a queue creates a client, so use one shared client to skip the services without a dead-letter topic.
        let client = Partitions::connect(&context.cluster, None)?;
        let mut queues = Vec::new();
        for owner in context.owners() {
            if client.of(&context.dead_letter_topic(&owner))?.is_some() {
                queues.extend(Self::find(context, owner)?);
            }
        }
        Ok(queues)
    }

    fn find(context: &'c ClusterContext, owner: Owner) -> Result<Option<Self>, Failure> {
        let sink = context.sink_of(&owner);
        if sink.is_some_and(|sink| sink.dead_letters.is_none()) {
            return Ok(None);
        }
        let topic = context.dead_letter_topic(&owner);
        // Services can share a declared topic, so each one tracks its replays in a group of its own.
        let progress = format!("{}-replay", owner.dead_letter_topic());
        let queue = dlq::DeadLetterQueue::open_as(&context.cluster, &progress, &topic, &owner.retry_topic())?;
        let sharer = context.service_of(&owner).filter(|service| service.dead_letters().is_some());
        let sharer = context.manifest().zip(sharer);
        let stateless_inputs = context.stateless_inputs(&owner);
        Ok(queue.map(|queue| Self {
            context,
            owner,
            topic,
            sink,
            sharer,
            queue,
            stateless_inputs,
            unrecognized: AtomicUsize::new(0),
        }))
    }

    /// Calls `each` with every matching dead letter, without its content.
    pub fn list(&self, filter: DlqFilter<'_>, mut each: impl FnMut(DeadLetter)) -> Result<(), Failure> {
        interrupt::block_on(self.read(filter, |record, headers| {
            each(self.summary(&record, headers));
            Ok(())
        }))
    }

    /// Calls `each` with every matching dead letter, including its content.
    pub fn show(&self, filter: DlqFilter<'_>, mut each: impl FnMut(DeadLetter)) -> Result<(), Failure> {
        let mut decoder = self.context.decoder(self.context.schemas()?);
        interrupt::block_on(
            self.read(filter, |record, headers| self.decode(&mut decoder, &record, headers).map(&mut each)),
        )
    }

    /// The number of records that the latest read has skipped, because they lack the headers of a dead letter.
    pub fn unrecognized(&self) -> usize {
        self.unrecognized.load(Ordering::Relaxed)
    }

    /// Deletes the dead letters permanently, except those that arrived after the queue was opened.
    pub fn purge(&self) -> Result<(), Failure> {
        if self.context.manifest().is_some_and(|topology| is_shared(topology, &self.topic))
            || interrupt::block_on(self.has_foreign_letters())?
        {
            let refusal = format!("cannot purge `{}`: the topic may have the records of others", self.topic);
            let noun = if self.sink.is_some() { "sink" } else { "consumer" };
            return Err(Failure::usage(refusal)
                .help(format!("give the {noun} a topic of its own under `dead_letters`; nothing was deleted")));
        }
        let ends = self.queue.bounds.iter().map(|(partition, bounds)| (partition.clone(), bounds.end)).collect_map();
        interrupt::block_on(async { Ok(delete_before(&self.context.cluster, &ends).await?) })
    }

    /// Whether a declared topic has dead letters of another service, which the manifest may not know.
    async fn has_foreign_letters(&self) -> Result<bool, Failure> {
        if self.sharer.is_none() {
            return Ok(false);
        }
        let mut reader = log::read(&self.context.cluster, self.queue.ranges())?;
        while let Some(record) = reader.next().await? {
            if DeadLetterHeaders::of(&record).is_some() && self.headers(&record).is_none() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Calls `each` with every matching record, in offset order within each partition.
    pub(crate) async fn read(
        &self,
        filter: DlqFilter<'_>,
        mut each: impl FnMut(Record, DeadLetterHeaders) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        let mut reader = log::read(&self.context.cluster, self.queue.ranges())?;
        self.unrecognized.store(0, Ordering::Relaxed);
        while let Some(record) = reader.next().await? {
            let Some(headers) = self.headers(&record) else {
                let is_unrecognized = self.sink.is_none() && DeadLetterHeaders::of(&record).is_none();
                self.unrecognized.fetch_add(usize::from(is_unrecognized), Ordering::Relaxed);
                continue;
            };
            if filter.matches(&headers) {
                each(record, headers)?;
            }
        }
        Ok(())
    }

    /// The failure of a record; `None` if it is no dead letter of this queue.
    pub(crate) fn headers(&self, record: &Record) -> Option<DeadLetterHeaders> {
        self.sink.map_or_else(|| own_headers(self.sharer, record), |sink| sink::headers(sink, record))
    }

    /// The offsets of the queue at the time it was opened.
    pub(crate) fn ranges(&self) -> BTreeMap<PartitionId, Range> {
        self.queue.ranges()
    }

    /// Those offsets, and which of them were replayed.
    pub(crate) fn offsets(&self) -> &dlq::DeadLetterQueue {
        &self.queue
    }

    pub(crate) fn is_replayed(&self, Record { place, .. }: &Record) -> bool {
        self.queue.is_replayed(&(place.topic.clone(), place.partition), place.offset)
    }

    /// Whether a dead letter comes from a stateful task, which would refuse it in a replay.
    pub(crate) fn needs_state(&self, headers: &DeadLetterHeaders) -> bool {
        needs_state(self.stateless_inputs.as_ref(), headers)
    }

    /// Decodes a dead letter, with the headers that its record had before it failed.
    pub(crate) fn decode(
        &self,
        decoder: &mut Decoder<impl Schemas<Error = Failure>>,
        record: &Record,
        headers: DeadLetterHeaders,
    ) -> Result<DeadLetter, Failure> {
        // The header that names the original topic selects the types, so it is removed only after decoding.
        let mut typed = record.clone();
        typed.headers.push(Header { name: "topology-topic".into(), value: Some(headers.origin.topic.clone().into()) });
        let (_, mut document) =
            Decoded::with_document(self.context, decoder, if self.sink.is_some() { &typed } else { record })?;
        let is_original = |name: &str| {
            !(name.starts_with("topology-") || (self.sink.is_some() && name.starts_with(sink::HEADER_PREFIX)))
        };
        if let Some(headers) = document["headers"].as_object_mut() {
            headers.retain(|name, _| is_original(name));
        }
        if let Some(headers) = document.get_mut("header_list").and_then(Value::as_array_mut) {
            headers.retain(|header| header["name"].as_str().is_some_and(is_original));
        }
        let fields = document.as_object_mut().map_or_default(std::mem::take).into_iter();
        let content =
            fields.filter(|(name, _)| !["topic", "partition", "offset", "timestamp"].contains(&name.as_str()));
        Ok(DeadLetter { content: content.collect(), ..self.summary(record, headers) })
    }

    pub(crate) fn summary(&self, record: &Record, headers: DeadLetterHeaders) -> DeadLetter {
        DeadLetter {
            service: self.owner.service.clone(),
            group: self.owner.group.to_string(),
            topic: headers.origin.topic,
            partition: headers.origin.partition,
            offset: headers.origin.offset,
            timestamp: headers.timestamp.map(timestamp::text),
            failed_at: headers.failed_at.map(timestamp::text),
            kind: headers.kind,
            tries: headers.tries,
            error: headers.error,
            replayed: self.is_replayed(record),
            content: Map::new(),
        }
    }
}

/// The failure of a record. On a shared topic, it must name the service and one of its inputs, because another project or
/// environment can have a service of the same name.
fn own_headers(sharer: Option<(&Topology, &Service)>, record: &Record) -> Option<DeadLetterHeaders> {
    let headers = DeadLetterHeaders::of(record)?;
    let Some((topology, service)) = sharer else { return Some(headers) };
    let (name, origin) = (headers.service.as_str(), headers.origin.topic.as_str());
    let is_named = name.is_empty()
        || name == service.name.as_str()
        || service.was.as_ref().is_some_and(|was| name == was.value.as_str());
    let is_input = service.reads().map(|input| &topology[input.value]).any(|input| {
        origin == input.name.as_str() || input.was.as_ref().is_some_and(|was| origin == was.value.as_str())
    });
    (is_named && is_input).then_some(headers)
}

/// Whether a declared dead-letter topic is external, or has several writers in the manifest.
fn is_shared(topology: &Topology, name: &str) -> bool {
    let Some((id, topic)) = topology.topics().find(|(_, topic)| topic.name.as_str() == name) else { return false };
    let of_services = topology.services.iter().flat_map(Service::writes_with_dead_letters);
    let writers = topology.existing_connectors().flat_map(Connector::writes).chain(of_services);
    topic.external.is_some() || writers.filter(|written| written.value == id).count() > 1
}

fn needs_state(stateless_inputs: Option<&BTreeSet<String>>, headers: &DeadLetterHeaders) -> bool {
    stateless_inputs.is_some_and(|topics| !topics.contains(&headers.origin.topic))
}

impl DlqFilter<'_> {
    fn matches(self, headers: &DeadLetterHeaders) -> bool {
        (self.records.is_empty() || self.records.contains(&headers.origin))
            && (self.kinds.is_empty() || self.kinds.contains(&headers.kind))
    }
}
