//! A consumed record as bytes, borrowed from the client's buffer.

use std::sync::Arc;

use super::Attempt;
use super::failure::{Failure, Side};
use super::pack::ConsumedPack;
use super::queue::merged::Sequenced;
use crate::librdkafka::{self, Fetched, Header};
use crate::record::error::HandlerError;
use crate::record::message::{Headers, Message};
use crate::record::owned::OwnedRecord;
use crate::schema::format::Format;
use crate::schema::id_header::{self, Check, KEY_SCHEMA_ID, VALUE_SCHEMA_ID};
use crate::schema::topic::Topic;
use crate::schema::topic_schemas::{SideSchemas, TopicSchemas, Undecodable};

/// An undecoded record. Its bytes stay valid until processing completes, so every attempt decodes the same bytes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RawRecord<'a> {
    /// The index of its topic among the co-partitioned inputs.
    pub(crate) input: usize,
    pub(crate) partition: i32,
    pub(crate) offset: i64,
    pub(crate) timestamp: Option<i64>,
    pub(crate) key: Option<&'a [u8]>,
    pub(crate) value: Option<&'a [u8]>,
    headers: RawHeaders<'a>,
    /// The number of trailing headers that are hidden from handlers.
    hidden_headers: usize,
    /// Its position among the merged inputs of its task, if they were merged.
    pub(crate) sequence: Option<Sequenced<'a>>,
}

