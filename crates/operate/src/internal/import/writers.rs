//! Finds the schemas that records were written with.
//!
//! A schema counts only if it can deserialize the record: other bytes can start like the wire format, and each registry
//! context assigns the same ids.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::convert::Infallible;

use provision::log::LogRecord;
use records::Payload;
use records::decode::{Decoder, Part, Schemas};
use records::frame::Frame;
use records::headers::Header;
use records::internal::{SchemaHeader, SchemaId};
use records::partitions::PartitionId;
use schema::{Document, Format};
use serde::de::IgnoredAny;
use topology::import::internal::{Catalog, SideSample, VersionKey, WriterSchema};
use topology::internal::ir::{Side, subject_context};

use super::keys::KeyEncoder;

/// The versions of a catalog, numbered across contexts.
pub(super) struct SchemaIndex<'a> {
    catalog: &'a Catalog,
    versions: Vec<VersionKey<'a>>,
    /// For each id, the position in `versions` of its schema in each context.
    positions: BTreeMap<SchemaId, BTreeMap<&'a str, u32>>,
}

/// Classifies keys and values. It caches the schemas that it has parsed.
pub(super) struct Classifier<'a> {
    index: &'a SchemaIndex<'a>,
    decoder: Decoder<&'a SchemaIndex<'a>>,
    key_encoders: BTreeMap<WriterSchema, Option<KeyEncoder>>,
}

/// A key or value that a schema can deserialize.
struct Classified {
    writer: WriterSchema,
    format: Format,
    /// Whether it is a key that generated producers encode differently.
    gets_other_bytes: bool,
}

impl<'a> SchemaIndex<'a> {
    pub(super) fn new(catalog: &'a Catalog) -> Self {
        let mut index = Self { catalog, versions: Vec::new(), positions: BTreeMap::new() };
        let keys =
            catalog.subjects.iter().flat_map(|(name, it)| it.versions.keys().map(|number| (name.as_str(), *number)));
        for (key, position) in keys.zip(0..) {
            let version = catalog.version(key);
            let guid = version.guid.as_ref().and_then(|guid| u128::from_str_radix(&guid.replace('-', ""), 16).ok());
            for id in guid.map(SchemaId::Guid).into_iter().chain([SchemaId::Id(version.id)]) {
                index.positions.entry(id).or_default().entry(subject_context(key.0).0).or_insert(position);
            }
            index.versions.push(key);
        }
        index
    }

    /// The positions of the schemas that an id may stand for. A context that has it in a subject of the topic is first.
    fn candidates(&self, id: SchemaId, topic: &str, side: Side) -> Vec<u32> {
        let mut found: Vec<u32> = self.positions.get(&id).into_iter().flat_map(BTreeMap::values).copied().collect();
        found.sort_by_key(|position| {
            let key = self.versions[*position as usize];
            let subjects = self.catalog.named_after(subject_context(key.0).0, topic).into_iter();
            let subjects =
                subjects.filter(|(name, _)| self.catalog.with_id(name, self.catalog.version(key).id).is_some());
            let ranks = subjects.map(|(_, suffix)| (suffix == side.as_str(), !suffix.contains('-')));
            Reverse(ranks.max().unwrap_or_default())
        });
        found
    }
}

impl Schemas for &SchemaIndex<'_> {
    type Error = Infallible;

    fn schema(&mut self, position: u32) -> Result<Result<Document, String>, Infallible> {
        Ok(self.catalog.document(self.versions[position as usize]))
    }
}

impl<'a> Classifier<'a> {
    pub(super) fn new(index: &'a SchemaIndex<'a>) -> Self {
        Self { index, decoder: Decoder::new(index), key_encoders: BTreeMap::new() }
    }

