//! Describes the types, topics and services of a topology in terms that no language owns.

use std::num::NonZeroU32;
use std::time::Duration;

use topology::Topology;
use topology::internal::bridge::lasting_model;
use topology::ir::{Guarantee, Language, OnError, Setting, Start, SubjectNameStrategy};

use crate::internal::languages::description as model;
pub use crate::internal::languages::description::{
    Alternative, Contract, Definition, DefinitionId, Field, Kind, ProtoFile, Reference, Root, Schema, Type,
};

/// The input of a language's generator.
#[derive(Debug)]
pub struct Description<'t> {
    /// The name of the topology.
    pub name: &'t str,
    /// The named types of all Avro schemas, and then those of all JSON Schemas.
    pub definitions: Vec<Definition<'t>>,
    /// All Protobuf files, each once, and after the files that it imports.
    pub proto_files: Vec<ProtoFile>,
    /// The schemas of the manifest, in its order.
    pub schemas: Vec<Schema<'t>>,
    /// All topics of the manifest, in its order.
    pub topics: Vec<Binding<'t>>,
    /// The services in this language, including those without a stub.
    pub services: Vec<Service<'t>>,
}

/// A topic.
#[derive(Clone, Debug)]
pub struct Binding<'t> {
    /// Its name.
    pub name: &'t str,
    /// Its description.
    pub doc: Option<&'t str>,
    /// The encoding of its keys.
    pub key: Codec,
    /// The encoding of its values.
    pub value: Codec,
    /// Whether a value may be null, which deletes its key.
    pub tombstones: bool,
    /// Its `max.message.bytes`, if the manifest sets it.
    pub max_message_bytes: Option<u32>,
}

/// The encoding of keys or values.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Codec {
    /// Always null.
    Nothing,
    /// Raw bytes.
    Bytes,
    /// UTF-8, including JSON without a schema id.
    String,
    /// 32 bits, big endian.
    Int,
    /// 64 bits, big endian.
    Long,
    /// The Schema Registry wire format.
    Registered {
        /// How the subjects are named.
        strategy: SubjectNameStrategy,
        /// The schemas that a record can have: at least one, and no two with the same [`Root`].
        alternatives: Vec<Alternative>,
    },
}

/// A producer or a consumer.
#[derive(Clone, Debug)]
pub struct Service<'t> {
    /// Its name.
    pub name: &'t str,
    /// Its description.
    pub doc: Option<&'t str>,
    /// The directory of its stub, such as `services/fraud`.
    pub folder: String,
    /// Its application settings.
    pub settings: &'t [Setting],
    /// The topics that it writes, as indexes into [`Description::topics`].
    pub writes: Vec<usize>,
    /// What it reads, and how; `None` for a producer.
    pub consumer: Option<Consuming<'t>>,
}

/// The properties of a consumer. `lint` refuses the keys that its language does not implement.
#[derive(Clone, Debug)]
pub struct Consuming<'t> {
    /// The topics that it reads, as indexes into [`Description::topics`].
    pub reads: Vec<usize>,
    /// Its consumer group.
    pub group: &'t str,
    /// Where a group without offsets begins.
    pub start: Start,
    /// Its processing guarantee.
    pub guarantee: Guarantee,
    /// Its error handling.
    pub on_error: &'t OnError,
    /// Its retry topics, by ascending delay. The one without a delay has the dead letters that were replayed.
    pub retry_topics: Vec<(String, Duration)>,
    /// Its dead-letter topic.
    pub dead_letters: Option<String>,
    /// The maximum number of records in a handler call, if the handler takes a list.
    pub batch: Option<NonZeroU32>,
    /// The timeout of a handler.
    pub deadline: Option<Duration>,
    /// The number of records that an instance handles at once.
    pub concurrency: Option<NonZeroU32>,
}

impl<'t> Description<'t> {
    /// Describes a topology that has no environment selected.
    pub fn new(topology: &'t Topology, language: Language) -> Self {
        let model::Description { name, definitions, proto_files, schemas, topics, services, .. } =
            model::Description::new(lasting_model(topology), language);
        let topics = topics.into_iter().map(binding).collect();
        Self { name, definitions, proto_files, schemas, topics, services: services.into_iter().map(service).collect() }
    }
}

fn binding(binding: model::Binding<'_>) -> Binding<'_> {
    let model::Binding { name, doc, key, value, tombstones, max_message_bytes, .. } = binding;
    Binding { name, doc, key: codec(key), value: codec(value), tombstones, max_message_bytes }
}

fn codec(codec: model::Codec) -> Codec {
    match codec {
        model::Codec::Nothing => Codec::Nothing,
        model::Codec::Bytes | model::Codec::Double => Codec::Bytes,
        model::Codec::String | model::Codec::Unframed { .. } => Codec::String,
        model::Codec::Int => Codec::Int,
        model::Codec::Long => Codec::Long,
        model::Codec::Registered { strategy, alternatives } => Codec::Registered { strategy, alternatives },
    }
}

fn service(service: model::Service<'_>) -> Service<'_> {
    let model::Service { name, doc, folder, settings, writes, consumer, .. } = service;
    Service { name, doc, folder, settings, writes, consumer: consumer.map(consuming) }
}

fn consuming(it: model::Consuming<'_>) -> Consuming<'_> {
    let model::Consuming { reads, group, start, guarantee, on_error, retry_topics, dead_letters, .. } = it;
    let model::Consuming { batch, deadline, concurrency, .. } = it;
    Consuming { reads, group, start, guarantee, on_error, retry_topics, dead_letters, batch, deadline, concurrency }
}
