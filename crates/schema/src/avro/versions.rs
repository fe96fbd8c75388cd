//! Tells apart the definitions that several files give one full name.
//!
//! A file that defines a name, or references a file that does, means that definition. A file can also be pinned to an
//! earlier version of its subject. Its types then leave the plain name to the current ones, in other files and in
//! generated code.

use std::collections::{BTreeMap, BTreeSet};

use super::model::{FullName, NamedType, Schemas, TypeId};
use crate::collect::CollectMap as _;

/// What a project declares about its files, by their positions.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Pins {
    /// The direct and transitive references of each file, in the order in which a name is looked up.
    pub references: BTreeMap<usize, Vec<usize>>,
    /// The version to which a file is pinned. Such files must follow all others.
    pub versions: BTreeMap<usize, u32>,
}

/// The types whose full name several files define.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Versions {
    /// Each file with the types of earlier files that it repeats.
    pub(super) copies: BTreeSet<(usize, TypeId)>,
    /// The generated name of each pinned type whose full name is not unique.
    pub(super) names: BTreeMap<TypeId, String>,
}

impl Pins {
    pub(super) fn generated_names(&self, types: &[NamedType]) -> BTreeMap<TypeId, String> {
        if self.versions.is_empty() {
            return BTreeMap::new();
        }
        let mut seen: BTreeSet<&FullName> = BTreeSet::new();
        let later = (0..).map(TypeId).zip(types).filter(|&(_, named)| !seen.insert(&named.name));
        later
            .filter_map(|(id, named)| {
                Some((id, format!("{}V{}", named.name.name, self.versions.get(&named.place.file)?)))
            })
            .collect_map()
    }
}

impl Schemas {
    /// The name from which generated code derives that of a type: `Money`, or `MoneyV1` beside another `Money`.
    pub fn generated_name(&self, id: TypeId) -> &str {
        self.versions.names.get(&id).map_or(&*self.get(id).name.name, String::as_str)
    }

    /// Whether the input file at this index has a definition of the type, which may repeat that of another file.
    pub fn is_defined_in(&self, id: TypeId, file: usize) -> bool {
        self.get(id).place.file == file || self.versions.copies.contains(&(file, id))
    }

    /// Each definition in each input file: the index of the file, and the type.
    pub fn definitions(&self) -> impl Iterator<Item = (usize, TypeId)> {
        self.iter().map(|(id, named)| (named.place.file, id)).chain(self.versions.copies.iter().copied())
    }
}
