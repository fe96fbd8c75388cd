//! Gives each chosen version a file, and decides whether that file may be replaced.

use std::collections::{BTreeMap, BTreeSet};

use schema::avro::Notation;
use schema::{Document, Format};

use super::copies::Copies;
use super::declarations::{ExternalTopic, PullError, SchemaEntry};
use super::targets::{Selection, Target, Targets};
use super::verification;
use super::versions::{self, Versions};
use crate::import::internal::{Catalog, VersionKey};
use crate::internal::ir::Side;
use crate::internal::load::ProjectFiles;
use crate::yaml::Yaml;

/// What happens to a file that equals no registered version.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LocalEdits {
    /// Nothing is pulled.
    Refuse,
    /// The file is replaced.
    Discard,
}

/// The result of a pull, which the caller writes.
#[derive(Debug)]
pub struct Pulled {
    /// The new and the changed files, by their paths relative to the manifest.
    pub files: BTreeMap<String, PulledFile>,
    /// What the user must review.
    pub warnings: Vec<String>,
}

/// A schema file, or a file of the manifest.
#[derive(Debug)]
pub struct PulledFile {
    /// Its new content.
    pub text: String,
    /// The subject and the version of a schema.
    pub origin: Option<(String, u32)>,
}

/// A pull in progress.
pub(super) struct Placement<'a> {
    pub(super) copies: Copies<'a>,
    pub(super) current: BTreeMap<&'a str, u32>,
    /// The entries, with the changes so far.
    pub(super) entries: BTreeMap<String, SchemaEntry>,
    /// The version that each file has after the pull.
    pub(super) placed: BTreeMap<String, VersionKey<'a>>,
    /// The placed files whose references are yet to be placed, each with the manifest file for new entries.
    unlinked: Vec<(String, String)>,
    edited: BTreeSet<String>,
    pub(super) pulled: Pulled,
}

/// Computes the files of a pull. `catalog` has all versions of the targets' subjects and of their references.
pub fn pull(
    targets: &Targets<'_>,
    catalog: &Catalog,
    files: &dyn ProjectFiles,
    edits: LocalEdits,
) -> Result<Pulled, PullError> {
    let declarations = targets.declarations;
    let copies = Copies { declarations, catalog, files };
    let Versions { chosen, current, warnings } = versions::choose(targets, copies)?;
    let mut placement = Placement {
        copies,
        current,
        entries: declarations.entries.clone(),
        placed: BTreeMap::new(),
        unlinked: Vec::new(),
        edited: BTreeSet::new(),
        pulled: Pulled { files: BTreeMap::new(), warnings },
    };
    let mut added: Vec<(&ExternalTopic, Side, String)> = Vec::new();
    for (target, key) in chosen {
        let name = placement.place_target(target, key)?;
        added.extend(target.topic.filter(|_| target.schema.is_none()).map(|(topic, side)| (topic, side, name)));
    }
    for types in added.chunk_by(|one, other| one.0.name == other.0.name) {
        placement.declare_types(types)?;
    }
    while let Some((path, manifest)) = placement.unlinked.pop() {
        placement.link(&path, &manifest)?;
    }
    if edits == LocalEdits::Refuse && !placement.edited.is_empty() {
        let edited = Vec::from_iter(placement.edited).join("; ");
        let help = "discard the edits with `--force`, or name only the other topics";
        return Err(PullError::new(format!("local edits would be lost: {edited}"), help));
    }
    verification::verify(copies, &placement.pulled)?;
    Ok(placement.pulled)
}

impl<'a> Placement<'a> {
    /// Returns the name of the target's entry.
    fn place_target(&mut self, target: &Target<'_>, key: VersionKey<'a>) -> Result<String, PullError> {
        let document = self.document(key)?;
        let existing = target.schema.clone().filter(|name| self.entries.contains_key(name));
        let name = existing.map_or_else(|| self.entry_for_topic(target, key), Ok)?;
        let entry = self.entries[&name].clone();
        if target.selection != Selection::Omitted || !self.placed.contains_key(&entry.path) {
            self.place(&entry.path, key, &entry.manifest)?;
        }
        // Without `type`, the records are those of the first message, which a new version can displace.
        if let Document::Protobuf(file) = &document
            && entry.record.is_none()
            && let Some(first) = document.record_name()
        {
            match self.copies.declarations.record_name(&name).or_else(|| target.record.clone()) {
                Some(known) if known != first && file.message_indexes(&known).is_some() => {
                    self.set_field(&name, &["type"], Yaml::Text(known))?;
                }
                None if target.topic.is_some() && file.file().messages().count() > 1 => {
                    self.pulled.warnings.push(format!(
                        "schema `{name}` is `{first}`, the first message of `{}`; if the topic has another, set `type`",
                        entry.path
                    ));
                }
                _ => {}
            }
        }
        Ok(name)
    }

