//! Converts versions of subjects to the schemas of a manifest and their files.
//!
//! References belong to a file, so each version has its own. Only equal schemas that nothing but topics use share one.

use std::collections::{BTreeMap, BTreeSet};

use heck::{ToKebabCase as _, ToSnakeCase as _};
use schema::Format;
use serde_json::Value;

use super::catalog::{Catalog, CatalogVersion, VersionKey};
use crate::grammar::word::PAYLOAD_WORDS;
use crate::yaml::Yaml;

/// The longest name of a schema, without its suffixes. It is also the name of a file.
const MAX_NAME_CHARS: usize = 100;

/// The versions that have been added to the manifest so far.
pub(crate) struct Schemas<'a> {
    catalog: &'a Catalog,
    /// The current version of each subject that a topic uses. Keys may be behind the latest version.
    of_topics: BTreeMap<&'a str, u32>,
    /// The subjects that the manifest may reference, but does not manage.
    external: BTreeSet<&'a str>,
    /// The referenced subjects, each with a name by which it is referenced.
    referenced: BTreeMap<&'a str, &'a str>,
    declared: BTreeMap<VersionKey<'a>, Declaration>,
    /// The declared versions that others may share, by their text.
    shareable: BTreeMap<&'a str, Vec<VersionKey<'a>>>,
    existing: Existing,
    pub(crate) entries: Vec<(String, Yaml)>,
    pub(crate) files: BTreeMap<String, String>,
}

/// What the manifest already has.
#[derive(Clone, Debug, Default)]
pub(crate) struct Existing {
    pub(crate) names: BTreeSet<String>,
    /// The paths of the files, in lower case, because some file systems ignore case.
    pub(crate) paths: BTreeSet<String>,
    /// The entries of the subjects that were declared before this import, each with its record name.
    pub(crate) subjects: BTreeMap<String, Vec<(Option<String>, String)>>,
}

/// The file of a version, and its entries.
struct Declaration {
    /// The keys that all its entries have.
    fields: Vec<(String, Yaml)>,
    /// The record name of an entry for which no message is requested.
    record: Option<String>,
    /// The name of the entry for each record name.
    entries: BTreeMap<Option<String>, String>,
}

impl<'a> Schemas<'a> {
    pub(super) fn new(
        catalog: &'a Catalog,
        mut of_topics: BTreeMap<&'a str, u32>,
        external: BTreeSet<&'a str>,
        existing: Existing,
    ) -> Self {
        let mut referenced = BTreeMap::new();
        for (subject, found) in &catalog.subjects {
            let references =
                found.versions.keys().flat_map(|it| catalog.references((subject, *it)).unwrap_or_default());
            for (name, (target, version)) in references.filter(|(_, key)| !catalog.version(*key).is_deleted) {
                referenced.insert(target, name);
                // A reference can be pinned only to a version before the current one.
                of_topics.entry(target).and_modify(|current| *current = version.max(*current));
            }
        }
        Self {
            catalog,
            of_topics,
            external,
            referenced,
            declared: BTreeMap::new(),
            shareable: BTreeMap::new(),
            existing,
            entries: Vec::new(),
            files: BTreeMap::new(),
        }
    }

    /// Declares the current version of a subject, and returns the name of its entry, or why it cannot be declared.
    pub(super) fn declare(&mut self, subject: &'a str, message: Option<&str>) -> Result<String, String> {
        let key = self.current(subject).ok_or("it has no versions")?;
        if self.needs_subject(subject) {
            return self.entry(key, message);
        }
        let catalog = self.catalog;
        let content = |key: VersionKey<'a>| (catalog.version(key), &catalog.subjects[key.0].settings);
        let twins = self.shareable.entry(&catalog.version(key).schema).or_default();
        let twin = twins.iter().copied().find(|other| content(*other) == content(key));
        twins.extend(twin.is_none().then_some(key));
        self.entry(twin.unwrap_or(key), message)
    }

