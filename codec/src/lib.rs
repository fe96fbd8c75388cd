//! What generated event types link: Avro's binary encoding, and what types of all formats have in common; with no Kafka,
//! and no dependencies but those of features.
//!
//! Generated code writes and reads each field directly, in the order of the schema; this crate holds the pieces that
//! it is made of. In reading order:
//! * [`Encode`], [`Decode`], [`Record`]: what a generated type can do.
//! * [`cursor`]: reads values from a slice, and lets nothing in the input reserve memory or time that it does not
//!   pay for in bytes.
//! * [`mod@view`]: records whose texts, bytes and collections are parts of the input.
//! * [`encode`]: writes values to a buffer.
//! * [`error`]: what input can break, and at which byte.
//! * [`logical`]: dates, times, timestamps, decimals, UUIDs and durations.
//! * [`plain`]: the same for Rust's own types.
//! * [`same`]: equality and hashes of values with floating-point numbers.
//! * [`contract`]: what every generated key or value has, of whatever format: its schemas and its bytes.
//! * [`convert`]: logical types to and from those of `chrono`, `rust_decimal` and `uuid`, each behind a feature of that
//!   name.
//! * [`duration`]: the parser of durations such as `1h30m`.
//! * [`offset_metadata`]: what a processor says about its flow with each committed offset.
//! * `text`: values as Serde has them, behind the feature `serde`.
//! * `dynamic`: schemas as data, and conversion between Avro and JSON, behind the feature `dynamic`.
//! * `admin`: the messages between the CLI and a service binary, behind the feature `admin`.
//! * `state_schema`, `state_identity` and `placement`: the schemas, the definition and the partition count that changelogs record,
//!   behind the same feature.
//!
//! It does not resolve a writer's schema against a reader's.
//!
//! The encoding is that of the
//! [Avro 1.12 specification](https://avro.apache.org/docs/1.12.0/specification/#binary-encoding).

#![forbid(unsafe_code)]
#![deny(missing_docs)]

pub mod cursor;
pub mod view;
pub mod encode;
pub mod error;
pub mod logical;
pub mod plain;
pub mod same;
pub mod contract;
pub mod convert;
pub mod duration;
pub mod offset_metadata;
#[cfg(feature = "serde")]
pub mod text;
#[cfg(feature = "dynamic")]
pub mod dynamic;
#[cfg(feature = "admin")]
pub mod admin;
#[cfg(feature = "admin")]
pub mod state_schema;
#[cfg(feature = "admin")]
pub mod state_identity;
#[cfg(feature = "admin")]
pub mod placement;

#[cfg(feature = "serde")]
#[doc(hidden)]
pub use serde;

pub use contract::{Contract, Event, ReadError, Reference, SchemaFormat};
pub use cursor::Cursor;
pub use error::{DecimalTooLongError, DecodeError, ParseSymbolError};
pub use logical::{
    Date, Decimal, Duration, LocalTimestampMicros, LocalTimestampMillis, LocalTimestampNanos, TimeMicros, TimeMillis,
    TimestampMicros, TimestampMillis, TimestampNanos, Uuid,
};
pub use same::Same;
pub use view::{Viewable, view};

/// A value that has an Avro encoding.
pub trait Encode {
    /// Appends the value's bytes to `out`.
    fn encode(&self, out: &mut Vec<u8>);
}

/// A value that can be read from its Avro encoding.
pub trait Decode: Sized {
    /// Reads one value and leaves the cursor behind it.
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError>;
}

impl<T: Encode> Encode for Box<T> {
    #[inline]
    fn encode(&self, out: &mut Vec<u8>) {
        T::encode(self, out);
    }
}

impl<T: Decode> Decode for Box<T> {
    #[inline]
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        T::decode(cursor).map(Self::new)
    }
}

/// A generated record: its encoding and the schema that it is the encoding of.
pub trait Record: Encode + Decode + Send + Sync + 'static {
    /// The full name of the record in its schema.
    const NAME: &'static str;
    /// The schema as JSON, with the definition of every type that it uses.
    const SCHEMA: &'static str;
    /// The CRC-64-AVRO fingerprint of the schema's Parsing Canonical Form.
    const FINGERPRINT: u64;
    /// What a registry holds: the schema, unless the manifest keeps the types of other files in subjects of their own.
    const CONTRACT: Contract = Contract::avro(Self::NAME, Self::SCHEMA);
}

/// The record that the bytes are the encoding of. Bytes after it are an error.
pub fn from_bytes<T: Record>(bytes: &[u8]) -> Result<T, DecodeError> {
    let mut cursor = Cursor::new(bytes);
    let value = T::decode(&mut cursor);
    match cursor.finish() {
        Err(error) if value.is_ok() => Err(error),
        _ => value,
    }
}

/// The encoding of the record.
///
/// To encode many records, call [`Encode::encode`] with a buffer that is cleared and used again.
pub fn to_bytes<T: Record>(value: &T) -> Vec<u8> {
    let mut out = Vec::with_capacity(size_of::<T>().max(64));
    value.encode(&mut out);
    out
}

#[cfg(test)]
mod tests;
