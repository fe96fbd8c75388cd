//! The subjects of a registry with all their versions, and the questions that an import asks about them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schema::compatibility::Level;
use schema::internal::CollectMap as _;
use schema::protobuf::MessageDescriptor;
use schema::{Document, Format, Referenced, Severity, Source, Strictness, avro, json, layout};
use serde_json::Value;

use super::FoundSubject;
use crate::internal::ir::subject_context;

/// The longest chain of references, which also stops a cycle.
const MAX_DEPTH: usize = 64;

/// The subjects by name. A subject of another context has a qualified name, such as `:.staging:orders-value`.
#[derive(Clone, Debug, Default)]
pub struct Catalog {
    /// The subjects.
    pub subjects: BTreeMap<String, CatalogSubject>,
    /// The global compatibility level, if it was read.
    pub level: Option<Level>,
}

/// A subject or an alias.
#[derive(Clone, Debug, Default)]
pub struct CatalogSubject {
    /// The versions by number, including soft-deleted ones, whose ids records may still have.
    pub versions: BTreeMap<u32, CatalogVersion>,
    /// The subject's own settings, by their manifest keys.
    pub settings: Vec<(String, String)>,
    /// Whether the subject is an alias. Its versions are then those of the target.
    pub is_alias: bool,
}

/// A version of a subject.
#[derive(Clone, Debug, PartialEq)]
pub struct CatalogVersion {
    /// The schema id, which is unique in its context.
    pub id: u32,
    /// The GUID, if the registry assigns one.
    pub guid: Option<String>,
    /// The schema format.
    pub format: Format,
    /// The schema definition.
    pub schema: String,
    /// Each name with its subject and version; `None` is the latest.
    pub references: Vec<(String, String, Option<u32>)>,
    /// The metadata, as the registry returns it.
    pub metadata: Option<Value>,
    /// The rule set, as the registry returns it.
    pub rules: Option<Value>,
    /// Whether it is soft-deleted.
    pub is_deleted: bool,
}

/// A subject, and the number of one of its versions.
pub type VersionKey<'a> = (&'a str, u32);

impl CatalogVersion {
    /// The extension of its file, with the dot.
    pub(crate) fn extension(&self) -> &'static str {
        match self.format {
            Format::Avro => ".avsc",
            Format::Json => ".json",
            Format::Protobuf => ".proto",
        }
    }

    /// The schema, formatted for a file.
    pub(crate) fn file_text(&self) -> String {
        let text = match self.format {
            Format::Avro => layout::avro(&self.schema).ok(),
            Format::Json => json::read(&self.schema).ok().map(|value| layout::json(&self.schema, &value)),
            Format::Protobuf => None,
        };
        text.unwrap_or_else(|| self.schema.clone())
    }
}

impl Catalog {
    /// A catalog in which each subject has one version.
    pub(super) fn of_latest(subjects: &BTreeMap<String, FoundSubject>) -> Self {
        let subject = |found: &FoundSubject| {
            let version = CatalogVersion {
                id: 0,
                guid: None,
                format: found.format,
                schema: found.schema.clone(),
                references: found.references.iter().map(|(name, to)| (name.clone(), to.clone(), None)).collect(),
                metadata: None,
                rules: None,
                is_deleted: false,
            };
            CatalogSubject { versions: [(1, version)].into(), settings: found.settings.clone(), is_alias: false }
        };
        Self {
            subjects: subjects.iter().map(|(name, found)| (name.clone(), subject(found))).collect_map(),
            level: None,
        }
    }

    /// A version that the catalog has.
    pub fn version(&self, (subject, number): VersionKey<'_>) -> &CatalogVersion {
        &self.subjects[subject].versions[&number]
    }

