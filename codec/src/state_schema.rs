//! The schemas that a changelog records for the values of its state store.
//!
//! A service writes one record for each version of them, before the first value of that version, and reads the others to convert
//! older and newer values. `topology plan` reads them to check a change. They are JSON, and fields are only added.

use serde::{Deserialize, Serialize};

/// The start of the key of a [`StateSchema`], with the format version. Its id follows as eight bytes.
pub const SCHEMA_KEY: &[u8] = b"\xff\xfftopology-schema\x01";

/// The key of a record in every commit, whose value is the id of the writer's schema. It saves `plan` from reading the changelog.
pub const WRITER_KEY: &[u8] = b"\xff\xfftopology-writer\x01";

/// One version of the schemas of a state store.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StateSchema {
    /// What its values start with. Versions that differ only in logical types, or in Protobuf or JSON fields, share it.
    pub fingerprint: u32,
    /// What surrounds the rows in a value.
    pub layout: Layout,
    /// Whether its values can be converted to another schema. They cannot if the flow relies on the bytes of a row elsewhere.
    pub can_evolve: bool,
    /// The type of its rows. A stream-stream join has two.
    pub rows: Vec<RowType>,
}

/// The kind of a state store that holds whole rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Layout {
    /// A table, or the results of a foreign-key join.
    Table,
    /// A table with a history.
    VersionedTable,
    /// The buffer of `suppress`.
    Suppress,
    /// The same downstream of a window.
    WindowedSuppress,
    /// The state and the timers of `process`.
    Process,
    /// Event-sourced aggregates.
    Aggregate,
    /// The buffers of a stream-stream join.
    StreamJoin,
}

/// The schemas that a row can have.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RowType {
    /// Whether a row starts with its length and the index of its schema. Otherwise there is one schema, which is Avro.
    pub is_wrapped: bool,
    /// In the order of those indexes.
    pub schemas: Vec<Definition>,
}

/// One schema.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Definition {
    /// `AVRO`, `PROTOBUF` or `JSON`.
    pub format: String,
    /// The name of its record, or that of a primitive type.
    pub name: String,
    /// The schema definition. An Avro definition includes all its named types.
    pub text: String,
    /// The name and the definition of every schema that it refers to, each after its own references.
    pub references: Vec<(String, String)>,
}

impl StateSchema {
    /// The key of the record of a version.
    pub fn key(id: u64) -> Vec<u8> {
        [SCHEMA_KEY, &id.to_be_bytes()].concat()
    }

    /// Parses the value of a record; `None` if this release cannot.
    pub fn read(value: &[u8]) -> Option<Self> {
        serde_json::from_slice(value).ok()
    }
}

/// The position among `readers` of the schema that reads the records of the schema `writer`, which is one of so many. Both are record
/// names. The namespace may change only where there is no choice.
pub fn reader_of<'n>(writer: &str, writers: usize, readers: impl ExactSizeIterator<Item = &'n str>) -> Option<usize> {
    let is_only = writers == 1 && readers.len() == 1;
    readers
        .into_iter()
        .position(|name| name == writer || (is_only && name.rsplit('.').next() == writer.rsplit('.').next()))
}
