//! The schema that a topology declares for each subject, with its source files.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schema::internal::CollectMap as _;
use schema::{Document, Referenced, Source, Strictness};

use crate::internal::ir::{Schema, SchemaFile, Side, Subject, Topology};
use crate::name::TopicName;
use crate::source::FileId;

/// The subjects of a topology, by name.
#[derive(Debug)]
pub struct Declared<'t> {
    topology: &'t Topology,
    subjects: BTreeMap<String, Subject>,
}

/// A parsed schema and its files: file 0 is the schema, and the others are its references.
#[derive(Debug)]
pub struct Compared<'t> {
    /// The schema.
    pub document: Arc<Document>,
    /// The source files.
    pub files: Cow<'t, [FileId]>,
}

impl<'t> Declared<'t> {
    /// The subjects of a topology.
    pub fn of(topology: &'t Topology) -> Self {
        let subjects = topology.subjects().into_iter().map(|subject| (subject.name.clone(), subject));
        Self { topology, subjects: subjects.collect_map() }
    }

    /// The subjects of a topology and those of its external topics.
    pub(super) fn with_external(topology: &'t Topology) -> Self {
        let subjects = topology.external_subjects().into_iter().chain(topology.subjects());
        Self { topology, subjects: subjects.map(|subject| (subject.name.clone(), subject)).collect_map() }
    }

    /// Looks up a subject by name.
    pub fn get(&self, name: &str) -> Option<&Subject> {
        self.subjects.get(name)
    }

    /// Iterates over the subjects in the order of their names.
    pub fn iter(&self) -> impl Iterator<Item = &Subject> {
        self.subjects.values()
    }

    /// The manifest's schema for a subject; `None` if the subject's file is only imported.
    pub fn schema(&self, subject: &Subject) -> Option<&'t Schema> {
        subject.schema.map(|schema| &self.topology[schema])
    }

    /// Maps each subject to the first topic that uses it for its key or value.
    pub(super) fn topics(&self) -> BTreeMap<String, &'t TopicName> {
        let mut topics = BTreeMap::new();
        for topic in &self.topology.topics {
            for side in [Side::Key, Side::Value] {
                for (schema, _) in self.topology.named(topic, side) {
                    if let Some(subject) = self.topology.subject_name(topic, side, schema) {
                        topics.entry(subject).or_insert(&topic.name);
                    }
                }
            }
        }
        topics
    }

    /// Maps each subject of a renamed topic to the earlier subject of the records that `was` copies. Schemas are paired
    /// by their record names, unless both topics have only one.
    pub(super) fn predecessors(&self, earlier: &Declared<'_>) -> BTreeMap<String, String> {
        let (new, old) = (self.topology, earlier.topology);
        let mut found = BTreeMap::new();
        for topic in new.managed_topics() {
            let Some(was) = &topic.was else { continue };
            let Some(previous) = old.topics.iter().find(|previous| previous.name == was.value) else { continue };
            for side in [Side::Key, Side::Value] {
                let (now, before) = (new.named(topic, side), old.named(previous, side));
                let is_only = now.len() == 1 && before.len() == 1;
                found.extend(now.iter().filter_map(|&(schema, _)| {
                    let mut schemas = before.iter().map(|&(then, _)| then);
                    let then = schemas.find(|then| is_only || old.record_name(*then) == new.record_name(schema))?;
                    new.subject_name(topic, side, schema).zip(old.subject_name(previous, side, then))
                }));
            }
        }
        found
    }

    /// The parsed schema of a subject. `None` for an imported file that cannot be parsed on its own.
    pub fn compared(&self, subject: &Subject) -> Option<Compared<'t>> {
        if let Some(schema) = self.schema(subject) {
            let (document, files) = (schema.document.clone(), Cow::Borrowed(schema.document_files.as_slice()));
            return Some(Compared { document, files });
        }
        let (references, files) = self.referenced(subject)?;
        // Findings point into the file, whose text may differ from the registered one.
        let text = self.topology.files.get(&subject.file)?.text.clone();
        let source = Source { format: subject.format, text, references };
        let document = Document::parse(&source, Strictness::Lenient).document?;
        Some(Compared { document: Arc::new(document), files: Cow::Owned(files) })
    }

    /// Whether the schema of a subject and all its references are unchanged since an earlier revision.
    pub fn is_same(&self, subject: &Subject, earlier: &Declared<'_>, then: &Subject) -> bool {
        match (self.schema(subject), earlier.schema(then)) {
            (Some(now), Some(then)) => now.document.source() == then.document.source(),
            _ => {
                subject.format == then.format
                    && subject.text == then.text
                    && self.referenced(subject).map(|(texts, _)| texts)
                        == earlier.referenced(then).map(|(texts, _)| texts)
            }
        }
    }

    /// The transitive references of a subject in dependency order, and the files of the subject and those references.
    fn referenced(&self, subject: &Subject) -> Option<(Vec<Referenced>, Vec<FileId>)> {
        let mut texts = Vec::new();
        let mut files = vec![subject.file];
        let mut seen: BTreeSet<&str> = BTreeSet::new();
        // A reference can lead to an external subject or an earlier version, so this follows files and not subjects.
        let steps = |file: &'t SchemaFile| file.references.iter().rev().map(|to| (to, false));
        let mut work: Vec<_> = steps(self.topology.files.get(&subject.file)?).collect();
        while let Some((to, is_expanded)) = work.pop() {
            let target = self.topology.files.get(&to.file)?;
            if is_expanded {
                let name = to.name.as_str();
                files.push(to.file);
                texts.push(Referenced {
                    name: name.into(),
                    subject: name.into(),
                    version: 0,
                    text: target.text.clone(),
                });
            } else if seen.insert(&to.name) {
                work.push((to, true));
                work.extend(steps(target));
            }
        }
        Some((texts, files))
    }
}
