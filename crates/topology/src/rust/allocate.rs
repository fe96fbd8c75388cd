//! Assigns every type a path in the events crate: a module for each part of its namespace, and a name.

use std::collections::{BTreeMap, BTreeSet};

use schema::avro::{NamedKind, Schemas, TypeId};

use super::ident;
use super::locked::{NameScope, avro_key};
use super::shape::Union;
use crate::internal::ir::Topology;

/// The path of a type in the events crate.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TypePath {
    /// The modules from the crate root, as raw identifiers if necessary.
    pub modules: Vec<String>,
    /// Its name.
    pub ident: String,
    /// Whether the crate root re-exports it under its simple name.
    pub at_root: bool,
}

impl TypePath {
    /// A preferred name, before collisions are resolved.
    pub(super) fn wanted(ident: String) -> Self {
        Self { modules: Vec::new(), ident, at_root: false }
    }

    /// The shortest path from the crate's root: `Order`, or `shop::Order` where the simple name is not unique.
    pub fn segments(&self) -> impl Iterator<Item = &str> {
        let modules = if self.at_root { &[][..] } else { &self.modules[..] };
        modules.iter().chain([&self.ident]).map(String::as_str)
    }
}

/// The type and trait names in Rust's prelude. A generated type with such a name is not re-exported from the crate
/// root, because users import the root with a glob and the type would shadow the prelude.
const PRELUDE: [&str; 28] = [
    "AsMut",
    "AsRef",
    "AsyncFn",
    "AsyncFnMut",
    "AsyncFnOnce",
    "Box",
    "Clone",
    "Copy",
    "Default",
    "DoubleEndedIterator",
    "Drop",
    "Eq",
    "ExactSizeIterator",
    "Extend",
    "Fn",
    "FnMut",
    "FnOnce",
    "From",
    "FromIterator",
    "Future",
    "Into",
    "IntoFuture",
    "IntoIterator",
    "Iterator",
    "Option",
    "Result",
    "String",
    "Vec",
];

/// The prelude's enum variants. A `fixed` named `Ok`, for example, would shadow the variant in its module.
const PRELUDE_VALUES: [&str; 4] = ["Err", "None", "Ok", "Some"];

/// The file and directory names that Cargo or the compiler treat specially.
const SPECIAL_FILES: [&str; 4] = ["bin", "lib", "main", "r#mod"];

/// The paths of all named types. The paths of the unions are set in place.
pub(super) fn types(avro: &Schemas, unions: &mut [Union], locked: Option<&Topology>) -> BTreeMap<TypeId, TypePath> {
    let tree = Tree::of(avro);
    let mut paths = BTreeMap::new();
    for (namespace, ids) in &tree.types {
        let modules = &tree.modules[namespace];
        let taken: BTreeSet<String> = reserved().chain(tree.children(namespace)).collect();
        let rule = |items: &[usize]| {
            let names: Vec<&str> = items.iter().map(|item| avro.generated_name(ids[*item])).collect();
            ident::allocate(&names, ident::type_name, &taken)
        };
        let idents = if let Some(topology) = locked {
            let keys = ids.iter().map(|id| avro_key(topology, *id)).collect();
            NameScope::new(topology, &format!("rust.{}", namespace.join(".")), keys).keep(rule)
        } else {
            rule(&(0..ids.len()).collect::<Vec<_>>())
        };
        for (id, ident) in ids.iter().zip(idents) {
            paths.insert(*id, TypePath { modules: modules.clone(), ident, at_root: false });
        }
    }
    place_former_names(&paths, unions);
    let mut all: Vec<&mut TypePath> =
        paths.values_mut().chain(unions.iter_mut().filter_map(|union| union.former.as_mut())).collect();
    mark_unique(&mut all);
    place_unions(&paths, unions);
    paths
}

pub(super) fn symbols(avro: &Schemas) -> BTreeMap<TypeId, Vec<String>> {
    let mut variants = BTreeMap::new();
    for (id, named) in avro.iter() {
        if let NamedKind::Enum { symbols, .. } = &named.kind {
            let names: Vec<&str> = symbols.iter().map(|symbol| &*symbol.name).collect();
            variants.insert(id, ident::allocate(&names, ident::upper_camel_case, &BTreeSet::new()));
        }
    }
    variants
}

/// Whether a type of this name would shadow a name of Rust's prelude.
pub fn is_in_prelude(name: &str) -> bool {
    PRELUDE.contains(&name) || PRELUDE_VALUES.contains(&name)
}

fn reserved() -> impl Iterator<Item = String> {
    PRELUDE_VALUES.into_iter().map(str::to_owned)
}

type Namespace = Vec<String>;

/// The modules of the namespaces.
struct Tree {
    /// The module path of every namespace and of all its ancestors.
    modules: BTreeMap<Namespace, Vec<String>>,
    /// The types of every namespace.
    types: BTreeMap<Namespace, Vec<TypeId>>,
}

