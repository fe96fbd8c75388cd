//! Handles the directories of services in languages other than Rust: their stubs, and their exclusion from the Cargo
//! workspace.
//!
//! As in [`renamed`], the code belongs to the user. If its service is renamed, removed or changes language, only an
//! unmodified stub is removed, and otherwise generation stops before anything is written.

use std::path::Path;

use codegen::internal::languages::layout;
use codegen::internal::lock;
use codegen::internal::project::workspace::{with_exclusions, with_overflow_checks};
use codegen::internal::project::{PYPROJECT, PYTHON_INSTALLER};
use codegen::{File, Ownership};
use topology::internal::ir::{Language, Topology};
use worktree::Files;

use crate::dependents::python;
use crate::disk::{self, Written};
use crate::failure::Failure;
use crate::renamed;

const WORKSPACE: &str = "Cargo.toml";

/// What the last `generate` wrote for services that the manifest no longer has.
#[derive(Debug, Default)]
pub(crate) struct Obsolete {
    /// The directories of services that have no code in their former language, once their stubs are removed.
    services: Vec<String>,
    /// The directories of unmodified stubs, with their files.
    stubs: Vec<(String, Vec<String>)>,
}

impl Obsolete {
    /// Compares the lock file with the manifest. Fails if code remains that only the user can decide about.
    pub(crate) fn find(root: &Path, topology: &Topology) -> Result<Self, Failure> {
        let scaffolds = lock::scaffolds(&disk::read(&root.join(lock::PATH))?.unwrap_or_default());
        let mut obsolete = Self::default();
        for (name, language) in scaffolds.keys().filter_map(|path| service_of(path)) {
            let folder = format!("services/{name}");
            let service = topology.services.iter().find(|service| service.name.as_str() == name);
            // A service with `command` may go on running the same code.
            if service.is_some_and(|service| service.language() == Some(language) || !service.is_generated()) {
                continue;
            }
            disk::check_paths(Files::of(root), disk::files(root, &folder)?)?;
            match renamed::stub(root, &folder, &scaffolds)? {
                Some(files) => obsolete.stubs.push((folder.clone(), files)),
                None if has_code(root, &folder, language)? => return Err(unclaimed(topology, name, language)),
                // Other files keep the directory, which Cargo must go on ignoring unless it gets a Rust package.
                None if service.is_none() => continue,
                None => {}
            }
            obsolete.services.push(folder);
        }
        // Without a lock file, only `was` shows that a new stub would take over the offsets of existing code.
        for service in &topology.services {
            let Some((was, language)) = service.was.as_ref().zip(service.language()) else { continue };
            let (old, new) = (layout::service_folder(&was.value), layout::service_folder(&service.name));
            if !obsolete.services.contains(&old) && has_code(root, &old, language)? && !has_code(root, &new, language)?
            {
                return Err(unclaimed(topology, was.value.as_str(), language));
            }
        }
        Ok(obsolete)
    }

    /// Removes the unmodified stubs, with their build output.
    pub(crate) fn remove_stubs(&self, root: &Path, written: &mut Written) -> Result<(), Failure> {
        for (folder, files) in &self.stubs {
            if !remove_if_only(root, folder, files)? {
                files.iter().try_for_each(|path| disk::remove(root, path, "services"))?;
            }
            written.removed.extend(files.iter().cloned());
        }
        Ok(())
    }
}

/// Removes the build output that is left of a package after its files were removed, by `generate` or by a checkout.
/// Cargo would take the directory for a member of the workspace.
pub(crate) fn remove_build_output(root: &Path) -> Result<(), Failure> {
    let mut folders = Language::ALL.into_iter().map(layout::package_folder).chain(python::package_folders(root));
    folders.try_for_each(|folder| remove_if_only(root, &folder, &[]).map(drop))
}

/// The service and its language, if `path` is the entry file of a stub.
fn service_of(path: &str) -> Option<(&str, Language)> {
    let (name, file) = path.strip_prefix("services/")?.split_once('/')?;
    name.parse::<topology::name::ServiceName>().ok()?;
    Language::ALL.into_iter().find(|language| layout::entry_file(*language) == file).map(|language| (name, language))
}

