//! The source text of a schema and of its references.

use std::sync::Arc;

use crate::Format;

/// The text of a schema, with everything that is needed to parse it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Source {
    /// The format of the schema.
    pub format: Format,
    /// The text of the schema.
    pub text: Arc<str>,
    /// All direct and transitive references in dependency order: each follows the schemas that it references.
    pub references: Vec<Referenced>,
}

/// A schema that another schema references.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Referenced {
    /// The name of the reference: a full name in Avro, an import path in Protobuf, and a URI in JSON Schema.
    pub name: Arc<str>,
    /// The subject of the referenced schema, or an empty string for a file.
    pub subject: Arc<str>,
    /// The version of the referenced schema, or 0 for a file.
    pub version: u32,
    /// The text of the referenced schema.
    pub text: Arc<str>,
}

/// How strictly a schema is validated.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Strictness {
    /// For a new schema: names and defaults must be valid, as with Confluent's `validateNewSchemas`.
    Strict,
    /// For a stored schema, which is already in use: everything that can be parsed is accepted.
    Lenient,
}

impl Source {
    /// A schema without references.
    pub fn new(format: Format, text: impl Into<Arc<str>>) -> Self {
        Self { format, text: text.into(), references: Vec::new() }
    }
}
