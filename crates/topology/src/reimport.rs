//! Adds the topics of a cluster, or the overrides of an environment, to an existing manifest.
//!
//! It only adds keys, so comments and local edits remain. The result is loaded before it is returned.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU32;

use crate::diagnostic::Severity;
use crate::edit;
use crate::import::payloads::{Payloads, Remarks, Survey};
use crate::import::schemas::Existing;
use crate::import::{FoundTopic, Place, most_frequent, settings};
use crate::internal::check;
use crate::internal::editor::Project;
use crate::internal::ir::{Side, SubjectNameStrategy, Topic, Topology};
use crate::internal::load::ProjectFiles;
use crate::yaml::Yaml;

type Entries = Vec<(String, Yaml)>;

/// What an import has found on the cluster of an environment.
#[derive(Clone, Copy, Debug)]
pub struct Additions<'a> {
    /// The name of the environment.
    pub environment: &'a str,
    /// Its addresses, if the manifest does not have it yet.
    pub place: Option<&'a Place>,
    /// The topics to declare.
    pub new: &'a BTreeMap<String, FoundTopic>,
    /// The declared topics whose settings on the cluster become overrides.
    pub declared: &'a BTreeMap<String, FoundTopic>,
    /// Whether those are all declared topics that exist, so that they justify a default of the environment.
    pub has_all_declared: bool,
    /// The subjects and the records of the new topics.
    pub survey: &'a Survey,
}

/// The changes to a project.
#[derive(Debug)]
pub struct Extended {
    /// The new text of the root manifest.
    pub manifest: String,
    /// The new schema files, by their paths.
    pub files: BTreeMap<String, String>,
    /// What got an override, such as `topic orders`.
    pub overridden: Vec<String>,
    /// The skipped subjects, each with the reason.
    pub skipped: BTreeMap<String, String>,
    /// What the user must review.
    pub remarks: Remarks,
}

/// Why a project cannot be extended.
#[derive(Debug, thiserror::Error)]
pub enum ExtensionError {
    /// The YAML cannot be edited safely.
    #[error("`{0}` cannot be edited safely, for example because an anchor shares it")]
    NotEditable(String),
    /// A new schema has the path of another file.
    #[error("`{0}` already exists")]
    FileExists(String),
    /// The additions contradict the manifest.
    #[error("the manifest would have an error: {0}")]
    Conflict(String),
}

/// The root manifest while it is being edited.
struct Draft<'a> {
    project: &'a Project,
    files: &'a dyn ProjectFiles,
    environment: &'a str,
    text: String,
    schemas: BTreeMap<String, String>,
}

/// Extends a project without errors, and writes nothing.
///
/// # Errors
///
/// See [`ExtensionError`].
pub fn extend(project: &Project, files: &dyn ProjectFiles, found: Additions<'_>) -> Result<Extended, ExtensionError> {
    let text = project.texts.get(&project.manifest).cloned().unwrap_or_default();
    let mut draft = Draft { project, files, environment: found.environment, text, schemas: BTreeMap::new() };
    let mut topology = draft.load()?;
    if let Some(place) = found.place {
        draft.add_environment(&topology, place)?;
        topology = draft.load()?;
    }
    let overridden = draft.add_overrides(&topology, found)?;
    let Payloads { mut topics, schemas, skipped, remarks } =
        Payloads::of(found.new, found.survey, &existing(project, &topology));
    if let Some(path) = schemas.files.keys().find(|path| files.read(path).is_ok()) {
        return Err(ExtensionError::FileExists(path.clone()));
    }
    draft.schemas = schemas.files;
    draft.append(&["schemas"], schemas.entries)?;
    // Whether the other clusters have these topics is unknown, and `apply` would create them there.
    let only_here = ("environments".to_owned(), Yaml::List(vec![Yaml::text(found.environment)]));
    let only_here = (topology.environments.len() > 1).then_some(only_here);
    let mut entry = |name: &String| {
        let fields = topics.remove(name.as_str()).unwrap_or_default().into_iter().chain(only_here.clone());
        (name.clone(), fields.collect())
    };
    draft.add_topics(found.new.keys().map(&mut entry).collect(), found.new)?;
    if let Some(error) = check(&draft.project()?.loaded).into_iter().find(|found| found.severity == Severity::Error) {
        return Err(ExtensionError::Conflict(error.message));
    }
    Ok(Extended { manifest: draft.text, files: draft.schemas, overridden, skipped, remarks })
}

