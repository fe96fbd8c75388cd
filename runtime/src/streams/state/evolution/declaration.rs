//! The schemas of the rows in a state store, as generated code declares them.

use topology_codec::state_identity::reordered;
use topology_codec::state_schema::{Accumulator, Definition, Layout, RowType, StateSchema};
use topology_codec::{Contract, Event, SchemaFormat};

use super::function::StoredFunction;
use crate::schema::prefix;
use crate::schema::reference;
use crate::schema::resolution::UnknownSymbols;

/// The size limit of a schema record. Brokers accept about twice this size by default.
const MAX_RECORD_BYTES: usize = 512 << 10;

/// The schemas of one state store.
#[derive(Clone, Debug)]
pub struct StoreSchema {
    pub(crate) changelog: &'static str,
    pub(crate) id: u64,
    pub(super) fingerprint: u32,
    pub(super) layout: Layout,
    can_evolve: bool,
    pub(super) unknown_symbols: UnknownSymbols,
    rows: Vec<Row>,
    definition: Option<String>,
    pub(super) functions: Vec<StoredFunction>,
    pub(super) unversioned: Option<Unversioned>,
}

/// Describes format 1 of an accumulator whose result is a whole Avro record, such as that of `last(event)`.
#[derive(Clone, Copy, Debug)]
pub(super) struct Unversioned {
    /// The store's fingerprint in format 1, which covers the record's name but not its schema.
    pub(super) fingerprint: u32,
    /// The fingerprint of the record's current schema.
    pub(super) record: u64,
}

#[derive(Clone, Copy, Debug)]
enum Row {
    Avro(&'static [Contract]),
    Wrapped(&'static [Contract]),
    Primitive(&'static str),
}

impl StoreSchema {
    /// Creates a schema without row types. `id` is unique to this schema version, and `fingerprint` is the store's.
    pub fn new(changelog: &'static str, id: u64, fingerprint: u32, layout: Layout) -> Self {
        let (rows, functions) = (Vec::new(), Vec::new());
        Self {
            changelog: prefix::topic(changelog),
            id,
            fingerprint,
            layout,
            can_evolve: true,
            unknown_symbols: UnknownSymbols::Default,
            rows,
            definition: None,
            functions,
            unversioned: None,
        }
    }

    /// Declares the store as an aggregation. `definition` describes its functions and its window, without their types.
    #[must_use]
    pub fn aggregation(self, definition: &'static str, functions: impl Into<Vec<StoredFunction>>) -> Self {
        Self { definition: Some(definition.to_owned()), functions: functions.into(), ..self }
    }

    /// Also reads values with the `fingerprint` of release 0.1.0. If a result is a whole record, that fingerprint
    /// covers only the record's name. `record` is the fingerprint of the record's current schema.
    #[must_use]
    pub fn with_unversioned(self, fingerprint: u32, record: u64) -> Self {
        Self { unversioned: Some(Unversioned { fingerprint, record }), ..self }
    }

    /// Adds a row type that is an Avro record.
    #[must_use]
    pub fn avro<T: Event>(self) -> Self {
        self.with(Row::Avro(T::CONTRACTS))
    }

    /// Adds a row type that is stored as a [`Whole`](crate::stream::Whole).
    #[must_use]
    pub fn whole<T: Event>(self) -> Self {
        self.with(Row::Wrapped(T::CONTRACTS))
    }

    /// Adds a row type without a schema: `null`, `int`, `long`, `string` or `bytes`.
    #[must_use]
    pub fn primitive(self, name: &'static str) -> Self {
        self.with(Row::Primitive(name))
    }

    /// Prevents other versions from converting the values that this one writes.
    #[must_use]
    pub fn without_evolution(self) -> Self {
        Self { can_evolve: false, ..self }
    }

    /// Declares that a later stage retracts the values. A conversion then fails on an unknown enum symbol, instead of
    /// using the default symbol.
    #[must_use]
    pub fn retracted(self) -> Self {
        Self { unknown_symbols: UnknownSymbols::Refuse, ..self }
    }

    fn with(mut self, row: Row) -> Self {
        self.rows.push(row);
        self
    }

    /// A copy with its functions in the given order.
    pub(super) fn reordered(&self, order: &[usize]) -> Self {
        let mut described = self.describe();
        described.reorder(order);
        let definition = described.accumulator.map(|accumulator| accumulator.definition);
        Self { definition, functions: reordered(&self.functions, order), ..self.clone() }
    }

    /// The changelog key of its schema record.
    pub(crate) fn key(&self) -> Vec<u8> {
        StateSchema::key(self.id)
    }

    /// The changelog value of its schema record.
    pub(crate) fn to_record(&self) -> Vec<u8> {
        record(self.describe())
    }

    /// The schemas to record as the initial ones; `None` if the store cannot have unversioned values.
    pub(super) fn initial(&self) -> Option<StateSchema> {
        let has_chunks = self.functions.iter().any(|function| function.list.is_some());
        let fingerprint =
            self.unversioned.map(|unversioned| unversioned.fingerprint).or(has_chunks.then_some(self.fingerprint))?;
        Some(StateSchema { fingerprint, ..self.describe() })
    }

    pub(super) fn describe(&self) -> StateSchema {
        let row = |row: &Row| match *row {
            Row::Avro(contracts) => RowType { is_wrapped: false, schemas: contracts.iter().map(definition).collect() },
            Row::Wrapped(contracts) => {
                RowType { is_wrapped: true, schemas: contracts.iter().map(definition).collect() }
            }
            Row::Primitive(name) => RowType { is_wrapped: false, schemas: vec![primitive(name)] },
        };
        let Self { fingerprint, layout, can_evolve, .. } = *self;
        let rows = self.rows.iter().map(row).chain(self.functions.iter().map(StoredFunction::row)).collect();
        let accumulator = self.definition.clone().map(|definition| Accumulator {
            definition,
            functions: self.functions.iter().map(StoredFunction::describe).collect(),
        });
        StateSchema { fingerprint, layout, can_evolve, rows, accumulator }
    }
}

/// Encodes a schema record. If it is too large, the row schemas are omitted, so the values can never be converted.
pub(super) fn record(schema: StateSchema) -> Vec<u8> {
    let json = |schema: &StateSchema| serde_json::to_vec(schema).expect("it has only strings, numbers and lists");
    let record = Some(json(&schema)).filter(|record| record.len() <= MAX_RECORD_BYTES);
    record.unwrap_or_else(|| json(&StateSchema { can_evolve: false, rows: Vec::new(), ..schema }))
}

fn definition(contract: &Contract) -> Definition {
    let (text, references) = match contract.format {
        SchemaFormat::Avro => (contract.definition, &[][..]),
        SchemaFormat::Protobuf | SchemaFormat::Json => (contract.text, contract.references),
    };
    Definition {
        format: contract.format.as_str().to_owned(),
        name: contract.name.to_owned(),
        text: text.to_owned(),
        references: references.iter().map(|one| (reference::name(one.name).to_owned(), one.text.to_owned())).collect(),
    }
}

fn primitive(name: &str) -> Definition {
    let text = match name {
        // Stores encode a `Vec<u8>` like any other vector.
        "bytes" => r#"{"type":"array","items":{"type":"fixed","name":"Byte","size":1}}"#.to_owned(),
        _ => format!("\"{name}\""),
    };
    Definition::avro(name, &text)
}
