//! The names of companion types: views, and the argument structs of `new` for large records.
//!
//! The view of `Order` is `OrderView`, with a numeric suffix if a schema already uses that name.

use std::collections::{BTreeMap, BTreeSet};

use schema::avro::{NamedKind, Schemas, TypeId};
use topology::internal::rust::ident::allocate;
use topology::internal::rust::{RustType, RustTypes, TypePath, UnionId};

use super::constructor;

/// The paths of all companion types.
#[derive(Debug)]
pub struct Companions {
    paths: BTreeMap<Companion, TypePath>,
}

/// A type generated alongside a schema's type.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Companion {
    View(TypeId),
    ViewOfUnion(UnionId),
    /// The name that the view of a union had in earlier releases.
    FormerViewOfUnion(UnionId),
    Required(TypeId),
}

impl Companions {
    /// Names all companion types. `others` are the non-Avro names at the crate root.
    pub fn new(avro: &Schemas, types: &RustTypes, others: &BTreeSet<String>) -> Self {
        let all = avro.iter().map(|(id, _)| types.path(id)).chain(types.unions().flat_map(|(_, union)| union.paths()));
        let mut at_root = others.clone();
        let mut taken: BTreeMap<&[String], BTreeSet<String>> = BTreeMap::new();
        for path in all {
            taken.entry(&path.modules).or_default().insert(path.ident.clone());
            at_root.extend(path.at_root.then(|| path.ident.clone()));
        }
        let mut paths = BTreeMap::new();
        for (modules, companions) in companions(avro, types) {
            let wanted: Vec<String> = companions.iter().map(|(path, companion)| companion.wanted(path)).collect();
            let wanted: Vec<&str> = wanted.iter().map(String::as_str).collect();
            let idents = allocate(&wanted, str::to_owned, &taken[modules]);
            for ((owner, companion), ident) in companions.into_iter().zip(idents) {
                let is_free = owner.at_root && at_root.insert(ident.clone());
                let path = TypePath { modules: modules.to_vec(), ident, at_root: is_free || modules.is_empty() };
                paths.insert(companion, path);
            }
        }
        Self { paths }
    }

    /// The borrowing view of a record.
    pub(super) fn view(&self, id: TypeId) -> &TypePath {
        &self.paths[&Companion::View(id)]
    }

    pub(super) fn view_of_union(&self, id: UnionId) -> &TypePath {
        &self.paths[&Companion::ViewOfUnion(id)]
    }

    /// The path of a union's view in earlier releases, if it differs.
    pub(super) fn former_view_of_union(&self, id: UnionId) -> Option<&TypePath> {
        self.paths.get(&Companion::FormerViewOfUnion(id))
    }

    /// The argument struct of a record's `new`, if it has one.
    pub(super) fn required(&self, id: TypeId) -> Option<&TypePath> {
        self.paths.get(&Companion::Required(id))
    }

    pub(super) fn paths(&self) -> impl Iterator<Item = &TypePath> {
        self.paths.values()
    }
}

impl Companion {
    fn wanted(self, owner: &TypePath) -> String {
        let ending = if matches!(self, Self::Required(_)) { "Required" } else { "View" };
        format!("{}{ending}", owner.ident)
    }
}

/// The companions by module, each with the type that it belongs to.
fn companions<'a>(avro: &Schemas, types: &'a RustTypes) -> BTreeMap<&'a [String], Vec<(&'a TypePath, Companion)>> {
    let mut companions: BTreeMap<&[String], Vec<(&TypePath, Companion)>> = BTreeMap::new();
    let mut add = |path: &'a TypePath, companion| companions.entry(&path.modules).or_default().push((path, companion));
    for (id, named) in avro.iter() {
        let NamedKind::Record(fields) = &named.kind else { continue };
        if !types.is_copy(&RustType::Named(id)) {
            add(types.path(id), Companion::View(id));
        }
        if constructor::has_struct(fields) {
            add(types.path(id), Companion::Required(id));
        }
    }
    for (id, union) in types.unions().filter(|(id, _)| !types.is_copy(&RustType::Union(*id))) {
        add(&union.path, Companion::ViewOfUnion(id));
        if let Some(former) = &union.former {
            add(former, Companion::FormerViewOfUnion(id));
        }
    }
    companions
}
