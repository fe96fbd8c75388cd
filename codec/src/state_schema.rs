//! The schemas that a changelog records for the values of its state store.
//!
//! A service writes one record for each version of them, before the first value of that version, and reads the others to convert
//! older and newer values. `topology plan` reads them to check a change. They are JSON, and fields are only added.

mod accumulator;
mod chunk;
mod field_names;

use serde::{Deserialize, Serialize};

use crate::state_identity::reordered;
pub use accumulator::{Accumulator, Function, Mismatch};
pub use chunk::Chunk;
pub use field_names::LostField;

/// The start of the key of a [`StateSchema`], with the format version. Its id follows as eight bytes.
pub const SCHEMA_KEY: &[u8] = b"\xff\xfftopology-schema\x01";

/// The key of a record in every commit, whose value is the id of the writer's schema. It saves `plan` from reading the changelog.
pub const WRITER_KEY: &[u8] = b"\xff\xfftopology-writer\x01";

/// The start of the key of an element of a large collection, with the format version. Its name follows.
pub const ELEMENT_KEY: &[u8] = b"\xff\xfftopology-item\x01";

/// The id of the schemas that an aggregation had when it first recorded any. They are those of its values without a version.
pub const INITIAL_ID: u64 = 0;

/// The bit in which the fingerprint of an aggregation differs when it retracts the results of another stage. The state is readable
/// either way; `plan` uses the bit to find results that were accumulated without retractions.
pub const RETRACTING: u32 = 1 << 31;

/// One version of the schemas of a state store.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StateSchema {
    /// What its values start with. Versions that differ only in logical types, or in Protobuf or JSON fields, share it.
    pub fingerprint: u32,
    /// What surrounds the rows in a value.
    pub layout: Layout,
    /// Whether its values can be converted to another schema. They cannot if the flow relies on the bytes of a row elsewhere.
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
    /// The accumulators of an aggregation, without a window or in tumbling or hopping windows.
    Aggregation,
    /// The same in sessions or sliding windows, where each follows its age.
    DatedAggregation,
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

    /// Puts the functions of an aggregation into another order, which lists their positions. It changes nothing with fewer functions.
    pub fn reorder(&mut self, order: &[usize]) {
        let Some(Accumulator { definition, functions }) = &mut self.accumulator else { return };
        // The definition starts with one entry for each function, which has no such separator.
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
    /// The position of the schema that reads the records of one of the schemas of `writer`. It has their name, or is an Avro schema
    /// with that name as an alias. The namespace may change only where there is no choice.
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

    /// The full names that an Avro record also has.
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
