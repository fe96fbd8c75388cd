//! Leaves each name at the root of the events crate to the type that the lock file has for it.
//!
//! A new type is at the root only if its name is unique. An Avro type without a namespace is defined there, so it takes
//! its name from any other type.

use std::collections::BTreeMap;

use schema::internal::CollectMap as _;
use topology::internal::ir::Topology;
use topology::internal::rust::{NameKey, NameScope, RustTypes, TypePath, avro_file, locked_types, paths_mut};

use super::catalog::{Catalog, is_reserved};

/// The paths of all types of the events crate.
pub(crate) fn names(topology: &Topology) -> (RustTypes, Catalog) {
    let mut types = locked_types(topology);
    let mut catalog = Catalog::new(topology, &types);
    let owners = owners(topology, &files(topology, &types, &catalog));
    for path in paths_mut(&mut types).chain(catalog.paths_mut()) {
        path.at_root = owners.get(&path.ident) == Some(&path.modules);
    }
    (types, catalog)
}

/// Each type with its schema file. The enum of a topic with several schemas has the manifest instead.
fn files<'a>(topology: &'a Topology, types: &'a RustTypes, catalog: &'a Catalog) -> Vec<(&'a TypePath, &'a str)> {
    let mut files: BTreeMap<&TypePath, &str> = catalog.paths().map(|path| (path, "the manifest")).collect_map();
    for (id, schema) in topology.schemas() {
        files.extend(catalog.schema(id).zip(topology.files.get(&schema.source).map(|file| file.path.as_str())));
    }
    files.extend(topology.avro.iter().map(|(id, _)| (types.path(id), avro_file(topology, id))));
    for (_, union) in types.unions() {
        files.extend(union.paths().map(|path| (path, avro_file(topology, union.record))));
    }
    files.into_iter().collect()
}

/// The modules of the type that each name at the root stands for.
fn owners(topology: &Topology, files: &[(&TypePath, &str)]) -> BTreeMap<String, Vec<String>> {
    let keys = files.iter().map(|(path, file)| {
        let segments: Vec<&str> = path.modules.iter().chain([&path.ident]).map(String::as_str).collect();
        NameKey::new(segments.join("::"), *file)
    });
    let scope = NameScope::new(topology, "rust", keys.collect());
    let previous = scope.previous(|items| {
        let idents: Vec<&str> = items.iter().map(|item| files[*item].0.ident.as_str()).collect();
        let is_free = |ident: &str| !is_reserved(ident) && idents.iter().filter(|other| **other == ident).count() == 1;
        idents.iter().map(|&ident| if is_free(ident) { ident.to_owned() } else { String::new() }).collect()
    });
    let items = || files.iter().map(|(path, _)| *path).enumerate();
    let unique = items().filter(|(_, path)| path.at_root);
    let locked = items().filter(|(item, path)| previous[*item].as_ref() == Some(&path.ident));
    let defined = items().filter(|(_, path)| path.modules.is_empty());
    let mut owners = BTreeMap::new();
    // A later owner replaces an earlier one.
    for (item, path) in unique.chain(locked).chain(defined) {
        scope.record(item, &path.ident);
        owners.insert(path.ident.clone(), path.modules.clone());
    }
    owners
}
