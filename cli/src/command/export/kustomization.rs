//! Leaves one kustomization in the output directory, because Kustomize refuses a directory that has several.

use std::path::PathBuf;

use export::internal::kubernetes;
use export::{Exported, File};
use worktree::Files;

use super::{existing, own_resources};
use crate::args::ExportOutput;
use crate::command::Scope;
use crate::failure::Failure;

/// Omits the exported kustomization if the user has written one, and otherwise gives it the name of the existing one.
/// Returns the other kustomizations that exports have written.
pub(super) fn keep_existing(exported: &mut Exported, output: &ExportOutput) -> Result<Vec<PathBuf>, Failure> {
    let Some(folder) = &output.folder else { return Ok(Vec::new()) };
    let found = existing::directory(folder, kubernetes::is_kustomization)?;
    let (mut generated, own): (Vec<File>, Vec<File>) =
        found.into_iter().partition(|file| kubernetes::is_generated(&file.text));
    if let Some(own) = own.first() {
        omit(exported, own);
    } else if let Some(kept) = generated.pop() {
        // The files are sorted by name, so a kustomization that the user has renamed is last.
        if let Some(file) = exported.files.iter_mut().find(|file| file.name == kubernetes::KUSTOMIZATION) {
            file.name.clone_from(&kept.name);
        }
        own_resources::list(exported, folder, Some(&kept));
    } else {
        own_resources::list(exported, folder, None);
    }
    Ok(generated.iter().map(|file| folder.join(&file.name)).collect())
}

/// Deletes the kustomizations that [`keep_existing`] has returned.
pub(super) fn remove(paths: &[PathBuf], scope: &Scope) -> Result<(), Failure> {
    for path in paths {
        Files::NAMED.remove_file(path).map_err(|error| {
            Failure::environment(format!("`{}` could not be deleted", path.display())).because(&error)
        })?;
        scope.terminal.step("Removed", &path.display().to_string());
    }
    Ok(())
}

fn omit(exported: &mut Exported, own: &File) {
    exported.files.retain(|file| file.name != kubernetes::KUSTOMIZATION);
    let unlisted = exported.files.iter().map(|file| file.name.as_str()).filter(|name| !own.text.contains(name));
    let unlisted: Vec<&str> = unlisted.collect();
    if !unlisted.is_empty() {
        exported.warnings.push(format!(
            "your own `{}` is left unchanged, and does not list {}\n    \
             help: add them under `resources`, or move it to another directory as an overlay",
            own.name,
            unlisted.join(", ")
        ));
    }
}
