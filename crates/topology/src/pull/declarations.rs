//! Reads the schemas and the external topics of a manifest whose schema files may be missing.

use std::collections::{BTreeMap, BTreeSet};

use schema::Format;
use schema::internal::CollectMap as _;

use crate::grammar::word::{PAYLOAD_WORDS, Word as _};
use crate::internal::editor::Project;
use crate::internal::editor::index::entry;
use crate::internal::ir::{Schema, Side, Topic, Topology, subject_context};
use crate::resolve::{format_of, joined};
use crate::source::FileId;
use crate::syntax::{Kind, Value, boolean};

/// Why nothing is pulled.
#[derive(Debug)]
pub struct PullError {
    /// What is wrong.
    pub message: String,
    /// What to do.
    pub help: String,
}

/// The declarations of a project in one environment.
#[derive(Debug)]
pub struct Declarations<'p> {
    pub(super) project: &'p Project,
    /// The topology, with `bytes` for every type that does not resolve.
    pub(super) topology: Topology,
    pub(super) entries: BTreeMap<String, SchemaEntry>,
    pub(super) topics: Vec<ExternalTopic>,
    /// The files that the project registers for its own topics and subjects.
    pub(super) owned: BTreeSet<String>,
}

/// An entry of `schemas`.
#[derive(Clone, Debug)]
pub(super) struct SchemaEntry {
    /// The file that declares it.
    pub(super) manifest: String,
    pub(super) path: String,
    pub(super) format: Format,
    pub(super) record: Option<String>,
    pub(super) subject: Option<String>,
    pub(super) version: Option<u32>,
    pub(super) is_external: bool,
    pub(super) is_prefixed: bool,
    /// Each name with its entry.
    pub(super) references: Vec<(String, String)>,
}

#[derive(Debug)]
pub(super) struct ExternalTopic {
    /// Its name without a prefix.
    pub(super) name: String,
    /// The file that declares it.
    pub(super) manifest: String,
    pub(super) resolved: Topic,
    pub(super) key_version: Option<u32>,
    pub(super) has_unframed_keys: bool,
    pub(super) keys: Vec<String>,
    pub(super) values: Vec<String>,
}

impl PullError {
    pub(super) fn new(message: impl Into<String>, help: impl Into<String>) -> Self {
        Self { message: message.into(), help: help.into() }
    }
}

impl<'p> Declarations<'p> {
    /// `None` if errors may hide declarations, so that the project's own files are not known.
    pub fn read(project: &'p Project, environment: &str) -> Option<Self> {
        let loaded = project.loaded.topology.as_ref()?;
        if loaded.damage.is_total || !loaded.damage.truncated.is_empty() {
            return None;
        }
        let mut topology = loaded.with_untyped_topics.as_deref().unwrap_or(loaded).clone();
        topology.select(Some(environment));
        let trees = project.trees();
        let roots: Vec<Value<'_>> = trees.iter().filter_map(|(tree, _)| tree.root()).collect();
        let schemas = roots.iter().flat_map(|root| members(*root, "schemas"));
        let entries = schemas.map(|(key, value)| Some((key.text().to_owned(), SchemaEntry::read(project, value)?)));
        let entries: BTreeMap<String, SchemaEntry> = entries.collect::<Option<_>>()?;
        let resolved: BTreeMap<_, _> = topology.existing_topics().map(|topic| (topic.declared, topic)).collect_map();
        let mut own: Vec<&SchemaEntry> = entries.values().filter(|it| it.is_own_subject()).collect();
        let mut topics = Vec::new();
        for (key, value) in roots.iter().flat_map(|root| members(*root, "topics")) {
            let [keys, values] = ["key", "value"].map(|side| names(value, side));
            if !is_set(value, "external") {
                own.extend(keys.iter().chain(&values).filter_map(|name| entries.get(name)));
            } else if let Some(topic) = resolved.get(&key.location()) {
                let path = ["environments", environment, "topics", key.text(), "key_version"];
                let version = roots.iter().find_map(|root| at(*root, &path)).or_else(|| at(value, &["key_version"]));
                topics.push(ExternalTopic {
                    name: key.text().to_owned(),
                    manifest: project.path(key.location().file).to_owned(),
                    resolved: (*topic).clone(),
                    has_unframed_keys: topic.is_unframed(Side::Key),
                    key_version: version.and_then(|version| version.text().parse().ok()),
                    keys,
                    values,
                });
            }
        }
        let own = own.into_iter().map(|it| it.path.clone()).collect();
        let mut declarations = Self { project, topology, entries, topics, owned: BTreeSet::new() };
        declarations.mark_owned(own);
        Some(declarations)
    }

    /// Marks files and everything that they use, up to the files that are declared as external.
    fn mark_owned(&mut self, mut pending: Vec<String>) {
        while let Some(path) = pending.pop() {
            let has = |test: fn(&SchemaEntry) -> bool| self.entries.values().any(|it| it.path == path && test(it));
            let is_copy = has(|it| it.is_external) && !has(SchemaEntry::is_own_subject);
            if !is_copy && self.owned.insert(path.clone()) {
                pending.extend(self.references(&path).into_iter().map(|(_, target)| target));
                let inlined = self.schemas_at(&path).flat_map(|schema| &schema.document_files);
                pending.extend(inlined.map(|file| self.schema_path(*file).to_owned()));
            }
        }
    }

    /// The path of a schema file. The project's sources lack the ids of a topology with unresolved types.
    pub(super) fn schema_path(&self, file: FileId) -> &str {
        &self.topology.files[&file].path
    }

