//! Serializes keys and values, with a registered schema or as a primitive type.

#[cfg(test)]
mod tests;

use std::borrow::Cow;

use codec::dynamic::JsonCodec;
use schema::internal::LogicalType;
use schema::{Document, json_schema as json, protobuf as protobuf_schema};
use serde_json::Value;

use crate::frame::Frame;
use crate::json_schema::SchemaValidator;
use crate::plain::{self, Payload};
use crate::sample::Rng;
use crate::validation::ValidationError;
use crate::{avro, json_logical, json_schema, protobuf};

/// A serializer for keys or values.
#[derive(Clone, Debug)]
pub struct Encoder {
    serializer: Serializer,
}

#[derive(Clone, Debug)]
enum Serializer {
    Plain(Payload),
    // Without a schema id, the schema is `"double"`, and values are big endian.
    Avro { id: Option<u32>, codec: JsonCodec },
    Protobuf { id: Option<u32>, document: protobuf_schema::Document, message: String },
    Json { id: Option<u32>, document: json::Document, validator: SchemaValidator, has_logical_types: bool },
}

impl Encoder {
    /// Creates a serializer for a type without a schema.
    pub fn plain(payload: Payload) -> Self {
        Self { serializer: Serializer::Plain(payload) }
    }

    /// Creates a serializer for a schema, in the Schema Registry wire format. `message` is the full name of a Protobuf
    /// message; the default is the first message of the file.
    ///
    /// # Errors
    ///
    /// If the schema cannot be used to validate values.
    pub fn of(document: Document, id: u32, message: Option<String>) -> Result<Self, ValidationError> {
        let serializer = match document {
            Document::Avro(document) => Serializer::Avro { id: Some(id), codec: avro::codec(&document) },
            Document::Protobuf(document) => {
                let message = message.or_else(|| document.record_name()).unwrap_or_default();
                Serializer::Protobuf { id: Some(id), document, message }
            }
            Document::Json(document) => {
                let source = document.source();
                let has_logical_types = source.text.contains(LogicalType::KEYWORD)
                    || source.references.iter().any(|reference| reference.text.contains(LogicalType::KEYWORD));
                Serializer::Json {
                    id: Some(id),
                    validator: SchemaValidator::new(&document)?,
                    document,
                    has_logical_types,
                }
            }
        };
        Ok(Self { serializer })
    }

    /// The same serializer for plain JSON, without the magic byte and the schema id. Other formats are not affected.
    #[must_use]
    pub fn without_framing(self) -> Self {
        if self.is_json() { self.without_schema_id() } else { self }
    }

    /// The same serializer for plain JSON, plain Protobuf or doubles.
    #[doc(hidden)]
    #[must_use]
    pub fn without_schema_id(mut self) -> Self {
        if let Serializer::Json { id, .. } | Serializer::Protobuf { id, .. } | Serializer::Avro { id, .. } =
            &mut self.serializer
        {
            *id = None;
        }
        self
    }

    /// The primitive type, or `None` if the serializer has a schema.
    pub fn payload(&self) -> Option<Payload> {
        match self.serializer {
            Serializer::Plain(payload) => Some(payload),
            Serializer::Avro { .. } | Serializer::Protobuf { .. } | Serializer::Json { .. } => None,
        }
    }

    /// Whether it writes JSON, whose numbers have no limit on their precision.
    pub fn is_json(&self) -> bool {
        matches!(self.serializer, Serializer::Json { .. })
    }

    /// Whether it writes Protobuf, for which the order of the JSON does not determine the bytes.
    pub fn is_protobuf(&self) -> bool {
        matches!(self.serializer, Serializer::Protobuf { .. })
    }