    /// Writes `key` and `value` of a topic that had no types.
    fn declare_types(&mut self, types: &[(&ExternalTopic, Side, String)]) -> Result<(), PullError> {
        let topic = types[0].0;
        for side in [Side::Key, Side::Value].into_iter().filter(|side| topic.types(*side).is_empty()) {
            let mut names: Vec<Yaml> = types.iter().filter(|it| it.1 == side).map(|it| Yaml::text(&it.2)).collect();
            let value =
                if names.len() > 1 { Yaml::List(names) } else { names.pop().unwrap_or_else(|| Yaml::text("bytes")) };
            self.set(&topic.manifest, &["topics", &topic.name, side.as_str()], value)?;
        }
        Ok(())
    }

    pub(super) fn document(&self, key: VersionKey<'_>) -> Result<Document, PullError> {
        self.copies.catalog.declarable(key).map_err(|why| {
            let help =
                "ask its owner for a corrected version, or pin another one with `subject`, `external` and `version`";
            PullError::new(format!("{} cannot be used, because {why}", describe(key)), help)
        })
    }

    /// Makes a file a copy of a version.
    pub(super) fn place(&mut self, path: &str, key: VersionKey<'a>, manifest: &str) -> Result<(), PullError> {
        let copies = self.copies;
        let version = copies.catalog.version(key);
        if let Some(&other) = self.placed.get(path) {
            let placed = copies.catalog.version(other);
            if placed.schema == version.schema && placed.references == version.references {
                return Ok(());
            }
            let message = format!("`{path}` cannot be both {} and {}, which differ", describe(other), describe(key));
            return Err(PullError::new(message, "give one of the topics a new schema name; the pull then declares it"));
        }
        self.placed.insert(path.to_owned(), key);
        if !copies.has_text(path, key) {
            if let Some(error) = self.obstacle(path, key) {
                return if copies.is_copy(path, key) { Ok(()) } else { Err(error) };
            }
            if copies.exists(path) && !copies.versions(key.0).into_iter().any(|other| copies.is_copy(path, other)) {
                self.edited.insert(format!("`{path}` equals no version of `{}`", key.0));
            }
            let origin = Some((key.0.to_owned(), key.1));
            self.pulled.files.insert(path.to_owned(), PulledFile { text: version.file_text(), origin });
        }
        self.unlinked.push((path.to_owned(), manifest.to_owned()));
        Ok(())
    }

    /// Why a file cannot be replaced, even with `--force`.
    fn obstacle(&self, path: &str, key: VersionKey<'_>) -> Option<PullError> {
        if self.copies.declarations.owned.contains(path) && self.copies.exists(path) {
            return Some(self.owned_file(path, key));
        }
        let version = self.copies.catalog.version(key);
        let entries = || self.entries.values().filter(|entry| entry.path == path);
        let types: BTreeSet<_> = entries().filter_map(|entry| entry.record.as_ref()).collect();
        let has_more = version.format == Format::Avro && (Notation::of_path(path) != Notation::Json || types.len() > 1);
        (has_more || entries().any(|entry| entry.format != version.format)).then(|| {
            PullError::new(
                format!("`{path}` cannot hold {}, which is one {} schema", describe(key), version.format),
                format!("set the schema's `file` to a new path that ends in `{}`", version.extension()),
            )
        })
    }

    pub(super) fn owned_file(&self, path: &str, key: VersionKey<'_>) -> PullError {
        let (subject, is_prefixed) = self.declared_name(key.0);
        let prefixed = if is_prefixed { ", prefixed: true" } else { "" };
        PullError::new(
            format!("`{path}` differs from {}, but this project's own topics or subjects use the file", describe(key)),
            format!(
                "if it is another team's, declare it under `schemas` with `subject: {subject}, external: true{prefixed}`; if it \
                 is yours, give it a `subject` without `external`"
            ),
        )
    }
}

fn describe((subject, number): VersionKey<'_>) -> String {
    format!("version {number} of `{subject}`")
}
