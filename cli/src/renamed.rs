//! Handles the code of services that were renamed or removed from the manifest.
//!
//! The code belongs to the user: it moves with its service, or generation stops before anything is written. Only
//! unmodified stubs are removed. A new stub beside the old code would commit the offsets of records that it has not
//! handled.

use std::collections::BTreeMap;
use std::path::Path;

use codegen::internal::crates::{ServiceCrates, library_crates};
use codegen::internal::lock;
use codegen::internal::project::rename::{self, PackageNames};
use topology::internal::ir::{Service, Topology};
use worktree::Files;

use crate::disk::{self, Written};
use crate::failure::Failure;

/// The directory with one package for each service.
const SERVICES: &str = "services";

/// A package that depends on a generated library that the manifest no longer produces.
struct OrphanedPackage {
    folder: String,
    names: PackageNames,
}

/// A package that is renamed for a service. It may already be in the right directory.
struct Move<'a> {
    from: OrphanedPackage,
    to: &'a ServiceCrates,
}

/// Moves the code of renamed services, and removes the stubs of removed services.
///
/// # Errors
///
/// If code remains that only the user can decide about. Nothing is written in that case.
pub(crate) fn reconcile(root: &Path, topology: &Topology) -> Result<Written, Failure> {
    let crates = library_crates(topology);
    let mut orphans = orphans(root, &crates)?;
    let mut moves = Vec::new();
    for (service, crates) in topology.rust_libraries().zip(&crates) {
        if let Some(here) = orphans.remove(&crates.binary_folder) {
            require_offsets_decision(service, &here)?;
            moves.push(Move { from: here, to: crates });
        } else if let Some(was) = &service.was
            && let Some(there) = orphans.remove(&format!("{SERVICES}/{was}"))
        {
            if !disk::files(root, &crates.binary_folder)?.is_empty() {
                return Err(two_folders(&there.folder, &crates.binary_folder));
            }
            moves.push(Move { from: there, to: crates });
        }
    }
    let scaffolds = lock::scaffolds(&disk::read(&root.join(lock::PATH))?.unwrap_or_default());
    let mut stubs = Vec::new();
    for folder in orphans.into_keys() {
        match stub(root, &folder, &scaffolds)? {
            Some(files) => stubs.extend(files),
            None => {
                return Err(no_longer_generated(topology, &folder).unwrap_or_else(|| unclaimed(root, &crates, &folder)));
            }
        }
    }
    for step in &moves {
        disk::check_paths(Files::of(root), sources(root, &step.from.folder)?)?;
    }
    let mut written = Written::default();
    for step in moves {
        step.apply(root, &mut written)?;
    }
    for path in stubs {
        disk::remove(root, &path, SERVICES)?;
        written.removed.push(path);
    }
    Ok(written)
}

/// The orphaned packages under `services/`, by directory.
fn orphans(root: &Path, crates: &[ServiceCrates]) -> Result<BTreeMap<String, OrphanedPackage>, Failure> {
    let excluded = rename::excluded(&disk::read(&root.join("Cargo.toml"))?.unwrap_or_default());
    let is_gone = |library: &str| {
        let is_shared = ["events", "runtime", "codec"].iter().any(|shared| library == format!("generated/{shared}"));
        !is_shared && crates.iter().all(|kept| kept.library_folder != library)
    };
    let mut found = BTreeMap::new();
    for entry in Files::of(root).list(SERVICES).unwrap_or_default() {
        let folder = format!("{SERVICES}/{}", entry.name.to_string_lossy());
        disk::check_paths(Files::of(root), [format!("{folder}/Cargo.toml")])?;
        if !root.join(&folder).is_dir() {
            continue;
        }
        let Some(package) = disk::read(&root.join(&folder).join("Cargo.toml"))? else { continue };
        if let Some(names) = PackageNames::read(&package, is_gone).filter(|_| !excluded.contains(&folder)) {
            found.insert(folder.clone(), OrphanedPackage { folder, names });
        }
    }
    Ok(found)
}

/// Fails unless the manifest says whether a service resumes from the offsets of the service whose code it has.
fn require_offsets_decision(service: &Service, here: &OrphanedPackage) -> Result<(), Failure> {
    let earlier = here.names.service();
    let has_new_group =
        service.membership().is_some_and(|reading| reading.group_named.is_none()) && service.was.is_none();
    if !has_new_group {
        return Ok(());
    }
    let (name, group) = (&service.name, service.group().map_or_default(ToString::to_string));
    Err(Failure::findings(format!(
        "`{name}` has the code of `{earlier}`, but the manifest does not say whether it resumes from that service's \
         offsets"
    ))
    .help(format!(
        "set `was: {earlier}` on `{name}` to keep the committed offsets, or `group: {group}` to start from the \
             earliest record; nothing was written"
    )))
}

