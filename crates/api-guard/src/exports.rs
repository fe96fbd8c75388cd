//! Finds the public paths of each item, and chooses the one by which signatures name it.
//!
//! An item keeps the name that the release under comparison gave it, for as long as that path leads to it. So moving
//! or renaming an item changes no signature, provided that a `pub use` stays behind.

use std::collections::{BTreeMap, BTreeSet};

use rustdoc_types::{ItemEnum, Use};

use crate::api::Api;
use crate::libraries::{ItemId, Libraries, is_hidden, is_public};

/// A hidden module with this name is for the other crates of the workspace, and may change in any release.
const INTERNAL: &str = "internal";

pub(crate) struct Exports<'a> {
    libraries: &'a Libraries,
    released: &'a Api,
    pub(crate) paths: BTreeMap<ItemId, BTreeSet<String>>,
    /// The re-exported items of third-party crates.
    pub(crate) third_party: Vec<(String, ItemId)>,
    internal: BTreeSet<ItemId>,
}

/// Where the search is.
#[derive(Clone, Copy)]
struct Scope<'s> {
    path: &'s str,
    /// The modules that lead here. Re-exports can form cycles.
    ancestors: &'s [ItemId],
    is_internal: bool,
}

impl<'a> Exports<'a> {
    pub(crate) fn find(libraries: &'a Libraries, released: &'a Api) -> Self {
        let mut exports =
            Self { libraries, released, paths: BTreeMap::new(), third_party: Vec::new(), internal: BTreeSet::new() };
        for (root, _) in libraries.roots() {
            exports.add(root, Scope { path: libraries.name(root), ancestors: &[], is_internal: false });
        }
        exports
    }

    /// The name of an item. One without a public path, which a function can still return, is `CRATE::_::NAME`.
    pub(crate) fn name(&self, id: ItemId) -> String {
        let own_crate = self.libraries.crate_name(id);
        let own_name = self.libraries.name(id);
        let unnameable = format!("{own_crate}::_::{own_name}");
        let paths = || self.paths.get(&id).into_iter().flatten();
        let released = paths().chain([&unnameable]).find(|path| self.released.describes(path));
        let clearest = paths().min_by_key(|path| {
            let segments: Vec<&str> = path.split("::").collect();
            (segments.first() != Some(&own_crate), segments.last() != Some(&own_name), segments.len())
        });
        released.or(clearest).unwrap_or(&unnameable).clone()
    }

    /// Whether only a module `internal` exports the item.
    pub(crate) fn is_internal(&self, id: ItemId) -> bool {
        self.internal.contains(&id) && !self.paths.contains_key(&id)
    }

    fn add(&mut self, id: ItemId, scope: Scope<'_>) {
        let Some(id) = self.libraries.resolve(id) else {
            return self.third_party.extend((!scope.is_internal).then(|| (scope.path.to_owned(), id)));
        };
        let item = self.libraries.item(id);
        let is_module = matches!(item.inner, ItemEnum::Module(_));
        let is_internal = scope.is_internal || is_module && is_hidden(item) && self.libraries.name(id) == INTERNAL;
        if is_internal {
            self.internal.insert(id);
        } else {
            self.paths.entry(id).or_default().insert(scope.path.to_owned());
        }
        if is_module && !scope.ancestors.contains(&id) {
            let ancestors = [scope.ancestors, &[id]].concat();
            for (name, member) in members(self.libraries, id, &[]) {
                self.add(
                    member,
                    Scope { path: &format!("{}::{name}", scope.path), ancestors: &ancestors, is_internal },
                );
            }
        }
    }
}

/// The public names of a module or an enum. `importers` are the modules whose glob imports lead to it.
fn members<'a>(libraries: &'a Libraries, parent: ItemId, importers: &[ItemId]) -> Vec<(&'a str, ItemId)> {
    let children = match &libraries.item(parent).inner {
        ItemEnum::Module(module) if !importers.contains(&parent) => &module.items,
        ItemEnum::Enum(enumeration) => &enumeration.variants,
        _ => return Vec::new(),
    };
    let mut named = Vec::new();
    let mut imported = Vec::new();
    for child in children.iter().map(|id| libraries.item(parent.with(*id))).filter(|child| is_public(child)) {
        match &child.inner {
            ItemEnum::Use(Use { id: Some(id), is_glob: true, .. }) => match libraries.resolve(parent.with(*id)) {
                Some(source) => imported.extend(members(libraries, source, &[importers, &[parent]].concat())),
                None => imported.push(("*", parent.with(*id))),
            },
            ItemEnum::Use(Use { id: Some(id), name, .. }) => named.push((name.as_str(), parent.with(*id))),
            _ => named.extend(child.name.as_deref().map(|name| (name, parent.with(child.id)))),
        }
    }
    // A name shadows that of a glob import, but a function and a module can have the same name.
    let is_value = |id: ItemId| {
        let item = libraries.resolve(id).map(|id| &libraries.item(id).inner);
        matches!(item, Some(ItemEnum::Function(_) | ItemEnum::Constant { .. } | ItemEnum::Static(_)))
    };
    imported.retain(|(name, id)| !named.iter().any(|(own, other)| own == name && is_value(*other) == is_value(*id)));
    [named, imported].concat()
}
