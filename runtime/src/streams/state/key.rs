//! The encoding of keys in state stores: the bytes of the value, without a schema id.
//!
//! The keys in a topic can start with a schema id, and two producers of equal keys can use different ids. In a state
//! store, equal keys have equal bytes.

use std::borrow::Borrow as _;

use topology_codec::{Contract, Event};

use super::elements::ElementStore;
use super::store::RESERVED_PREFIX;
use crate::schema::format::{Avro, Bytes, ExactKey, Format, Int, Json, Long, Nothing, OneOf, PlainKey, Protobuf, Utf8};
use crate::streams::query::json::Kind;

/// A format that can be the key of a state store.
pub trait Key: Format {
    /// How its bytes are displayed.
    #[doc(hidden)]
    const KIND: Kind;

    /// The schemas of its bytes, even if they are not registered.
    #[doc(hidden)]
    const SCHEMAS: &'static [Contract] = &[];

    /// Appends the bytes of a key.
    #[doc(hidden)]
    fn write(key: &Self::Borrowed, out: &mut Vec<u8>);

    /// Decodes a key; `None` if the bytes are in another format.
    #[doc(hidden)]
    fn read(bytes: &[u8]) -> Option<Self::Value>;
}

impl Key for Nothing {
    const KIND: Kind = Kind::Nothing;

    fn write((): &(), _: &mut Vec<u8>) {}

    fn read(bytes: &[u8]) -> Option<()> {
        bytes.is_empty().then_some(())
    }
}

impl Key for Bytes {
    const KIND: Kind = Kind::Bytes;

    #[inline]
    fn write(key: &[u8], out: &mut Vec<u8>) {
        out.extend_from_slice(key);
    }

    fn read(bytes: &[u8]) -> Option<Vec<u8>> {
        Some(bytes.to_vec())
    }
}

impl Key for Utf8 {
    const KIND: Kind = Kind::Text;

    #[inline]
    fn write(key: &str, out: &mut Vec<u8>) {
        out.extend_from_slice(key.as_bytes());
    }

    fn read(bytes: &[u8]) -> Option<String> {
        str::from_utf8(bytes).ok().map(str::to_owned)
    }
}

impl Key for Int {
    const KIND: Kind = Kind::Int;

    #[inline]
    fn write(key: &i32, out: &mut Vec<u8>) {
        out.extend_from_slice(&key.to_be_bytes());
    }

    fn read(bytes: &[u8]) -> Option<i32> {
        bytes.try_into().ok().map(i32::from_be_bytes)
    }
}

impl Key for Long {
    const KIND: Kind = Kind::Long;

    #[inline]
    fn write(key: &i64, out: &mut Vec<u8>) {
        out.extend_from_slice(&key.to_be_bytes());
    }

    fn read(bytes: &[u8]) -> Option<i64> {
        bytes.try_into().ok().map(i64::from_be_bytes)
    }
}

/// A key with a schema starts with the index of that schema.
macro_rules! keys_with_schemas {
    ($($marker:ident)*) => {$(
        impl<T: Event> Key for $marker<T> {
            const KIND: Kind = Kind::Event;
            const SCHEMAS: &'static [Contract] = T::CONTRACTS;

            fn write(key: &T, out: &mut Vec<u8>) {
                write_event(key, out);
            }

            fn read(bytes: &[u8]) -> Option<T> {
                read_event(bytes)
            }
        }
    )*};
}

keys_with_schemas!(Avro Protobuf Json OneOf PlainKey ExactKey);

/// The position of the record key within the changelog keys of a store.
#[doc(hidden)]
#[derive(Clone, Copy, Debug)]
pub struct KeyLayout {
    pub(crate) kind: Kind,
    /// Whether the key starts with a schema id in topics.
    pub(crate) is_framed: bool,
    /// The length of the suffix after the record key; `None` if the record key has a length prefix instead.
    suffix: Option<usize>,
}

impl KeyLayout {
    /// The key, followed by a suffix of `length` bytes.
    pub(crate) fn with_suffix<K: Key>(length: usize) -> Self {
        Self { kind: K::KIND, is_framed: !K::CONTRACTS.is_empty(), suffix: Some(length) }
    }

    /// The length of the key in four bytes, then the key, then any suffix.
    pub(crate) fn with_length<K: Key>() -> Self {
        Self { kind: K::KIND, is_framed: !K::CONTRACTS.is_empty(), suffix: None }
    }

    /// Extracts the record key from a changelog key; `None` for partition-wide entries such as the stream time.
    pub(crate) fn record_key(self, key: &[u8]) -> Option<&[u8]> {
        match self.suffix {
            _ if matches!(self.kind, Kind::Nothing) => None,
            _ if key.starts_with(RESERVED_PREFIX) => ElementStore::record_key(key),
            Some(length) => key.get(..key.len().checked_sub(length)?),
            None => {
                let (length, rest) = key.split_first_chunk()?;
                rest.get(..u32::from_be_bytes(*length).try_into().ok()?)
            }
        }
    }
}

pub(crate) fn write_event<T: Event>(event: &T, out: &mut Vec<u8>) {
    // A topic has far fewer than 256 schemas. A larger index would be read as another schema, and fail to decode.
    out.push(u8::try_from(event.contract()).unwrap_or(u8::MAX));
    event.borrow().write(out);
}

pub(crate) fn read_event<T: Event>(bytes: &[u8]) -> Option<T> {
    let (contract, body) = bytes.split_first()?;
    T::read(usize::from(*contract), body).ok()
}
