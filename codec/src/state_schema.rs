//! The schemas that a changelog records for the values of its state store.
//!
//! A service writes one record for each schema version, before the first value of that version. It reads the records of
//! other versions to convert older and newer values, and `topology plan` reads them to check a change. The records are
//! JSON, to which fields may only be added.

mod accumulator;
mod chunk;
mod field_names;

use serde::{Deserialize, Serialize};

use crate::state_identity::reordered;
pub use accumulator::{Accumulator, Function, Mismatch};
pub use chunk::Chunk;
pub use field_names::LostField;

/// The key prefix of a [`StateSchema`], including the format version. The schema id follows as eight bytes.
pub const SCHEMA_KEY: &[u8] = b"\xff\xfftopology-schema\x01";

/// The key of a record that every commit writes, whose value is the writer's schema id. With it, `plan` need not scan
/// the changelog.
pub const WRITER_KEY: &[u8] = b"\xff\xfftopology-writer\x01";

/// The key prefix of an element of a large collection, including the format version. The element's name follows.
pub const ELEMENT_KEY: &[u8] = b"\xff\xfftopology-item\x01";

/// The id of the first schemas that an aggregation recorded. Unversioned values are decoded with them.
pub const INITIAL_ID: u64 = 0;

/// The fingerprint bit that flips when an aggregation retracts the results of another stage. The state is readable
/// either way; `plan` uses the bit to find results that were accumulated without retractions.
pub const RETRACTING: u32 = 1 << 31;

/// One version of the schemas of a state store.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StateSchema {
    /// The prefix of every value of this version. Versions that differ only in logical types, or in Protobuf or JSON
    /// fields, share it.
    pub fingerprint: u32,
    /// The structure that wraps the rows in a value.
    pub layout: Layout,
    /// Whether its values can be converted to another schema. This is false if another part of the flow depends on the
    /// exact bytes of a row.
    pub can_evolve: bool,
    /// The type of its rows. A stream-stream join has two, and an aggregation has one for each function.
    pub rows: Vec<RowType>,
    /// The functions of an aggregation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub accumulator: Option<Accumulator>,
}

/// The kind of a state store that has schemas.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Layout {
    /// A table, or the results of a foreign-key join.
    Table,
    /// A versioned table.
    VersionedTable,
    /// The buffer of `suppress`.
    Suppress,
    /// The buffer of `suppress` downstream of a window.
    WindowedSuppress,
    /// The state and the timers of `process`.
    Process,
    /// Event-sourced aggregates.
    Aggregate,
    /// The buffers of a stream-stream join.
    StreamJoin,
    /// The accumulators of an aggregation, without a window or in tumbling or hopping windows.
    Aggregation,
    /// The accumulators of an aggregation in session or sliding windows, each preceded by its age.
    DatedAggregation,
}

/// The schemas that a row can have.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RowType {
    /// Whether a row starts with its length and the index of its schema. Otherwise there is one schema, which is Avro.
    pub is_wrapped: bool,
    /// The schemas, in index order.
    pub schemas: Vec<Definition>,
}

/// One schema.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Definition {
    /// `AVRO`, `PROTOBUF` or `JSON`.
    pub format: String,
    /// The name of its record, or that of a primitive type.
    pub name: String,
    /// The schema text. An Avro schema includes all its named types.
    pub text: String,
    /// The name and the text of every schema reference, in dependency order.
    pub references: Vec<(String, String)>,
}

impl StateSchema {
    /// The record key of the version with this id.
    pub fn key(id: u64) -> Vec<u8> {
        [SCHEMA_KEY, &id.to_be_bytes()].concat()
    }

    /// Parses a record value; `None` if this release cannot read it.
    pub fn read(value: &[u8]) -> Option<Self> {
        serde_json::from_slice(value).ok()
    }

    /// Permutes the functions of an aggregation by the indexes in `order`. Does nothing if there are fewer functions
    /// than indexes.
    pub fn reorder(&mut self, order: &[usize]) {
        let Some(Accumulator { definition, functions }) = &mut self.accumulator else { return };
        // The definition starts with one entry for each function, and no entry contains the separator.
        let entries: Vec<&str> = definition.split(", ").collect();
        if [entries.len(), functions.len(), self.rows.len()].iter().all(|length| *length >= order.len()) {
            *definition = reordered(&entries, order).join(", ");
            *functions = reordered(functions, order);
            self.rows = reordered(&self.rows, order);
        }
    }
}

/// Whether values with these fingerprints have the same encoding.
pub fn are_equivalent(one: u32, other: u32) -> bool {
    (one ^ other) & !RETRACTING == 0
}

impl RowType {
    /// The index of the reader schema for `written`, which is one of the schemas of `writer`. The reader has the same
    /// name, or is an Avro schema with that name as an alias. The namespace may differ only if both sides have a single
    /// schema.
    pub fn reader_of(&self, written: &Definition, writer: &Self) -> Option<usize> {
        let is_only = writer.schemas.len() == 1 && self.schemas.len() == 1;
        let matches = |name: &str| {
            name == written.name || (is_only && name.rsplit('.').next() == written.name.rsplit('.').next())
        };
        let by_name = self.schemas.iter().position(|schema| matches(&schema.name));
        by_name.or_else(|| self.schemas.iter().position(|schema| schema.aliases().iter().any(|alias| matches(alias))))
    }
}

impl Definition {
    /// An Avro schema.
    pub fn avro(name: &str, text: &str) -> Self {
        Self { format: "AVRO".to_owned(), name: name.to_owned(), text: text.to_owned(), references: Vec::new() }
    }

    /// The aliases of an Avro record, with their namespaces.
    fn aliases(&self) -> Vec<String> {
        #[derive(Deserialize)]
        struct Named {
            aliases: Vec<String>,
        }
        let named = serde_json::from_str::<Named>(&self.text).ok().filter(|_| self.format == "AVRO");
        let qualified = |alias: String| match self.name.rsplit_once('.') {
            Some((namespace, _)) if !alias.contains('.') => format!("{namespace}.{alias}"),
            _ => alias,
        };
        named.into_iter().flat_map(|named| named.aliases).map(qualified).collect()
    }
}
