//! Keeps each generated name with its type, in every language, while other schemas come and go.
//!
//! A short or numbered name depends on which other types exist. A naming rule therefore decides only the names of new
//! types; the others have theirs from the lock file, which the topology carries.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, PoisonError};

use schema::avro::TypeId;
use schema::internal::CollectMap as _;

use super::RustTypes;
use super::ident::allocate;
use crate::files::ProjectFiles;
use crate::internal::ir::Topology;
use crate::internal::ir::name_lock::{NameKey, NameLock};
use crate::source::Location;

/// The path of the lock file in a project.
pub const LOCK_PATH: &str = "generated/topology.lock";

/// Items whose names must differ, such as the types of one module.
///
/// A naming rule receives the indexes of some items, and returns the names that they would have without the others.
#[derive(Debug)]
pub struct NameScope<'t> {
    lock: &'t NameLock,
    scope: String,
    keys: Vec<NameKey>,
}

impl<'t> NameScope<'t> {
    /// `scope` identifies the items in the lock file, such as `python` or `rust.sales`.
    pub fn new(topology: &'t Topology, scope: &str, mut keys: Vec<NameKey>) -> Self {
        let mut seen = BTreeSet::new();
        for key in &mut keys {
            while !seen.insert(key.clone()) {
                key.name.push('\'');
            }
        }
        Self { lock: &topology.name_lock, scope: scope.to_owned(), keys }
    }

    /// Names all items, and records the names. A new item gets a number if its name by the rule is taken.
    pub fn keep(&self, rule: impl Fn(&[usize]) -> Vec<String>) -> Vec<String> {
        let all: Vec<usize> = (0..self.keys.len()).collect();
        let mut names = self.previous(&rule);
        let mut taken: BTreeSet<String> = names.iter().flatten().cloned().collect();
        for (name, wanted) in names.iter_mut().zip(rule(&all)) {
            if name.is_none() && taken.insert(wanted.clone()) {
                *name = Some(wanted);
            }
        }
        let complete = |(item, name): (usize, Option<String>)| {
            let name = name.unwrap_or_else(|| allocate(&[&rule(&[item]).concat()], str::to_owned, &taken).concat());
            taken.insert(name.clone());
            self.record(item, &name);
            name
        };
        names.into_iter().enumerate().map(complete).collect()
    }

    /// The name that each item already has. The rule supplies those that the lock of an earlier release omits.
    pub fn previous(&self, rule: impl Fn(&[usize]) -> Vec<String>) -> Vec<Option<String>> {
        if self.lock.added_files.is_empty() {
            return self.listed();
        }
        let is_old = |item: &usize| !self.lock.added_files.contains(&self.keys[*item].file);
        let old: Vec<usize> = (0..self.keys.len()).filter(is_old).collect();
        let mut names = vec![None; self.keys.len()];
        for (item, name) in old.iter().zip(rule(&old)) {
            names[*item] = Some(name);
        }
        names
    }

    /// Adds the name of an item to the next lock.
    pub fn record(&self, item: usize, name: &str) {
        if let Some(recorded) = &self.lock.recorded {
            let mut recorded = recorded.lock().unwrap_or_else(PoisonError::into_inner);
            recorded.insert(format!("{} {name}", self.scope), self.keys[item].to_string());
        }
    }

    /// A type may have moved to another file, so the paths with the longest common end are matched first.
    fn listed(&self) -> Vec<Option<String>> {
        let mut by_name: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
        for (item, key) in self.keys.iter().enumerate() {
            by_name.entry(&key.name).or_default().push(item);
        }
        let mut matches = Vec::new();
        for (name, owner) in self.lock.scopes.get(&self.scope).into_iter().flatten() {
            for &item in by_name.get(owner.name.as_str()).into_iter().flatten() {
                let file = &self.keys[item].file;
                let common = file.rsplit('/').zip(owner.file.rsplit('/')).take_while(|(a, b)| a == b).count();
                matches.push((*file != owner.file, std::cmp::Reverse(common), name, item));
            }
        }
        matches.sort();
        let mut names: Vec<Option<String>> = vec![None; self.keys.len()];
        let mut taken = BTreeSet::new();
        for (_, _, name, item) in matches {
            if names[item].is_none() && taken.insert(name) {
                names[item] = Some(name.clone());
            }
        }
        names
    }
}

/// Gives the topology the names in its lock file, if it has one. Call this before an environment is selected.
pub fn read_lock(topology: &mut Topology, files: &dyn ProjectFiles) {
    let text = files.read(LOCK_PATH).unwrap_or_default();
    topology.name_lock = Arc::new(NameLock::parse(&String::from_utf8_lossy(&text), topology));
}

/// The Avro types as lint sees them. A short name that the lock gives to another type, of any format, is not theirs.
pub(crate) fn checked_types(topology: &Topology) -> RustTypes {
    let mut types = RustTypes::named(&topology.avro, Some(topology));
    let owners = topology.name_lock.scopes.get("rust").into_iter().flatten();
    let owners: BTreeMap<&String, &NameKey> = owners.map(|(name, owner)| (name, owner)).collect_map();
    for path in types.paths.values_mut().filter(|path| !path.modules.is_empty()) {
        if let Some(owner) = owners.get(&path.ident) {
            path.at_root &= owner.name == format!("{}::{}", path.modules.join("::"), path.ident);
        }
    }
    types
}

/// A copy of the topology that collects the names of one generation for [`recorded`].
pub fn recording(topology: &Topology) -> Topology {
    let lock = NameLock { recorded: Some(Arc::default()), ..NameLock::clone(&topology.name_lock) };
    Topology { name_lock: Arc::new(lock), ..topology.clone() }
}

/// The `names` of the next lock file.
pub fn recorded(topology: &Topology) -> BTreeMap<String, String> {
    let recorded = topology.name_lock.recorded.as_ref();
    recorded.map_or_default(|names| names.lock().unwrap_or_else(PoisonError::into_inner).clone())
}

/// The entries of the lock that a merge has left with two owners, both of whose files exist.
pub fn contested(topology: &Topology) -> Vec<(String, [&NameKey; 2])> {
    let exists = |key: &NameKey| topology.files.values().any(|file| file.path == key.file);
    let mut found = Vec::new();
    for (scope, names) in &topology.name_lock.scopes {
        for ((name, first), (next, second)) in names.iter().zip(names.iter().skip(1)) {
            if name == next && exists(first) && exists(second) {
                found.push((format!("{scope} {name}"), [first, second]));
            }
        }
    }
    found
}

/// The keys of all Avro types, and then those of all JSON Schema types.
pub fn definition_keys(topology: &Topology) -> Vec<NameKey> {
    let json = topology.json_types();
    let of_json = json.definitions().iter().map(|it| it.key(topology, &it.name));
    topology.avro.iter().map(|(id, _)| avro_key(topology, id)).chain(of_json).collect()
}

pub(super) fn avro_key(topology: &Topology, id: TypeId) -> NameKey {
    let name = topology.avro.get(id).name.to_string();
    // The suffix of a wrapper depends on the other types.
    let name = if topology.avro.wrapped(id).is_some() { name.trim_end_matches("Root") } else { name.as_str() };
    NameKey::new(name, avro_file(topology, id))
}

/// The path of the file that defines an Avro type.
pub fn avro_file(topology: &Topology, id: TypeId) -> &str {
    file_at(topology, topology.avro_location(topology.avro.get(id).place))
}

pub(super) fn file_at(topology: &Topology, location: Option<Location>) -> &str {
    location.and_then(|location| topology.files.get(&location.file)).map_or("", |file| file.path.as_str())
}
