//! The support library of generated event types: Avro's binary encoding, and the traits that types of all formats
//! share. It does not depend on Kafka, and has dependencies only behind features.
//!
//! Generated code writes and reads each field directly, in schema order, with the functions of this crate. In reading
//! order:
//! * [`Encode`], [`Decode`], [`Record`]: the traits of generated Avro types.
//! * [`cursor`]: decodes values from a slice, in time and memory proportional to its length.
//! * [`mod@view`]: zero-copy records, whose strings, bytes and collections borrow from the input.
//! * [`encode`]: encodes values into a buffer.
//! * [`error`]: decoding errors, with byte offsets.
//! * [`logical`]: dates, times, timestamps, decimals, UUIDs and durations.
//! * [`plain`]: `Encode` and `Decode` for standard Rust types.
//! * [`same`]: equality and hashing of values that contain floating-point numbers.
//! * [`contract`]: the schemas and the encoding of a key or value type, in any format.
//! * [`convert`]: conversions to and from `chrono`, `rust_decimal` and `uuid`, each behind a feature of that name.
//! * [`duration`]: the parser of durations such as `1h30m`.
//! * [`offset_metadata`]: the description of its flow that a processor commits with each offset.
//! * [`flow_record`]: the description of its flow that a processor records in its changelogs.
//! * [`source_ids`]: the topic ids of the sources that a processor has read, which it also records there.
//! * [`pack`]: Kafka records that carry many records of a repartition topic.
//! * [`partial_aggregate`]: records of such a topic that represent many records of one key.
//! * `text`: Serde support, behind the feature `serde`.
//! * `dynamic`: schemas as data, and conversion between Avro and JSON, behind the feature `dynamic`.
//! * `admin`: the messages between the CLI and a service binary, behind the feature `admin`.
//! * `state_schema`, `state_identity` and `placement`: the schemas, the definition and the partition count that
//!   changelogs record, behind the same feature.
//!
//! This crate does not resolve a writer's schema against a reader's.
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
pub mod flow_record;
pub mod source_ids;
pub mod pack;
pub mod partial_aggregate;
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
#[cfg(feature = "dynamic")]
#[doc(hidden)]
pub mod internal;
#[cfg(feature = "sql")]
#[doc(hidden)]
pub mod sql;

#[cfg(feature = "serde")]
#[doc(hidden)]
pub use serde;

pub use contract::{Contract, Event, ReadError, Reference, SchemaFormat};
pub use cursor::Cursor;
pub use error::{DecimalTooLongError, DecodeError, ParseSymbolError};
pub use logical::{
    AnyDecimal, Date, Decimal, DecimalScaleError, Duration, LocalTimestampMicros, LocalTimestampMillis,
    LocalTimestampNanos, Rounding, TimeMicros, TimeMillis, TimestampMicros, TimestampMillis, TimestampNanos, Uuid,
};
pub use same::Same;
pub use view::{Viewable, view};

/// The major, minor and patch version of this crate and of the runtime. Generated code checks it at compile time.
pub const RUNTIME_VERSION: (u32, u32, u32) = {
    const fn number(digits: &str) -> u32 {
        let Ok(number) = u32::from_str_radix(digits, 10) else { panic!("Cargo has validated the version") };
        number
    }
    (
        number(env!("CARGO_PKG_VERSION_MAJOR")),
        number(env!("CARGO_PKG_VERSION_MINOR")),
        number(env!("CARGO_PKG_VERSION_PATCH")),
    )
};

/// The version that the crates of release 0.3.0 check. They accept only 0.3.x, so it no longer changes; see
/// [`RUNTIME_VERSION`].
pub const VERSION: (u32, u32, u32) = (0, 3, 0);

/// A value that has an Avro encoding.
pub trait Encode {
    /// Appends the value's bytes to `out`.
    fn encode(&self, out: &mut Vec<u8>);
}

/// A value that can be read from its Avro encoding.
pub trait Decode: Sized {
    /// Decodes one value and advances the cursor past it.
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

/// The generated type of an Avro schema, usually a record.
pub trait Record: Encode + Decode + Send + Sync + 'static {
    /// The full name of the record in its schema; empty if the root of the schema has no name.
    const NAME: &'static str;
    /// The schema as JSON, with the definition of every type that it uses.
    const SCHEMA: &'static str;
    /// The CRC-64-AVRO fingerprint of the schema's Parsing Canonical Form.
    const FINGERPRINT: u64;
    /// The schema as it is registered: [`Self::SCHEMA`], unless the manifest registers the types of other files as
    /// schema references.
    const CONTRACT: Contract = Contract::avro(Self::NAME, Self::SCHEMA);

    /// As [`Decode::decode`], but replaces `self` and reuses the memory of its strings and bytes. After an error, some
    /// fields still have their earlier values.
    fn decode_into(&mut self, cursor: &mut Cursor<'_>) -> Result<(), DecodeError> {
        Self::decode(cursor).map(|value| *self = value)
    }
}

/// Decodes a record. Trailing bytes are an error.
pub fn from_bytes<T: Record>(bytes: &[u8]) -> Result<T, DecodeError> {
    let mut cursor = Cursor::new(bytes);
    let value = T::decode(&mut cursor);
    match cursor.finish() {
        Err(error) if value.is_ok() => Err(error),
        _ => value,
    }
}

/// Encodes a record into a new vector.
///
/// To encode many records, call [`Encode::encode`] with a buffer that you clear and reuse.
pub fn to_bytes<T: Record>(value: &T) -> Vec<u8> {
    let mut out = Vec::with_capacity(size_of::<T>().max(64));
    value.encode(&mut out);
    out
}

#[cfg(test)]
mod tests;
