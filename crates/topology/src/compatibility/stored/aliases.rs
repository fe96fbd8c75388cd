//! Follows renamed Avro fields between the versions of a stored row.

use schema::Document;
use schema::avro::{Field, NamedKind, NamedType, Schemas};
use serde_json::Value;

/// A field of the reader that the writer has renamed.
struct Rename<'d> {
    record: &'d str,
    old: &'d str,
    new: &'d str,
}

/// Returns the reader's schema as JSON, with an alias on each field that the writer has renamed; `None` if there is no
/// such field. The alias is the field's new name, so that an older store can read the values that a later version
/// wrote.
pub(super) fn with_later_names(text: &str, reader: &Document, writer: &Document) -> Option<String> {
    let mut renames = Vec::new();
    for (record, written) in records(writer) {
        let Some((own_record, own)) = counterpart(reader, record) else { continue };
        for field in own.iter().filter(|field| !written.iter().any(|other| is_called(field, &other.name))) {
            let is_unread = |other: &&Field| !own.iter().any(|own| is_called(own, &other.name));
            let renamed = written.iter().filter(is_unread).find(|other| is_called(other, &field.name));
            renames.extend(renamed.map(|new| Rename {
                record: &own_record.name.name,
                old: &field.name,
                new: &new.name,
            }));
        }
    }
    renames.first()?;
    let mut schema: Value = serde_json::from_str(text).ok()?;
    for rename in &renames {
        rename.add_alias(&mut schema);
    }
    Some(schema.to_string())
}

/// Finds the type in `schemas` that corresponds to `other`: by its full name, or else by its simple name or an alias.
pub(super) fn version_of<'s>(schemas: &'s Schemas, other: &NamedType) -> Option<&'s NamedType> {
    let all = || schemas.iter().map(|(_, own)| own);
    let is_renamed = |own: &&NamedType| own.aliases.iter().chain([&own.name]).any(|name| name.name == other.name.name);
    all().find(|own| own.name == other.name).or_else(|| all().find(is_renamed))
}

impl Rename<'_> {
    fn add_alias(&self, schema: &mut Value) {
        let is_record = schema["name"].as_str().and_then(|name| name.rsplit('.').next()) == Some(self.record);
        let fields = schema.get_mut("fields").and_then(Value::as_array_mut).filter(|_| is_record);
        for field in fields.into_iter().flatten().filter(|field| field["name"] == self.old) {
            // The existing aliases can be overwritten, because none of them names a field of the writer.
            field["aliases"] = Value::from([self.new]);
        }
        match schema {
            Value::Array(items) => items.iter_mut().for_each(|item| self.add_alias(item)),
            Value::Object(members) => members.values_mut().for_each(|member| self.add_alias(member)),
            _ => {}
        }
    }
}

/// All Avro records of a schema, including nested ones.
fn records(document: &Document) -> impl Iterator<Item = (&NamedType, &[Field])> {
    avro(document).into_iter().flat_map(Schemas::iter).filter_map(|(_, named)| with_fields(named))
}

fn counterpart<'d>(document: &'d Document, record: &NamedType) -> Option<(&'d NamedType, &'d [Field])> {
    with_fields(version_of(avro(document)?, record)?)
}

fn avro(document: &Document) -> Option<&Schemas> {
    if let Document::Avro(avro) = document { Some(avro.schemas()) } else { None }
}

fn with_fields(named: &NamedType) -> Option<(&NamedType, &[Field])> {
    if let NamedKind::Record(fields) = &named.kind { Some((named, fields)) } else { None }
}

fn is_called(field: &Field, name: &str) -> bool {
    *field.name == *name || field.aliases.iter().any(|alias| **alias == *name)
}
