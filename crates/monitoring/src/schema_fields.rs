//! A schema of any format as a flat list of fields.

use serde::Serialize;

/// The fields of one version of a subject.
#[derive(Clone, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct SchemaFields {
    /// The schema format.
    pub format: String,
    /// The name of the top-level type, or the type itself if it has no name.
    pub name: String,
    /// The documentation of the top-level type; empty for none.
    pub doc: String,
    /// The subject and version of each schema that it references, directly or indirectly.
    pub references: Vec<(String, u32)>,
    /// The fields, depth first.
    pub fields: Vec<SchemaField>,
    /// Whether fields are omitted because there are too many, or they are nested too deeply.
    pub is_truncated: bool,
}

/// One field of a schema.
#[derive(Clone, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct SchemaField {
    /// The path from the top-level type, such as `lines[].sku`. `*` stands for the keys of a map.
    pub path: String,
    /// The last part of the path.
    pub name: String,
    /// The type, in the terms of the format.
    #[serde(rename = "type")]
    pub type_name: String,
    /// The default value, as written.
    pub default: Option<String>,
    /// The documentation; empty for none.
    pub doc: String,
    /// The values of an enum.
    pub symbols: Vec<String>,
    /// Short remarks, such as `required`, `recursive` or a constraint.
    pub notes: Vec<String>,
}
