//! Serializes keys and values, with a registered schema or as a primitive type.

use codec::dynamic::JsonCodec;
use schema::{Document, json_schema as json, protobuf as protobuf_schema};
use serde_json::Value;

use crate::frame::Frame;
use crate::json_schema::Checker;
use crate::plain::{self, Payload};
use crate::sample::Dice;
use crate::validation::ValidationError;
use crate::{avro, json_schema, protobuf};

/// A serializer for keys or values.
#[derive(Clone, Debug)]
pub struct Encoder {
    form: Form,
}

#[derive(Clone, Debug)]
enum Form {
    Plain(Payload),
    Avro { id: u32, codec: JsonCodec },
    Protobuf { id: u32, document: protobuf_schema::Document, message: String },
    Json { id: u32, document: json::Document, checker: Checker },
}

impl Encoder {
    /// Creates a serializer for a type without a schema.
    pub fn plain(payload: Payload) -> Self {
        Self { form: Form::Plain(payload) }
    }

    /// Creates a serializer for a schema, in the Schema Registry wire format. `message` is the full name of a Protobuf
    /// message; the default is the first message of the file.
    ///
    /// # Errors
    ///
    /// If the schema cannot be used to validate values.
    pub fn of(document: Document, id: u32, message: Option<String>) -> Result<Self, ValidationError> {
        let form = match document {
            Document::Avro(document) => Form::Avro { id, codec: avro::codec(&document) },
            Document::Protobuf(document) => {
                let message = message.or_else(|| document.record_name()).unwrap_or_default();
                Form::Protobuf { id, document, message }
            }
            Document::Json(document) => Form::Json { id, checker: Checker::new(&document)?, document },
        };
        Ok(Self { form })
    }

    /// The primitive type, or `None` if the serializer has a schema.
    pub fn payload(&self) -> Option<Payload> {
        match self.form {
            Form::Plain(payload) => Some(payload),
            Form::Avro { .. } | Form::Protobuf { .. } | Form::Json { .. } => None,
        }
    }

    /// Whether it writes JSON, whose numbers have no limit on their precision.
    pub fn is_json(&self) -> bool {
        matches!(self.form, Form::Json { .. })
    }

    /// Serializes a value.
    ///
    /// # Errors
    ///
    /// If the value does not match the schema. The error has the path of the mismatch.
    pub fn write(&self, value: &Value) -> Result<Vec<u8>, ValidationError> {
        let (schema, payload) = match &self.form {
            Form::Plain(payload) => return plain::write(*payload, value),
            Form::Avro { id, codec } => (*id, avro::write(codec, value)?),
            Form::Protobuf { id, document, message } => (*id, protobuf::write(document, message, value)?),
            Form::Json { id, checker, .. } => {
                checker.check(value)?;
                (*id, value.to_string().into_bytes())
            }
        };
        Ok(Frame { schema, payload: &payload }.bytes())
    }

    /// Generates a sample value that [`write`](Self::write) accepts. `name` is a hint for its content.
    ///
    /// # Errors
    ///
    /// If the schema does not define the message.
    pub fn sample(&self, name: &str, dice: &mut Dice) -> Result<Value, ValidationError> {
        Ok(match &self.form {
            Form::Plain(Payload::Nothing) => Value::Null,
            Form::Plain(Payload::Bytes) => dice.bytes(8).into(),
            Form::Plain(Payload::Int | Payload::Long) => dice.whole(name).into(),
            Form::Plain(_) => dice.text(name).into(),
            Form::Avro { codec, .. } => avro::sample(codec, dice),
            Form::Protobuf { document, message, .. } => protobuf::sample(document, message, dice)?,
            Form::Json { document, .. } => json_schema::sample(document, dice),
        })
    }
}
