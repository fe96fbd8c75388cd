//! Converts registry subjects to the schemas of a manifest and their files.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use heck::ToKebabCase as _;
use schema::json::{self, JsonKind};
use schema::{Document, Format, Referenced, Source, Strictness, layout};

use super::FoundSubject;
use crate::grammar::word::PAYLOAD_WORDS;
use crate::yaml::Yaml;

/// The subjects that have been added to the manifest so far.
pub(super) struct Schemas<'a> {
    subjects: &'a BTreeMap<String, FoundSubject>,
    /// The manifest's schema name for each subject; empty if the subject cannot be declared.
    names: BTreeMap<&'a str, String>,
    /// The subjects that have an entry, by their schema text.
    written: BTreeMap<&'a str, Vec<&'a str>>,
    /// The names of the entries.
    taken: BTreeSet<String>,
    /// The subjects that other subjects reference.
    referred: BTreeSet<&'a str>,
    pub(super) entries: Vec<(String, Yaml)>,
    pub(super) files: BTreeMap<String, String>,
}

impl<'a> Schemas<'a> {
    pub(super) fn new(subjects: &'a BTreeMap<String, FoundSubject>) -> Self {
        let referred = subjects.values().flat_map(|subject| &subject.references);
        Self {
            subjects,
            names: BTreeMap::new(),
            written: BTreeMap::new(),
            taken: BTreeSet::new(),
            referred: referred.map(|(_, subject)| subject.as_str()).collect(),
            entries: Vec::new(),
            files: BTreeMap::new(),
        }
    }