fn two_folders(old: &str, new: &str) -> Failure {
    Failure::findings(format!("the code of one service is in two directories: {old} and {new}"))
        .help(format!("delete {new} if it is only a stub, or delete {old}; nothing was written"))
}

/// The files of an unmodified stub; `None` if the package was edited.
pub(crate) fn stub(
    root: &Path,
    folder: &str,
    scaffolds: &BTreeMap<String, String>,
) -> Result<Option<Vec<String>>, Failure> {
    let files = disk::files(root, folder)?;
    for path in &files {
        let text = disk::read(&root.join(path))?.unwrap_or_default();
        if scaffolds.get(path) != Some(&lock::sha256(&text)) {
            return Ok(None);
        }
    }
    Ok(Some(files))
}

/// The failure for the Rust package of a service that now has `command` or another language, or is external.
fn no_longer_generated(topology: &Topology, folder: &str) -> Option<Failure> {
    let name = folder.trim_start_matches("services/");
    let service = topology.services.iter().find(|service| service.name.as_str() == name)?;
    let change = if service.is_generated() { "in Rust" } else { "generated" };
    let message = format!(
        "`{name}` is no longer {change}, but the package in {folder} needs its generated crate; nothing was written"
    );
    Some(Failure::findings(message).help(format!(
        "delete {folder}/Cargo.toml and the Rust code that you no longer need, or keep them out of the build with \
         `exclude = [\"{folder}\"]` under [workspace] in Cargo.toml"
    )))
}

/// The failure for code that belongs to no service of the manifest.
fn unclaimed(root: &Path, crates: &[ServiceCrates], folder: &str) -> Failure {
    let name = folder.trim_start_matches("services/");
    let is_new = |crates: &&ServiceCrates| !root.join(&crates.binary_folder).exists();
    let new: Vec<String> = crates.iter().filter(is_new).map(|crates| format!("`{}`", crates.service)).collect();
    let rename_hint = match new.as_slice() {
        [only] => {
            format!("If it was renamed to {only}, set `was: {name}` there to keep its code and committed offsets.")
        }
        _ => format!("If it was renamed, set `was: {name}` on the new service to keep its code and committed offsets."),
    };
    Failure::findings(format!("`{name}` is not in the manifest any more, but its code is in {folder}; nothing was written")).help(format!(
        "{rename_hint} Otherwise delete {folder}, or keep it out of the build with `exclude = [\"{folder}\"]` under [workspace] in \
         Cargo.toml."
    ))
}

impl Move<'_> {
    /// Moves the directory and updates the package names in its files. The next run completes a partial move.
    fn apply(self, root: &Path, written: &mut Written) -> Result<(), Failure> {
        let (from, to) = (&self.from.folder, &self.to.binary_folder);
        let names = PackageNames::of(self.to);
        if from != to {
            Files::of(root)
                .rename(from, to)
                .map_err(|error| Failure::environment(format!("{from} could not be moved to {to}")).because(&error))?;
            written.moved.push((from.clone(), to.clone()));
            change(root, "Cargo.toml", |text| rename::workspace(text, from, to))?;
        }
        for path in &sources(root, to)? {
            change(root, path, |text| rename::source(text, &self.from.names, &names))?;
        }
        // `Cargo.toml` is updated last, because its old content tells the next run that the move is incomplete.
        let package = format!("{to}/Cargo.toml");
        change(root, &package, |text| rename::cargo_toml(text, &self.from.names, &names))?;
        if from == to {
            written.updated.push(package);
        }
        Ok(())
    }
}

fn sources(root: &Path, folder: &str) -> Result<Vec<String>, Failure> {
    let mut files = disk::files(root, folder)?;
    files.retain(|path| Path::new(path).extension().is_some_and(|extension| extension == "rs"));
    Ok(files)
}

/// Edits a file, and writes it only if it changes. Files that are not text are skipped.
fn change(root: &Path, path: &str, edit: impl Fn(&str) -> String) -> Result<(), Failure> {
    let Ok(text) = Files::of(root).read_text(path) else { return Ok(()) };
    let new = edit(&text);
    if new == text {
        return Ok(());
    }
    disk::rewrite(&root.join(path), &new)
        .map_err(|error| Failure::environment(format!("`{path}` could not be written")).because(&error))
}
