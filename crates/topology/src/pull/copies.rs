//! Compares the files of a project with registered versions, as a registry does: without formatting and comments.

use std::io;

use schema::{Document, Source, Strictness};

use super::declarations::Declarations;
use crate::import::internal::{Catalog, VersionKey};
use crate::internal::load::ProjectFiles;

/// The project before the pull, and the registry.
#[derive(Clone, Copy)]
pub(super) struct Copies<'a> {
    pub(super) declarations: &'a Declarations<'a>,
    pub(super) catalog: &'a Catalog,
    pub(super) files: &'a dyn ProjectFiles,
}

impl<'a> Copies<'a> {
    /// Whether a file has content, or cannot be read.
    pub(super) fn exists(self, path: &str) -> bool {
        match self.files.read(path) {
            Ok(bytes) => !bytes.is_empty(),
            Err(error) => error.kind() != io::ErrorKind::NotFound,
        }
    }

    /// Whether a file would be this version if it had the version's references.
    pub(super) fn has_text(self, path: &str, key: VersionKey<'_>) -> bool {
        let Some(text) = self.files.read(path).ok().and_then(|bytes| String::from_utf8(bytes).ok()) else {
            return false;
        };
        let Ok(registered) = self.catalog.document(key) else { return false };
        let source = Source { text: text.into(), ..registered.source().clone() };
        Document::parse(&source, Strictness::Lenient).document.is_some_and(|local| is_same(&local, &registered))
    }

    /// Like [`Self::has_text`], but Avro may be IDL, or distribute its types differently over files.
    pub(super) fn is_copy(self, path: &str, key: VersionKey<'_>) -> bool {
        let resolves_to =
            |registered: Document| self.declarations.schemas_at(path).any(|it| is_same(&it.document, &registered));
        self.has_text(path, key) || self.catalog.document(key).is_ok_and(resolves_to)
    }

    /// Whether the references of a copy are copies too. Versions often differ only in those.
    pub(super) fn is_complete_copy(self, path: &str, key: VersionKey<'_>) -> bool {
        self.is_copy(path, key)
            && self.catalog.references(key).unwrap_or_default().into_iter().all(|(name, target)| {
                self.declarations.referenced(path, name).is_none_or(|file| self.is_complete_copy(&file, target))
            })
    }

    /// The versions of a subject, newest first, including soft-deleted ones.
    pub(super) fn versions(self, subject: &str) -> Vec<VersionKey<'a>> {
        let Some((name, found)) = self.catalog.subjects.get_key_value(subject) else { return Vec::new() };
        found.versions.keys().rev().map(|number| (name.as_str(), *number)).collect()
    }

    /// The versions that are not deleted, newest first.
    pub(super) fn live_versions(self, subject: &str) -> Vec<VersionKey<'a>> {
        self.versions(subject).into_iter().filter(|key| !self.catalog.version(*key).is_deleted).collect()
    }

    /// The version that a file and its references are.
    pub(super) fn version_of(self, path: &str, subject: &str) -> Option<VersionKey<'a>> {
        self.live_versions(subject).into_iter().find(|key| self.is_complete_copy(path, *key))
    }
}

fn is_same(local: &Document, registered: &Document) -> bool {
    let is_other_notation = match (local, registered) {
        (Document::Protobuf(local), Document::Protobuf(registered)) => local.compiled() == registered.compiled(),
        _ => false,
    };
    is_other_notation || local.is_equivalent(registered) || local.normalized() == *registered.source().text
}
