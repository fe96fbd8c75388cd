//! Keys as state has them: the bytes of the value alone.
//!
//! A topic's keys can have a schema id before them, and two writers of equal keys can have different ids. In state a key is the
//! same whoever wrote it.

use std::borrow::Borrow as _;

use topology_codec::Event;

use crate::schema::format::{Avro, Bytes, Format, Int, Json, Long, Nothing, OneOf, Protobuf, Utf8};
use crate::streams::query::json::Kind;

/// A format that keys of state can have.
pub trait Key: Format {
    /// How people see its bytes.
    #[doc(hidden)]
    const KIND: Kind;

    /// Appends the bytes of a key.
    #[doc(hidden)]
    fn write(key: &Self::Borrowed, out: &mut Vec<u8>);

    /// The key of these bytes; none if they are of another format.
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

    fn write(key: &[u8], out: &mut Vec<u8>) {
        out.extend_from_slice(key);
    }

    fn read(bytes: &[u8]) -> Option<Vec<u8>> {
        Some(bytes.to_vec())
    }
}

impl Key for Utf8 {
    const KIND: Kind = Kind::Text;

    fn write(key: &str, out: &mut Vec<u8>) {
        out.extend_from_slice(key.as_bytes());
    }

    fn read(bytes: &[u8]) -> Option<String> {
        str::from_utf8(bytes).ok().map(str::to_owned)
    }
}

impl Key for Int {
    const KIND: Kind = Kind::Int;

    fn write(key: &i32, out: &mut Vec<u8>) {
        out.extend_from_slice(&key.to_be_bytes());
    }

    fn read(bytes: &[u8]) -> Option<i32> {
        bytes.try_into().ok().map(i32::from_be_bytes)
    }
}

impl Key for Long {
    const KIND: Kind = Kind::Long;

    fn write(key: &i64, out: &mut Vec<u8>) {
        out.extend_from_slice(&key.to_be_bytes());
    }

    fn read(bytes: &[u8]) -> Option<i64> {
        bytes.try_into().ok().map(i64::from_be_bytes)
    }
}

/// What has a schema begins with the number of the one that it is of.
macro_rules! keys_with_schemas {
    ($($marker:ident)*) => {$(
        impl<T: Event> Key for $marker<T> {
            const KIND: Kind = Kind::Event;

            fn write(key: &T, out: &mut Vec<u8>) {
                write_event(key, out);
            }

            fn read(bytes: &[u8]) -> Option<T> {
                read_event(bytes)
            }
        }
    )*};
}

keys_with_schemas!(Avro Protobuf Json OneOf);

pub(crate) fn write_event<T: Event>(event: &T, out: &mut Vec<u8>) {
    // A topic has far fewer schemas than that; one that had more would be read as another and refused.
    out.push(u8::try_from(event.contract()).unwrap_or(u8::MAX));
    event.borrow().write(out);
}

pub(crate) fn read_event<T: Event>(bytes: &[u8]) -> Option<T> {
    let (contract, body) = bytes.split_first()?;
    T::read(usize::from(*contract), body).ok()
}