    /// The latest version of a subject that is not deleted.
    pub fn latest(&self, subject: &str) -> Option<VersionKey<'_>> {
        let (name, found) = self.subjects.get_key_value(subject)?;
        found.versions.iter().rfind(|(_, version)| !version.is_deleted).map(|(number, _)| (name.as_str(), *number))
    }

    /// The newest version of a subject that has a schema id.
    pub fn with_id(&self, subject: &str, id: u32) -> Option<VersionKey<'_>> {
        let (name, found) = self.subjects.get_key_value(subject)?;
        found.versions.iter().rfind(|(_, version)| version.id == id).map(|(number, _)| (name.as_str(), *number))
    }

    /// The qualifiers of all contexts. That of the default context is empty, and comes first.
    pub(super) fn contexts(&self) -> impl Iterator<Item = &str> {
        std::iter::successors(Some(""), |previous| {
            let after = if previous.is_empty() { ":.".to_owned() } else { format!("{previous}{}", char::MAX) };
            Some(subject_context(self.subjects.range(after..).next()?.0).0).filter(|context| !context.is_empty())
        })
    }

    /// The subjects of a context that are named `<topic>-<suffix>`, each with its suffix.
    pub fn named_after(&self, context: &str, topic: &str) -> Vec<(&str, &str)> {
        let prefix = format!("{context}{topic}-");
        let subjects = self.subjects.range(prefix.clone()..);
        subjects.map_while(|(name, _)| Some((name.as_str(), name.strip_prefix(&prefix)?))).collect()
    }

    /// The direct references of a version, each with its name.
    pub(crate) fn references(&self, key: VersionKey<'_>) -> Result<Vec<(&str, VersionKey<'_>)>, String> {
        let mut found = Vec::new();
        for (name, subject, number) in &self.version(key).references {
            let target = match *number {
                None => {
                    self.latest(subject).ok_or_else(|| format!("it references `{subject}`, which does not exist"))?
                }
                Some(number) => (subject.as_str(), number),
            };
            if !self.subjects.get(subject).is_some_and(|it| it.versions.contains_key(&target.1)) {
                return Err(deleted(target));
            }
            found.push((name.as_str(), target));
        }
        Ok(found)
    }

    /// Parses a version as a registry parses a stored schema. An error completes the phrase "because ...".
    pub fn document(&self, key: VersionKey<'_>) -> Result<Document, String> {
        let parsed = Document::parse(&self.source(key)?, Strictness::Lenient);
        parsed.or_reason().map_err(|why| format!("its schema cannot be parsed: {why}"))
    }

    /// Like [`Self::document`], but fails unless a manifest can declare the version.
    pub(crate) fn declarable(&self, key: VersionKey<'_>) -> Result<Document, String> {
        let source = self.source(key)?;
        let mut texts = BTreeMap::new();
        for to in &source.references {
            let target = (&*to.subject, to.version);
            if self.version(target).is_deleted {
                return Err(deleted(target));
            }
            if texts.insert(&to.name, &to.text).is_some_and(|other| *other != to.text) {
                return Err(format!("its references have two different definitions of `{}`", to.name));
            }
        }
        let refused = |why: String| format!("its schema has an error that the registry tolerates: {why}");
        if source.format == Format::Avro {
            // One version can be referenced by the names of several of its types.
            let texts: BTreeSet<_> = texts.into_values().chain([&source.text]).collect();
            let names: Vec<String> = (0..texts.len()).map(|number| format!("{number}.avsc")).collect();
            let files: Vec<_> = names.iter().zip(texts).map(|(name, text)| avro::File { name, text }).collect();
            if let Some(error) = avro::parse(&files).findings.into_iter().find(|it| it.severity == Severity::Error) {
                return Err(refused(error.message));
            }
        }
        Document::parse(&source, Strictness::Strict).or_reason().map_err(refused)
    }

    /// Whether the latest version of a subject is a record, or has a Protobuf message, of this name.
    pub(super) fn defines(&self, subject: &str, record: &str) -> bool {
        let simple = record.rsplit('.').next().unwrap_or(record);
        let latest = self.latest(subject).filter(|key| self.version(*key).schema.contains(simple));
        latest.and_then(|key| self.document(key).ok()).is_some_and(|document| match document {
            Document::Protobuf(document) => document.message_indexes(record).is_some(),
            other => other.record_name().as_deref() == Some(record),
        })
    }

    /// The topic after which a subject name strategy has named a subject.
    pub(super) fn topic_of<'s>(&self, subject: &'s str, is_topic: impl Fn(&str) -> bool) -> Option<&'s str> {
        let name = subject_context(subject).1;
        let mut splits = name.rmatch_indices('-').map(|(at, _)| (&name[..at], &name[at + 1..]));
        let is_suffix = |rest: &str| matches!(rest, "key" | "value") || self.defines(subject, rest);
        splits.find(|(topic, rest)| is_topic(topic) && is_suffix(rest)).map(|(topic, _)| topic)
    }

    fn source(&self, key: VersionKey<'_>) -> Result<Source, String> {
        let mut references = Vec::new();
        self.gather(key, &mut references, 0)?;
        let version = self.version(key);
        Ok(Source { format: version.format, text: Arc::from(&*version.schema), references })
    }

    /// Collects the direct and transitive references of a version in dependency order.
    fn gather(&self, key: VersionKey<'_>, found: &mut Vec<Referenced>, depth: usize) -> Result<(), String> {
        if depth == MAX_DEPTH {
            return Err(format!("its references form a cycle, or a chain of more than {MAX_DEPTH} subjects"));
        }
        for (name, target) in self.references(key)? {
            if !found.iter().any(|known| &*known.name == name && (&*known.subject, known.version) == target) {
                self.gather(target, found, depth + 1)?;
                let text = Arc::from(&*self.version(target).schema);
                found.push(Referenced { name: name.into(), subject: target.0.into(), version: target.1, text });
            }
        }
        Ok(())
    }
}

fn deleted((subject, number): VersionKey<'_>) -> String {
    format!("it references version {number} of `{subject}`, which was deleted")
}

/// The name of a document's records. In Protobuf, the message indexes select it.
pub(super) fn record_name(document: &Document, indexes: &[usize]) -> Option<String> {
    let Document::Protobuf(document) = document else { return document.record_name() };
    let (first, inner) = indexes.split_first()?;
    let child = |outer: MessageDescriptor, index: &usize| {
        outer.child_messages().filter(|message| !message.is_map_entry()).nth(*index)
    };
    Some(inner.iter().try_fold(document.file().messages().nth(*first)?, child)?.full_name().to_owned())
}