    /// The referenced subjects that have an entry.
    pub(super) fn dependencies(&self) -> BTreeSet<&'a str> {
        self.declared.keys().map(|(subject, _)| *subject).filter(|it| self.referenced.contains_key(it)).collect()
    }

    /// The version of a subject that its topics get.
    pub(super) fn current(&self, subject: &'a str) -> Option<VersionKey<'a>> {
        self.of_topics.get(subject).map(|version| (subject, *version)).or_else(|| self.catalog.latest(subject))
    }

    fn needs_subject(&self, subject: &str) -> bool {
        self.referenced.contains_key(subject) || !self.of_topics.contains_key(subject) || subject.starts_with(':')
    }

    /// The entry for a message of a version. Without a message, any entry of the version will do.
    fn entry(&mut self, key: VersionKey<'a>, message: Option<&str>) -> Result<String, String> {
        let earlier = self.existing.subjects.get(key.0).filter(|_| self.current(key.0) == Some(key));
        let fits = |(record, _): &&(Option<String>, String)| message.is_none() || record.as_deref() == message;
        if let Some((_, name)) = earlier.and_then(|entries| entries.iter().find(fits)) {
            return Ok(name.clone());
        }
        if !self.declared.contains_key(&key) {
            let declaration = self.declaration(key, message)?;
            self.declared.insert(key, declaration);
        }
        let declaration = &self.declared[&key];
        let record = message.map(str::to_owned).or_else(|| declaration.record.clone());
        let any = declaration.entries.values().next().filter(|_| message.is_none());
        if let Some(name) = declaration.entries.get(&record).or(any) {
            return Ok(name.clone());
        }
        let name = self.free_name(record.as_deref(), key);
        let mut fields = declaration.fields.clone();
        // Without `type`, a message that is added at the top of the file would replace this one.
        if let Some(message) = record.as_deref().filter(|_| self.catalog.version(key).format == Format::Protobuf) {
            fields.insert(1, ("type".to_owned(), Yaml::text(message)));
        }
        let entry = if fields.len() == 1 { fields.remove(0).1 } else { Yaml::Map(fields) };
        self.entries.push((name.clone(), entry));
        self.existing.names.insert(name.clone());
        self.declared.get_mut(&key).expect("it is declared above").entries.insert(record, name.clone());
        Ok(name)
    }

    /// Declares the references of a version, and writes its file.
    fn declaration(&mut self, key: VersionKey<'a>, message: Option<&str>) -> Result<Declaration, String> {
        let catalog = self.catalog;
        let (subject, number) = key;
        let version = catalog.version(key);
        let record = catalog.declarable(key)?.record_name();
        let mut references = Vec::new();
        for (name, target) in catalog.references(key)? {
            let entry = self.entry(target, None).map_err(|why| format!("it references `{}`: {why}", target.0))?;
            references.push((name.to_owned(), Yaml::Text(entry)));
        }
        let name = self.free_name(message.or(record.as_deref()), key);
        let mut fields = vec![("file", Yaml::Text(self.write(key, &name)))];
        let is_current = self.current(subject) == Some(key);
        fields.extend(is_union_of_one(version).then(|| ("type", Yaml::text("union"))));
        fields.extend(self.needs_subject(subject).then(|| ("subject", Yaml::text(subject))));
        fields.extend((!is_current).then(|| ("version", Yaml::Literal(number.into()))));
        if self.external.contains(subject) {
            fields.push(("external", Yaml::Literal(true.into())));
        } else {
            let settings = catalog.subjects[subject].settings.iter().filter(|_| is_current);
            fields.extend(settings.map(|(key, value)| (key.as_str(), setting(value))));
            fields.extend(version.metadata.as_ref().and_then(metadata).map(|it| ("metadata", it)));
            fields.extend(version.rules.as_ref().and_then(rules).map(|it| ("rules", it)));
        }
        fields.extend((!references.is_empty()).then_some(("references", Yaml::Map(references))));
        let fields = fields.into_iter().map(|(key, value)| (key.to_owned(), value)).collect();
        Ok(Declaration { fields, record, entries: BTreeMap::new() })
    }

    /// Writes the file of a version, and returns its path. An imported file is where other tools look for it.
    fn write(&mut self, key: VersionKey<'a>, name: &str) -> String {
        let version = self.catalog.version(key);
        let extension = version.extension();
        let import = self.referenced.get(key.0).and_then(|name| name.strip_suffix(extension));
        let import = import.filter(|stem| is_own_path(stem) && self.current(key.0) == Some(key));
        let numbered = (2..=u32::MAX).map(|number| format!("{name}-{number}"));
        let stems = import.into_iter().chain([name]).map(str::to_owned).chain(numbered);
        let mut paths = stems.map(|stem| format!("schemas/{stem}{extension}"));
        let path = paths
            .find(|path| self.existing.paths.insert(path.to_lowercase()))
            .expect("there are fewer files than suffixes");
        self.files.insert(path.clone(), version.file_text());
        path
    }

    fn free_name(&self, record: Option<&str>, key: VersionKey<'a>) -> String {
        let suffix = if self.current(key.0) == Some(key) { String::new() } else { format!("-v{}", key.1) };
        free_name(record, key.0, &suffix, &self.existing.names)
    }
}

