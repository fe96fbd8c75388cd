//! Finds the format of a key, a value or a header, and validates its bytes.
//!
//! A chosen deserializer comes first, then the manifest, then detection. Detection must tell the wire format from
//! other bytes that start with zero, because it reports a record in the wire format that does not match its schema.

use codec::partial_aggregate::{PartialSummary, is_partial_aggregate};

use super::{Decoder, FORBIDDEN_NULL, RecordTypes, Schema, Schemas};
use crate::avro::{self, Encoded};
use crate::deserializer::{Deserializer, Format};
use crate::frame::Frame;
use crate::plain::{self, Payload};
use crate::read::Record;
use crate::schema_header::{SchemaHeader, SchemaId};
use crate::validation::ValidationError;
use crate::{detect, json_text, precision, protobuf};

/// Registries count their ids up from 1 or 100,001, so larger ones mostly come from other binary data.
const MAX_LIKELY_ID: u32 = 1 << 24;

/// After this many misses, bytes that only resemble the wire format cause no more requests to the registry.
const MAX_MISSES: usize = 64;

/// The nesting depth at which `serde_json` refuses to build a value.
const MAX_JSON_DEPTH: usize = 128;

/// The format of some bytes, and whether they are valid in it.
#[derive(Debug)]
pub(crate) struct Reading {
    pub(crate) format: Format,
    /// Whether the format has no schema and was neither declared nor chosen.
    pub(crate) is_detected: bool,
    pub(crate) schema: Option<u32>,
    /// The position of that schema in the decoder's cache.
    pub(super) cached_at: Option<usize>,
    /// If a header or the manifest names the schema, its message indexes. The bytes then have no prefix.
    pub(super) header_indexes: Option<Vec<u8>>,
    /// The Avro encoding of a double, which is little endian.
    pub(super) double: Option<[u8; 8]>,
    /// A Protobuf message, which can be validated only by decoding it.
    pub(crate) message: Option<protobuf::Message>,
    /// Why the bytes cannot be deserialized. The format is then binary, or text for malformed JSON.
    pub(crate) error: Option<ValidationError>,
}

/// The position of bytes in a record, with its topic if that is known.
#[derive(Clone, Copy)]
pub(crate) enum Slot<'a> {
    Key(&'a str),
    Value(Option<&'a str>),
    Header,
}

impl<'a> Slot<'a> {
    pub(super) fn topic(self) -> Option<&'a str> {
        match self {
            Self::Key(topic) | Self::Value(Some(topic)) => Some(topic),
            Self::Value(None) | Self::Header => None,
        }
    }

    pub(super) fn is_key(self) -> bool {
        matches!(self, Self::Key(_))
    }

    /// The subject of the default subject name strategy.
    pub(super) fn subject(self) -> Option<String> {
        Some(format!("{}-{}", self.topic()?, if self.is_key() { "key" } else { "value" }))
    }
}

impl Reading {
    /// The reading of null, and of a part that a filter does not need.
    pub(crate) const NONE: Self = Self::of(Format::Binary);

    const fn of(format: Format) -> Self {
        Self {
            format,
            is_detected: false,
            schema: None,
            cached_at: None,
            header_indexes: None,
            double: None,
            message: None,
            error: None,
        }
    }

    fn failed(error: ValidationError) -> Self {
        Self { error: Some(error), ..Self::NONE }
    }

    fn detected(bytes: &[u8]) -> Self {
        let (format, error) = detect::format(bytes);
        Self { is_detected: true, error, ..Self::of(format) }
    }

    /// The reading of JSON that has a schema, but no schema id.
    pub(super) fn unframed(bytes: &[u8]) -> Self {
        validate_json(bytes).map_or_else(Self::failed, |()| Self::of(Format::JsonSchema))
    }

    fn null(is_required: bool) -> Self {
        if is_required { Self::failed(ValidationError::new(FORBIDDEN_NULL)) } else { Self::NONE }
    }
}

impl<S: Schemas> Decoder<S> {
    pub(crate) fn key_reading(&mut self, record: &Record, types: RecordTypes<'_>) -> Result<Reading, S::Error> {
        let Some(bytes) = &record.key else { return Ok(Reading::null(types.requires_key)) };
        if self.reads_unframed_keys(types.topic) {
            return Ok(Reading::unframed(bytes));
        }
        self.part_reading(record, types.key, Slot::Key(types.topic), bytes)
    }

    pub(crate) fn value_reading(&mut self, record: &Record, types: RecordTypes<'_>) -> Result<Reading, S::Error> {
        let Some(bytes) = &record.value else { return Ok(Reading::null(types.requires_value)) };
        if self.deserializers.value == Deserializer::Auto
            && is_partial_aggregate(types.topic, Some(bytes))
            && PartialSummary::read(bytes).is_some()
        {
            return Ok(Reading::of(Format::PartialAggregate));
        }
        if self.deserializers.value == Deserializer::Auto && types.is_unframed {
            return Ok(self.unframed_reading(types.topic, bytes));
        }
        self.part_reading(record, types.value, Slot::Value(Some(types.topic)), bytes)
    }

