//! Exports the contents of a registry, and imports them into another registry with the same ids and versions.
//!
//! Existing versions are left alone, and conflicts are detected before anything is written. A subject is in IMPORT mode
//! only while its missing versions are written. Running an interrupted import again resumes it.

mod identity;
mod plan;
mod subjects;
mod transfer;
pub(crate) mod inventory;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::client::registry::wire::SchemaVersion;

/// The contents of a registry.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Archive {
    /// The global settings.
    pub global: Settings,
    /// The settings of contexts, by names such as `:.staging:`.
    pub contexts: BTreeMap<String, Settings>,
    /// The subjects, by their context-qualified names.
    pub subjects: BTreeMap<String, ArchivedSubject>,
}

/// A subject, or an alias, which has settings but no versions.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ArchivedSubject {
    /// Its own settings.
    pub settings: Settings,
    /// Its versions, oldest first, including soft-deleted ones.
    pub versions: BTreeMap<u32, SchemaVersion>,
}

/// The configuration and the mode of a scope; empty and absent where it inherits them.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Settings {
    /// The config, as the registry returns it.
    #[serde(skip_serializing_if = "Map::is_empty")]
    pub config: Map<String, Value>,
    /// The mode, such as `READONLY`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub mode: Option<String>,
}

/// The parts of an archive that a registry lacks.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ImportPlan {
    /// The versions to write, in steps. A version is in a later step than its references and its predecessors.
    pub steps: Vec<Vec<SchemaVersion>>,
    /// The versions that are soft-deleted in the archive but are or will be live in the registry, in deletion order: a
    /// referenced version cannot be deleted.
    pub deletions: Vec<(String, u32)>,
    /// The settings to write, by scope. The empty name is the global scope.
    pub settings: BTreeMap<String, Settings>,
    /// The number of versions that already exist.
    pub present: usize,
    /// Versions that differ from the registry's or have missing references. Any conflict blocks the import.
    pub conflicts: Vec<String>,
    /// Subjects that are in IMPORT mode in the registry but not in the archive. A killed import leaves them in that
    /// mode, and this import resets it.
    pub left_open: BTreeSet<String>,
}

impl ImportPlan {
    /// Removes the configs and modes from the plan.
    #[must_use]
    pub fn without_settings(self) -> Self {
        Self { settings: BTreeMap::new(), left_open: BTreeSet::new(), ..self }
    }

    /// Whether there is nothing to write.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.steps.is_empty() && self.deletions.is_empty() && self.settings.is_empty() && self.left_open.is_empty()
    }
}

/// How an import ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Imported {
    /// Everything is written.
    Whole,
    /// The import was stopped on request, and the modes of subjects were restored.
    Stopped,
}

/// A callback that receives the number of written versions and returns whether to continue. Once it breaks, it must
/// keep breaking.
pub type Watch<'a> = dyn Fn(usize) -> ControlFlow<()> + Sync + 'a;

impl Archive {
    /// The total number of versions.
    pub fn version_count(&self) -> usize {
        self.subjects.values().map(|subject| subject.versions.len()).sum()
    }

    fn versions(&self) -> impl Iterator<Item = (&str, u32, &SchemaVersion)> {
        self.subjects.iter().flat_map(|(name, subject)| {
            subject.versions.iter().map(move |(number, version)| (name.as_str(), *number, version))
        })
    }

    fn version(&self, subject: &str, number: u32) -> Option<&SchemaVersion> {
        self.subjects.get(subject)?.versions.get(&number)
    }
}

/// The context of a qualified name.
fn context(subject: &str) -> &str {
    let rest = subject.strip_prefix(':').and_then(|rest| rest.split_once(':'));
    rest.map_or(".", |(context, _)| context)
}

/// Resolves a subject that a version of `from` references. A name without a context is in the context of `from`.
fn qualified(from: &str, subject: &str) -> String {
    match context(from) {
        "." => subject.to_owned(),
        _ if subject.starts_with(':') => subject.to_owned(),
        context => format!(":{context}:{subject}"),
    }
}
