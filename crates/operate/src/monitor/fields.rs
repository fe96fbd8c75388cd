//! Flattens a schema into a list of fields with their paths.
//!
//! A type is expanded wherever it is used, except inside itself. A small schema can therefore have exponentially many
//! paths, so the list is limited in length and depth.

mod avro;
mod protobuf;
mod json;
#[cfg(test)]
mod tests;

use monitoring::{SchemaField, SchemaFields};
use schema::Document;

const MAX_FIELDS: usize = 5_000;
const MAX_DEPTH: usize = 32;
/// The maximum number of symbols that are listed for an enum.
const MAX_SYMBOLS: usize = 50;
/// The length at which documentation, type names and defaults are truncated. Each use of a type repeats them.
const MAX_TEXT_BYTES: usize = 2_000;

/// The note on a field that is not expanded because its type is recursive.
const RECURSIVE: &str = "recursive";

pub(super) fn of(document: &Document) -> SchemaFields {
    let mut schema = SchemaFields::default();
    schema.format = document.format().to_string();
    let references = document.source().references.iter();
    schema.references = references.map(|reference| (reference.subject.to_string(), reference.version)).collect();
    match document {
        Document::Avro(document) => avro::list(document, &mut schema),
        Document::Protobuf(document) => protobuf::list(document, &mut schema),
        Document::Json(document) => json::list(document, &mut schema),
    }
    schema
}

/// A field below the path `parent`.
fn field(parent: &str, name: &str, type_name: String) -> SchemaField {
    let mut field = SchemaField::default();
    field.path = if parent.is_empty() { name.to_owned() } else { format!("{parent}.{name}") };
    name.clone_into(&mut field.name);
    field.type_name = type_name;
    field
}

/// Adds a field and returns its index, or `None` once a limit is reached.
fn push(schema: &mut SchemaFields, mut field: SchemaField, depth: usize) -> Option<usize> {
    if schema.fields.len() >= MAX_FIELDS || depth > MAX_DEPTH {
        schema.is_truncated = true;
        return None;
    }
    if field.symbols.len() > MAX_SYMBOLS {
        field.notes.push(format!("first {MAX_SYMBOLS} of {} values", field.symbols.len()));
        field.symbols.truncate(MAX_SYMBOLS);
    }
    for text in [&mut field.doc, &mut field.type_name].into_iter().chain(&mut field.default) {
        if let Some(end) = (MAX_TEXT_BYTES..text.len()).find(|end| text.is_char_boundary(*end)) {
            *text = format!("{}…", &text[..end]);
        }
    }
    schema.fields.push(field);
    Some(schema.fields.len() - 1)
}

/// Adds a note to the field at `index`, without duplicates. Does nothing for `None`, the top-level type.
fn note(schema: &mut SchemaFields, index: Option<usize>, note: &str) {
    let Some(field) = index.map(|index| &mut schema.fields[index]) else { return };
    if !field.notes.iter().any(|existing| existing == note) {
        field.notes.push(note.to_owned());
    }
}
