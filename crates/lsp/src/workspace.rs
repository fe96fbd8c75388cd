//! The open documents, and the projects that they belong to.
//!
//! A project is read from the open documents first and then from disk. It is cached until one of its files changes.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;
use std::path::{Component, Path, PathBuf};
use std::rc::Rc;

use serde_json::{Value, json};
use topology::Diagnostic;
use topology::internal::editor::Project;
use topology::internal::load::{DirectoryEntry, ProjectFiles};
use topology::source::{FileId, Location};

use crate::lines::{Encoding, Lines};
use crate::protocol::{Position, Range};
use crate::{Host, uri};

const MANIFEST: &str = "topology.yaml";

pub(crate) struct Workspace {
    host: Host,
    pub(crate) encoding: Encoding,
    pub(crate) documents: BTreeMap<PathBuf, Document>,
    /// By the path of the manifest; `None` where there is no manifest.
    projects: BTreeMap<PathBuf, Option<Rc<Analysis>>>,
}

/// A file that is open in the editor.
pub(crate) struct Document {
    /// Its URI, as the editor writes it.
    pub(crate) uri: String,
    pub(crate) version: Option<i64>,
    pub(crate) text: String,
}

/// A project with its findings.
pub(crate) struct Analysis {
    /// The directory of the manifest.
    pub(crate) root: PathBuf,
    pub(crate) project: Project,
    pub(crate) findings: Vec<Diagnostic>,
}

/// The files of one project.
pub(crate) struct Overlay<'w> {
    workspace: &'w Workspace,
    root: &'w Path,
}

/// Converts the locations of one project to and from the protocol's.
pub(crate) struct Locator<'w> {
    workspace: &'w Workspace,
    analysis: &'w Analysis,
    lines: RefCell<BTreeMap<FileId, Lines<'w>>>,
}

impl Workspace {
    pub(crate) fn new(host: Host) -> Self {
        Self { host, encoding: Encoding::Utf16, documents: BTreeMap::new(), projects: BTreeMap::new() }
    }

    /// Invalidates the projects that have read a file.
    pub(crate) fn invalidate(&mut self, path: &Path) {
        self.projects.retain(|_, analysis| analysis.as_ref().is_none_or(|analysis| analysis.file(path).is_none()));
    }

    /// Invalidates all projects, because files on disk may have changed.
    pub(crate) fn invalidate_all(&mut self) {
        self.projects.clear();
    }

    /// The first project that reads a file. Tries the configured manifest, those above the file, and then open ones.
    pub(crate) fn project_of(&mut self, path: &Path) -> Option<(Rc<Analysis>, FileId)> {
        let above = path.ancestors().skip(1).map(|directory| directory.join(MANIFEST));
        // A manifest with another name is recognised while it is open.
        let open = self.documents.iter().filter(|(manifest, document)| {
            manifest.parent().is_some_and(|root| path.starts_with(root)) && is_manifest(manifest, &document.text)
        });
        let open: Vec<PathBuf> = open.map(|(manifest, _)| manifest.clone()).collect();
        let configured = self.host.manifest.as_deref().map(normalized);
        configured.into_iter().chain(above).chain(open).find_map(|manifest| {
            let analysis = self.analysis(&manifest)?;
            let file = analysis.file(path)?;
            Some((analysis, file))
        })
    }

    pub(crate) fn files<'w>(&'w self, root: &'w Path) -> Overlay<'w> {
        Overlay { workspace: self, root }
    }

    pub(crate) fn locator<'w>(&'w self, analysis: &'w Analysis) -> Locator<'w> {
        Locator { workspace: self, analysis, lines: RefCell::default() }
    }

    pub(crate) fn uri(&self, path: &Path) -> String {
        self.documents.get(path).map_or_else(|| uri::of_path(path), |document| document.uri.clone())
    }

    fn analysis(&mut self, manifest: &Path) -> Option<Rc<Analysis>> {
        if !self.projects.contains_key(manifest) {
            let analysis = self.analyse(manifest).map(Rc::new);
            self.projects.insert(manifest.to_owned(), analysis);
        }
        self.projects[manifest].clone()
    }

    fn analyse(&self, manifest: &Path) -> Option<Analysis> {
        let root = manifest.parent()?;
        let project = Project::load(manifest.file_name()?.to_str()?, &self.files(root)).ok()?;
        let findings = topology::internal::check_on(&project.loaded, (self.host.today)());
        Some(Analysis { root: root.to_owned(), project, findings })
    }
}

impl Analysis {
    pub(crate) fn path(&self, file: FileId) -> PathBuf {
        self.root.join(self.project.path(file))
    }

    fn file(&self, path: &Path) -> Option<FileId> {
        self.project.file(path.strip_prefix(&self.root).ok()?.to_str()?)
    }
}

impl ProjectFiles for Overlay<'_> {
    fn read(&self, path: &str) -> io::Result<Vec<u8>> {
        let path = self.root.join(path);
        let open = self.workspace.documents.get(&path);
        open.map_or_else(|| (self.workspace.host.read)(&path), |document| Ok(document.text.clone().into_bytes()))
    }

    /// Also lists the open documents that have not been saved yet.
    fn list(&self, directory: &str) -> io::Result<Vec<DirectoryEntry>> {
        let absolute = self.root.join(directory);
        let open = self.workspace.documents.keys().filter_map(|path| {
            let mut rest = path.strip_prefix(&absolute).ok()?.iter();
            Some(DirectoryEntry { name: rest.next()?.to_str()?.to_owned(), is_directory: rest.next().is_some() })
        });
        let mut entries: Vec<_> = open.collect();
        match (self.workspace.host.list)(self.root, directory) {
            Ok(saved) => entries.extend(saved),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => return Err(error),
        }
        entries.sort_unstable();
        entries.dedup();
        Ok(entries)
    }
}

impl Locator<'_> {
    pub(crate) fn offset(&self, file: FileId, position: Position) -> usize {
        self.with_lines(file, |lines| lines.offset(position))
    }

    pub(crate) fn bytes(&self, file: FileId, bytes: std::ops::Range<usize>) -> Range {
        self.with_lines(file, |lines| lines.range(bytes))
    }

    pub(crate) fn range(&self, location: Location) -> Range {
        self.bytes(location.file, location.span.range())
    }

    pub(crate) fn uri(&self, file: FileId) -> String {
        self.workspace.uri(&self.analysis.path(file))
    }

    pub(crate) fn location(&self, location: Location) -> Value {
        json!({ "uri": self.uri(location.file), "range": self.range(location) })
    }

    fn with_lines<R>(&self, file: FileId, convert: impl FnOnce(&Lines<'_>) -> R) -> R {
        convert(self.lines.borrow_mut().entry(file).or_insert_with(|| {
            let lines = Lines::new(self.analysis.project.text(file), self.workspace.encoding);
            let is_open = self.workspace.documents.contains_key(&self.analysis.path(file));
            if is_open { lines } else { lines.without_byte_order_mark() }
        }))
    }
}

/// Whether a file is YAML with the top-level key `topology`.
fn is_manifest(path: &Path, text: &str) -> bool {
    path.extension().is_some_and(|extension| extension == "yaml" || extension == "yml")
        && text.trim_start_matches('\u{feff}').lines().any(|line| line.starts_with("topology:"))
}

/// A path without `..`, as editors name files.
fn normalized(path: &Path) -> PathBuf {
    let mut normal = PathBuf::new();
    for component in path.components() {
        if component == Component::ParentDir {
            normal.pop();
        } else {
            normal.push(component);
        }
    }
    normal
}