impl Tree {
    fn of(avro: &Schemas) -> Self {
        let mut types: BTreeMap<Namespace, Vec<TypeId>> = BTreeMap::new();
        for (id, named) in avro.iter() {
            let namespace = named.name.namespace.as_deref().unwrap_or_default();
            let parts = namespace.split('.').filter(|part| !part.is_empty()).map(str::to_owned);
            types.entry(parts.collect()).or_default().push(id);
        }
        let namespaces: BTreeSet<Namespace> =
            types.keys().flat_map(|namespace| (0..=namespace.len()).map(|end| namespace[..end].to_vec())).collect();
        let mut tree = Self { modules: BTreeMap::from([(Namespace::new(), Vec::new())]), types };
        // A namespace sorts before its children, so its module is named before theirs.
        for namespace in &namespaces {
            tree.name_children(namespace, &namespaces);
        }
        tree
    }

    fn name_children(&mut self, parent: &Namespace, namespaces: &BTreeSet<Namespace>) {
        let below = namespaces.range(parent.clone()..).skip(1).take_while(|namespace| namespace.starts_with(parent));
        let children: Vec<&Namespace> = below.filter(|namespace| namespace.len() == parent.len() + 1).collect();
        let names: Vec<&str> = children.iter().filter_map(|child| child.last().map(String::as_str)).collect();
        let path = self.modules[parent].clone();
        for (child, ident) in children.into_iter().zip(ident::allocate(&names, module_name, &BTreeSet::new())) {
            let path = path.iter().cloned().chain([ident]).collect();
            self.modules.insert(child.clone(), path);
        }
    }

    /// The child modules of a namespace's module.
    fn children(&self, namespace: &Namespace) -> impl Iterator<Item = String> {
        let is_child = |other: &&Namespace| other.len() == namespace.len() + 1 && other.starts_with(namespace);
        let children = self.modules.keys().filter(is_child).filter_map(|child| self.modules[child].last().cloned());
        children.collect::<Vec<_>>().into_iter()
    }
}

fn module_name(part: &str) -> String {
    let ident = ident::snake_case(part);
    if SPECIAL_FILES.contains(&ident.as_str()) { format!("{}_", ident.trim_start_matches("r#")) } else { ident }
}

/// Assigns each union the name that earlier releases gave it, in the module of its record.
fn place_former_names(paths: &BTreeMap<TypeId, TypePath>, unions: &mut [Union]) {
    let mut taken: BTreeMap<&[String], BTreeSet<String>> = BTreeMap::new();
    for path in paths.values() {
        let in_module = taken.entry(&path.modules).or_insert_with(|| reserved().collect());
        in_module.insert(path.ident.clone());
    }
    for union in unions {
        let modules = &paths[&union.record].modules;
        let (Some(in_module), Some(former)) = (taken.get_mut(modules.as_slice()), &mut union.former) else { continue };
        let ident: String = ident::allocate(&[&former.ident], str::to_owned, in_module).concat();
        in_module.insert(ident.clone());
        *former = TypePath { modules: modules.clone(), ident, at_root: false };
    }
}

/// Gives each union its preferred name. A union keeps its former name instead if the preferred name belongs to another
/// type, now or in an earlier release.
fn place_unions(paths: &BTreeMap<TypeId, TypePath>, unions: &mut [Union]) {
    let place = |path: &TypePath| (path.modules.clone(), path.ident.clone());
    let types: BTreeSet<(Vec<String>, String)> = paths.values().map(place).collect();
    let mut taken = types.clone();
    taken.extend(unions.iter().filter_map(|union| union.former.as_ref()).map(place));
    for union in &mut *unions {
        let Some(former) = union.former.take() else { continue };
        let mut wanted = (former.modules.clone(), std::mem::take(&mut union.path.ident));
        if types.contains(&wanted) {
            wanted.1 += "Union";
        }
        if taken.insert(wanted.clone()) {
            union.path = TypePath { modules: wanted.0, ident: wanted.1, at_root: false };
            union.former = Some(former);
        } else {
            union.path = former;
        }
    }
    let mut count: BTreeMap<String, usize> = BTreeMap::new();
    for (_, ident) in taken {
        *count.entry(ident).or_default() += 1;
    }
    for union in unions.iter_mut().filter(|union| union.former.is_some()) {
        let path = &mut union.path;
        path.at_root = path.modules.is_empty() || (count[&path.ident] == 1 && !path.ident.starts_with('_'));
    }
}

/// Marks the types with unique names, which the crate root re-exports.
fn mark_unique(paths: &mut [&mut TypePath]) {
    let mut count: BTreeMap<String, usize> = BTreeMap::new();
    for path in paths.iter() {
        *count.entry(path.ident.clone()).or_default() += 1;
    }
    for path in paths {
        let ident = path.ident.as_str();
        // A name that starts with `_`, such as `_1`, may collide with a module at the crate root.
        let is_free = count[ident] == 1 && !PRELUDE.contains(&ident) && !ident.starts_with('_');
        path.at_root = path.modules.is_empty() || is_free;
    }
}
