//! The records of the `_schemas` topic, in Confluent's format.
//!
//! Keys are written byte for byte as Confluent writes them, because log compaction compares bytes. Parsing is lenient:
//! the order of a key's properties does not matter, unknown properties are ignored, and an empty value is a tombstone
//! (Karapace writes empty values). Unknown record types are skipped.
//!
//! Data that is specific to this registry must not affect other registries, and Confluent's reader stops at an unknown
//! key type. Such data is therefore stored as the value of a `NOOP` record, which other registries ignore. Its key
//! contains an extra space, so that compaction treats it as distinct from Confluent's `NOOP` key.

mod json;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;

use thiserror::Error;

use crate::core::config::Config;
use crate::core::content::Content;
use crate::core::mode::Mode;
use crate::core::names::{Context, SchemaId, Scope, Subject, Version};

/// One change of the registry's state.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Record {
    /// A version of a subject. `None` deletes the version permanently.
    Schema { subject: Subject, version: Version, value: Option<SchemaValue> },
    /// The configuration of a scope.
    Config { scope: Scope, value: Option<Box<Config>> },
    /// The mode of a scope.
    Mode { scope: Scope, mode: Option<Mode> },
    /// Soft-deletes all versions of a subject up to this one.
    DeleteSubject { subject: Subject, up_to: Version },
    /// Removes the soft-deleted versions of a scope.
    ClearSubject { scope: Scope },
    /// Creates or deletes a context.
    Context { context: Context, exists: bool },
    /// Changes nothing. Its offset tells the writer where the log ends.
    Noop,
    /// The highest assigned id of each context, if that id's schema was permanently deleted. After compaction, no other
    /// record has that id.
    HighestIds(BTreeMap<Context, SchemaId>),
    /// A record type that other registries write and this registry ignores.
    Unknown,
}

/// The value of a `SCHEMA` record.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct SchemaValue {
    pub(crate) id: SchemaId,
    pub(crate) content: Arc<Content>,
    /// Whether the version is soft-deleted: hidden from listings, but still readable by id.
    pub(crate) deleted: bool,
}

/// The offset and timestamp of a record.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Position {
    pub(crate) offset: i64,
    /// Milliseconds since the Unix epoch, if the broker provides a timestamp.
    pub(crate) timestamp: Option<i64>,
}

/// The serialized key and value of a record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Encoded {
    pub(crate) key: Vec<u8>,
    /// `None` is a tombstone.
    pub(crate) value: Option<Vec<u8>>,
}

/// Why a record of the log cannot be parsed.
#[derive(Debug, Error)]
pub(crate) enum RecordError {
    #[error("it has no key")]
    NoKey,
    #[error("its key is not a schema registry key")]
    Key(#[source] serde_json::Error),
    #[error("its key lacks {0}")]
    MissingKeyField(&'static str),
    #[error("its value does not match its key type")]
    Value(#[source] serde_json::Error),
    #[error("its key has the magic number {0}")]
    Magic(i64),
    #[error("{0}")]
    Number(String),
    #[error("its subject cannot be used: {0}")]
    Subject(String),
    #[error("its mode is unknown: {0}")]
    Mode(String),
}

impl Record {
    /// Parses a message of the schemas topic. Fails for a poison record. The reader skips such a record and continues.
    pub(crate) fn parse(key: Option<&[u8]>, value: Option<&[u8]>) -> Result<Self, RecordError> {
        json::parse(key.ok_or(RecordError::NoKey)?, value.filter(|bytes| !bytes.is_empty()))
    }

    /// Serializes the record. Returns `None` for [`Record::Unknown`], which is never written.
    pub(crate) fn encode(&self) -> Option<Encoded> {
        json::encode(self)
    }

    /// Serializes only the key.
    pub(crate) fn key(&self) -> Option<Vec<u8>> {
        json::key(self)
    }

    /// Whether the serialized record has no value.
    pub(crate) fn is_tombstone(&self) -> bool {
        match self {
            Self::Schema { value, .. } => value.is_none(),
            Self::Config { value, .. } => value.is_none(),
            Self::Mode { mode, .. } => mode.is_none(),
            Self::Context { exists, .. } => !exists,
            Self::Noop => true,
            Self::DeleteSubject { .. } | Self::ClearSubject { .. } | Self::HighestIds(_) | Self::Unknown => false,
        }
    }
}
