//! Adds and changes the entries of `schemas` during a pull.

use super::declarations::{PullError, SchemaEntry};
use super::placement::{Placement, PulledFile};
use super::targets::Target;
use crate::import::internal::VersionKey;
use crate::import::schemas::{free_name, is_own_path, is_union_of_one};
use crate::internal::ir::subject_context;
use crate::yaml::{Style, Yaml};

/// The directory of new files. The project's own schemas do not look for their imports there.
const DIRECTORY: &str = "schemas/external";

impl<'a> Placement<'a> {
    /// Declares the schema of a topic, under the name that the topic has for it, if any.
    pub(super) fn entry_for_topic(&mut self, target: &Target<'_>, key: VersionKey<'a>) -> Result<String, PullError> {
        // Topics with equal keys get one key type, so that they can be joined.
        if target.is_key() && target.schema.is_none() {
            let catalog = self.copies.catalog;
            let is_twin =
                |other: VersionKey<'_>| other.0.ends_with("-key") && catalog.version(other) == catalog.version(key);
            let twin = self.placed.iter().find(|(_, other)| is_twin(**other));
            if let Some(name) = twin.and_then(|(path, _)| self.existing_entry(path)) {
                return Ok(name);
            }
        }
        let manifest = target.topic.map_or("", |(topic, _)| topic.manifest.as_str());
        let record = target.record.clone().or(self.document(key)?.record_name());
        let name = target.schema.clone().unwrap_or_else(|| self.free_name(record.as_deref(), key.0, ""));
        let path = self.free_path(manifest, &[&name], key);
        self.add_entry(&name, manifest, &path, key)?;
        Ok(name)
    }

    /// A name that no entry has, and that no topic expects for another schema.
    pub(super) fn free_name(&self, record: Option<&str>, subject: &str, suffix: &str) -> String {
        let topics = &self.copies.declarations.topics;
        let taken = self.entries.keys().chain(topics.iter().flat_map(|topic| topic.keys.iter().chain(&topic.values)));
        free_name(record, subject, suffix, &taken.cloned().collect())
    }

    /// A path for a new file, from the first of `stems` that is a plain relative path.
    pub(super) fn free_path(&self, manifest: &str, stems: &[&str], key: VersionKey<'_>) -> String {
        let extension = self.copies.catalog.version(key).extension();
        let stem = stems.iter().copied().find(|stem| is_own_path(stem)).unwrap_or("schema");
        let stem = format!("{}{DIRECTORY}/{stem}", directory(manifest));
        let is_taken = |path: &str| {
            let mut known = self.entries.values().map(|entry| &entry.path).chain(self.placed.keys());
            known.any(|known| known.eq_ignore_ascii_case(path))
                || (self.copies.files.read(path).is_ok() && !self.copies.has_text(path, key))
        };
        let numbered = (2..=u32::MAX).map(|number| format!("{stem}-{number}{extension}"));
        let mut paths = std::iter::once(format!("{stem}{extension}")).chain(numbered);
        paths.find(|path| !is_taken(path)).expect("there are fewer files than suffixes")
    }

    pub(super) fn add_entry(
        &mut self,
        name: &str,
        manifest: &str,
        path: &str,
        key: VersionKey<'_>,
    ) -> Result<(), PullError> {
        let version = self.copies.catalog.version(key);
        let from_root = || "../".repeat(manifest.matches('/').count()) + path;
        let file = path.strip_prefix(directory(manifest)).map_or_else(from_root, str::to_owned);
        self.entries.insert(name.to_owned(), SchemaEntry::new(manifest, path.to_owned(), version.format));
        self.set_field(name, &[], Yaml::Text(file))?;
        if is_union_of_one(version) { self.set_field(name, &["type"], Yaml::text("union")) } else { Ok(()) }
    }