#[derive(Clone, Copy, Debug)]
enum RawHeaders<'a> {
    Fetched(librdkafka::Headers<'a>),
    Given(&'a [(Vec<u8>, Option<Vec<u8>>)]),
    /// Those of the record at this index of a pack.
    Packed(&'a ConsumedPack, usize),
}

impl<'a> RawRecord<'a> {
    #[inline]
    pub(crate) fn fetched(record: Fetched<'a>) -> Self {
        Self {
            input: 0,
            partition: record.partition(),
            offset: record.offset(),
            timestamp: record.timestamp(),
            key: record.key(),
            value: record.value(),
            headers: RawHeaders::Fetched(record.headers()),
            hidden_headers: 0,
            sequence: None,
        }
    }

    #[inline]
    pub(crate) fn from_owned(record: &'a OwnedRecord) -> Self {
        let OwnedRecord { partition, offset, timestamp, key, value, headers } = record;
        Self {
            input: 0,
            partition: *partition,
            offset: *offset,
            timestamp: *timestamp,
            key: key.as_deref(),
            value: value.as_deref(),
            headers: RawHeaders::Given(headers),
            hidden_headers: 0,
            sequence: None,
        }
    }

    /// The record at an index of a pack.
    #[inline]
    pub(crate) fn packed(pack: &'a ConsumedPack, index: usize) -> Self {
        let topology_codec::pack::PackedRecord { key, value, timestamp, .. } = pack.records.record(index);
        let headers = RawHeaders::Packed(pack, index);
        Self { timestamp: Some(timestamp), key, value, headers, ..Self::empty(pack.partition, pack.offset) }
    }

    /// The pack that holds the record, and the record's index in it.
    #[inline]
    pub(crate) fn in_pack(&self) -> Option<(&'a ConsumedPack, usize)> {
        if let RawHeaders::Packed(pack, index) = self.headers { Some((pack, index)) } else { None }
    }

    /// The offset of the next record. The records of a pack share one offset.
    #[inline]
    pub(crate) fn next_offset(&self) -> i64 {
        self.offset + i64::from(!self.in_pack().is_some_and(|(pack, index)| pack.continues_after(index)))
    }

    #[inline]
    pub(crate) fn headers(&self) -> Vec<Header<'a>> {
        if self.lacks_headers() { Vec::new() } else { self.collect_headers() }
    }

    fn collect_headers(&self) -> Vec<Header<'a>> {
        let mut headers: Vec<Header<'a>> = match self.headers {
            RawHeaders::Fetched(headers) => headers.iter().collect(),
            RawHeaders::Given(headers) => {
                headers.iter().map(|(name, value)| (name.as_slice(), value.as_deref())).collect()
            }
            RawHeaders::Packed(pack, index) => pack.records.headers(index).collect(),
        };
        headers.truncate(headers.len().saturating_sub(self.hidden_headers));
        headers
    }

    /// Whether the record is known to have no headers, without parsing them.
    #[inline]
    fn lacks_headers(&self) -> bool {
        match self.headers {
            RawHeaders::Fetched(headers) => headers.is_empty(),
            RawHeaders::Given(headers) => headers.is_empty(),
            RawHeaders::Packed(pack, index) => !pack.records.has_headers(index),
        }
    }

    /// The same record without the last `count` headers.
    pub(crate) fn without_headers(&self, count: usize) -> Self {
        Self { hidden_headers: self.hidden_headers + count, ..*self }
    }

    /// Whether this is a data record, rather than a control item such as a watermark marker.
    #[inline]
    pub(crate) fn is_record(&self) -> bool {
        if let Some(sequence) = self.sequence {
            return sequence.item().kind.is_record();
        }
        true
    }

    /// Whether the record is processed in offset order, unlike control items and records of a shuffle.
    #[inline]
    pub(crate) fn is_in_order(&self) -> bool {
        if let Some(sequence) = self.sequence {
            return sequence.item().kind == crate::engine::queue::merged::Kind::Direct;
        }
        true
    }

    /// The offset that may be committed once the record is processed.
    #[inline]
    pub(crate) fn resume(&self) -> i64 {
        if let Some(sequence) = self.sequence {
            return sequence.item().resume;
        }
        self.next_offset()
    }

    /// Decodes the key and the value, and passes them to `take` by reference. Strings and bytes are not copied.
    #[inline]
    pub(crate) fn lend<K: Format, V: Format>(
        &self,
        _: &Topic<K, V>,
        schemas: &TopicSchemas,
        take: impl FnOnce(&K::Borrowed, &V::Borrowed) -> Result<(), HandlerError>,
    ) -> Attempt {
        let prefixed_key = self.prefixed::<K>(Side::Key, &schemas.key);
        let prefixed_value = self.prefixed::<V>(Side::Value, &schemas.value);
        let lent = K::lend(prefixed_key.as_deref().or(self.key), &schemas.key, |key| {
            let value = V::lend(prefixed_value.as_deref().or(self.value), &schemas.value, |value| {
                take(key, value).map_err(Failure::of_handler)
            });
            value.unwrap_or_else(|cause| Err(Box::new(failure(Side::Value, &schemas.value, *cause))))
        });
        lent.unwrap_or_else(|cause| Err(Box::new(failure(Side::Key, &schemas.key, *cause))))
    }

    #[inline]
    pub(crate) fn decode<K: Format, V: Format>(
        &self,
        topic: &Topic<K, V>,
        schemas: &TopicSchemas,
    ) -> Result<Message<K::Value, V::Value>, Failure> {
        let prefixed_key = self.prefixed::<K>(Side::Key, &schemas.key);
        let prefixed_value = self.prefixed::<V>(Side::Value, &schemas.value);
        let key = K::decode(prefixed_key.as_deref().or(self.key), &schemas.key);
        let value = V::decode(prefixed_value.as_deref().or(self.value), &schemas.value);
        Ok(Message {
            key: key.map_err(|cause| failure(Side::Key, &schemas.key, cause))?,
            value: value.map_err(|cause| failure(Side::Value, &schemas.value, cause))?,
            topic: topic.name(),
            partition: self.partition,
            offset: self.offset,
            timestamp: self.timestamp,
            headers: self.decoded_headers(),
        })
    }

    /// Fails with [`Failure::UnknownType`] if the consumer ignores this record, whose key may then have any schema.
    #[inline]
    pub(crate) fn require_declared_type(&self, schemas: &TopicSchemas) -> Result<(), Failure> {
        let Some(value) = self.value.filter(|_| schemas.value.has_type_filter()) else { return Ok(()) };
        match schemas.value.ignores(value, |name| self.header(name)) {
            Ok(false) => Ok(()),
            Ok(true) => Err(Failure::UnknownType),
            Err(cause) => Err(failure(Side::Value, &schemas.value, cause)),
        }
    }

    /// The key or the value with its schema id or its type as a prefix, if the record has that in a header.
    #[inline]
    pub(crate) fn prefixed<F: Format>(&self, side: Side, schemas: &SideSchemas) -> Option<Vec<u8>> {
        if F::HAS_TYPE_HEADER {
            return Some(schemas.headers.with_type(self.value?, |name| self.header(name)));
        }
        if F::CONTRACTS.is_empty() || self.lacks_headers() {
            return None;
        }
        self.prefixed_by_header(side, &|bytes| F::decode(Some(bytes), schemas).map(drop))
    }

    fn prefixed_by_header(&self, side: Side, check: Check<'_>) -> Option<Vec<u8>> {
        match side {
            Side::Key => id_header::with_prefix(self.header(KEY_SCHEMA_ID)?, self.key?, check),
            Side::Value => id_header::with_prefix(self.header(VALUE_SCHEMA_ID)?, self.value?, check),
        }
    }

    /// The headers in the form that handlers see.
    pub(crate) fn decoded_headers(&self) -> Headers {
        if self.lacks_headers() {
            return Headers::default();
        }
        let text = |name: &[u8]| String::from_utf8_lossy(name).into_owned();
        self.headers().into_iter().map(|(name, value)| (text(name), value.map(<[u8]>::to_vec))).collect()
    }
}