    /// The subjects of a topic that follow the topic-record name strategy.
    pub(super) fn by_record(&self, topic: &str) -> Vec<&'a str> {
        let prefix = format!("{topic}-");
        let of_topic = self.subjects.range(prefix.clone()..).take_while(|(name, _)| name.starts_with(&prefix));
        let is_record = |name: &str| {
            self.document(name).and_then(|document| document.record_name()).as_deref() == name.strip_prefix(&prefix)
        };
        of_topic.map(|(name, _)| name.as_str()).filter(|name| is_record(name)).collect()
    }

    pub(super) fn has(&self, subject: &str) -> bool {
        self.subjects.contains_key(subject)
    }

    /// The subjects that no topic uses and no other subject references.
    pub(super) fn unused(&self) -> impl Iterator<Item = &'a str> {
        let subjects = self.subjects.keys().map(String::as_str);
        subjects.filter(|name| !self.names.contains_key(name) && !self.referred.contains(name))
    }

    /// The manifest name of the schema in a key or value subject, or the reason why it cannot be declared.
    pub(super) fn of_records(&mut self, name: &str) -> Result<String, String> {
        let Some((name, subject)) = self.subjects.get_key_value(name) else {
            return Err("it has no versions".to_owned());
        };
        if subject.format == Format::Avro && !is_record(&subject.schema) {
            self.names.insert(name, String::new());
            return Err("its schema is not a record".to_owned());
        }
        let entry = self.entry(name);
        if entry.is_err() {
            self.names.insert(name, String::new());
        }
        entry
    }

    fn entry(&mut self, subject: &'a str) -> Result<String, String> {
        if let Some(name) = self.names.get(subject).filter(|name| !name.is_empty()) {
            return Ok(name.clone());
        }
        let found =
            self.subjects.get(subject).ok_or_else(|| format!("it references `{subject}`, which does not exist"))?;
        let twins = self.written.get(found.schema.as_str()).into_iter().flatten();
        let twins = twins.filter(|other| self.subjects[**other] == *found);
        if let Some(name) = twins.map(|other| &self.names[other]).find(|name| !name.is_empty()).cloned() {
            self.names.insert(subject, name.clone());
            return Ok(name);
        }
        let document = self.document(subject).ok_or("its schema cannot be read")?;
        let mut references = Vec::new();
        for (name, other) in &found.references {
            if name != other {
                return Err(format!(
                    "it references `{name}` in subject `{other}`; a manifest would register that schema as `{name}`"
                ));
            }
            if found.format == Format::Avro {
                references.push((name.clone(), Yaml::Text(self.entry(other)?)));
            } else {
                self.imported(other)?;
            }
        }
        let name = self.free_name(document.record_name().as_deref(), subject);
        let (extension, text) = match found.format {
            Format::Avro => ("avsc", layout::avro(&found.schema).unwrap_or_else(|_| found.schema.clone())),
            Format::Json => (
                "json",
                json::read(&found.schema)
                    .map_or_else(|_| found.schema.clone(), |value| layout::json(&found.schema, &value)),
            ),
            Format::Protobuf => ("proto", found.schema.clone()),
        };
        let file = format!("schemas/{name}.{extension}");
        let mut entry = vec![("file".to_owned(), Yaml::text(&*file))];
        entry.extend(found.settings.iter().map(|(key, value)| (key.clone(), Yaml::text(&**value))));
        if !references.is_empty() {
            entry.push(("references".to_owned(), Yaml::Map(references)));
        }
        let entry = if entry.len() == 1 { Yaml::text(&*file) } else { Yaml::Map(entry) };
        self.entries.push((name.clone(), entry));
        self.taken.insert(name.clone());
        self.written.entry(&found.schema).or_default().push(subject);
        self.files.insert(file, text);
        self.names.insert(subject, name.clone());
        Ok(name)
    }

    /// Writes a referenced Protobuf or JSON schema, and its own references, to the paths that their imports name.
    fn imported(&mut self, name: &'a str) -> Result<(), String> {
        let is_path = !name.contains([':', '\\']) && name.split('/').all(|part| !matches!(part, "" | "." | ".."));
        let found = self.subjects.get(name).filter(|_| is_path);
        let found = found.ok_or_else(|| format!("it references `{name}`, which cannot be used as a file path"))?;
        self.files.insert(format!("schemas/{name}"), found.schema.clone());
        found.references.iter().try_for_each(|(_, other)| self.imported(other))
    }

    /// A unique schema name, derived from the record name, or from the subject if that name is taken.
    fn free_name(&self, record: Option<&str>, subject: &str) -> String {
        let is_taken = |name: &str| PAYLOAD_WORDS.contains(&name) || self.taken.contains(name);
        let simple = record.and_then(|record| record.rsplit('.').next()).map(str::to_kebab_case);
        let subject = subject.to_kebab_case();
        let names = simple.into_iter().filter(|name| !name.is_empty()).chain([subject.clone()]);
        let numbered = (2..).map(|number| format!("{subject}-{number}"));
        names.chain(numbered).find(|name| !is_taken(name)).expect("the range of suffixes is unbounded")
    }

    fn document(&self, subject: &str) -> Option<Document> {
        let found = self.subjects.get(subject)?;
        let mut references = Vec::new();
        self.gather(found, &mut references, 0)?;
        let source = Source { format: found.format, text: Arc::from(&*found.schema), references };
        Document::parse(&source, Strictness::Lenient).document
    }

    /// Collects the references of a subject in dependency order.
    fn gather(&self, subject: &FoundSubject, found: &mut Vec<Referenced>, depth: usize) -> Option<()> {
        for (name, other) in &subject.references {
            let other = self.subjects.get(other).filter(|_| depth < 64)?;
            self.gather(other, found, depth + 1)?;
            if !found.iter().any(|referenced| &*referenced.name == name) {
                let [name, text] = [name, &other.schema].map(|text| Arc::from(text.as_str()));
                found.push(Referenced { subject: Arc::clone(&name), name, version: 1, text });
            }
        }
        Some(())
    }
}

/// Whether an Avro schema is a record, as key and value schemas must be.
fn is_record(text: &str) -> bool {
    let Ok(json) = json::read(text) else { return false };
    let JsonKind::Object(members) = &json.kind else { return false };
    members.iter().any(|member| {
        member.key.as_str() == "type"
            && matches!(&member.value.kind, JsonKind::String(kind) if kind.as_str() == "record")
    })
}
