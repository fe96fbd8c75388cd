//! Reads a manifest and the files that it names.
//!
//! This is the entry point of the crate: one call turns bytes into findings and a topology. Other files are read
//! through a callback, so that a project can be on disk, in a git revision or in a test.

use std::io;

use schema::Span;

use crate::diagnostic::{Diagnostic, Severity};
use crate::encoding;
use crate::findings::Findings;
use crate::ir::Topology;
use crate::resolve::{self, Project};
use crate::source::{Location, Sources};
use crate::syntax::{self, limit};

/// A manifest that has been read.
#[derive(Debug)]
pub struct Loaded {
    /// The manifest and every schema file that was read.
    pub sources: Sources,
    /// The parts of the topology that could be resolved; `None` if the manifest is not a mapping.
    ///
    /// Nodes that an error made unresolvable are omitted. The topology is complete exactly if there is no error
    /// ([`Loaded::is_whole`]). Only then may anything be generated or applied from it, and only then are checks for
    /// *missing* declarations (a topic without a consumer) meaningful.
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

/// Reads a manifest.
///
/// `name` identifies the manifest in findings. `read` returns the bytes of another project file, given its path
/// relative to the manifest with `/` as the separator.
pub fn load(name: &str, text: impl Into<Vec<u8>>, read: &dyn Fn(&str) -> io::Result<Vec<u8>>) -> Loaded {
    let mut sources = Sources::default();
    let bytes = text.into();
    if bytes.len() > limit::FILE_BYTES {
        return too_large(name, sources);
    }
    let (text, fault) = encoding::decode(bytes);
    let manifest = sources.add(name, text.clone());
    if let Some(fault) = fault {
        return Loaded { sources, topology: None, diagnostics: vec![fault.finding(manifest)] };
    }
    let mut findings = Findings::new();
    let tree = syntax::parse(manifest, &text, &mut findings);
    let mut project = Project { sources: &mut sources, read };
    let topology = resolve::resolve(&tree, &mut project, &mut findings);
    findings.concealed().iter().for_each(|place| sources.conceal(*place));
    Loaded { sources, topology, diagnostics: findings.finish() }
}

fn too_large(name: &str, mut sources: Sources) -> Loaded {
    let manifest = sources.add(name, "");
    let message = format!("the manifest is larger than {} MiB", limit::FILE_BYTES >> 20);
    let finding = Diagnostic::error("file::too-large", message)
        .label(Location { file: manifest, span: Span::new(0, 0) }, "the file was not read")
        .help("split the system into several topologies");
    Loaded { sources, topology: None, diagnostics: vec![finding] }
}

#[cfg(test)]
mod tests;
