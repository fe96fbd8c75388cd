//! Bytes of records to values, by the schemas that records name.

use std::collections::BTreeMap;

use codec::dynamic::JsonCodec;
use schema::Document;
use serde_json::Value;

use crate::frame::Frame;
use crate::misfit::Misfit;
use crate::plain::{self, Payload};
use crate::{avro, protobuf};

/// Where schemas are looked up by the ids that records carry.
pub trait Schemas {
    /// Why nothing can be looked up at all.
    type Error;

    /// The schema of an id; or, as a phrase, why records of it cannot be read.
    ///
    /// # Errors
    ///
    /// When it is not known whether there is such a schema.
    fn schema(&mut self, id: u32) -> Result<Result<Document, String>, Self::Error>;
}

/// A key or a value as it was read.
#[derive(Clone, Debug, PartialEq)]
pub enum Part {
    /// There is none: in a value, a tombstone.
    Null,
    /// A value.
    Value {
        /// As JSON.
        value: Value,
        /// The id of its schema, where it has one.
        schema: Option<u32>,
    },
    /// Bytes that cannot be read as what they should be.
    Unreadable {
        /// Why.
        reason: Misfit,
        /// The bytes.
        bytes: Vec<u8>,
    },
}

impl Part {
    /// The value; null where there is none or it cannot be read.
    pub fn value(&self) -> &Value {
        match self {
            Self::Value { value, .. } => value,
            Self::Null | Self::Unreadable { .. } => &Value::Null,
        }
    }
}

/// Reads keys and values, and remembers the schemas that it has met.
#[derive(Debug)]
pub struct Decoder<S> {
    schemas: S,
    known: BTreeMap<u32, Result<Document, String>>,
    avro: BTreeMap<u32, JsonCodec>,
}

impl<S: Schemas> Decoder<S> {
    /// A decoder that has met no schema yet.
    pub fn new(schemas: S) -> Self {
        Self { schemas, known: BTreeMap::new(), avro: BTreeMap::new() }
    }

    /// Reads a key or a value.
    ///
    /// # Errors
    ///
    /// When schemas cannot be looked up. Bytes that do not fit are a [`Part`].
    pub fn read(&mut self, payload: Payload, bytes: Option<&[u8]>) -> Result<Part, S::Error> {
        let Some(bytes) = bytes else { return Ok(Part::Null) };
        let frame = Frame::of(bytes).filter(|_| matches!(payload, Payload::Schema | Payload::Unknown));
        let read = match frame {
            Some(frame) => self.framed(frame)?,
            None => plain::read(payload, bytes),
        };
        Ok(match read {
            Ok(value) => Part::Value { value, schema: frame.map(|frame| frame.schema) },
            Err(_) if payload == Payload::Unknown => {
                // What only looked like a frame.
                plain::read(payload, bytes).map_or(Part::Null, |value| Part::Value { value, schema: None })
            }
            Err(reason) => Part::Unreadable { reason, bytes: bytes.to_vec() },
        })
    }

    /// The name of the type, without its namespace, of a key or a value that was [read](Self::read).
    pub fn type_name(&self, bytes: &[u8]) -> Option<String> {
        let frame = Frame::of(bytes)?;
        let name = match self.known.get(&frame.schema)?.as_ref().ok()? {
            Document::Protobuf(document) => protobuf::message_name(document, frame.payload),
            document => document.record_name(),
        }?;
        name.rsplit('.').next().map(str::to_owned)
    }

    fn framed(&mut self, frame: Frame<'_>) -> Result<Result<Value, Misfit>, S::Error> {
        if !self.known.contains_key(&frame.schema) {
            let found = self.schemas.schema(frame.schema)?;
            self.known.insert(frame.schema, found);
        }
        Ok(match &self.known[&frame.schema] {
            Ok(Document::Avro(document)) => {
                avro::read(self.avro.entry(frame.schema).or_insert_with(|| avro::codec(document)), frame.payload)
            }
            Ok(Document::Protobuf(document)) => protobuf::read(document, frame.payload),
            Ok(Document::Json(_)) => {
                serde_json::from_slice(frame.payload).map_err(|error| Misfit::new(format!("not valid JSON: {error}")))
            }
            Err(reason) => Err(Misfit::new(reason.as_str())),
        })
    }
}
