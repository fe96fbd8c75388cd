//! Caches the schema ids of one topic's keys and values: the ids to write, and how to decode each id that was read.
//!
//! Decoding never blocks. A new id is reported as [`Undecodable::UnknownId`]; the worker then queries the registry and
//! decodes the record again.

mod partitioning;
mod root;
mod unknown_types;

use std::collections::HashMap;
use std::fmt;
use std::str::Utf8Error;
use std::sync::{Arc, OnceLock, PoisonError, RwLock};
use std::time::{Duration, Instant};

use topology_codec::{Contract, ReadError, SchemaFormat};

use super::constant_headers::{ConstantHeader, ConstantHeaders};
use super::format::Format;
use super::id_header::DisplayId;
use super::key_version::KeyVersion;
use super::prefix;
use super::protobuf::{self, Outline};
use super::registry::WriterSchema;
use super::resolution::{self, Plan, Resolution, ResolutionError};
use super::topic::{Compression, Partitioner, Topic};

pub(crate) use partitioning::Partitioning;
use unknown_types::TypeFilter;

const MAGIC: u8 = 0;
/// The length of the magic byte and the schema id.
const HEADER_LENGTH: usize = 5;
/// How long an unregistered id is cached before the registry is queried again.
const UNREGISTERED_TTL: Duration = Duration::from_secs(10);
/// The maximum number of unregistered ids cached per subject.
const MAX_UNREGISTERED: usize = 1000;

/// Why a payload cannot be decoded as its topic's type.
#[doc(hidden)]
#[derive(Debug, thiserror::Error)]
pub enum Undecodable {
    /// The payload is null, but the topic requires a value.
    #[error("it is null, but the topic does not allow null")]
    Null,
    /// The payload is not in Confluent's wire format.
    #[error("it is not framed: expected a zero byte and a four-byte schema id, found {0}")]
    NotFramed(String),
    /// The id must be looked up in the registry first. This does not make the record a poison record.
    #[error("schema id {0} was not looked up yet")]
    UnknownId(u32),
    /// The registry does not know the id.
    #[error("the registry has no schema with id {}", DisplayId(*.0))]
    UnregisteredId(u32),
    /// The writer schema is incompatible with the reader schema.
    #[error("schema id {} cannot be read as {reader}", DisplayId(*id))]
    Unresolvable {
        /// The id of the writer schema.
        id: u32,
        /// The reader schema.
        reader: String,
        /// The first incompatibility.
        #[source]
        reason: Arc<ResolutionError>,
    },
    /// The bytes do not match the writer schema.
    #[error("its bytes do not match schema id {}", DisplayId(*id))]
    Transcode {
        /// The id of the writer schema.
        id: u32,
        /// The decoding error.
        #[source]
        reason: ResolutionError,
    },
    /// A Protobuf record has truncated or malformed message indexes.
    #[error("the message indexes after schema id {} are truncated, negative or too many", DisplayId(*.0))]
    MessageIndexes(u32),
    /// A Protobuf record has an unexpected message type.
    #[error("it is {found} of schema id {}, not {expected}", DisplayId(*id))]
    OtherMessage {
        /// The id of the writer schema.
        id: u32,
        /// The name of the message that the record contains.
        found: String,
        /// The expected messages.
        expected: String,
    },
    /// The bytes after the framing are truncated, too long or out of range.
    #[error(transparent)]
    Body(#[from] ReadError),
    /// The payload is not UTF-8.
    #[error("it is not UTF-8")]
    Utf8(#[from] Utf8Error),
    /// The payload has the wrong size for its number type.
    #[error("expected {expected} bytes, found {found}")]
    Length {
        /// The size that the format requires.
        expected: usize,
        /// The size of the payload.
        found: usize,
    },
}

/// How payloads with a certain schema id are read.
#[derive(Debug)]
pub(crate) enum SchemaMapping {
    /// The writer schema has the same encoding as the reader schema with this index.
    Same(usize),
    /// Payloads are first resolved to the reader schema with this index.
    Resolve(usize, Plan),
    /// The message indexes in each payload identify its Protobuf message.
    Messages(Outline),
    /// The writer schema is that of another type with this name, which the consumer ignores.
    Undeclared(String),
    /// The writer schema is incompatible.
    Refused(Arc<ResolutionError>),
    /// The id was not registered. The registry may be queried again after this instant.
    Unregistered { expires_at: Instant },
}

impl SchemaMapping {
    /// Marks an id as unregistered for now: a schema may be registered after its first records are written.
    pub(crate) fn unregistered() -> Self {
        Self::Unregistered { expires_at: Instant::now() + UNREGISTERED_TTL }
    }

    /// Decides how records with this writer schema are read as one of the schemas of `side`.
    pub(crate) fn of(side: &SideSchemas, writer: &WriterSchema) -> Self {
        if let Some(name) = side.undeclared_name(writer) {
            return Self::Undeclared(name);
        }
        let Some(number) = side.contract_for(writer) else {
            let found = writer.record_name().map_or_else(String::new, |name| format!(" `{name}`"));
            let what = format!("{}{found} does not match {}", writer.kind, side.expected());
            return Self::Refused(Arc::new(ResolutionError::Mismatch(what)));
        };
        let contract = side.registered[number].contract;
        match contract.format {
            SchemaFormat::Protobuf => Self::Messages(Outline::of(&writer.text)),
            SchemaFormat::Json => Self::Same(number),
            SchemaFormat::Avro => match resolution::resolve(&writer.text, &writer.references, contract.definition) {
                Ok(Resolution::Same) => Self::Same(number),
                Ok(Resolution::Transcode(plan)) => Self::Resolve(number, plan),
                Err(error) => Self::Refused(Arc::new(error)),
            },
        }
    }
}

impl fmt::Display for SchemaMapping {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Same(_) => f.write_str("it has the same encoding as the reader schema"),
            Self::Resolve(..) => f.write_str("it is resolved to the reader schema"),
            Self::Messages(_) => f.write_str("its messages are matched by name"),
            Self::Undeclared(name) => write!(f, "its type `{name}` is not declared"),
            Self::Refused(reason) => write!(f, "it cannot be read: {reason}"),
            Self::Unregistered { .. } => f.write_str("it is not in the registry"),
        }
    }
}

