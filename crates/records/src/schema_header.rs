//! The record headers in which Confluent's serializers can name a schema, instead of in a prefix of the key or value.

use std::fmt;

use crate::headers::Header;

/// Identifies a registered schema.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SchemaId {
    /// An id, which is unique within a registry context.
    Id(u32),
    /// A GUID, which is the same in every context and registry.
    Guid(u128),
}

/// The content of a header that names a schema.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SchemaHeader<'a> {
    /// The schema.
    pub id: SchemaId,
    /// The message indexes of Protobuf; empty in the other formats.
    pub indexes: &'a [u8],
}

impl<'a> SchemaHeader<'a> {
    /// The name of the header for the key.
    pub const KEY: &'static str = "__key_schema_id";
    /// The name of the header for the value.
    pub const VALUE: &'static str = "__value_schema_id";

    /// Parses the last header of this name, if it is well formed.
    pub fn of(headers: &'a [Header], name: &str) -> Option<Self> {
        match headers.iter().rfind(|header| header.name == name.as_bytes())?.value.as_deref()? {
            [0, rest @ ..] => {
                let (id, indexes) = rest.split_first_chunk()?;
                Some(Self { id: SchemaId::Id(u32::from_be_bytes(*id)), indexes })
            }
            [1, rest @ ..] => {
                let (guid, indexes) = rest.split_first_chunk()?;
                Some(Self { id: SchemaId::Guid(u128::from_be_bytes(*guid)), indexes })
            }
            _ => None,
        }
    }
}

impl fmt::Display for SchemaId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Id(id) => write!(f, "{id}"),
            Self::Guid(guid) => f.write_str(&crate::detect::uuid(&guid.to_be_bytes()).unwrap_or_default()),
        }
    }
}