    /// The entry of a placed file, preferably one with a `subject`. A file that is only imported gets one.
    pub(super) fn entry_of(&mut self, path: &str, manifest: &str) -> Result<String, PullError> {
        if let Some(name) = self.existing_entry(path) {
            return Ok(name);
        }
        let key = self.placed[path];
        let name = self.free_name(self.document(key)?.record_name().as_deref(), key.0, "");
        self.add_entry(&name, manifest, path, key)?;
        self.set_subject(&name, key.0, None)?;
        Ok(name)
    }

    pub(super) fn existing_entry(&self, path: &str) -> Option<String> {
        let entries = self.entries.iter().filter(|(_, entry)| entry.path == path);
        entries.min_by_key(|(_, entry)| entry.subject.is_none()).map(|(name, _)| name.clone())
    }

    /// Declares the subject of an entry. It is external, unless another entry declares it as the project's own.
    pub(super) fn set_subject(&mut self, name: &str, subject: &str, version: Option<u32>) -> Result<(), PullError> {
        let (subject, is_prefixed) = self.declared_name(subject);
        let is_external = !self.entries.values().any(|it| it.is_own_subject() && it.subject.as_ref() == Some(&subject));
        let mut fields = vec![("subject", Yaml::text(&subject))];
        fields.extend(version.map(|number| ("version", Yaml::Literal(number.into()))));
        fields.extend(is_external.then(|| ("external", Yaml::Literal(true.into()))));
        fields.extend((is_external && is_prefixed).then(|| ("prefixed", Yaml::Literal(true.into()))));
        let entry =
            SchemaEntry { subject: Some(subject), version, is_external, is_prefixed, ..self.entries[name].clone() };
        self.entries.insert(name.to_owned(), entry);
        fields.into_iter().try_for_each(|(key, value)| self.set_field(name, &[key], value))
    }

    /// A subject without the prefix of the environment, and whether it had that prefix.
    pub(super) fn declared_name(&self, subject: &str) -> (String, bool) {
        let prefix = self.copies.declarations.prefix_in(subject);
        let (context, name) = subject_context(subject);
        (format!("{context}{}", &name[prefix.len()..]), !prefix.is_empty())
    }

    /// Lists references in this order, which is part of a version's identity.
    pub(super) fn set_references(&mut self, name: &str, new: &[(String, String)]) -> Result<(), PullError> {
        let old = self.entries[name].references.clone();
        if old.len() <= new.len() && old.iter().zip(new).all(|(old, new)| old.0 == new.0) {
            let mut changed = new.iter().filter(|reference| !old.contains(reference));
            return changed.try_for_each(|(key, to)| self.set_field(name, &["references", key], Yaml::text(to)));
        }
        self.set_field(
            name,
            &["references"],
            Yaml::Map(new.iter().map(|(key, to)| (key.clone(), Yaml::text(to))).collect()),
        )
    }

    pub(super) fn set_field(&mut self, name: &str, keys: &[&str], value: Yaml) -> Result<(), PullError> {
        let manifest = self.entries[name].manifest.clone();
        self.set(&manifest, &[&["schemas", name][..], keys].concat(), value)
    }

    pub(super) fn set(&mut self, manifest: &str, keys: &[&str], value: Yaml) -> Result<(), PullError> {
        let project = self.copies.declarations.project;
        let original = project.file(manifest).map_or("", |file| project.text(file));
        let text = self.pulled.files.get(manifest).map_or(original, |file| file.text.as_str());
        let shown = value.flow(Style::Manifest);
        let text = crate::edit::set(text, keys, value).ok_or_else(|| {
            PullError::new(
                format!("`{}` in `{manifest}` cannot be set to `{shown}`, because it may be shared", keys.join(".")),
                "write that declaration without a YAML anchor or alias",
            )
        })?;
        self.pulled.files.insert(manifest.to_owned(), PulledFile { text, origin: None });
        Ok(())
    }
}

/// The directory of a file, with its final slash.
fn directory(path: &str) -> &str {
    &path[..path.rfind('/').map_or(0, |slash| slash + 1)]
}