    /// The schemas of a file that resolve.
    pub(super) fn schemas_at(&self, path: &str) -> impl Iterator<Item = &Schema> {
        self.topology.schemas.iter().filter(move |schema| schema.file.value == path)
    }

    /// The record name of an entry that resolves.
    pub(super) fn record_name(&self, name: &str) -> Option<String> {
        let (id, _) = self.topology.schemas().find(|(_, schema)| schema.name.as_str() == name)?;
        self.topology.record_name(id).filter(|record| !record.is_empty())
    }

    /// The listed and then the imported references of a file: each name with its path.
    pub(super) fn references(&self, path: &str) -> Vec<(String, String)> {
        let listed = self.entries.values().filter(|it| it.path == path).flat_map(|it| &it.references);
        let listed = listed.filter_map(|(name, to)| Some((name.clone(), self.entries.get(to)?.path.clone())));
        let imported = self.topology.files.values().filter(|it| it.path == path).flat_map(|it| &it.references);
        let imported = imported.map(|to| (to.name.clone(), self.schema_path(to.file).to_owned()));
        let mut seen = BTreeSet::new();
        listed.chain(imported).filter(|(name, _)| seen.insert(name.clone())).collect()
    }

    /// The file from which a file takes the definition of a name. Avro needs no reference for that.
    pub(super) fn referenced(&self, path: &str, name: &str) -> Option<String> {
        let linked = self.references(path).into_iter().find(|(known, _)| known == name).map(|(_, target)| target);
        linked.or_else(|| {
            let schema = self.schemas_at(path).next()?;
            let position = schema.document.source().references.iter().position(|to| &*to.name == name)?;
            Some(self.schema_path(*schema.document_files.get(position + 1)?).to_owned())
        })
    }

    /// The prefix of the environment if a subject has it, which its references then inherit.
    pub(super) fn prefix_in(&self, subject: &str) -> &str {
        let prefix = self.topology.prefix();
        if subject_context(subject).1.starts_with(prefix) { prefix } else { "" }
    }
}

impl SchemaEntry {
    pub(super) fn new(manifest: &str, path: String, format: Format) -> Self {
        Self {
            manifest: manifest.to_owned(),
            path,
            format,
            record: None,
            subject: None,
            version: None,
            is_external: false,
            is_prefixed: false,
            references: Vec::new(),
        }
    }

    fn read(project: &Project, value: Value<'_>) -> Option<Self> {
        let text = |key: &str| at(value, &[key]).map(|it| it.text().to_owned());
        let source = project.loaded.sources.get(value.location().file);
        let path = joined(source.directory(), at(value, &["file"]).unwrap_or(value).text())?;
        let declared = Format::WORDS.iter().find(|(word, _)| text("format").as_deref() == Some(*word));
        let format = declared.map(|(_, format)| *format).or_else(|| format_of(&path)).unwrap_or(Format::Avro);
        let references = members(value, "references").into_iter();
        Some(Self {
            record: text("type").or_else(|| text("message")),
            subject: text("subject"),
            version: text("version").map(|version| version.parse::<u32>()).transpose().ok()?,
            is_external: is_set(value, "external"),
            is_prefixed: is_set(value, "prefixed"),
            references: references.map(|(name, to)| (name.text().to_owned(), to.text().to_owned())).collect(),
            ..Self::new(source.path(), path, format)
        })
    }

    pub(super) fn is_own_subject(&self) -> bool {
        self.subject.is_some() && !self.is_external
    }

    /// Its `subject` in a registry where prefixed names have this prefix.
    pub(super) fn subject_with(&self, prefix: &str) -> Option<String> {
        let (context, name) = subject_context(self.subject.as_ref()?);
        let prefix = if self.is_external && !self.is_prefixed { "" } else { prefix };
        Some(format!("{context}{prefix}{name}"))
    }
}

impl ExternalTopic {
    /// The schemas or the primitive type of a side, as written.
    pub(super) fn types(&self, side: Side) -> &[String] {
        match side {
            Side::Key => &self.keys,
            Side::Value => &self.values,
        }
    }

    /// Those of them that are not built in.
    pub(super) fn schemas(&self, side: Side) -> impl Iterator<Item = &String> {
        let is_double = side == Side::Value && self.resolved.has_double_values;
        self.types(side).iter().filter(move |name| !is_double && !PAYLOAD_WORDS.contains(&name.as_str()))
    }
}

fn at<'t>(mapping: Value<'t>, path: &[&str]) -> Option<Value<'t>> {
    path.iter().try_fold(mapping, |value, key| Some(entry(value, key)?.1))
}

fn members<'t>(mapping: Value<'t>, key: &str) -> Vec<(Value<'t>, Value<'t>)> {
    match at(mapping, &[key]).map(Value::kind) {
        Some(Kind::Mapping(entries)) => entries.iter().collect(),
        _ => Vec::new(),
    }
}

fn names(mapping: Value<'_>, key: &str) -> Vec<String> {
    match at(mapping, &[key]).map(Value::kind) {
        Some(Kind::Sequence(items)) => items.iter().map(|item| item.text().to_owned()).collect(),
        Some(Kind::Scalar(scalar)) => vec![scalar.text.to_string()],
        _ => Vec::new(),
    }
}

fn is_set(mapping: Value<'_>, key: &str) -> bool {
    at(mapping, &[key]).is_some_and(|value| boolean(value.text()) == Some("true"))
}