    /// The reading of a value without a schema id: the declared Protobuf message, a double, or else JSON.
    pub(super) fn unframed_reading(&self, topic: &str, bytes: &[u8]) -> Reading {
        let Some((position, indexes)) = self.unframed_messages.get(topic) else { return Reading::unframed(bytes) };
        if indexes.is_empty() {
            let Ok(bytes) = bytes.try_into() else {
                return Reading::failed(ValidationError::new(format!("a double takes 8 bytes, found {}", bytes.len())));
            };
            let double = u64::from_be_bytes(bytes).to_le_bytes();
            return Reading { schema: None, double: Some(double), ..self.cached_reading(*position, &double) };
        }
        let reading = self.cached_reading(*position, &[indexes, bytes].concat());
        Reading { schema: None, header_indexes: Some(indexes.clone()), ..reading }
    }

    /// Reads a key or a value, whose schema a header may name.
    ///
    /// The header has precedence. But a program that passes headers on may have copied it from another record, so it is
    /// ignored if the bytes can be read only without it.
    fn part_reading(
        &mut self,
        record: &Record,
        payload: Payload,
        slot: Slot<'_>,
        bytes: &[u8],
    ) -> Result<Reading, S::Error> {
        let deserializer = if slot.is_key() { self.deserializers.key } else { self.deserializers.value };
        let name = if slot.is_key() { SchemaHeader::KEY } else { SchemaHeader::VALUE };
        let may_have_schema = matches!(
            (deserializer, payload),
            (Deserializer::Auto, Payload::Schema | Payload::Unknown) | (Deserializer::Registry, _)
        );
        let Some(header) = SchemaHeader::of(&record.headers, name).filter(|_| may_have_schema) else {
            return self.reading(deserializer, payload, slot, bytes);
        };
        let by_header = self.with_schema(slot, header.id, &[header.indexes, bytes].concat())?;
        if by_header.error.is_none() {
            return Ok(Reading { header_indexes: Some(header.indexes.to_vec()), ..by_header });
        }
        let without_header = self.reading(deserializer, payload, slot, bytes)?;
        Ok(if without_header.error.is_none() { without_header } else { by_header })
    }

    pub(crate) fn header_readings(&mut self, record: &Record) -> Result<Vec<Reading>, S::Error> {
        let readings = record.headers.iter().map(|header| match &header.value {
            Some(bytes) => self.reading(self.deserializers.headers, Payload::Unknown, Slot::Header, bytes),
            None => Ok(Reading::NONE),
        });
        readings.collect()
    }

    pub(super) fn reading(
        &mut self,
        deserializer: Deserializer,
        payload: Payload,
        slot: Slot<'_>,
        bytes: &[u8],
    ) -> Result<Reading, S::Error> {
        let wrong_size = |what: &str| ValidationError::new(format!("{what} bytes, found {}", bytes.len()));
        let format = match (deserializer, payload) {
            (Deserializer::Auto, Payload::Unknown) => return self.detect(slot, bytes),
            (Deserializer::Auto, Payload::Nothing) => return Ok(Reading { error: None, ..Reading::detected(bytes) }),
            (Deserializer::Auto, Payload::Schema) | (Deserializer::Registry, _) => match Frame::of(bytes) {
                Some(frame) => return self.framed(slot, frame),
                None => Err(plain::not_framed()),
            },
            (Deserializer::Auto, Payload::String) => plain::text(bytes).map(|text| detect::text_format(text).0),
            (Deserializer::Auto, Payload::Int | Payload::Long) => {
                plain::read(payload, bytes).map(|_| Format::Integer(bytes.len()))
            }
            (Deserializer::Auto, Payload::Bytes) | (Deserializer::Binary, _) => Ok(Format::Binary),
            (Deserializer::Json, _) => plain::text(bytes).and_then(json_text::validate).map(|()| Format::Json),
            (Deserializer::Text, _) => plain::text(bytes).map(|_| Format::Text),
            (Deserializer::Integer, _) if detect::integer(bytes).is_some() => Ok(Format::Integer(bytes.len())),
            (Deserializer::Integer, _) => Err(wrong_size("an integer takes 1, 2, 4 or 8")),
            (Deserializer::Uuid, _) if bytes.len() == 16 => Ok(Format::Uuid),
            (Deserializer::Uuid, _) if str::from_utf8(bytes).is_ok_and(detect::is_uuid_text) => Ok(Format::UuidText),
            (Deserializer::Uuid, _) => Err(wrong_size("a UUID is text such as `123e4567-…`, or takes 16")),
        };
        Ok(format.map_or_else(Reading::failed, Reading::of))
    }

