//! Finds the user's Cargo packages that depend on generated crates, and keeps them building when such a crate gets
//! another name or version. [`python`] does the same for Python services.

pub(crate) mod python;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Component, Path, PathBuf};

use codegen::internal::project::{PackageId, dependency_paths, with_package_names};
use codegen::{File, Ownership};
use worktree::{Entry, Files};

use crate::disk::{self, Written};
use crate::failure::Failure;

/// How many directories below the manifest a package is still found. The project may be the root of a large repository.
const MAX_DEPTH: usize = 4;
const SKIPPED: [&str; 5] = ["generated", "target", "dist", "node_modules", "venv"];
const CARGO_LOCK: &str = "Cargo.lock";

/// The directories of the generated crates that the user's packages depend on, such as `generated/events`.
pub(crate) fn used_crates(root: &Path) -> BTreeSet<String> {
    let mut used = BTreeSet::new();
    for (folder, text) in manifests(root) {
        used.extend(dependency_paths(&text).iter().filter_map(|path| generated_folder(root, &folder.join(path))));
    }
    used
}

/// Updates the user's `Cargo.toml` files and `Cargo.lock` for the crates in `files`.
///
/// Call it before the files are written, because those on disk tell which entries of `Cargo.lock` are the project's.
pub(crate) fn update(root: &Path, files: &[File], written: &mut Written) -> Result<(), Failure> {
    let generated = files.iter().filter(|file| file.ownership == Ownership::Generated);
    let packages: BTreeMap<&str, PackageId> = generated
        .filter_map(|file| Some((file.path.strip_suffix("/Cargo.toml")?, PackageId::read(&file.text)?)))
        .collect();
    if packages.is_empty() {
        return Ok(());
    }
    for (folder, text) in manifests(root) {
        let name_at =
            |path: &str| Some(packages.get(generated_folder(root, &folder.join(path))?.as_str())?.name.clone());
        if let Some(text) = with_package_names(&text, name_at) {
            rewrite(root, &folder.join("Cargo.toml"), &text, written)?;
        }
    }
    let Ok(old_lock) = Files::of(root).read_text(CARGO_LOCK) else { return Ok(()) };
    let mut lock = old_lock.clone();
    for (folder, new) in &packages {
        let old = Files::of(root).read_text(format!("{folder}/Cargo.toml")).unwrap_or_default();
        if let Some(old) = PackageId::read(&old).filter(|old| old != new) {
            lock = old.replace_in_lock(&lock, new);
        }
    }
    if lock == old_lock { Ok(()) } else { rewrite(root, Path::new(CARGO_LOCK), &lock, written) }
}

/// The content of each `Cargo.toml` of the user, by its directory. Unreadable files are left for Cargo to report.
fn manifests(root: &Path) -> BTreeMap<PathBuf, String> {
    let files = Files::of(root);
    let mut found = BTreeMap::new();
    let mut folders = vec![PathBuf::new()];
    while let Some(folder) = folders.pop() {
        for Entry { name, kind } in files.list(Path::new(".").join(&folder)).unwrap_or_default() {
            let path = folder.join(&name);
            let is_service = path == Path::new("services") || folder == Path::new("services");
            let is_skipped = name.to_str().is_none_or(|name| name.starts_with('.') || SKIPPED.contains(&name));
            if name == "Cargo.toml" {
                found.extend(files.read_text(&path).ok().map(|text| (folder.clone(), text)));
            } else if is_service || (kind.is_dir() && !is_skipped && path.iter().count() <= MAX_DEPTH) {
                folders.push(path);
            }
        }
    }
    found
}

/// The directory under `generated/` that a path from `root` leads to.
fn generated_folder(root: &Path, path: &Path) -> Option<String> {
    let root = normalized(&std::path::absolute(root.join(".")).ok()?);
    let folder = normalized(&root.join(path)).strip_prefix(&root).ok()?.to_str()?.to_owned();
    folder.starts_with("generated/").then_some(folder)
}

/// Resolves `..` as Cargo does, without following links.
fn normalized(path: &Path) -> PathBuf {
    let mut result = PathBuf::new();
    for component in path.components() {
        if component == Component::ParentDir {
            result.pop();
        } else {
            result.push(component);
        }
    }
    result
}

fn rewrite(root: &Path, path: &Path, text: &str, written: &mut Written) -> Result<(), Failure> {
    Files::of(root).rewrite(path, text).map_err(|error| disk::cannot_write(&root.join(path), &error))?;
    written.updated.push(path.display().to_string());
    Ok(())
}
