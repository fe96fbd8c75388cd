//! Finds the schema files that stand for an earlier version of a subject.

use std::collections::BTreeMap;

use schema::internal::CollectMap as _;

use super::{DeclaredSubject, Topology};
use crate::source::FileId;

impl Topology {
    /// The files that only schemas with a `version` name, each with that version. Where their types have the names of
    /// other types, generated code adds the version to them.
    pub fn pinned_files(&self) -> BTreeMap<FileId, u32> {
        pinned_files(self.schemas.iter().map(|schema| (schema.source, schema.subject.as_ref())))
    }
}

/// As [`Topology::pinned_files`], from the file and the subject of each schema.
pub(crate) fn pinned_files<'e>(
    schemas: impl Iterator<Item = (FileId, Option<&'e DeclaredSubject>)> + Clone,
) -> BTreeMap<FileId, u32> {
    let schemas = schemas.map(|(file, subject)| (file, subject.and_then(|subject| subject.version)));
    let mut pinned: BTreeMap<FileId, u32> =
        schemas.clone().filter_map(|(file, version)| Some((file, version?))).collect_map();
    for (file, _) in schemas.filter(|(_, version)| version.is_none()) {
        pinned.remove(&file);
    }
    pinned
}
