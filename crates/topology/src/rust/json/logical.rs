//! Looks up the logical types of JSON strings and integers.
//!
//! A [`Shape`](super::Shape) describes only the JSON. It contains at most one string or integer, whose logical type the
//! enclosing [`Definition`] stores.

use std::collections::{BTreeSet, VecDeque};

use schema::internal::LogicalType;
use schema::json_schema::Document;

use super::{Definition, Field, Kind, definitions_of};
use crate::internal::ir::Schema;
use crate::source::Location;

/// A wrong use of `x-topology-type`.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Misuse {
    pub(crate) location: Location,
    pub(crate) message: String,
    pub(crate) help: String,
}

/// The logical type within the shape that has the index `part` in [`Kind::shapes`].
pub fn logical_type(definition: &Definition, part: usize) -> Option<LogicalType> {
    *definition.logical.get(part)?
}

/// All logical types of a JSON Schema, each with its shortest path, such as `price.amount`.
pub fn logical_types(schema: &Schema) -> Vec<(String, LogicalType)> {
    let schema::Document::Json(document) = &*schema.document else { return Vec::new() };
    let mut found = Vec::new();
    let (definitions, root) = definitions_of(schema, document);
    let mut seen = BTreeSet::from([root]);
    let mut pending = VecDeque::from([(String::new(), root)]);
    while let Some((parent, id)) = pending.pop_front() {
        let definition = &definitions[id];
        let fields = if let Kind::Struct { fields, .. } = &definition.kind { fields.as_slice() } else { &[] };
        for (part, shape) in definition.kind.shapes().enumerate() {
            let name = match &definition.kind {
                Kind::OneOf(branches) => branches[part].0.as_str(),
                _ => fields.get(part).map_or("*", |field| field.key.as_str()),
            };
            found.extend(logical_type(definition, part).map(|logical| (format!("{parent}{name}"), logical)));
            pending.extend(shape.named().filter(|id| seen.insert(*id)).map(|id| (format!("{parent}{name}."), id)));
        }
    }
    found
}

/// As [`fields`](super::fields), with the logical type of each, and whether it has a default.
pub(crate) fn typed_fields(schema: &Schema, document: &Document) -> Option<Vec<(Field, Option<LogicalType>, bool)>> {
    let (mut definitions, root) = definitions_of(schema, document);
    let Definition { kind: Kind::Struct { fields, .. }, logical, defaults, .. } = definitions.swap_remove(root) else {
        return None;
    };
    let typed = fields.into_iter().zip(logical).enumerate();
    Some(typed.map(|(part, (field, logical))| (field, logical, defaults.contains_key(&part))).collect())
}
