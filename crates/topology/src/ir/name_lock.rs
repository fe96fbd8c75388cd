//! The names that `generated/topology.lock` has given to types. `rust::locked` applies them.
//!
//! The lock is read line by line, and each line stands alone, so both sides of a merge conflict keep their names.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::{Arc, Mutex};

use schema::internal::CollectMap as _;

use super::Topology;

/// Identifies a type, or a module, across edits of the schemas.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct NameKey {
    pub(crate) name: String,
    pub(crate) file: String,
}

/// The names of the last generation, and those of the current one.
#[derive(Clone, Debug, Default)]
pub(crate) struct NameLock {
    /// The generated names of each scope, with their owners.
    pub(crate) scopes: BTreeMap<String, BTreeSet<(String, NameKey)>>,
    /// For a lock without names, which earlier releases wrote: the files of the schemas that have been added since.
    pub(crate) added_files: BTreeSet<String>,
    /// The entries of the next lock; `None` unless code is being generated.
    pub(crate) recorded: Option<Arc<Mutex<BTreeMap<String, String>>>>,
}

impl NameKey {
    /// `name` is the declared full name. `file` distinguishes types that share it.
    pub fn new(name: impl Into<String>, file: impl Into<String>) -> Self {
        Self { name: name.into().replace(' ', "_"), file: file.into() }
    }

    /// The key of something inside this type that has a generated name of its own, such as the union of a field.
    pub fn part(&self, name: &str) -> Self {
        Self::new(format!("{}/{name}", self.name), self.file.as_str())
    }
}

impl fmt::Display for NameKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} in {}", self.name, self.file)
    }
}

impl NameLock {
    pub(crate) fn parse(text: &str, topology: &Topology) -> Self {
        let mut lock = Self::default();
        for (entry, owner) in section(text, "names") {
            if let Some(((scope, generated), (name, file))) = entry.rsplit_once(' ').zip(owner.split_once(" in "))
                && is_identifier(generated)
            {
                let names = lock.scopes.entry(scope.to_owned()).or_default();
                names.insert((generated.to_owned(), NameKey::new(name, file)));
            }
        }
        if lock.scopes.is_empty() {
            lock.added_files = added_files(topology, &section(text, "schemas").map(|(name, _)| name).collect());
        }
        lock
    }
}

/// The entries of a top-level object. A conflict can have that object twice.
fn section(text: &str, name: &str) -> impl Iterator<Item = (String, String)> {
    let start = format!("\"{name}\": {{");
    let mut is_inside = false;
    text.lines().map(str::trim).filter_map(move |line| {
        if line.ends_with('{') {
            is_inside = line == start;
        }
        let entry = is_inside.then(|| format!("{{{}}}", line.trim_end_matches(',')))?;
        serde_json::from_str::<BTreeMap<String, String>>(&entry).ok()?.pop_first()
    })
}

/// A name from the lock becomes source code and a file name.
fn is_identifier(name: &str) -> bool {
    let name = name.strip_prefix("r#").unwrap_or(name);
    name.starts_with(|c: char| !c.is_ascii_digit()) && name.chars().all(|c| c.is_alphanumeric() || c == '_')
}

/// The files that the `listed` schemas do not use. Empty if one of those is gone, because it may have been renamed.
fn added_files(topology: &Topology, listed: &BTreeSet<String>) -> BTreeSet<String> {
    let known = topology.schemas.iter().filter(|schema| listed.contains(schema.name.as_str()));
    let mut work: Vec<_> = known.map(|schema| schema.source).collect();
    if work.is_empty() || work.len() < listed.len() {
        return BTreeSet::new();
    }
    let mut added: BTreeMap<_, _> = topology.files.iter().map(|(id, file)| (*id, file)).collect_map();
    while let Some(id) = work.pop() {
        if let Some(file) = added.remove(&id) {
            work.extend(file.references.iter().map(|reference| reference.file));
        }
    }
    added.into_values().map(|file| file.path.clone()).collect()
}
