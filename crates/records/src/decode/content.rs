//! A key, a value or a header whose format is known: as a view for filters, and as JSON for display.

use codec::partial_aggregate::PartialSummary;
use serde_json::{Map, Value, json};

use super::{Part, Reading, Schema};
use crate::avro::{self, Encoded};
use crate::datum::Datum;
use crate::deserializer::Format;
use crate::frame::Frame;
use crate::plain::{self, Payload};
use crate::validation::ValidationError;
use crate::{detect, json_text, precision, timestamp};

/// Bytes with their format and their schema.
#[derive(Clone, Copy)]
pub(crate) struct Content<'a> {
    pub(crate) reading: &'a Reading,
    pub(crate) bytes: Option<&'a [u8]>,
    pub(crate) schema: Option<&'a Schema>,
}

impl<'a> Content<'a> {
    /// The view. It is null if the bytes cannot be deserialized, except for malformed JSON, which is still text.
    pub(crate) fn datum(self) -> Datum<'a> {
        let Some(bytes) = self.bytes.filter(|_| self.lost().is_none()) else { return Datum::Null };
        let text = |bytes| str::from_utf8(bytes).unwrap_or_default();
        match (self.reading.format, self.schema) {
            (_, Some(Schema::Avro { codec, .. })) => Encoded::new(codec, self.payload()).datum(),
            (_, Some(Schema::Protobuf(_))) => self.message().map_or(Datum::Null, Datum::of_value),
            (_, Some(Schema::Json { .. })) => Datum::of_json(text(self.payload()).trim_ascii()),
            (Format::Json | Format::JsonSchema, None) => Datum::of_json(text(bytes).trim_ascii()),
            (Format::Text | Format::UuidText, None) => Datum::Text(text(bytes).into()),
            (Format::Integer(_), None) => detect::integer(bytes).map_or(Datum::Null, Datum::Integer),
            (Format::Uuid, None) => detect::uuid(bytes).map_or(Datum::Null, |uuid| Datum::Text(uuid.into())),
            (_, None) => Datum::Bytes(bytes),
        }
    }

    /// The JSON. Detection does not affect it: bytes without a type are a string if they are UTF-8, or else base64.
    pub(crate) fn part(self) -> Part {
        let bytes = self.bytes.unwrap_or_default();
        let value = match (self.lost(), self.schema, self.reading.format) {
            (Some(error), ..) => Err(error.clone()),
            _ if self.bytes.is_none() => return Part::Null,
            (_, Some(Schema::Avro { codec, .. }), _) => avro::read(codec, self.payload()),
            (_, Some(Schema::Protobuf(_)), _) => Ok(self.message().cloned().unwrap_or_default()),
            (_, Some(Schema::Json { .. }), _) => {
                precision::parse(self.payload()).map_err(|error| json_text::malformed(&error))
            }
            _ if self.reading.is_detected => plain::read(Payload::Unknown, bytes),
            (.., Format::JsonSchema) => precision::parse(bytes).map_err(|error| json_text::malformed(&error)),
            (.., Format::Integer(_)) => Ok(detect::integer(bytes).map_or(Value::Null, Value::from)),
            (.., Format::Uuid) => Ok(detect::uuid(bytes).map_or(Value::Null, Value::from)),
            (.., Format::PartialAggregate) => Ok(summary(PartialSummary::read(bytes).unwrap_or_default())),
            (.., Format::Binary) => plain::read(Payload::Bytes, bytes),
            _ => plain::read(Payload::String, bytes),
        };
        match value {
            Ok(value) => Part::Value { value, schema: self.reading.schema },
            Err(reason) => Part::Unreadable { reason, bytes: bytes.to_vec() },
        }
    }

    /// An integer or a binary UUID as text.
    pub(crate) fn decoded(self) -> Option<String> {
        match self.reading.format {
            Format::Integer(_) => Some(detect::integer(self.bytes?)?.to_string()),
            Format::Uuid => detect::uuid(self.bytes?),
            _ => None,
        }
    }

    /// The bytes after the schema id.
    pub(crate) fn payload(self) -> &'a [u8] {
        if let Some(double) = &self.reading.double {
            return double;
        }
        if self.reading.header_indexes.is_some() {
            return self.bytes.unwrap_or_default();
        }
        self.bytes.and_then(Frame::of).map_or_default(|frame| frame.payload)
    }

    /// Bytes that start with the message indexes of Protobuf.
    pub(crate) fn message_indexes(self) -> &'a [u8] {
        self.reading.header_indexes.as_deref().unwrap_or_else(|| self.payload())
    }

    /// The bytes of the Protobuf fields that the schema lacks.
    pub(crate) fn unknown_bytes(self) -> &'a [u8] {
        self.reading.message.as_ref().map_or(&[], |message| &message.unknown_bytes)
    }

    fn message(self) -> Option<&'a Value> {
        self.reading.message.as_ref().map(|message| &message.json)
    }

    /// The error, if it leaves no value.
    fn lost(self) -> Option<&'a ValidationError> {
        self.reading.error.as_ref().filter(|_| self.reading.format != Format::Text)
    }
}

/// A partial aggregate as JSON. Its accumulators are omitted, because only the processor knows their types.
fn summary(PartialSummary { version, functions, records, first }: PartialSummary) -> Value {
    let fields = [
        ("records", records.map(Value::from)),
        ("first_timestamp", first.map(|first| timestamp::text(first).into())),
        ("functions", functions.map(Value::from)),
        ("version", Some(version.into())),
    ];
    let fields: Map<_, _> = fields.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))).collect();
    json!({ "partial_aggregate": fields })
}