/// A unique schema name, derived from the record name, or from the subject if that name is taken.
pub(crate) fn free_name(record: Option<&str>, subject: &str, suffix: &str, taken: &BTreeSet<String>) -> String {
    let name = |text: &str| {
        let ascii: String = text.chars().filter(char::is_ascii).take(MAX_NAME_CHARS).collect();
        Some(ascii.to_kebab_case()).filter(|name| !name.is_empty()).map(|name| name + suffix)
    };
    let simple = record.and_then(|record| record.rsplit('.').next()).and_then(name);
    let subject = name(subject).unwrap_or_else(|| "schema".to_owned());
    let numbered = (2..=u32::MAX).map(|number| format!("{subject}-{number}"));
    let mut names = simple.into_iter().chain([subject.clone()]).chain(numbered);
    let is_free = |name: &String| !PAYLOAD_WORDS.contains(&name.as_str()) && !taken.contains(name);
    names.find(is_free).expect("there are fewer schemas than suffixes")
}

/// Whether the name of an import is a plain relative path. A file at the path of a well-known import would become a
/// reference of the schemas that are registered without one.
pub(crate) fn is_own_path(name: &str) -> bool {
    let is_plain = |part: &str| {
        part.starts_with(|first: char| first.is_ascii_alphanumeric())
            && part.chars().all(|letter| letter.is_ascii_alphanumeric() || "._-".contains(letter))
    };
    name.split('/').all(is_plain) && !name.starts_with("google/") && !name.starts_with("confluent/")
}

/// Whether a schema is a union that a manifest would otherwise take for its only branch.
pub(crate) fn is_union_of_one(version: &CatalogVersion) -> bool {
    version.format == Format::Avro
        && version.references.is_empty()
        && serde_json::from_str::<[Value; 1]>(&version.schema).is_ok()
}

fn setting(value: &str) -> Yaml {
    value.parse::<bool>().map_or_else(|_| Yaml::text(value), |flag| Yaml::Literal(flag.into()))
}

/// The metadata of a version, unless it fixes the version's number, which would block the next one.
fn metadata(metadata: &Value) -> Option<Yaml> {
    let parts = ["tags", "properties", "sensitive"].into_iter().filter(|key| !metadata[key].is_null());
    let parts: Vec<_> = parts.map(|key| (key.to_owned(), Yaml::from(&metadata[key]))).collect();
    (!parts.is_empty() && metadata["properties"]["confluent:version"].is_null()).then_some(Yaml::Map(parts))
}

/// The rule set of a version, unless it has more than lists of rules. `apply` leaves undeclared rules alone.
fn rules(set: &Value) -> Option<Yaml> {
    let rule = |rule: &Value| {
        let fields = rule.as_object().into_iter().flatten();
        let fields = fields.filter(|(_, value)| !matches!(value, Value::Null | Value::Bool(false)));
        let fields = fields.map(|(key, value)| match (key.as_str(), value) {
            ("kind" | "mode", Value::String(word)) => (key.clone(), Yaml::Text(word.to_lowercase())),
            _ => (key.to_snake_case(), Yaml::from(value)),
        });
        Yaml::Map(fields.collect())
    };
    let mut lists = Vec::new();
    for (key, list) in set.as_object()?.iter().filter(|(_, list)| !list.is_null()) {
        lists.push((key.strip_suffix("Rules")?.to_owned(), Yaml::List(list.as_array()?.iter().map(rule).collect())));
    }
    (!lists.is_empty()).then_some(Yaml::Map(lists))
}
