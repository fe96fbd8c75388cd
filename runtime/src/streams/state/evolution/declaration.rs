//! The schemas of the rows in a state store, as generated code declares them.

use topology_codec::state_schema::{Definition, Layout, RowType, StateSchema};
use topology_codec::{Contract, Event, SchemaFormat};

/// The largest record of schemas. Brokers accept about twice that by default.
const MAX_RECORD_BYTES: usize = 512 << 10;

/// The schemas of one state store.
#[derive(Clone, Debug)]
pub struct StoreSchema {
    pub(crate) changelog: &'static str,
    pub(crate) id: u64,
    pub(super) fingerprint: u32,
    layout: Layout,
    can_evolve: bool,
    rows: Vec<Row>,
}

#[derive(Clone, Copy, Debug)]
enum Row {
    Avro(&'static [Contract]),
    Wrapped(&'static [Contract]),
    Primitive(&'static str),
}

impl StoreSchema {
    /// A store without row types yet. `id` differs between all versions of the schemas, and `fingerprint` is that of the store.
    pub fn new(changelog: &'static str, id: u64, fingerprint: u32, layout: Layout) -> Self {
        Self { changelog, id, fingerprint, layout, can_evolve: true, rows: Vec::new() }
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

    fn with(mut self, row: Row) -> Self {
        self.rows.push(row);
        self
    }

    /// The key of its record in a changelog.
    pub(crate) fn key(&self) -> Vec<u8> {
        StateSchema::key(self.id)
    }

    /// The value of that record. Schemas that would not fit are omitted, which rules out their evolution.
    pub(crate) fn to_record(&self) -> Vec<u8> {
        let json = |schema: &StateSchema| serde_json::to_vec(schema).expect("it has only strings, numbers and lists");
        let schema = self.describe();
        let record = Some(json(&schema)).filter(|record| record.len() <= MAX_RECORD_BYTES);
        record.unwrap_or_else(|| json(&StateSchema { can_evolve: false, rows: Vec::new(), ..schema }))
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
        StateSchema { fingerprint, layout, can_evolve, rows: self.rows.iter().map(row).collect() }
    }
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
        references: references.iter().map(|one| (one.name.to_owned(), one.text.to_owned())).collect(),
    }
}

fn primitive(name: &str) -> Definition {
    let text = match name {
        // Stores encode a `Vec<u8>` like any other vector.
        "bytes" => r#"{"type":"array","items":{"type":"fixed","name":"Byte","size":1}}"#.to_owned(),
        _ => format!("\"{name}\""),
    };
    Definition { format: SchemaFormat::Avro.as_str().to_owned(), name: name.to_owned(), text, references: Vec::new() }
}
