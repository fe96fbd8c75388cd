//! Decides whether a state store can read the rows of another version of the store. That version comes from an earlier
//! revision of the manifest, or from the changelog.

mod accumulator;
mod aliases;
mod rows;

use std::sync::Arc;

use codec::state_schema::{Accumulator, Definition, Layout, LostField, Mismatch, RowType, StateSchema};
use schema::avro::{NamedKind, Type};
use schema::compatibility::{Difference, Effect, Policy, compare};
use schema::{Document, Format, Referenced, Source, Strictness};

use crate::internal::ir::{Payload, StoredRows, Topology};

/// The compatibility rules for Avro schema changes that are compatible, but alter stored values.
pub(super) const LOSSY: [&str; 2] = ["FIELD_RENAMED", "LOSSY_PROMOTION"];

/// The schemas of the rows in one version of a state store.
#[derive(Debug)]
pub struct RowSchemas {
    layout: Layout,
    rows: Vec<Row>,
    accumulator: Option<Accumulator>,
    /// Whether a downstream stage retracts the rows. Changelogs do not record this.
    is_retracted: bool,
}

/// The schemas that a row can have.
#[derive(Debug)]
struct Row {
    definitions: RowType,
    /// The parsed schemas; `None` for a primitive type, and for a schema that cannot be parsed.
    documents: Vec<Option<Arc<Document>>>,
}

/// Why stored rows cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unreadable {
    /// The rows belong to another kind of stage.
    #[error("the state is that of another kind of stage")]
    Layout,
    /// The stored rows have the named type, which the stage no longer uses.
    #[error("the state has values of the type `{0}`, which the stage no longer has")]
    Type(String),
    /// The schema with this name has an incompatible change.
    #[error("`{name}` has changed incompatibly: {what}")]
    Change {
        /// The name of the record.
        name: String,
        /// The first incompatible difference.
        what: String,
    },
    /// A compatible change alters rows that a downstream stage has already received, so their retractions would not
    /// match.
    #[error("a later stage retracts these rows, and their conversion would change them: {0}")]
    Altered(String),
    /// A renamed field has lost its alias, so stored values would be read as the field's default.
    #[error("stored values have `{field}` under its earlier name `{alias}`; give the field that alias again")]
    Alias {
        /// The current name.
        field: String,
        /// The name in the stored values.
        alias: String,
    },
    /// A field was renamed, and another field has its earlier name.
    #[error(transparent)]
    ReusedName(LostField),
    /// An aggregation cannot continue with its accumulators.
    #[error(transparent)]
    Accumulator(#[from] Mismatch),
}

impl From<LostField> for Unreadable {
    fn from(lost: LostField) -> Self {
        if lost.is_reused { Self::ReusedName(lost) } else { Self::Alias { field: lost.field, alias: lost.alias } }
    }
}

impl Topology {
    /// The schemas that the manifest declares for a stage.
    pub fn row_schemas(&self, stored: &StoredRows) -> RowSchemas {
        RowSchemas::of_stage(self, stored)
    }
}

impl RowSchemas {
    pub(crate) fn of_stage(topology: &Topology, stored: &StoredRows) -> Self {
        let values = stored.accumulator.iter().flat_map(|stored| &stored.values);
        let values =
            values.map(|value| Row::parse(RowType { is_wrapped: false, schemas: Vec::from_iter(value.clone()) }));
        let rows = stored.rows.iter().map(|payload| Row::declared(topology, *payload)).chain(values).collect();
        let accumulator = stored.accumulator.as_ref().map(|stored| stored.accumulator.clone());
        Self { layout: stored.layout, rows, accumulator, is_retracted: stored.is_retracted }
    }

    /// The schemas that a changelog has recorded.
    pub fn recorded(recorded: &StateSchema) -> Self {
        let rows = recorded.rows.iter().cloned().map(Row::parse).collect();
        Self { layout: recorded.layout, rows, accumulator: recorded.accumulator.clone(), is_retracted: false }
    }

    /// Checks that a store with these schemas can convert every row that a store with the schemas `writer` has written.
    /// Returns the differences that are compatible but risky.
    ///
    /// # Errors
    ///
    /// Returns the first reason why a row cannot be converted.
    pub fn reads(&self, writer: &Self) -> Result<Vec<Difference>, Unreadable> {
        self.check(writer, Accumulator::converts)
    }

    /// Like [`reads`](Self::reads), for a writer with the same fingerprint, whose values need no conversion.
    ///
    /// # Errors
    ///
    /// Returns the first reason why the values would be misread.
    pub fn reads_unconverted(&self, writer: &Self) -> Result<Vec<Difference>, Unreadable> {
        self.check(writer, Accumulator::compares_like)
    }

