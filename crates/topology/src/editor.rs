//! Answers an editor's queries about a project: completion, hover, navigation and rename.
//!
//! Positions are byte offsets; the language server converts them. A [`Project`] holds only the result of loading, and
//! each query builds any other data that it needs, so that a keystroke costs no more than `lint`.
//!
//! * `outline`: the structure of YAML that may not parse.
//! * `cursor`: what the grammar expects at a position.
//! * `complete`, `variables`: completion, and the names that are in scope in an expression.
//! * `index`: every declaration of a name and every reference to it.
//! * `navigate`, `hover`: definitions, references and descriptions.
//! * `rename`, `was`: renaming, and the `was` key that a rename adds.

mod outline;
mod cursor;
mod complete;
mod variables;
pub(crate) mod index;
mod navigate;
mod hover;
mod rename;
mod was;
#[cfg(test)]
pub(crate) mod tests;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;

pub use complete::{Completion, CompletionKind, Completions};
pub use rename::RenameError;

use crate::diagnostic::Fix;
use crate::internal::load::{DirectoryEntry, Loaded, ProjectFiles, load_project};
use crate::source::FileId;

/// A loaded project, with the exact text of its files. In [`Loaded::sources`], by contrast, secrets are concealed.
pub struct Project {
    /// The result of loading the project.
    pub loaded: Loaded,
    pub(crate) manifest: String,
    /// Every file that was read, by its path relative to the manifest.
    pub(crate) texts: BTreeMap<String, String>,
}

/// Reads files from `replaced` first, and records the text of every file that is read.
struct Recorder<'f> {
    files: &'f dyn ProjectFiles,
    replaced: &'f BTreeMap<String, String>,
    read: RefCell<BTreeMap<String, String>>,
}

impl Project {
    /// Loads the project whose manifest has this file name.
    ///
    /// This invalidates the `proc_macro2` spans of the current thread, which would otherwise accumulate with every load.
    pub fn load(manifest: &str, files: &dyn ProjectFiles) -> io::Result<Self> {
        Self::load_with(manifest, &BTreeMap::new(), files)
    }

    fn load_with(manifest: &str, replaced: &BTreeMap<String, String>, files: &dyn ProjectFiles) -> io::Result<Self> {
        proc_macro2::extra::invalidate_current_thread_spans();
        let recorder = Recorder { files, replaced, read: RefCell::default() };
        let mut loaded = load_project(manifest, recorder.read(manifest)?, &recorder);
        if let Some(topology) = &mut loaded.topology {
            crate::internal::rust::read_lock(topology, files);
        }
        Ok(Self { loaded, manifest: manifest.to_owned(), texts: recorder.read.into_inner() })
    }

    /// The file with this path, which is relative to the manifest.
    pub fn file(&self, path: &str) -> Option<FileId> {
        self.loaded.sources.iter().find(|(_, source)| source.path() == path).map(|(file, _)| file)
    }

    /// The path of a file, relative to the manifest.
    pub fn path(&self, file: FileId) -> &str {
        self.loaded.sources.get(file).path()
    }

    /// The text of a file, including its secrets.
    pub fn text(&self, file: FileId) -> &str {
        self.texts.get(self.path(file)).unwrap_or(&self.loaded.sources.get(file).text)
    }

    /// The project as it would be after edits that do not overlap.
    pub(crate) fn edited(&self, edits: &[Fix], files: &dyn ProjectFiles) -> io::Result<Self> {
        let mut texts = self.texts.clone();
        for file in edits.iter().map(|edit| edit.location.file).collect::<BTreeSet<_>>() {
            texts.insert(self.path(file).to_owned(), self.applied(file, edits));
        }
        // The cached text of a file that is not UTF-8 was decoded lossily. Drop it, so that the file is read again and
        // its encoding error is still reported.
        texts.retain(|path, text| {
            !text.contains(char::REPLACEMENT_CHARACTER)
                || files.read(path).is_ok_and(|raw| str::from_utf8(&raw).is_ok())
        });
        Self::load_with(&self.manifest, &texts, files)
    }

    /// The project as it would be with these files, which need not exist.
    pub(crate) fn with_files(&self, texts: &BTreeMap<String, String>, files: &dyn ProjectFiles) -> io::Result<Self> {
        Self::load_with(&self.manifest, texts, files)
    }

    /// The text of a file after the edits that apply to it.
    pub(crate) fn applied(&self, file: FileId, edits: &[Fix]) -> String {
        let mut edits: Vec<&Fix> = edits.iter().filter(|edit| edit.location.file == file).collect();
        edits.sort_by_key(|edit| edit.location);
        let mut text = self.text(file).to_owned();
        for edit in edits.into_iter().rev() {
            text.replace_range(edit.location.span.range(), &edit.replacement);
        }
        text
    }

    /// The manifest and the files that it includes.
    pub(crate) fn manifests(&self) -> impl Iterator<Item = FileId> {
        self.loaded.sources.iter().map(|(file, _)| file).filter(|file| self.is_manifest(*file))
    }

    fn is_manifest(&self, file: FileId) -> bool {
        let path = self.path(file);
        // An included file that is still empty is missing from `includes`, so also accept any YAML file that is not in
        // `files`.
        let is_yaml = Path::new(path).extension().is_some_and(|extension| extension == "yaml" || extension == "yml");
        path == self.manifest
            || self.loaded.topology.as_ref().is_some_and(|topology| {
                topology.includes.contains_key(&file) || (is_yaml && !topology.files.contains_key(&file))
            })
    }
}

impl std::fmt::Debug for Project {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Project").field("manifest", &self.manifest).finish_non_exhaustive()
    }
}

impl ProjectFiles for Recorder<'_> {
    fn read(&self, path: &str) -> io::Result<Vec<u8>> {
        let bytes = match self.replaced.get(path) {
            Some(text) => text.clone().into_bytes(),
            None => self.files.read(path)?,
        };
        self.read.borrow_mut().insert(path.to_owned(), String::from_utf8_lossy(&bytes).into_owned());
        Ok(bytes)
    }

    fn list(&self, directory: &str) -> io::Result<Vec<DirectoryEntry>> {
        self.files.list(directory)
    }
}
