//! Finds, loads and checks the project that a command works on.

mod files;

use std::ffi::OsStr;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use topology::ir::{Date, Environment};
use topology::name::EnvironmentName;
use topology::source::Sources;
use topology::{Diagnostic, POLICY_VIOLATION, Severity, Topology, UPDATES_AS_RECORDS};

pub(crate) use self::files::{OnDisk, read_file};
use crate::args::Global;
use crate::failure::Failure;
use crate::terminal::Terminal;

const MANIFEST: &str = "topology.yaml";

/// A loaded manifest with its findings.
#[derive(Debug)]
pub(crate) struct Project {
    /// The directory of the manifest.
    pub(crate) root: PathBuf,
    /// The manifest's file name.
    pub(crate) manifest: PathBuf,
    pub(crate) sources: Sources,
    /// Sorted by location.
    pub(crate) diagnostics: Vec<Diagnostic>,
    /// The valid parts of the manifest, with the values of the selected environment.
    pub(crate) topology: Option<Topology>,
}

impl Project {
    /// Reads the given manifest, or else the nearest one, runs every check, and selects an environment.
    pub(crate) fn load(global: &Global) -> Result<Self, Failure> {
        let manifest = manifest(global)?;
        let text = read_file(&manifest).map_err(|error| {
            Failure::usage(format!("the manifest `{}` could not be read", manifest.display())).because(&error)
        })?;
        let root = folder_of(&manifest)?;
        let mut loaded = topology::load_project(&manifest.display().to_string(), text, &OnDisk(&root));
        let diagnostics = topology::check_on(&loaded, today());
        if let Some(topology) = &mut loaded.topology {
            let selected = topology.environment(global.env.as_deref()).map(|environment| environment.name.clone());
            topology.select(selected.as_ref().map(EnvironmentName::as_str));
        }
        let manifest = PathBuf::from(manifest.file_name().unwrap_or(OsStr::new(MANIFEST)));
        Ok(Self { root, manifest, sources: loaded.sources, diagnostics, topology: loaded.topology })
    }

    /// Whether the manifest has any error, including policy violations.
    pub(crate) fn has_errors(&self) -> bool {
        self.topology.is_none() || self.diagnostics.iter().any(|found| found.severity == Severity::Error)
    }

    /// The topology if it can run; otherwise reports every finding. Commands that change something start here.
    ///
    /// Policy violations are tolerated, so that an exemption that expires overnight does not block operations.
    pub(crate) fn checked(&self, terminal: Terminal) -> Result<&Topology, Failure> {
        let is_fatal = |found: &Diagnostic| found.severity == Severity::Error && found.code != POLICY_VIOLATION;
        self.topology.as_ref().filter(|_| !self.diagnostics.iter().any(is_fatal)).ok_or_else(|| self.refusal(terminal))
    }

    /// The topology if it can run and follows its policies. Commands that plan or export it start here.
    pub(crate) fn compliant(&self, terminal: Terminal) -> Result<&Topology, Failure> {
        self.topology.as_ref().filter(|_| !self.has_errors()).ok_or_else(|| self.refusal(terminal))
    }

    /// The topology if it is [compliant](Self::compliant), and no flow is known to give a wrong result. `up` and `apply` start here.
    pub(crate) fn deployable(&self, terminal: Terminal) -> Result<&Topology, Failure> {
        let topology = self.compliant(terminal)?;
        if !self.show_wrong_results(terminal) {
            return Ok(topology);
        }
        Err(Failure::findings("a flow would give a wrong result; nothing was changed").help(format!(
            "change the flow as each finding says, or accept its result with `allow: {{ {UPDATES_AS_RECORDS}: REASON }}` in the processor"
        )))
    }

    /// Reports the warnings that block a deployment, and returns whether there are any.
    pub(crate) fn show_wrong_results(&self, terminal: Terminal) -> bool {
        let wrong: Vec<_> = self.diagnostics.iter().filter(|found| found.code == UPDATES_AS_RECORDS).cloned().collect();
        if !wrong.is_empty() {
            terminal.findings(&self.sources, &wrong);
        }
        !wrong.is_empty()
    }

    fn refusal(&self, terminal: Terminal) -> Failure {
        terminal.findings(&self.sources, &self.diagnostics);
        Failure::findings("the manifest has errors; nothing was changed")
    }
}

/// The current day in UTC, for the expiry of exemptions.
pub(crate) fn today() -> Option<Date> {
    Date::of_unix_time(UNIX_EPOCH.elapsed().ok()?.as_secs().try_into().ok()?)
}

/// The project directory, without reading the manifest; `None` if there is no manifest.
pub(crate) fn root(global: &Global) -> Option<PathBuf> {
    folder_of(&manifest(global).ok()?).ok()
}

fn manifest(global: &Global) -> Result<PathBuf, Failure> {
    match &global.manifest {
        Some(path) => Ok(path.clone()),
        None => find_upwards(),
    }
}

fn folder_of(manifest: &Path) -> Result<PathBuf, Failure> {
    let root = match manifest.parent() {
        Some(parent) if parent != Path::new("") => parent,
        _ => Path::new("."),
    };
    let root = worktree::Files::NAMED.resolve(root).and_then(|root| root.canonicalize());
    root.map_err(|error| Failure::environment("the project directory is not accessible").because(&error))
}

/// The environment that `--env` names, or the first.
pub(crate) fn environment<'a>(topology: &'a Topology, global: &Global) -> Result<&'a Environment, Failure> {
    topology.environment(global.env.as_deref()).ok_or_else(|| {
        let names: Vec<&str> = topology.environments.iter().map(|known| known.name.as_str()).collect();
        let wanted = global.env.as_deref().unwrap_or_default();
        Failure::usage(format!("the manifest has no environment `{wanted}`"))
            .help(format!("choose one of: {}", names.join(", ")))
    })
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

/// Removes the byte order mark with which Windows programs begin a UTF-8 file.
pub(crate) fn without_byte_order_mark(bytes: Vec<u8>) -> Vec<u8> {
    bytes.strip_prefix("\u{feff}".as_bytes()).map(<[u8]>::to_vec).unwrap_or(bytes)
}

fn find_upwards() -> Result<PathBuf, Failure> {
    let start = std::env::current_dir()
        .map_err(|error| Failure::environment("the current directory is not accessible").because(&error))?;
    // A broken link counts, so that it is reported and the manifest of another project is not used instead.
    let found = start.ancestors().map(|folder| folder.join(MANIFEST)).find(|path| path.is_file() || path.is_symlink());
    let Some(found) = found else {
        return Err(Failure::usage(format!("no {MANIFEST} in the current directory or its parents")).help(
            "change to the project directory, pass `--manifest FILE`, or create a project with `topology new \
                 NAME`",
        ));
    };
    // Findings show this path, so it is relative if possible.
    Ok(if found.parent() == Some(&start) { PathBuf::from(MANIFEST) } else { found })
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
