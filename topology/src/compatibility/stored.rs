//! Decides whether a state store can read the rows of another version: an earlier revision, or one that its changelog has recorded.

use std::sync::Arc;

use codec::state_schema::{Definition, Layout, StateSchema, reader_of};
use schema::compatibility::{Difference, Effect, Policy, compare};
use schema::{Document, Format, Referenced, Source, Strictness};

use crate::ir::{Payload, StoredRows, Topology};

/// The schemas of the rows in one version of a state store.
#[derive(Debug)]
pub struct RowSchemas {
    layout: Layout,
    /// For each row type, the schemas that a row can have.
    rows: Vec<Vec<Named>>,
}

#[derive(Debug)]
struct Named {
    name: String,
    /// `None` for a primitive type, and for a schema that cannot be parsed.
    document: Option<Arc<Document>>,
}

/// Why stored rows cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unreadable {
    /// They belong to another kind of stage.
    #[error("the state is that of another kind of stage")]
    Layout,
    /// They have a type, with this name, that the store no longer has.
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
}

impl RowSchemas {
    /// Those of a stage.
    pub fn declared(topology: &Topology, stored: &StoredRows) -> Self {
        let schema = |id| Named {
            name: topology.record_name(id).unwrap_or_default(),
            document: Some(Arc::clone(&topology[id].document)),
        };
        let row = |payload: &Payload| match payload.primitive_name() {
            Some(name) => vec![Named { name: name.to_owned(), document: None }],
            None => topology.schemas_of(*payload).into_iter().map(schema).collect(),
        };
        Self { layout: stored.layout, rows: stored.rows.iter().map(row).collect() }
    }

    /// Those that a changelog has recorded.
    pub fn recorded(recorded: &StateSchema) -> Self {
        let schema = |definition: &Definition| Named { name: definition.name.clone(), document: parse(definition) };
        let rows = recorded.rows.iter().map(|row| row.schemas.iter().map(schema).collect());
        Self { layout: recorded.layout, rows: rows.collect() }
    }

    /// Checks that a store with these schemas can read every row that `writer` can have written. Returns the hazards.
    ///
    /// # Errors
    ///
    /// The first reason why it cannot.
    pub fn reads(&self, writer: &Self) -> Result<Vec<Difference>, Unreadable> {
        if self.layout != writer.layout {
            return Err(Unreadable::Layout);
        }
        let mut hazards = Vec::new();
        for (readers, writers) in self.rows.iter().zip(&writer.rows) {
            for Named { name, document } in writers {
                let removed = || Unreadable::Type(name.clone());
                let position = reader_of(name, writers.len(), readers.iter().map(|reader| reader.name.as_str()));
                let reader = &readers[position.ok_or_else(removed)?];
                let Some((reader, writer)) = reader.document.as_ref().zip(document.as_ref()) else { continue };
                // Generated types write only the properties that they declare, so an optional one can always be added.
                for difference in compare(reader, writer, Policy::Lenient).ok_or_else(removed)? {
                    if difference.effect == Effect::Breaking || difference.changes_unit() {
                        return Err(Unreadable::Change { name: name.clone(), what: difference.what });
                    }
                    hazards.extend((difference.effect == Effect::Risky).then_some(difference));
                }
            }
        }
        Ok(hazards)
    }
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