    fn detect(&mut self, slot: Slot<'_>, bytes: &[u8]) -> Result<Reading, S::Error> {
        let Some(frame) = Frame::of(bytes).filter(|frame| frame.schema > 0) else {
            return Ok(Reading::detected(bytes));
        };
        let is_long = bytes.len() == size_of::<i64>();
        let is_likely = !is_long && frame.schema < MAX_LIKELY_ID && !detect::is_uuid(bytes);
        if is_likely && !matches!(slot, Slot::Header) {
            return self.framed(slot, frame);
        }
        match self.is_in_subject(slot, frame.schema) {
            Ok(true) => return self.framed(slot, frame),
            Err(why) if frame.schema < MAX_LIKELY_ID => {
                let reason = format!("only the registry can tell whether it has schema {}: {why}", frame.schema);
                return Ok(Reading::failed(ValidationError::new(reason)));
            }
            Ok(false) | Err(_) => {}
        }
        // Integer keys and headers are common, and some of them would match the schema of another topic by chance.
        let is_integer = is_long && !matches!(slot, Slot::Value(_));
        let is_new = self.cache.find(slot, SchemaId::Id(frame.schema)).is_none();
        if is_integer || (self.misses >= MAX_MISSES && is_new) {
            return Ok(Reading::detected(bytes));
        }
        let exists = match self.cache.load(&mut self.schemas, slot, SchemaId::Id(frame.schema)) {
            Ok(position) => self.cache.entries[position].is_ok(),
            Err(error) if !matches!(slot, Slot::Header) => return Err(error),
            // Keys and values without a schema stay readable while the registry is down.
            Err(_) => {
                self.misses = MAX_MISSES;
                false
            }
        };
        self.misses += usize::from(is_new && !exists);
        let reading = if exists { Some(self.framed(slot, frame)?) } else { None };
        Ok(reading.filter(|reading| reading.error.is_none() || !is_long).unwrap_or_else(|| Reading::detected(bytes)))
    }

    /// Whether a schema is registered under the default subject of the topic's keys or values.
    fn is_in_subject(&mut self, slot: Slot<'_>, id: u32) -> Result<bool, &str> {
        let Some(topic) = slot.topic() else { return Ok(false) };
        if !self.subjects.contains_key(topic) {
            self.subjects.insert(topic.to_owned(), [None, None]);
        }
        let ids = &mut self.subjects.get_mut(topic).expect("the topic was just inserted")[usize::from(slot.is_key())];
        match ids.get_or_insert_with(|| self.schemas.ids_of(&slot.subject().unwrap_or_default())) {
            Ok(ids) => Ok(ids.contains(&id)),
            Err(why) => Err(why),
        }
    }

    fn framed(&mut self, slot: Slot<'_>, frame: Frame<'_>) -> Result<Reading, S::Error> {
        self.with_schema(slot, SchemaId::Id(frame.schema), frame.payload)
    }

    fn with_schema(&mut self, slot: Slot<'_>, id: SchemaId, payload: &[u8]) -> Result<Reading, S::Error> {
        let position = self.cache.load(&mut self.schemas, slot, id)?;
        Ok(self.cached_reading(position, payload))
    }

    fn cached_reading(&self, position: usize, payload: &[u8]) -> Reading {
        let entry = self.cache.entries[position].as_ref();
        let read = match entry.map(|(_, schema)| schema) {
            Ok(Schema::Avro { codec, .. }) if Encoded::new(codec, payload).is_valid() => Ok((Format::Avro, None)),
            Ok(Schema::Avro { codec, .. }) => avro::read(codec, payload).map(|_| (Format::Avro, None)),
            Ok(Schema::Protobuf(document)) => {
                protobuf::read(document, payload).map(|message| (Format::Protobuf, Some(message)))
            }
            Ok(Schema::Json { .. }) => validate_json(payload).map(|()| (Format::JsonSchema, None)),
            Err(reason) => Err(ValidationError::new(reason.as_str())),
        };
        read.map_or_else(Reading::failed, |(format, message)| Reading {
            schema: entry.ok().map(|(id, _)| *id),
            cached_at: Some(position),
            message,
            ..Reading::of(format)
        })
    }
}

/// Checks that JSON can be converted to a value. Only deep nesting and lone surrogates take a conversion to find out.
fn validate_json(payload: &[u8]) -> Result<(), ValidationError> {
    let is_shallow = || payload.iter().filter(|byte| matches!(byte, b'[' | b'{')).count() < MAX_JSON_DEPTH;
    match str::from_utf8(payload) {
        Ok(text) if is_shallow() && !text.contains("\\u") => json_text::validate(text),
        _ => precision::parse(payload).map(drop).map_err(|error| json_text::malformed(&error)),
    }
}
