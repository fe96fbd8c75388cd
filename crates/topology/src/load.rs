//! Reads a manifest and the files that it names.
//!
//! This is the entry point of the crate: one call turns bytes into findings and a topology. Other files are read
//! through [`ProjectFiles`], so that a project can be on disk, in a git revision or in a test.

use std::io;

use schema::Span;
use typed_arena::Arena;

use crate::diagnostic::{Diagnostic, Severity};
use crate::findings::Findings;
use crate::internal::ir::Topology;
use crate::resolve::{self, Project};
use crate::source::{Location, Sources};
use crate::{encoding, explain, limit, syntax};

pub use crate::files::{DirectoryEntry, ProjectFiles};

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
}

/// Files that can be read but not listed.
struct ReadOnly<'r>(&'r dyn Fn(&str) -> io::Result<Vec<u8>>);

impl ProjectFiles for ReadOnly<'_> {
    fn read(&self, path: &str) -> io::Result<Vec<u8>> {
        self.0(path)
    }

    fn list(&self, _directory: &str) -> io::Result<Vec<DirectoryEntry>> {
        Err(io::Error::new(io::ErrorKind::Unsupported, "this project cannot list directories"))
    }
}

/// Reads a manifest like [`load_project`], except that a glob pattern in `include` is an error.
///
/// `read` returns the bytes of another project file, given its path relative to the manifest.
pub fn load(name: &str, text: impl Into<Vec<u8>>, read: &dyn Fn(&str) -> io::Result<Vec<u8>>) -> Loaded {
    load_project(name, text, &ReadOnly(read))
}

/// Reads a manifest, the files that it includes, and their schemas.
///
/// `name` is the path of the manifest as findings show it. No environment is selected in the result; see
/// [`Topology::select`].
pub fn load_project(name: &str, text: impl Into<Vec<u8>>, files: &dyn ProjectFiles) -> Loaded {
    let mut sources = Sources::default();
    let bytes = text.into();
    if bytes.len() > limit::FILE_BYTES {
        return too_large(name, sources);
    }
    let (text, fault) = encoding::decode(bytes);
    let file_name = name.rsplit_once('/').map_or(name, |(_, file_name)| file_name);
    let manifest = sources.add_at(name.to_owned(), file_name.to_owned(), text.clone());
    if let Some(fault) = fault {
        let diagnostics = vec![fault.finding(manifest)];
        crate::secret::conceal_written(&mut sources, &diagnostics);
        return Loaded { sources, topology: None, diagnostics };
    }
    let mut findings = Findings::new();
    let texts = Arena::new();
    let root = syntax::parse(manifest, &text, &mut findings);
    if let Some(finding) = resolve::too_new(&root) {
        let diagnostics = vec![finding];
        crate::secret::conceal_written(&mut sources, &diagnostics);
        return Loaded { sources, topology: None, diagnostics };
    }
    let rules: Vec<_> = explain::rules().collect();
    let mut project = Project { sources: &mut sources, files, rules: &rules };
    let included = resolve::included(&root, &texts, &mut project, &mut findings);
    let topology = resolve::resolve(&root, &included, &mut project, &mut findings);
    let (secrets, diagnostics) = (findings.concealed().to_vec(), findings.finish());
    crate::secret::conceal_written(&mut sources, &diagnostics);
    for place in secrets {
        sources.conceal(place);
    }
    let diagnostics = diagnostics.into_iter().map(|found| crate::secret::without_secret(found, &sources)).collect();
    Loaded { sources, topology, diagnostics }
}

fn too_large(name: &str, mut sources: Sources) -> Loaded {
    let manifest = sources.add(name, "");
    let message = format!("the manifest is larger than {} MiB", limit::FILE_BYTES >> 20);
    let finding = Diagnostic::error("file::too-large", message)
        .label(Location { file: manifest, span: Span::new(0, 0) }, "the file was not read")
        .help("split it into several files with `include`");
    Loaded { sources, topology: None, diagnostics: vec![finding] }
}

#[cfg(test)]
mod tests;
