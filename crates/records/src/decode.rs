//! Deserializes keys and values with the schemas whose ids they carry.
//!
//! Deserialization has two steps. `reading` finds the format of the bytes and validates them, which is all that a
//! filter needs. `content` then converts them to JSON, for the records that are displayed.

mod cache;
mod reading;
mod content;

use std::collections::{BTreeMap, BTreeSet};

use codec::dynamic::JsonCodec;
use schema::Document;
use serde_json::Value;

use self::cache::SchemaCache;
pub(crate) use self::content::Content;
pub(crate) use self::reading::{Reading, Slot};
use crate::deserializer::{Deserializer, Deserializers};
use crate::frame::Frame;
use crate::plain::Payload;
use crate::read::Record;
use crate::validation::ValidationError;
use crate::{avro, protobuf};

/// The error for a null key or value that the manifest does not allow.
#[doc(hidden)]
pub const FORBIDDEN_NULL: &str = "it is null, but the topic does not allow null";

/// Looks up schemas by id.
pub trait Schemas {
    /// The error for a failed lookup, such as an unreachable registry.
    type Error;

    /// Returns the schema with this id. The inner error is a phrase that says why the id's records cannot be decoded.
    ///
    /// # Errors
    ///
    /// If the lookup fails, so that it is unknown whether the schema exists.
    fn schema(&mut self, id: u32) -> Result<Result<Document, String>, Self::Error>;

    /// As [`schema`](Self::schema), but in the registry context that has the id under `subject`, if there is one.
    fn schema_in(&mut self, id: u32, _subject: &str) -> Result<Result<Document, String>, Self::Error> {
        self.schema(id)
    }

    /// As [`schema`](Self::schema), for a GUID from a record header. Also returns the id. Default: no schema.
    fn schema_by_guid(&mut self, guid: &str) -> Result<Result<(u32, Document), String>, Self::Error> {
        Ok(Err(format!("schema {guid} is unknown")))
    }

    /// The ids of the schemas of a subject. They distinguish a record of eight bytes from a 64-bit integer.
    /// Default: none.
    ///
    /// # Errors
    ///
    /// A phrase that says why the ids are unknown. Bytes that could be either are then unreadable.
    fn ids_of(&mut self, _subject: &str) -> Result<Vec<u32>, String> {
        Ok(Vec::new())
    }
}

/// A deserialized key or value.
#[derive(Clone, Debug, PartialEq)]
pub enum Part {
    /// A null key, or a tombstone.
    Null,
    /// A successfully deserialized value.
    Value {
        /// The value as JSON.
        value: Value,
        /// The schema id, if it has one.
        schema: Option<u32>,
    },
    /// Bytes that cannot be deserialized.
    Unreadable {
        /// The deserialization error.
        reason: ValidationError,
        /// The bytes.
        bytes: Vec<u8>,
    },
}

impl Part {
    /// The value, or JSON null if it is null or cannot be deserialized.
    pub fn value(&self) -> &Value {
        match self {
            Self::Value { value, .. } => value,
            Self::Null | Self::Unreadable { .. } => &Value::Null,
        }
    }
}

/// What the manifest declares about the records of a topic.
#[doc(hidden)]
#[derive(Clone, Copy, Debug)]
pub struct RecordTypes<'a> {
    /// The topic. For a dead letter, this is the topic of the original record.
    pub topic: &'a str,
    /// The type of the key.
    pub key: Payload,
    /// The type of the value.
    pub value: Payload,
    /// Whether a null key is an error.
    pub requires_key: bool,
    /// Whether a null value is an error.
    pub requires_value: bool,
    /// Whether the value has a schema, but no schema id.
    pub is_unframed: bool,
}

/// Deserializes keys and values, and caches their schemas.
#[derive(Debug)]
pub struct Decoder<S> {
    schemas: S,
    deserializers: Deserializers,
    /// The topics whose keys are JSON without a schema id.
    unframed_keys: BTreeSet<String>,
    /// The topics whose values are Protobuf without a schema id, or doubles: the position of the schema in `cache`,
    /// and the message indexes, which a double lacks.
    unframed_messages: BTreeMap<String, (usize, Vec<u8>)>,
    cache: SchemaCache,
    /// The schema ids of the value subject and of the key subject of each topic.
    subjects: BTreeMap<String, [Option<SubjectIds>; 2]>,
    /// How many lookups for bytes that only resembled the wire format have found no schema.
    misses: usize,
}

/// The schema ids of a subject, or why they are unknown.
type SubjectIds = Result<Vec<u32>, String>;

/// A schema, prepared for decoding.
#[derive(Debug)]
pub(crate) enum Schema {
    Avro { name: Option<String>, codec: JsonCodec },
    Protobuf(schema::protobuf::Document),
    Json { name: Option<String>, definition: Value },
}

impl<S: Schemas> Decoder<S> {
    /// Creates a decoder with an empty schema cache.
    pub fn new(schemas: S) -> Self {
        Self {
            schemas,
            deserializers: Deserializers::default(),
            unframed_keys: BTreeSet::new(),
            unframed_messages: BTreeMap::new(),
            cache: SchemaCache::default(),
            subjects: BTreeMap::new(),
            misses: 0,
        }
    }

