//! Finds, loads and checks the project that a command works on.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::UNIX_EPOCH;

use topology::internal::ir::{Date, Environment, Topology};
use topology::internal::{check_without_levels, is_denied, share, with_levels};
use topology::name::EnvironmentName;
use topology::source::Sources;
use topology::{Diagnostic, POLICY_VIOLATION, Severity, UPDATES_AS_RECORDS};

use crate::failure::Failure;
pub use crate::files::{OnDisk, check_paths, read_file, refused};
use crate::operations::context::ClusterContext;

const MANIFEST: &str = "topology.yaml";

/// A loaded manifest with its findings.
#[derive(Debug)]
pub struct Project {
    /// The directory of the manifest.
    pub root: PathBuf,
    /// The manifest's file name.
    pub manifest: PathBuf,
    pub sources: Sources,
    /// Sorted by location.
    pub diagnostics: Vec<Diagnostic>,
    /// The diagnostics that are errors only because of their lint level.
    denied: Vec<Diagnostic>,
    /// The valid parts of the manifest, with the values of the selected environment.
    pub topology: Option<Topology>,
}

/// Receives the findings that make a command refuse a manifest.
pub trait Reporter: Copy {
    fn report_findings(self, sources: &Sources, diagnostics: &[Diagnostic]);
}

impl Project {
    /// Reads the given manifest, or else the nearest one, runs every check, and selects an environment.
    pub fn load(manifest: Option<&Path>, environment: Option<&str>) -> Result<Self, Failure> {
        let manifest = find(manifest)?;
        let text = read_file(&manifest).map_err(|error| {
            Failure::usage(format!("the manifest `{}` could not be read", manifest.display())).because(&error)
        })?;
        let root = folder_of(&manifest)?;
        let mut loaded = topology::internal::load::load_project(&manifest.display().to_string(), text, &OnDisk(&root));
        if let Some(topology) = &mut loaded.topology {
            topology::internal::rust::read_lock(topology, &OnDisk(&root));
        }
        let mut diagnostics = check_without_levels(&loaded, today());
        let mut denied = Vec::new();
        if let Some(topology) = &mut loaded.topology {
            denied = with_levels(topology, diagnostics.iter().filter(|it| is_denied(topology, it)).cloned().collect());
            diagnostics = with_levels(topology, diagnostics);
            let selected = topology.environment(environment).map(|environment| environment.name.clone());
            topology.select(selected.as_ref().map(EnvironmentName::as_str));
        }
        let manifest = PathBuf::from(manifest.file_name().unwrap_or(OsStr::new(MANIFEST)));
        Ok(Self { root, manifest, sources: loaded.sources, diagnostics, denied, topology: loaded.topology })
    }

    /// Adds the topology, the environment name and the local state directory to a cluster context.
    pub fn attach(&self, context: &mut ClusterContext, environment: Option<String>) {
        context.topology = self.topology.clone().map(Arc::new).map(share);
        context.environment = environment;
        context.folder = Some(launch::folder::Project::new(&self.root));
    }

    /// Whether the manifest has any error, including policy violations and denied warnings.
    pub fn has_errors(&self) -> bool {
        self.topology.is_none() || self.diagnostics.iter().any(|found| found.severity == Severity::Error)
    }

    /// Returns the topology if it can run, or else reports every finding. Used by commands that change something.
    pub fn checked(&self, reporter: impl Reporter) -> Result<&Topology, Failure> {
        self.topology.as_ref().filter(|_| self.fatal_errors().next().is_none()).ok_or_else(|| self.refusal(reporter))
    }

    /// The errors with which the topology cannot run. Policy violations and denied warnings are not among them, so that
    /// an exemption that expires overnight, or a new warning of a later release, does not block operations.
    pub fn fatal_errors(&self) -> impl Iterator<Item = &Diagnostic> {
        let errors = self.diagnostics.iter().filter(|found| found.severity == Severity::Error);
        errors.filter(|found| found.code != POLICY_VIOLATION && !self.denied.contains(found))
    }

    /// Returns the topology if it has no error of any kind. Commands that plan or export call this.
    pub fn compliant(&self, reporter: impl Reporter) -> Result<&Topology, Failure> {
        self.topology.as_ref().filter(|_| !self.has_errors()).ok_or_else(|| self.refusal(reporter))
    }

    /// Returns the topology if it is [compliant](Self::compliant) and no flow is known to give a wrong result. `up` and
    /// `apply` call this.
    pub fn deployable(&self, reporter: impl Reporter) -> Result<&Topology, Failure> {
        let topology = self.compliant(reporter)?;
        if !self.report_wrong_results(reporter) {
            return Ok(topology);
        }
        Err(Failure::findings("a flow would give a wrong result; nothing was changed").help(format!(
            "change the flow as each finding says, or accept its result with `allow: {{ {UPDATES_AS_RECORDS}: REASON }}` in the processor"
        )))
    }

    /// Reports the warnings that block a deployment, and returns whether there are any.
    pub fn report_wrong_results(&self, reporter: impl Reporter) -> bool {
        let wrong: Vec<_> = self.diagnostics.iter().filter(|found| found.code == UPDATES_AS_RECORDS).cloned().collect();
        if !wrong.is_empty() {
            reporter.report_findings(&self.sources, &wrong);
        }
        !wrong.is_empty()
    }

    fn refusal(&self, reporter: impl Reporter) -> Failure {
        reporter.report_findings(&self.sources, &self.diagnostics);
        Failure::findings("the manifest has errors; nothing was changed")
    }
}

/// The current day in UTC, for the expiry of exemptions.
pub fn today() -> Option<Date> {
    Date::of_unix_time(UNIX_EPOCH.elapsed().ok()?.as_secs().try_into().ok()?)
}

/// The project directory, without reading the manifest; `None` if there is no manifest.
pub fn root(manifest: Option<&Path>) -> Option<PathBuf> {
    folder_of(&find(manifest).ok()?).ok()
}

fn find(manifest: Option<&Path>) -> Result<PathBuf, Failure> {
    manifest.map_or_else(find_upwards, |path| Ok(path.to_owned()))
}

fn folder_of(manifest: &Path) -> Result<PathBuf, Failure> {
    let root = match manifest.parent() {
        Some(parent) if parent != Path::new("") => parent,
        _ => Path::new("."),
    };
    let root = worktree::Files::NAMED.resolve(root).and_then(|root| root.canonicalize());
    root.map_err(|error| Failure::environment("the project directory is not accessible").because(&error))
}

/// The environment with this name, or else the first.
pub fn environment<'a>(topology: &'a Topology, name: Option<&str>) -> Result<&'a Environment, Failure> {
    topology.environment(name).ok_or_else(|| {
        let names: Vec<&str> = topology.environments.iter().map(|known| known.name.as_str()).collect();
        let wanted = name.unwrap_or_default();
        Failure::usage(format!("the manifest has no environment `{wanted}`"))
            .help(format!("choose one of: {}", names.join(", ")))
    })
}

/// Removes the byte order mark that some Windows programs write at the start of a UTF-8 file.
pub fn without_byte_order_mark(bytes: Vec<u8>) -> Vec<u8> {
    bytes.strip_prefix("\u{feff}".as_bytes()).map(<[u8]>::to_vec).unwrap_or(bytes)
}

fn find_upwards() -> Result<PathBuf, Failure> {
    let start = std::env::current_dir()
        .map_err(|error| Failure::environment("the current directory is not accessible").because(&error))?;
    // Stop at a broken link too, so that it is reported instead of falling back to another project's manifest.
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
