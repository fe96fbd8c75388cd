//! The deserializers that a user can choose, and the formats that keys, values and headers turn out to have.

use std::fmt;
use std::str::FromStr;

/// How to deserialize a key, a value or a header.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Deserializer {
    /// As the manifest declares, or else by detection.
    #[default]
    Auto,
    /// The Schema Registry wire format.
    Registry,
    /// JSON without a schema.
    Json,
    /// UTF-8 text.
    Text,
    /// A signed big-endian integer of 1, 2, 4 or 8 bytes.
    Integer,
    /// A UUID, as 16 bytes or as text.
    Uuid,
    /// Raw bytes.
    Binary,
}

/// The deserializers for the parts of a record.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Deserializers {
    /// For keys.
    pub key: Deserializer,
    /// For values.
    pub value: Deserializer,
    /// For the values of all headers.
    pub headers: Deserializer,
}

/// The error for a name that no deserializer has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnknownDeserializer;

/// The format of a key, a value or a header.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Format {
    Avro,
    Protobuf,
    JsonSchema,
    Json,
    Text,
    /// A signed big-endian integer of this many bytes.
    Integer(usize),
    /// A UUID as 16 bytes.
    Uuid,
    /// A UUID as 36 characters, as Kafka's `UUIDSerializer` writes it.
    UuidText,
    PartialAggregate,
    Binary,
}

impl FromStr for Deserializer {
    type Err = UnknownDeserializer;

    fn from_str(name: &str) -> Result<Self, UnknownDeserializer> {
        Ok(match name {
            "auto" => Self::Auto,
            "registry" => Self::Registry,
            "json" => Self::Json,
            "text" => Self::Text,
            "integer" => Self::Integer,
            "uuid" => Self::Uuid,
            "binary" => Self::Binary,
            _ => return Err(UnknownDeserializer),
        })
    }
}

impl fmt::Display for UnknownDeserializer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("expected `auto`, `registry`, `json`, `text`, `integer`, `uuid` or `binary`")
    }
}

impl std::error::Error for UnknownDeserializer {}

impl Format {
    /// The name in a record's JSON.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Avro => "avro",
            Self::Protobuf => "protobuf",
            Self::JsonSchema => "json_schema",
            Self::Json => "json",
            Self::Text => "text",
            Self::Integer(1) => "int8",
            Self::Integer(2) => "int16",
            Self::Integer(4) => "int32",
            Self::Integer(_) => "int64",
            Self::Uuid => "uuid",
            Self::UuidText => "uuid_text",
            Self::PartialAggregate => "partial_aggregate",
            Self::Binary => "binary",
        }
    }

    /// Whether the bytes are UTF-8, so that a string holds them exactly.
    pub(crate) fn is_text(self) -> bool {
        matches!(self, Self::Json | Self::Text | Self::UuidText)
    }
}