/// The schemas of one side of a topic: its keys or its values.
#[doc(hidden)]
#[derive(Debug)]
pub struct SideSchemas {
    name: String,
    registered: Vec<Registered>,
    /// The Avro encoding that a null payload stands for, if any.
    null: Option<&'static [u8]>,
    pub(crate) headers: ConstantHeaders,
    /// See [`Topic::without_strings`].
    pub(crate) unused_strings: u64,
    /// Set if a consumer ignores the values of undeclared types.
    type_filter: Option<TypeFilter>,
    readings: RwLock<HashMap<u32, Arc<SchemaMapping>>>,
}

/// One of the local schemas of a topic's keys or values.
#[derive(Debug)]
pub(crate) struct Registered {
    pub(crate) subject: String,
    pub(crate) contract: &'static Contract,
    /// The version whose id is written in place of the schema's own.
    pub(crate) key_version: Option<KeyVersion>,
    id: OnceLock<u32>,
    /// The bytes between the id and the body: the indexes of a Protobuf message.
    prefix: Vec<u8>,
}

impl Registered {
    fn new(subject: String, contract: &'static Contract) -> Self {
        let prefix = match contract.format {
            SchemaFormat::Protobuf => protobuf::indexes_to_bytes(contract.indexes),
            SchemaFormat::Avro | SchemaFormat::Json => Vec::new(),
        };
        Self { subject, contract, key_version: None, id: OnceLock::new(), prefix }
    }

    /// Only Protobuf has a prefix, and `memcmp` is slow for an empty vector, whose pointer is dangling.
    #[inline]
    fn strip_prefix<'b>(&self, body: &'b [u8]) -> Option<&'b [u8]> {
        if self.prefix.is_empty() { Some(body) } else { body.strip_prefix(&*self.prefix) }
    }

    /// The schema id, once it has been looked up.
    #[inline]
    pub(crate) fn id(&self) -> Option<u32> {
        self.id.get().copied()
    }
}

impl SideSchemas {
    /// `name` is `<topic>-<side>`. It is also the subject of each schema that has no entry in `subjects`.
    pub(crate) fn new(name: String, contracts: &'static [Contract], subjects: &[&str]) -> Self {
        let subject = |number: usize| subjects.get(number).map_or_else(|| name.clone(), ToString::to_string);
        let registered = contracts.iter().enumerate();
        let registered = registered.map(|(number, contract)| Registered::new(subject(number), contract)).collect();
        let (headers, readings) = (ConstantHeaders::default(), RwLock::default());
        Self { name, registered, null: None, headers, unused_strings: 0, type_filter: None, readings }
    }

    /// Pins the keys to a version, which is possible only if they have one schema.
    pub(crate) fn with_key_version(mut self, version: Option<KeyVersion>) -> Self {
        if let [only] = self.registered.as_mut_slice() {
            only.key_version = version;
        }
        self
    }

    /// The name used in logs, such as `orders-value`.
    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    /// The local schemas, by index; empty if the registry is not needed.
    pub(crate) fn registered(&self) -> &[Registered] {
        &self.registered
    }

