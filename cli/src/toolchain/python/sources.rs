//! Finds the files whose change restarts a Python service.

use std::path::{Path, PathBuf};

use worktree::Files;

use crate::disk;
use crate::failure::Failure;

/// The directories of the root that hold other services, or nothing that a user edits.
const SKIPPED: [&str; 3] = ["services", "generated", "target"];

/// The files of a service's directory. If it has no Python code, the service is an application with a layout of its
/// own, and any module of the project may be part of it.
pub(super) fn of_service(root: &Path, folder: &str) -> Result<Vec<String>, Failure> {
    let mut files = disk::files(root, folder)?;
    if !files.iter().any(|path| is_module(Path::new(path))) {
        files.extend(project_modules(root));
    }
    Ok(files)
}

/// A directory that cannot be read is skipped: it may be the volume of a container, and the service cannot import from it.
fn project_modules(root: &Path) -> Vec<String> {
    let mut modules = Vec::new();
    let mut folders = vec![PathBuf::new()];
    while let Some(folder) = folders.pop() {
        for entry in Files::NAMED.list(root.join(&folder)).unwrap_or_default() {
            let path = folder.join(&entry.name);
            if !entry.kind.is_dir() {
                modules.extend(is_module(&path).then(|| path.to_string_lossy().into_owned()));
            } else if may_have_sources(&path) {
                folders.push(path);
            }
        }
    }
    modules.sort();
    modules
}

fn may_have_sources(folder: &Path) -> bool {
    let name = folder.file_name().unwrap_or_default().to_string_lossy();
    let is_installed = ["site-packages", "node_modules"].contains(&&*name);
    !name.starts_with('.') && !is_installed && SKIPPED.iter().all(|skipped| folder != Path::new(skipped))
}

fn is_module(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "py")
}