    /// Overrides the declared or detected types of records.
    #[doc(hidden)]
    pub fn with_deserializers(self, deserializers: Deserializers) -> Self {
        Self { deserializers, ..self }
    }

    /// Reads the keys of these topics as JSON without a schema id.
    #[doc(hidden)]
    pub fn with_unframed_keys(self, unframed_keys: BTreeSet<String>) -> Self {
        Self { unframed_keys, ..self }
    }

    /// Reads the values of a topic that have no schema id as this Protobuf message or, with an Avro schema, as doubles.
    #[doc(hidden)]
    pub fn declare_message(&mut self, topic: &str, document: &Document, message: &str) {
        let indexes = match document {
            Document::Protobuf(file) => protobuf::indexes_of(file, message),
            Document::Avro(_) | Document::Json(_) => Vec::new(),
        };
        let position = self.cache.entries.len();
        self.cache.entries.push(Ok((0, Schema::of(document.clone()))));
        self.unframed_messages.insert(topic.to_owned(), (position, indexes));
    }

    /// Whether the values of a topic are read as a [declared message](Self::declare_message).
    #[doc(hidden)]
    pub fn has_declared_message(&self, topic: &str) -> bool {
        self.unframed_messages.contains_key(topic)
    }

    /// Deserializes a value of a topic without framing.
    #[doc(hidden)]
    pub fn read_unframed_value(&self, topic: &str, bytes: Option<&[u8]>) -> Part {
        bytes.map_or(Part::Null, |bytes| self.content(&self.unframed_reading(topic, bytes), Some(bytes)).part())
    }

    /// Whether the keys of a topic are read as JSON without a schema id.
    #[doc(hidden)]
    pub fn reads_unframed_keys(&self, topic: &str) -> bool {
        self.deserializers.key == Deserializer::Auto && self.unframed_keys.contains(topic)
    }

    /// The deserializers that override the types of records.
    #[doc(hidden)]
    pub fn deserializers(&self) -> Deserializers {
        self.deserializers
    }

    /// Deserializes a key or a value.
    ///
    /// # Errors
    ///
    /// If a schema lookup fails. Bytes that do not match their schema are returned as an unreadable [`Part`].
    pub fn read(&mut self, payload: Payload, bytes: Option<&[u8]>) -> Result<Part, S::Error> {
        let Some(bytes) = bytes else { return Ok(Part::Null) };
        let reading = self.reading(Deserializer::Auto, payload, Slot::Value(None), bytes)?;
        Ok(self.content(&reading, Some(bytes)).part())
    }

    /// Deserializes a value that is JSON without a schema id.
    pub fn read_unframed(&self, bytes: Option<&[u8]>) -> Part {
        bytes.map_or(Part::Null, |bytes| self.content(&Reading::unframed(bytes), Some(bytes)).part())
    }

    /// Deserializes the key of a record.
    #[doc(hidden)]
    pub fn read_key(&mut self, record: &Record, types: RecordTypes<'_>) -> Result<Part, S::Error> {
        let reading = self.key_reading(record, types)?;
        Ok(self.content(&reading, record.key.as_deref()).part())
    }

    /// The unqualified type name of a key or value that was already [read](Self::read).
    pub fn type_name(&self, bytes: &[u8]) -> Option<String> {
        let frame = Frame::of(bytes)?;
        let (_, schema) = self.cache.entries.iter().flatten().rfind(|(id, _)| *id == frame.schema)?;
        schema.type_name(frame.payload)
    }

    /// The unqualified type name of the value of a record.
    #[doc(hidden)]
    pub fn value_type(&mut self, record: &Record, types: RecordTypes<'_>) -> Result<Option<String>, S::Error> {
        let reading = self.value_reading(record, types)?;
        let content = self.content(&reading, record.value.as_deref());
        Ok(match content.schema {
            Some(schema) => schema.type_name(content.message_indexes()),
            // A value that does not match its schema still has a type.
            None => content.bytes.and_then(|bytes| self.type_name(bytes)),
        })
    }

    pub(crate) fn content<'a>(&'a self, reading: &'a Reading, bytes: Option<&'a [u8]>) -> Content<'a> {
        let entry = reading.cached_at.and_then(|position| self.cache.entries[position].as_ref().ok());
        Content { reading, bytes, schema: entry.map(|(_, schema)| schema) }
    }
}

impl Schema {
    fn type_name(&self, message_indexes: &[u8]) -> Option<String> {
        let name = match self {
            Self::Protobuf(document) => Some(protobuf::message_of(document, message_indexes)?.full_name().to_owned()),
            Self::Avro { name, .. } | Self::Json { name, .. } => name.clone(),
        }?;
        name.rsplit('.').next().map(str::to_owned)
    }

    fn of(document: Document) -> Self {
        let name = document.record_name();
        match document {
            Document::Avro(document) => Self::Avro { name, codec: avro::codec(&document) },
            Document::Protobuf(document) => Self::Protobuf(document),
            Document::Json(document) => {
                Self::Json { name, definition: serde_json::from_str(&document.source().text).unwrap_or_default() }
            }
        }
    }
}
