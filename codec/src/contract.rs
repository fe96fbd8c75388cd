//! The schemas of a key or value type as the registry stores them, and its payload encoding.
//!
//! The runtime requires [`Event`] of every key or value that has a schema, in any format. Every Avro [`Record`]
//! implements it. Protobuf and JSON Schema types implement it in generated code, so that this crate depends on neither
//! `prost` nor `serde_json` for them.

use std::error::Error;
use std::fmt;

use crate::{DecodeError, Record, from_bytes, view};

/// The format of a schema, which determines how its records are encoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum SchemaFormat {
    /// Avro's binary encoding.
    Avro,
    /// A Protobuf message.
    Protobuf,
    /// JSON in UTF-8.
    Json,
}

impl SchemaFormat {
    /// The `schemaType` in the Schema Registry API.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Avro => "AVRO",
            Self::Protobuf => "PROTOBUF",
            Self::Json => "JSON",
        }
    }
}

/// A schema with everything that is needed to look it up or register it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Contract {
    /// The schema format.
    pub format: SchemaFormat,
    /// The record name: the full name of an Avro record or a Protobuf message, or the title of a JSON Schema.
    pub name: &'static str,
    /// The schema text that is registered.
    pub text: &'static str,
    /// The names of its direct schema references.
    pub refers_to: &'static [&'static str],
    /// Its direct and transitive schema references, in dependency order.
    pub references: &'static [Reference],
    /// The message indexes of the Protobuf wire format: the position of the message in its file, outermost message
    /// first.
    pub indexes: &'static [u32],
    /// For Avro, the self-contained schema, which also defines the types that `text` takes from its references.
    pub definition: &'static str,
}

/// A schema that another schema references.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reference {
    /// The reference name, which is also its subject.
    ///
    /// If the manifest declares another subject or a version, up to three fields follow, each after a tab: the subject,
    /// the declared version, and the subject relative to the registry context of the referring schema. In them,
    /// `${prefix}` stands for the prefix of the environment. `refers_to` has the same strings.
    pub name: &'static str,
    /// The schema text that is registered.
    pub text: &'static str,
    /// The names of its own direct references.
    pub refers_to: &'static [&'static str],
}

impl Contract {
    /// Creates the contract of an Avro schema without references.
    pub const fn avro(name: &'static str, text: &'static str) -> Self {
        Self { format: SchemaFormat::Avro, name, text, refers_to: &[], references: &[], indexes: &[], definition: text }
    }
}

/// A generated key or value type: the type of one schema, or an enum over several schemas.
pub trait Event: Sized + Send + Sync + 'static {
    /// The schemas that its records can have. Only an enum over several schemas has more than one.
    const CONTRACTS: &'static [Contract];

    /// The index of this value's schema in [`Self::CONTRACTS`].
    fn contract(&self) -> usize {
        0
    }

    /// Appends the encoded value, without the wire-format header.
    fn write(&self, out: &mut Vec<u8>);

    /// Decodes all of `bytes` with the schema at the index `contract`.
    fn read(contract: usize, bytes: &[u8]) -> Result<Self, ReadError>;

    /// As [`read`](Self::read), but replaces `self` and may reuse its memory. After an error, some fields may still have
    /// their earlier values.
    fn read_into(&mut self, contract: usize, bytes: &[u8]) -> Result<(), ReadError> {
        Self::read(contract, bytes).map(|value| *self = value)
    }

    /// As [`read_into`](Self::read_into), but may leave some `string` fields of an Avro record empty, after validating
    /// them. `unused` has a bit for the position of each among all fields.
    #[doc(hidden)]
    #[inline]
    fn read_without(&mut self, contract: usize, bytes: &[u8], _unused: u64) -> Result<(), ReadError> {
        self.read_into(contract, bytes)
    }
}

impl<T: Record> Event for T {
    const CONTRACTS: &'static [Contract] = &[T::CONTRACT];

    fn write(&self, out: &mut Vec<u8>) {
        self.encode(out);
    }

    fn read(_: usize, bytes: &[u8]) -> Result<Self, ReadError> {
        from_bytes(bytes).map_err(ReadError::Avro)
    }

    #[inline]
    fn read_into(&mut self, _: usize, bytes: &[u8]) -> Result<(), ReadError> {
        self.read_without(0, bytes, 0)
    }

    #[inline]
    fn read_without(&mut self, _: usize, bytes: &[u8], unused: u64) -> Result<(), ReadError> {
        view::whole(bytes, |cursor| {
            cursor.unused_strings = unused;
            self.decode_into(cursor)
        })
    }
}

/// Why a payload cannot be decoded with its schema.
#[derive(Debug)]
pub enum ReadError {
    /// Avro decoding failed.
    Avro(DecodeError),
    /// Protobuf decoding failed.
    Protobuf(Box<dyn Error + Send + Sync>),
    /// JSON deserialization failed.
    Json(Box<dyn Error + Send + Sync>),
    /// The type has no schema at this index.
    UnknownContract(usize),
}

impl ReadError {
    /// Wraps an error of the Protobuf decoder.
    pub fn protobuf(error: impl Error + Send + Sync + 'static) -> Self {
        Self::Protobuf(Box::new(error))
    }

    /// Wraps an error of the JSON deserializer.
    pub fn json(error: impl Error + Send + Sync + 'static) -> Self {
        Self::Json(Box::new(error))
    }
}

impl fmt::Display for ReadError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Avro(_) => f.write_str("its Avro bytes cannot be decoded"),
            Self::Protobuf(_) => f.write_str("its Protobuf bytes cannot be decoded"),
            Self::Json(_) => f.write_str("its JSON cannot be decoded"),
            Self::UnknownContract(number) => write!(f, "the type has no schema at index {number}"),
        }
    }
}

impl Error for ReadError {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        match self {
            Self::Avro(error) => Some(error),
            Self::Protobuf(error) | Self::Json(error) => Some(error.as_ref()),
            Self::UnknownContract(_) => None,
        }
    }
}

#[cfg(test)]
mod tests;