impl<'a> RawRecord<'a> {
    /// A placeholder record for a control item.
    #[inline]
    pub(crate) fn empty(partition: i32, offset: i64) -> Self {
        let headers = RawHeaders::Given(&[]);
        Self {
            input: 0,
            partition,
            offset,
            timestamp: None,
            key: None,
            value: None,
            headers,
            hidden_headers: 0,
            sequence: None,
        }
    }

    /// The same record as an item of a sequencer.
    #[inline]
    pub(crate) fn sequenced(self, input: usize, sequence: Sequenced<'a>) -> Self {
        Self { input, sequence: Some(sequence), ..self }
    }

    fn each_header(&self) -> impl Iterator<Item = Header<'a>> + use<'a> {
        let (fetched, given) = match self.headers {
            RawHeaders::Fetched(headers) => (Some(headers.iter()), &[][..]),
            RawHeaders::Given(headers) => (None, headers),
            RawHeaders::Packed(..) => (None, &[][..]),
        };
        let given = given.iter().map(|(name, value)| (name.as_slice(), value.as_deref()));
        let packed = self.in_pack().map(|(pack, index)| pack.records.headers(index));
        fetched.into_iter().flatten().chain(given).chain(packed.into_iter().flatten())
    }

    /// The value of the last header of this name; empty if it is null.
    pub(crate) fn header(&self, name: &str) -> Option<&'a [u8]> {
        if self.lacks_headers() {
            return None;
        }
        let last = self.each_header().filter(|(other, _)| *other == name.as_bytes()).last();
        last.map(|(_, value)| value.unwrap_or_default())
    }

    /// An owned copy, without the headers named `without`.
    pub(crate) fn to_owned_record(self, without: &str) -> OwnedRecord {
        let headers = self.each_header().filter(|(name, _)| *name != without.as_bytes());
        let headers = headers.map(|(name, value)| (name.to_vec(), value.map(<[u8]>::to_vec))).collect();
        let (key, value) = (self.key.map(<[u8]>::to_vec), self.value.map(<[u8]>::to_vec));
        OwnedRecord { partition: self.partition, offset: self.offset, timestamp: self.timestamp, key, value, headers }
    }
}

impl<'a> From<Fetched<'a>> for RawRecord<'a> {
    #[inline]
    fn from(record: Fetched<'a>) -> Self {
        Self::fetched(record)
    }
}

#[cold]
fn failure(side: Side, schemas: &Arc<SideSchemas>, cause: Undecodable) -> Failure {
    match cause {
        Undecodable::UnknownId(id) => Failure::UnknownSchema { schemas: Arc::clone(schemas), id },
        cause => Failure::Undecodable { side, cause },
    }
}