impl Draft<'_> {
    fn add_environment(&mut self, topology: &Topology, place: &Place) -> Result<(), ExtensionError> {
        let mut entries = vec![(self.environment.to_owned(), place.environment(None))];
        // The first environment is the default, so the implicit one must be written before the new one.
        if !edit::has(&self.text, &["environments"]) && topology.includes.is_empty() {
            let cluster = Yaml::Map(vec![("provider".to_owned(), Yaml::text("embedded"))]);
            entries
                .insert(0, (topology.environments[0].name.to_string(), Yaml::Map(vec![("cluster".into(), cluster)])));
        }
        self.append(&["environments"], entries)
    }

    /// Overrides what differs in the topics that have no override yet, and returns what it has overridden.
    fn add_overrides(&mut self, topology: &Topology, additions: Additions<'_>) -> Result<Vec<String>, ExtensionError> {
        let (found, mut overridden) = (additions.declared, Vec::new());
        let environment = self.environment;
        let pairs = |topology: &Topology| -> Vec<(Topic, &FoundTopic)> {
            topology
                .managed_topics()
                .filter_map(|topic| Some((topic.clone(), found.get(topic.name.as_str())?)))
                .collect()
        };
        let mut topics = pairs(topology);
        // A smaller cluster has fewer replicas of all topics, which takes one line.
        let usual = most_frequent(topics.iter().map(|(_, found)| found.replication_factor));
        let other =
            topics.iter().filter(|(topic, _)| topic.replication_factor.value.count().map(NonZeroU32::get) != usual);
        let path = ["environments", environment, "defaults", "topics", "replication_factor"];
        if let Some(usual) = usual
            .filter(|_| additions.has_all_declared && other.count() * 2 > topics.len() && !edit::has(&self.text, &path))
        {
            self.append(&path[..4], vec![(path[4].to_owned(), Yaml::Text(usual.to_string()))])?;
            topics = pairs(&self.load()?);
            overridden.push("the default replication factor".to_owned());
        }
        let path = ["environments", environment, "topics"];
        let written = edit::keys(&self.text, &path).unwrap_or_default();
        let entries = topics.iter().map(|(topic, found)| (topic.name.to_string(), differences(topic, found)));
        let entries = entries.filter(|(name, fields)| !fields.is_empty() && !written.contains(name));
        let entries: Entries = entries.map(|(name, fields)| (name, Yaml::Map(fields))).collect();
        overridden.extend(entries.iter().map(|(name, _)| format!("topic {name}")));
        self.append(&path, entries).map(|()| overridden)
    }

    /// Declares topics with the settings in which they differ from the defaults, which a trial declaration shows.
    fn add_topics(
        &mut self,
        mut entries: BTreeMap<String, Entries>,
        found: &BTreeMap<String, FoundTopic>,
    ) -> Result<(), ExtensionError> {
        let written = |entries: &BTreeMap<String, Entries>| {
            entries.iter().map(|(name, fields)| (name.clone(), Yaml::Map(fields.clone()))).collect()
        };
        let before = self.text.clone();
        self.append(&["topics"], written(&entries))?;
        for topic in &self.load()?.topics {
            if let Some((fields, found)) = entries.get_mut(topic.name.as_str()).zip(found.get(topic.name.as_str())) {
                fields.extend(differences(topic, found));
            }
        }
        self.text = before;
        self.append(&["topics"], written(&entries))
    }

    fn append(&mut self, path: &[&str], entries: Entries) -> Result<(), ExtensionError> {
        self.text =
            edit::append(&self.text, path, entries).ok_or_else(|| ExtensionError::NotEditable(path.join(".")))?;
        Ok(())
    }

    fn project(&self) -> Result<Project, ExtensionError> {
        let mut texts = self.schemas.clone();
        texts.insert(self.project.manifest.clone(), self.text.clone());
        self.project.with_files(&texts, self.files).map_err(|error| ExtensionError::Conflict(error.to_string()))
    }

    /// The topology with the values of the environment.
    fn load(&self) -> Result<Topology, ExtensionError> {
        let loaded = self.project()?.loaded;
        let error = loaded.diagnostics.into_iter().find(|found| found.severity == Severity::Error);
        let Some(mut topology) = loaded.topology.filter(|_| error.is_none()) else {
            return Err(ExtensionError::Conflict(error.map_or_default(|error| error.message)));
        };
        topology.select(Some(self.environment));
        Ok(topology)
    }
}

/// The keys that give a declared topic the settings that it has on the cluster.
fn differences(declared: &Topic, found: &FoundTopic) -> Entries {
    let counts = [
        ("partitions", Some(declared.partitions.value.get()), found.partitions),
        (
            "replication_factor",
            declared.replication_factor.value.count().map(NonZeroU32::get),
            found.replication_factor,
        ),
    ];
    let counts = counts.into_iter().filter(|(_, declared, found)| declared.is_some_and(|declared| declared != *found));
    let counts = counts.map(|(key, _, found)| (key.to_owned(), Yaml::Text(found.to_string())));
    let words = |value: &str| -> BTreeSet<String> { value.split(',').map(|word| word.trim().to_owned()).collect() };
    let differs = |(key, value): &(&String, &String)| {
        declared.config.get(*key).is_none_or(|declared| words(&declared.value) != words(value))
    };
    counts.chain(settings(found.config.iter().filter(differs))).collect()
}

/// The names, files and subjects that the new schemas must not repeat.
fn existing(project: &Project, topology: &Topology) -> Existing {
    let mut existing = Existing {
        names: topology.schemas.iter().map(|schema| schema.name.to_string()).collect(),
        paths: project.texts.keys().map(|path| path.to_lowercase()).collect(),
        subjects: BTreeMap::new(),
    };
    let current =
        topology.schemas().filter(|(_, schema)| schema.subject.as_ref().is_some_and(|it| it.version.is_none()));
    let named = current.filter_map(|(id, _)| Some((topology.declared_subject(id)?.name.value.clone(), id)));
    let sides = topology.topics.iter().flat_map(|topic| {
        [
            (topic.key_strategy.value, topology.named(topic, Side::Key)),
            (topic.value_strategy.value, topology.named(topic, Side::Value)),
        ]
    });
    let by_record =
        sides.filter(|(strategy, _)| *strategy == SubjectNameStrategy::Record).flat_map(|(_, schemas)| schemas);
    for (subject, id) in named.chain(by_record.filter_map(|(id, _)| Some((topology.record_name(id)?, id)))) {
        existing.subjects.entry(subject).or_default().push((topology.record_name(id), topology[id].name.to_string()));
    }
    existing
}