    /// Adds the key or the value of a record to a sample.
    pub(super) fn add(
        &mut self,
        (topic, partition): &PartitionId,
        record: &LogRecord<'_>,
        side: Side,
        sample: &mut SideSample,
    ) {
        let (bytes, name) = match side {
            Side::Key => (record.key(), SchemaHeader::KEY),
            Side::Value => (record.value(), SchemaHeader::VALUE),
        };
        let Some(bytes) = bytes else {
            sample.has_nulls = true;
            return;
        };
        let headers = record.headers().filter(|(key, _)| *key == name.as_bytes());
        let headers: Vec<_> =
            headers.map(|(key, value)| Header { name: key.to_vec(), value: value.map(Vec::from) }).collect();
        let header = SchemaHeader::of(&headers, name);
        let writer = match header {
            Some(header) => Some(self.writer(header.id, &[header.indexes, bytes].concat(), topic, side)),
            None => self.prefixed(bytes, topic, side),
        };
        let place = || format!("offset {} of partition {partition}", record.offset);
        match writer {
            Some(Ok(Classified { writer, format, gets_other_bytes })) => {
                if gets_other_bytes {
                    sample.noncanonical.get_or_insert_with(|| (place(), format));
                }
                let time = record.timestamp().unwrap_or_default();
                let times = sample.writers.entry(writer).or_insert([time; 2]);
                *times = [times[0].min(time), times[1].max(time)];
                sample.certainly_framed += usize::from(header.is_some() || bytes.len() != size_of::<i64>());
                sample.has_header_ids |= header.is_some();
            }
            Some(Err(why)) => {
                sample.unreadable.get_or_insert_with(|| format!("{} {why}", place()));
            }
            None => {
                sample.unframed.get_or_insert_with(place);
                sample.has_non_text |= str::from_utf8(bytes).map_or(true, |text| text.contains(char::is_control));
                sample.has_non_json = sample.has_non_json || serde_json::from_slice::<IgnoredAny>(bytes).is_err();
            }
        }
    }

    /// The schema in the prefix of a key or value; `None` if it has none. Most 64-bit integers start like a prefix.
    fn prefixed(&mut self, bytes: &[u8], topic: &str, side: Side) -> Option<Result<Classified, String>> {
        let frame = Frame::of(bytes)?;
        let writer = self.writer(SchemaId::Id(frame.schema), frame.payload, topic, side);
        (writer.is_ok() || (frame.schema > 0 && bytes.len() != size_of::<i64>())).then_some(writer)
    }

    fn writer(&mut self, id: SchemaId, payload: &[u8], topic: &str, side: Side) -> Result<Classified, String> {
        let mut failure = None;
        for position in self.index.candidates(id, topic, side) {
            let key @ (subject, version) = self.index.versions[position as usize];
            let Ok(part) = self.decoder.read(Payload::Schema, Some(&Frame { schema: position, payload }.bytes()));
            if let Part::Unreadable { reason, .. } = &part {
                failure
                    .get_or_insert_with(|| format!("cannot be deserialized with schema {id} of `{subject}`: {reason}"));
                continue;
            }
            let catalog = self.index.catalog;
            let format = catalog.version(key).format;
            let indexes = if format == Format::Protobuf { message_indexes(payload) } else { Vec::new() };
            let writer = WriterSchema { subject: subject.to_owned(), version, indexes };
            let gets_other_bytes = side == Side::Key && {
                let encoder = self.key_encoders.entry(writer.clone());
                let encoder = encoder.or_insert_with(|| KeyEncoder::of(catalog, key, payload));
                encoder.as_ref().is_none_or(|encoder| !encoder.reproduces(part.value(), payload))
            };
            return Ok(Classified { writer, format, gets_other_bytes });
        }
        Err(failure.unwrap_or_else(|| format!("has the schema id {id}, which is not in the import's registry")))
    }
}

/// The message indexes of a valid Protobuf payload.
fn message_indexes(payload: &[u8]) -> Vec<usize> {
    let mut cursor = codec::Cursor::new(payload);
    let mut numbers = std::iter::from_fn(|| usize::try_from(cursor.long().ok()?).ok());
    match numbers.next() {
        Some(0) | None => vec![0],
        Some(count) => numbers.take(count).collect(),
    }
}