    /// If the root is an Avro union and the value names a branch, as in `{"Arrived": {…}}`: the full name of that branch,
    /// its serializer, and its value.
    pub(crate) fn branch<'v>(&self, value: &'v Value) -> Option<(String, Self, &'v Value)> {
        let Serializer::Avro { id, codec } = &self.serializer else { return None };
        let (name, inner) = value.as_object().filter(|members| members.len() == 1)?.iter().next()?;
        let codec = avro::branch(codec, name)?;
        let name = codec.arena.node(codec.root).name().to_owned();
        Some((name, Self { serializer: Serializer::Avro { id: *id, codec } }, inner))
    }

    /// Rewrites the logical types of a JSON Schema as generated services write them. The value can be partial.
    ///
    /// # Errors
    ///
    /// If such a type cannot hold its value exactly.
    pub fn normalize<'v>(&self, value: &'v Value) -> Result<Cow<'v, Value>, ValidationError> {
        let mut value = Cow::Borrowed(value);
        if let Serializer::Json { document, has_logical_types: true, .. } = &self.serializer {
            json_logical::normalize(document.root(), value.to_mut())?;
        }
        Ok(value)
    }

    /// Serializes a key. Avro and Protobuf get the bytes that generated services write, so that equal keys have the
    /// same partition. JSON is written as given, because its generated type depends on the manifest. Without
    /// framing, it has the escapes of Kafka Connect.
    ///
    /// # Errors
    ///
    /// If the key does not match the schema, or no generated service can write it.
    pub fn write_key(&self, key: &Value) -> Result<Vec<u8>, ValidationError> {
        let (schema, payload) = match &self.serializer {
            Serializer::Avro { id: Some(id), codec } => (*id, avro::write_key(codec, key)?),
            Serializer::Protobuf { id: Some(id), document, message } => {
                (*id, protobuf::write_key(document, message, key)?)
            }
            Serializer::Json { id: None, .. } => {
                let mut bytes = self.write(key)?;
                codec::internal::escape_like_connect(&mut bytes, 0);
                return Ok(bytes);
            }
            _ => return self.write(key),
        };
        Ok(Frame { schema, payload: &payload }.bytes())
    }

    /// Serializes a value.
    ///
    /// # Errors
    ///
    /// If the value does not match the schema. The error has the path of the mismatch.
    pub fn write(&self, value: &Value) -> Result<Vec<u8>, ValidationError> {
        let (schema, payload) = match &self.serializer {
            Serializer::Plain(payload) => return plain::write(*payload, value),
            Serializer::Avro { id: Some(id), codec } => (*id, avro::write(codec, value)?),
            Serializer::Avro { id: None, codec } => return Ok(avro::write(codec, value)?.into_iter().rev().collect()),
            Serializer::Protobuf { id, document, message } => {
                let (indexes, body) = protobuf::write(document, message, value)?;
                let Some(id) = id else { return Ok(body) };
                (*id, [indexes, body].concat())
            }
            Serializer::Json { id, validator, .. } => {
                validator.check(value)?;
                let payload = value.to_string().into_bytes();
                let Some(id) = id else { return Ok(payload) };
                (*id, payload)
            }
        };
        Ok(Frame { schema, payload: &payload }.bytes())
    }

    /// Generates a sample value that [`write`](Self::write) accepts. `name` is a hint for its content.
    ///
    /// # Errors
    ///
    /// If the schema does not define the message.
    pub fn sample(&self, name: &str, rng: &mut Rng) -> Result<Value, ValidationError> {
        Ok(match &self.serializer {
            Serializer::Plain(Payload::Nothing) => Value::Null,
            Serializer::Plain(Payload::Bytes) => rng.bytes(8).into(),
            Serializer::Plain(Payload::Int | Payload::Long) => rng.integer(name).into(),
            Serializer::Plain(_) => rng.text(name).into(),
            Serializer::Avro { codec, .. } => avro::sample(codec, rng),
            Serializer::Protobuf { document, message, .. } => protobuf::sample(document, message, rng)?,
            Serializer::Json { document, .. } => json_schema::sample(document, rng),
        })
    }
}