    /// The subjects of the local schemas.
    pub(crate) fn subjects(&self) -> Vec<String> {
        self.registered.iter().map(|registered| registered.subject.clone()).collect()
    }

    /// Stores the id of a local schema. Later calls have no effect, because ids never change.
    pub(crate) fn set_id(&self, number: usize, id: u32) {
        let Some(registered) = self.registered.get(number) else { return };
        if registered.id.set(id).is_ok() {
            self.cache_mapping(
                id,
                match registered.contract.format {
                    SchemaFormat::Protobuf => SchemaMapping::Messages(Outline::of(registered.contract.text)),
                    SchemaFormat::Avro | SchemaFormat::Json => SchemaMapping::Same(number),
                },
            );
        }
    }

    /// Caches how payloads with `id` are decoded.
    ///
    /// The number of cached unregistered ids is limited, because arbitrary bytes can look like any id.
    pub(crate) fn cache_mapping(&self, id: u32, mapping: SchemaMapping) {
        let mut readings = self.readings.write().unwrap_or_else(PoisonError::into_inner);
        let is_unregistered = |mapping: &SchemaMapping| matches!(mapping, SchemaMapping::Unregistered { .. });
        if is_unregistered(&mapping)
            && readings.values().filter(|known| is_unregistered(known)).count() >= MAX_UNREGISTERED
        {
            readings.retain(|_, known| !is_unregistered(known));
        }
        readings.insert(id, Arc::new(mapping));
    }

    /// Writes the framing for a local schema. Its id is known, because services look up ids before they produce.
    #[inline]
    pub(crate) fn write_frame(&self, number: usize, out: &mut Vec<u8>) {
        let registered = self.registered.get(number);
        out.push(MAGIC);
        out.extend_from_slice(&registered.and_then(Registered::id).unwrap_or_default().to_be_bytes());
        if let Some(registered) = registered.filter(|registered| !registered.prefix.is_empty()) {
            out.extend_from_slice(&registered.prefix);
        }
    }

    /// Strips the framing, and calls `decode` with the index of a reader schema and the body in that schema's encoding.
    #[inline]
    pub(crate) fn read_frame<T>(
        &self,
        payload: &[u8],
        decode: impl FnOnce(usize, &[u8]) -> Result<T, Undecodable>,
    ) -> Result<T, Undecodable> {
        let (id, body) = split_frame(payload)?;
        for (number, registered) in self.registered.iter().enumerate() {
            if registered.id() == Some(id)
                && let Some(body) = registered.strip_prefix(body)
            {
                return decode(number, body);
            }
        }
        self.read_foreign(id, body, decode)
    }

    /// As [`read_frame`](Self::read_frame), for a writer schema that is not one of the local schemas.
    fn read_foreign<T>(
        &self,
        id: u32,
        body: &[u8],
        decode: impl FnOnce(usize, &[u8]) -> Result<T, Undecodable>,
    ) -> Result<T, Undecodable> {
        let mapping = self.readings.read().unwrap_or_else(PoisonError::into_inner).get(&id).map(Arc::clone);
        match mapping.as_deref() {
            None => Err(Undecodable::UnknownId(id)),
            Some(SchemaMapping::Same(number)) => decode(*number, body),
            Some(SchemaMapping::Resolve(number, plan)) => {
                let ours = plan.transcode(body).map_err(|reason| Undecodable::Transcode { id, reason })?;
                decode(*number, &ours)
            }
            Some(SchemaMapping::Messages(outline)) => {
                let (indexes, body) = protobuf::split_indexes(body).ok_or(Undecodable::MessageIndexes(id))?;
                decode(self.message(id, outline, &indexes)?, body)
            }
            Some(SchemaMapping::Unregistered { expires_at }) if *expires_at <= Instant::now() => {
                Err(Undecodable::UnknownId(id))
            }
            Some(SchemaMapping::Unregistered { .. }) => Err(Undecodable::UnregisteredId(id)),
            Some(SchemaMapping::Undeclared(name)) => {
                let reason = Arc::new(ResolutionError::Mismatch(format!("it is `{name}`")));
                Err(Undecodable::Unresolvable { id, reader: self.expected(), reason })
            }
            Some(SchemaMapping::Refused(reason)) => {
                Err(Undecodable::Unresolvable { id, reader: self.expected(), reason: Arc::clone(reason) })
            }
        }
    }

    /// Finds the reader schema for the message that a writer's indexes identify.
    fn message(&self, id: u32, outline: &Outline, indexes: &[u32]) -> Result<usize, Undecodable> {
        let name = outline.message(indexes);
        let is_named =
            |contract: &Contract| contract.format == SchemaFormat::Protobuf && name.as_deref() == Some(contract.name);
        self.registered.iter().position(|registered| is_named(registered.contract)).ok_or_else(|| {
            let found = name.as_ref().map_or_else(|| format!("message {indexes:?}"), |name| format!("`{name}`"));
            Undecodable::OtherMessage { id, found, expected: self.expected() }
        })
    }

