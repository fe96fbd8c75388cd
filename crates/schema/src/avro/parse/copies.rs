//! Handles named types that are defined in several files.
//!
//! Self-contained files repeat the types that they share. Identical copies are merged into one type. A copy that
//! differs, such as an earlier or later version, stays a separate type, because a registry treats each file as a
//! separate schema. The name is then ambiguous only in a file that uses it without defining or referencing it.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use super::Parser;
use crate::Finding;
use crate::avro::model::{FullName, NamedKind, NamedType, Place, Type, TypeId};
use crate::json::Json;

/// How the parser treats definitions of the same name in several files.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Copies {
    /// As one type. The parser records whether any definition differs.
    #[default]
    Merged,
    /// As separate types, which are compared after all types are defined.
    Separate,
}

impl Parser<'_> {
    /// Merges equivalent copies into one type, and reports ambiguous names.
    pub(super) fn merge_copies(&mut self, roots: &mut [Option<Type>]) {
        let classes = classes(&self.types, &self.definitions);
        let mut new_ids: BTreeMap<usize, TypeId> = BTreeMap::new();
        for (index, class) in classes.iter().enumerate() {
            if *class == index {
                new_ids.insert(index, TypeId(u32::try_from(new_ids.len()).unwrap_or(u32::MAX)));
            }
        }
        let renumber = |id: &mut TypeId| *id = new_ids[&classes[id.0 as usize]];
        let mut index = 0..;
        self.definitions.retain(|_| index.next().is_some_and(|index| classes[index] == index));
        let mut index = 0..;
        self.types.retain(|_| index.next().is_some_and(|index| classes[index] == index));
        for named in &mut self.types {
            if let NamedKind::Record(fields) = &mut named.kind {
                for field in fields {
                    named_types(&mut field.schema, &renumber);
                }
            }
        }
        roots.iter_mut().flatten().for_each(|root| named_types(root, &renumber));
        self.defined_at.values_mut().for_each(renumber);

        let mut by_name: BTreeMap<&FullName, Vec<Place>> = BTreeMap::new();
        for named in &self.types {
            let is_pinned = |place: &Place| self.pins.versions.contains_key(&place.file);
            let places = by_name.entry(&named.name).or_default();
            // A pinned version does not compete with a current one.
            if !is_pinned(&named.place) || places.first().is_none_or(is_pinned) {
                places.push(named.place);
            }
        }
        let ambiguous_name =
            self.external_uses.iter().filter_map(|(name, place)| match by_name.get(name)?.as_slice() {
                [first, second, ..] => Some(ambiguous_name(name, *place, *first, *second)),
                _ => None,
            });
        let mut findings: Vec<Finding> = ambiguous_name.collect();
        if findings.is_empty() {
            findings.extend(roots.iter().flatten().filter_map(|root| self.name_collision(root)));
        }
        self.findings.extend(findings);
    }

    /// Reports a schema from which two different types with the same name are reachable.
    fn name_collision(&self, root: &Type) -> Option<Finding> {
        let mut names: BTreeMap<&FullName, TypeId> = BTreeMap::new();
        let mut seen = BTreeSet::new();
        let mut work = Vec::new();
        references(root, &mut work);
        let top = *work.first()?;
        while let Some(id) = work.pop() {
            if !seen.insert(id) {
                continue;
            }
            let named = &self.types[id.0 as usize];
            if let Some(other) = names.insert(&named.name, id) {
                let top = &self.types[top.0 as usize];
                let places = [other, id].map(|id| self.types[id.0 as usize].place);
                return Some(name_collision(top, &named.name, places));
            }
            work.extend(referenced_types(named));
        }
        None
    }
}

fn ambiguous_name(name: &FullName, place: Place, first: Place, second: Place) -> Finding {
    Finding::error("schema::duplicate-type", place, format!("`{name}` has two different definitions"))
        .label("this file uses the name and does not define it")
        .also(first, "defined here")
        .also(second, "and differently here")
        .note("Each file that defines the name uses its own definition; in any other file the name is ambiguous.")
        .help("list the intended schema under `references`, copy its definition into this file, or rename one of the two types")
}

fn name_collision(root: &NamedType, name: &FullName, [first, second]: [Place; 2]) -> Finding {
    Finding::error("schema::duplicate-type", root.place, format!("`{}` holds two types named `{name}`", root.name))
        .label("this schema is registered with all its types in one document")
        .also(first, "defined here")
        .also(second, "and differently here")
        .note("A full name must identify one type in a schema and all its references.")
        .help("make the two definitions the same, or give one of the types another name")
}

/// Maps each type to the first equivalent type: one with the same name and JSON, whose referenced types are equivalent.
fn classes(types: &[NamedType], definitions: &[&Json]) -> Vec<usize> {
    let mut by_name: BTreeMap<&FullName, Vec<usize>> = BTreeMap::new();
    for (index, named) in types.iter().enumerate() {
        by_name.entry(&named.name).or_default().push(index);
    }
    let same_text = |index: usize| {
        let copies = &by_name[&types[index].name];
        copies.iter().copied().find(|first| definitions[*first].same(definitions[index])).unwrap_or(index)
    };
    let mut classes: Vec<usize> = (0..types.len()).map(same_text).collect();
    let copies: Vec<usize> = by_name.values().filter(|copies| copies.len() > 1).flatten().copied().collect();
    loop {
        let mut firsts: BTreeMap<(usize, Vec<usize>), usize> = BTreeMap::new();
        let mut refined = classes.clone();
        for index in &copies {
            let inner = referenced_types(&types[*index]).into_iter().map(|id| classes[id.0 as usize]).collect();
            refined[*index] = *firsts.entry((classes[*index], inner)).or_insert(*index);
        }
        if refined == classes {
            return classes;
        }
        classes = refined;
    }
}

/// The named types that a type references, in field order.
fn referenced_types(named: &NamedType) -> Vec<TypeId> {
    let mut found = Vec::new();
    if let NamedKind::Record(fields) = &named.kind {
        for field in fields {
            references(&field.schema, &mut found);
        }
    }
    found
}

fn references(schema: &Type, found: &mut Vec<TypeId>) {
    match schema {
        Type::Named(id) => found.push(*id),
        Type::Array(inner) | Type::Map(inner) => references(inner, found),
        Type::Union(branches) => branches.iter().for_each(|branch| references(branch, found)),
        _ => {}
    }
}

fn named_types(schema: &mut Type, change: &impl Fn(&mut TypeId)) {
    match schema {
        Type::Named(id) => change(id),
        Type::Array(inner) | Type::Map(inner) => named_types(inner, change),
        Type::Union(branches) => branches.iter_mut().for_each(|branch| named_types(branch, change)),
        _ => {}
    }
}
