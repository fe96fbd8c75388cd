//! Finds the schema files that stand for an earlier version of a subject.

use std::collections::BTreeMap;

use super::{SchemaExtension, Topology};
use crate::source::FileId;

impl Topology {
    /// The files that only schemas with a `version` name, each with that version. Where their types have the names of
    /// other types, generated code adds the version to them.
    pub fn pinned_files(&self) -> BTreeMap<FileId, u32> {
        pinned_files(self.schemas.iter().map(|schema| (schema.source, self.schema_extension(schema))))
    }
}

/// As [`Topology::pinned_files`], from the file and the extension of each schema.
pub(crate) fn pinned_files<'e>(
    schemas: impl Iterator<Item = (FileId, &'e SchemaExtension)> + Clone,
) -> BTreeMap<FileId, u32> {
    let schemas =
        schemas.map(|(file, extension)| (file, extension.subject.as_ref().and_then(|subject| subject.version)));
    let mut pinned: BTreeMap<FileId, u32> =
        schemas.clone().filter_map(|(file, version)| Some((file, version?))).collect();
    for (file, _) in schemas.filter(|(_, version)| version.is_none()) {
        pinned.remove(&file);
    }
    pinned
}