    /// Checks that these schemas still find each field that the version `renamer` renamed in the rows of `writer`.
    ///
    /// # Errors
    ///
    /// Returns the first alias that is missing, or that is now the name of another field.
    pub fn retains_aliases(&self, writer: &Self, renamer: &Self) -> Result<(), Unreadable> {
        let mut rows = self.rows.iter().zip(&writer.rows).zip(&renamer.rows);
        Ok(rows.try_for_each(|((own, written), renamed)| {
            own.definitions.follows_renames(&written.definitions, &renamed.definitions)
        })?)
    }

    fn check(
        &self,
        writer: &Self,
        accepts: fn(&Accumulator, &Accumulator) -> Result<(), Mismatch>,
    ) -> Result<Vec<Difference>, Unreadable> {
        if self.layout != writer.layout {
            return Err(Unreadable::Layout);
        }
        self.accumulator.iter().zip(&writer.accumulator).try_for_each(|(own, other)| accepts(own, other))?;
        self.retains_aliases(writer, self)?;
        let mut hazards = Vec::new();
        for (readers, writers) in self.rows.iter().zip(&writer.rows) {
            for (written, document) in writers.definitions.schemas.iter().zip(&writers.documents) {
                let (name, removed) = (&written.name, || Unreadable::Type(written.name.clone()));
                let position = readers.definitions.reader_of(written, &writers.definitions).ok_or_else(removed)?;
                let Some((reader, writer)) = readers.documents[position].as_ref().zip(document.as_ref()) else {
                    continue;
                };
                if let Some(symbol) = removed_symbol(reader, writer).filter(|_| self.is_retracted) {
                    return Err(Unreadable::Altered(format!("the symbol `{symbol}` is removed")));
                }
                let text = aliases::with_later_names(&readers.definitions.schemas[position].text, reader, writer);
                let extended = text.and_then(|text| parse(&Definition::avro(name, &text)));
                let reader = extended.as_ref().unwrap_or(reader);
                // The lenient policy allows a new optional JSON property. That is safe, because generated types write
                // only the properties that they declare.
                for difference in compare(reader, writer, Policy::Lenient).ok_or_else(removed)? {
                    if difference.effect == Effect::Breaking || difference.changes_unit() {
                        return Err(Unreadable::Change { name: name.clone(), what: difference.what });
                    }
                    if self.is_retracted && LOSSY.contains(&difference.rule.name) {
                        return Err(Unreadable::Altered(difference.what));
                    }
                    hazards.extend((difference.effect == Effect::Risky).then_some(difference));
                }
            }
        }
        Ok(hazards)
    }
}

impl Row {
    fn declared(topology: &Topology, payload: Payload) -> Self {
        let schema = |id| {
            let (name, document) = (topology.record_name(id).unwrap_or_default(), Arc::clone(&topology[id].document));
            // Only Avro needs the text in the definition, to look up names and aliases. Everything else comes from the
            // document.
            let text = topology[id].avro_root().map(|root| topology.avro.self_contained(&Type::Named(root)));
            (Definition::avro(&name, &text.unwrap_or_default()), Some(document))
        };
        let (schemas, documents) = match payload.primitive_name() {
            Some(name) => (vec![Definition::avro(name, "")], vec![None]),
            None => topology.schemas_of(payload).into_iter().map(schema).unzip(),
        };
        Self { definitions: RowType { is_wrapped: false, schemas }, documents }
    }

    fn parse(definitions: RowType) -> Self {
        Self { documents: definitions.schemas.iter().map(parse).collect(), definitions }
    }
}

/// A symbol of the writer that the reader would replace with the default of its enum.
fn removed_symbol<'w>(reader: &Document, writer: &'w Document) -> Option<&'w str> {
    let (Document::Avro(reader), Document::Avro(writer)) = (reader, writer) else { return None };
    writer.schemas().iter().find_map(|(_, written)| {
        let own = aliases::version_of(reader.schemas(), written)?;
        let (NamedKind::Enum { symbols, .. }, NamedKind::Enum { symbols: known, default: Some(_) }) =
            (&written.kind, &own.kind)
        else {
            return None;
        };
        symbols.iter().map(|symbol| &*symbol.name).find(|symbol| known.iter().all(|own| *own.name != **symbol))
    })
}

fn parse(Definition { format, text, references, .. }: &Definition) -> Option<Arc<Document>> {
    let reference = |(name, text): &(String, String)| Referenced {
        name: name.as_str().into(),
        subject: "".into(),
        version: 0,
        text: text.as_str().into(),
    };
    let references = references.iter().map(reference).collect();
    let source = Source { format: Format::from_registry(format)?, text: text.as_str().into(), references };
    Document::parse(&source, Strictness::Lenient).document.map(Arc::new)
}
