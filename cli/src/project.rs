//! Selects the project and the environment that the global options name, and reads input files.

use std::io::{self, Read};
use std::path::{Path, PathBuf};

use operate::internal::project::{self, Reporter, without_byte_order_mark};
pub(crate) use operate::internal::project::{OnDisk, Project, read_file, today};
use topology::Diagnostic;
use topology::internal::ir::{Environment, Topology};
use topology::source::Sources;

use crate::args::Global;
use crate::failure::Failure;
use crate::terminal::Terminal;

impl Global {
    pub(crate) fn project(&self) -> Result<Project, Failure> {
        Project::load(self.manifest.as_deref(), self.env.as_deref())
    }

    /// The project directory, without reading the manifest; `None` if there is no manifest.
    pub(crate) fn root(&self) -> Option<PathBuf> {
        project::root(self.manifest.as_deref())
    }

    /// The environment of `--env`, or else the first.
    pub(crate) fn environment<'t>(&self, topology: &'t Topology) -> Result<&'t Environment, Failure> {
        project::environment(topology, self.env.as_deref())
    }
}

impl Reporter for Terminal {
    fn report_findings(self, sources: &Sources, diagnostics: &[Diagnostic]) {
        self.findings(sources, diagnostics);
    }
}

/// Reads a file of any length, or else stdin. Returns a name for it in messages, and its content.
pub(crate) fn read_input(file: Option<&Path>) -> Result<(String, Vec<u8>), Failure> {
    let name = file.map_or_else(|| "stdin".to_owned(), |file| format!("`{}`", file.display()));
    let mut bytes = Vec::new();
    let read = match file {
        Some(file) => worktree::Files::NAMED.open_regular(file).and_then(|mut file| file.read_to_end(&mut bytes)),
        None => io::stdin().read_to_end(&mut bytes),
    };
    read.map_err(|error| Failure::usage(format!("{name} could not be read")).because(&error))?;
    Ok((name, without_byte_order_mark(bytes)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_input_file_is_not_cut_at_the_size_limit_of_a_manifest() {
        let file = tempfile::NamedTempFile::new().unwrap();
        file.as_file().set_len(65 << 20).unwrap();
        assert_eq!(read_input(Some(file.path())).unwrap().1.len(), 65 << 20);
    }
}
