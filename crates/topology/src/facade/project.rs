//! The views of loaded projects.

use std::collections::BTreeMap;
use std::{fmt, io};

use super::topology::Topology;
use crate::diagnostic::{Diagnostic, Fix, Severity};
use crate::internal::editor::{self, Completions, RenameError};
use crate::internal::ir::Date;
use crate::internal::load::{self, ProjectFiles};
use crate::source::{FileId, Location, Sources};

/// A manifest that has been read.
#[derive(Debug)]
pub struct Loaded {
    /// The manifest, the files that it includes, and every schema file that was read.
    pub sources: Sources,
    /// The parts of the topology that could be resolved; `None` if the manifest is not a mapping, or has a later
    /// version.
    ///
    /// Nodes that an error made unresolvable are omitted, so the topology is complete only if there is no error
    /// ([`Loaded::is_whole`]). Nothing may be generated or applied from an incomplete topology, and checks for
    /// *missing* declarations, such as a topic without a consumer, are meaningless for it.
    pub topology: Option<Topology>,
    /// All findings, in source order.
    pub diagnostics: Vec<Diagnostic>,
}

impl Loaded {
    /// Whether the topology is complete, because no finding is an error.
    pub fn is_whole(&self) -> bool {
        self.topology.is_some() && self.diagnostics.iter().all(|finding| finding.severity < Severity::Error)
    }

    fn of(load::Loaded { sources, topology, diagnostics }: load::Loaded) -> Self {
        Self { sources, topology: topology.map(Topology::new), diagnostics }
    }

    fn to_model(&self) -> load::Loaded {
        let topology = self.topology.as_ref().map(|topology| topology.model().into_owned());
        load::Loaded { sources: self.sources.clone(), topology, diagnostics: self.diagnostics.clone() }
    }
}

/// Reads a manifest like [`load_project`], except that a glob pattern in `include` is an error.
///
/// `read` returns the bytes of another project file, given its path relative to the manifest.
pub fn load(name: &str, text: impl Into<Vec<u8>>, read: &dyn Fn(&str) -> io::Result<Vec<u8>>) -> Loaded {
    Loaded::of(load::load(name, text, read))
}

/// Reads a manifest, the files that it includes, and their schemas.
///
/// `name` is the path of the manifest as findings show it. No environment is selected in the result; see
/// [`Topology::select`].
pub fn load_project(name: &str, text: impl Into<Vec<u8>>, files: &dyn ProjectFiles) -> Loaded {
    Loaded::of(load::load_project(name, text, files))
}

/// Returns all findings about a manifest, in source order. The expiry dates of policy exemptions are ignored.
pub fn check(loaded: &Loaded) -> Vec<Diagnostic> {
    check_on(loaded, None)
}

/// Like [`check()`], but treats a policy exemption whose last day is before `today` as expired.
pub fn check_on(loaded: &Loaded, today: Option<Date>) -> Vec<Diagnostic> {
    crate::check::check_on(&loaded.to_model(), today)
}

/// Returns the findings of the lint rules, without the manifest's `allow` entries and lint levels.
pub fn lint(topology: &Topology) -> Vec<Diagnostic> {
    crate::lint::lint(&topology.model())
}

/// A loaded project, with the exact text of its files. In [`Loaded::sources`], by contrast, secrets are concealed.
pub struct Project {
    /// The result of loading the project.
    pub loaded: Loaded,
    manifest: String,
    texts: BTreeMap<String, String>,
}

impl Project {
    /// Loads the project whose manifest has this file name.
    pub fn load(manifest: &str, files: &dyn ProjectFiles) -> io::Result<Self> {
        let editor::Project { loaded, manifest, texts } = editor::Project::load(manifest, files)?;
        Ok(Self { loaded: Loaded::of(loaded), manifest, texts })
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

    forward! {
        |project| project.to_model();

        /// The suggestions at an offset.
        fn complete(file: FileId, offset: usize, files: &dyn ProjectFiles) -> Option<Completions>;

        /// The location and text of the name at an offset, if that name can be renamed.
        fn prepare_rename(file: FileId, offset: usize) -> Result<(Location, String), RenameError>;

        /// The edits that rename the name at an offset to `new`.
        fn rename(at: (FileId, usize), new: &str, files: &dyn ProjectFiles) -> Result<Vec<Fix>, RenameError>;

        /// The declaration of the name at an offset.
        fn definitions(file: FileId, offset: usize) -> Vec<Location>;

        /// Where the name at an offset is used, apart from its declaration.
        fn references(file: FileId, offset: usize) -> Vec<Location>;

        /// The description of the name or key at an offset.
        fn hover(file: FileId, offset: usize) -> Option<String>;
    }

    fn to_model(&self) -> editor::Project {
        editor::Project { loaded: self.loaded.to_model(), manifest: self.manifest.clone(), texts: self.texts.clone() }
    }
}

impl fmt::Debug for Project {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Project").field("manifest", &self.manifest).finish_non_exhaustive()
    }
}
