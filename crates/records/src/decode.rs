//! Deserializes keys and values with the schemas whose ids they carry.

use std::collections::BTreeMap;

use codec::dynamic::JsonCodec;
use schema::Document;
use serde_json::Value;

use crate::frame::Frame;
use crate::plain::{self, Payload};
use crate::validation::ValidationError;
use crate::{avro, protobuf};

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

/// Deserializes keys and values, and caches their schemas.
#[derive(Debug)]
pub struct Decoder<S> {
    schemas: S,
    documents: BTreeMap<u32, Result<Document, String>>,
    avro: BTreeMap<u32, JsonCodec>,
}

impl<S: Schemas> Decoder<S> {
    /// Creates a decoder with an empty schema cache.
    pub fn new(schemas: S) -> Self {
        Self { schemas, documents: BTreeMap::new(), avro: BTreeMap::new() }
    }

    /// Deserializes a key or a value.
    ///
    /// # Errors
    ///
    /// If a schema lookup fails. Bytes that do not match their schema are returned as an unreadable [`Part`].
    pub fn read(&mut self, payload: Payload, bytes: Option<&[u8]>) -> Result<Part, S::Error> {
        let Some(bytes) = bytes else { return Ok(Part::Null) };
        let frame = Frame::of(bytes).filter(|_| matches!(payload, Payload::Schema | Payload::Unknown));
        let read = match frame {
            Some(frame) => self.read_framed(frame)?,
            None => plain::read(payload, bytes),
        };
        Ok(match read {
            Ok(value) => Part::Value { value, schema: frame.map(|frame| frame.schema) },
            Err(_) if payload == Payload::Unknown => {
                // The bytes only resembled the wire format.
                plain::read(payload, bytes).map_or(Part::Null, |value| Part::Value { value, schema: None })
            }
            Err(reason) => Part::Unreadable { reason, bytes: bytes.to_vec() },
        })
    }

    /// The unqualified type name of a key or value that was already [read](Self::read).
    pub fn type_name(&self, bytes: &[u8]) -> Option<String> {
        let frame = Frame::of(bytes)?;
        let name = match self.documents.get(&frame.schema)?.as_ref().ok()? {
            Document::Protobuf(document) => protobuf::message_name(document, frame.payload),
            document => document.record_name(),
        }?;
        name.rsplit('.').next().map(str::to_owned)
    }

    fn read_framed(&mut self, frame: Frame<'_>) -> Result<Result<Value, ValidationError>, S::Error> {
        if !self.documents.contains_key(&frame.schema) {
            let found = self.schemas.schema(frame.schema)?;
            self.documents.insert(frame.schema, found);
        }
        Ok(match &self.documents[&frame.schema] {
            Ok(Document::Avro(document)) => {
                avro::read(self.avro.entry(frame.schema).or_insert_with(|| avro::codec(document)), frame.payload)
            }
            Ok(Document::Protobuf(document)) => protobuf::read(document, frame.payload),
            Ok(Document::Json(_)) => crate::precision::parse(frame.payload)
                .map_err(|error| ValidationError::new(format!("not valid JSON: {error}"))),
            Err(reason) => Err(ValidationError::new(reason.as_str())),
        })
    }
}