    /// Finds the reader schema for a writer schema by format and, if several match, by name.
    fn contract_for(&self, writer: &WriterSchema) -> Option<usize> {
        let has_format = |registered: &&Registered| registered.contract.format.as_str() == writer.kind;
        if let [only] = self.registered.as_slice() {
            return has_format(&only).then_some(0);
        }
        // A Protobuf record identifies its message type itself, by its message indexes.
        let name = if writer.kind == SchemaFormat::Protobuf.as_str() { None } else { Some(writer.record_name()?) };
        self.registered.iter().position(|registered| {
            has_format(&registered) && name.as_ref().is_none_or(|name| *name == *registered.contract.name)
        })
    }

    fn expected(&self) -> String {
        let names: Vec<String> = self.registered.iter().map(Registered::described).collect();
        names.join(", ")
    }
}

impl Registered {
    /// Describes the schema for an error message, by its format and name.
    fn described(&self) -> String {
        let Contract { format, name, .. } = self.contract;
        match format {
            SchemaFormat::Avro if name.is_empty() => format!("the Avro schema of `{}`", self.subject),
            SchemaFormat::Avro => format!("the Avro record `{name}`"),
            SchemaFormat::Protobuf => format!("the Protobuf message `{name}`"),
            SchemaFormat::Json if name.is_empty() => format!("the JSON Schema of `{}`", self.subject),
            SchemaFormat::Json => format!("the JSON Schema `{name}`"),
        }
    }
}

#[inline]
fn split_frame(payload: &[u8]) -> Result<(u32, &[u8]), Undecodable> {
    let Some((&[magic, a, b, c, d], body)) = payload.split_first_chunk::<HEADER_LENGTH>() else {
        return Err(Undecodable::NotFramed(format!("{} bytes", payload.len())));
    };
    if magic != MAGIC {
        return Err(Undecodable::NotFramed(format!("first byte 0x{magic:02x}")));
    }
    Ok((u32::from_be_bytes([a, b, c, d]), body))
}

/// The key and value schemas of a topic.
#[derive(Clone, Debug)]
pub(crate) struct TopicSchemas {
    /// The name on the cluster.
    pub(crate) topic: &'static str,
    /// The name without the prefix. Each sent record's [`Topic`] handle is matched by this name.
    pub(crate) declared: &'static str,
    pub(crate) key: Arc<SideSchemas>,
    pub(crate) value: Arc<SideSchemas>,
    pub(crate) partitioning: Arc<Partitioning>,
    /// The topic's `max.message.bytes`, if declared.
    pub(crate) max_message_bytes: Option<u32>,
    pub(crate) partitioner: Partitioner,
    /// `None` for the codec of the client.
    pub(crate) compression: Option<Compression>,
}

impl TopicSchemas {
    /// The schemas of a topic's formats, under the subjects that it names.
    pub(crate) fn of<K: Format, V: Format>(topic: Topic<K, V>) -> Self {
        let name = topic.cluster_name();
        let subjects = |declared| if name == topic.name() { declared } else { prefix::each(declared, prefix::name) };
        let side = |side, contracts, own| SideSchemas::new(format!("{name}-{side}"), contracts, subjects(own));
        Self {
            topic: name,
            declared: topic.name(),
            key: Arc::new(
                side("key", K::CONTRACTS, topic.key_subjects())
                    .with_null(topic.null_key)
                    .with_key_version(topic.key_version()),
            ),
            value: Arc::new(SideSchemas {
                headers: ConstantHeaders::new(topic.headers),
                unused_strings: topic.unused_strings,
                type_filter: topic.type_source.map(|source| TypeFilter::new(source, V::CONTRACTS)),
                ..side("value", V::CONTRACTS, topic.value_subjects()).with_null(topic.null_value)
            }),
            partitioning: Arc::new(Partitioning::new(subjects(topic.partitioning_subjects()), topic.partitioner)),
            max_message_bytes: topic.max_message_bytes(),
            partitioner: topic.partitioner,
            compression: topic.compression,
        }
    }

    /// The headers that the topic declares for a value.
    #[inline]
    pub(crate) fn headers<V: Format>(&self, value: &V::Borrowed) -> &[ConstantHeader] {
        self.value.headers.of(V::schema_of(value))
    }

    pub(crate) fn sides(&self) -> [&Arc<SideSchemas>; 2] {
        [&self.key, &self.value]
    }
}

#[cfg(test)]
mod tests;