fn has_code(root: &Path, folder: &str, language: Language) -> Result<bool, Failure> {
    Ok(disk::files(root, folder)?.iter().any(|path| is_source(path, language)))
}

fn is_source(path: &str, language: Language) -> bool {
    Path::new(path).extension().is_some_and(|extension| extension == layout::extension(language))
}

/// Removes a directory if it has nothing but these files and build output, and returns whether it did.
fn remove_if_only(root: &Path, folder: &str, files: &[String]) -> Result<bool, Failure> {
    let path = root.join(folder);
    let is_plain = path.is_dir() && !path.is_symlink() && !path.join(".git").exists();
    let is_removed = is_plain && disk::files(root, folder)? == files;
    if is_removed {
        Files::of(root).remove_tree(folder).map_err(|error| disk::cannot_write(&path, &error))?;
    }
    Ok(is_removed)
}

/// The failure for code that belongs to no service in its language.
fn unclaimed(topology: &Topology, name: &str, language: Language) -> Failure {
    let successor = topology.services.iter().find(|it| it.was.as_ref().is_some_and(|was| was.value.as_str() == name));
    let help = match successor.filter(|service| service.language() == Some(language)) {
        Some(service) => format!(
            "move services/{name} to {}, and replace the name of the service in its imports and its build file",
            layout::service_folder(&service.name)
        ),
        None => format!(
            "if the service was renamed, set `was: {name}` on the new service to keep its committed offsets; otherwise \
             delete that code, or move it out of services/"
        ),
    };
    let problem = format!("`{name}` is no longer a {language} service, but its code is in services/{name}");
    Failure::findings(format!("{problem}; nothing was written")).help(help)
}

/// Omits the source files of the stubs of services that already have code, which may be laid out differently. Only the
/// first Python service brings a `pyproject.toml`, which could override the test configuration of an existing project.
pub(crate) fn omit_written(root: &Path, topology: &Topology, files: &mut Vec<File>) -> Result<(), Failure> {
    let scaffolds = lock::scaffolds(&disk::read(&root.join(lock::PATH))?.unwrap_or_default());
    let had_stubs = scaffolds.keys().any(|path| matches!(service_of(path), Some((_, Language::Python))));
    if had_stubs || root.join(PYTHON_INSTALLER).exists() {
        files.retain(|file| file.path != PYPROJECT);
    }
    for service in &topology.services {
        let Some(language) = service.language() else { continue };
        let folder = layout::service_folder(&service.name);
        if has_code(root, &folder, language)? {
            let is_source = |file: &File| Path::new(&file.path).starts_with(&folder) && is_source(&file.path, language);
            files.retain(|file| file.ownership == Ownership::Generated || !is_source(file));
        }
    }
    Ok(())
}

/// The project's `Cargo.toml` with the exclusions and profiles that the manifest needs; `None` if it needs no change.
pub(crate) fn workspace(root: &Path, topology: &Topology, removed: &[String]) -> Result<Option<File>, Failure> {
    let added = layout::non_rust_folders(topology);
    if added.is_empty() && removed.is_empty() && topology.processors().next().is_none() {
        return Ok(None);
    }
    disk::check_paths(Files::of(root), [WORKSPACE])?;
    let Some(old) = disk::read(&root.join(WORKSPACE))? else { return Ok(None) };
    let new = with_overflow_checks(&with_exclusions(&old, &added, removed), topology);
    Ok((new != old).then(|| File::generated(WORKSPACE, new)))
}

/// Brings the Cargo workspace up to date.
pub(crate) fn update_workspace(
    root: &Path,
    topology: &Topology,
    obsolete: &Obsolete,
    written: &mut Written,
) -> Result<(), Failure> {
    let Some(File { path, text, .. }) = workspace(root, topology, &obsolete.services)? else { return Ok(()) };
    let file = root.join(&path);
    disk::rewrite(&file, &text).map_err(|error| disk::cannot_write(&file, &error))?;
    written.updated.push(path);
    Ok(())
}
