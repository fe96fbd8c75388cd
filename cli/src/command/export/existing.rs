//! Reads the existing files that an export depends on: the previous export, and the `.dockerignore` of a build context.
//!
//! A path is checked before its file type, so that a symbolic link out of the repository is refused whatever its
//! target is.

use std::path::Path;

use export::File;
use worktree::{Entry, Files};

use crate::args::{ExportOutput, ExportPrevious};
use crate::command::Scope;
use crate::disk;
use crate::failure::Failure;

/// The files of `--previous`, or else those in the output directory. `is_exported` selects the names of one format.
pub(super) fn previous(
    previous: &ExportPrevious,
    output: &ExportOutput,
    is_exported: fn(&str) -> bool,
) -> Result<Vec<File>, Failure> {
    let Some(path) = &previous.path else {
        return output.folder.as_ref().map_or(Ok(Vec::new()), |folder| directory(folder, is_exported));
    };
    let mut files = directory(path, is_exported)?;
    if !path.is_dir() {
        files.extend(disk::read(path)?.map(|text| File { name: path.display().to_string(), text }));
    }
    if files.is_empty() {
        return Err(Failure::usage(format!("`{}` has no export of this format", path.display()))
            .help("pass the directory or the file that is deployed, or omit `--previous` for a first installation"));
    }
    Ok(files)
}

/// The selected files of a directory, sorted by name; none if it is not a directory.
pub(super) fn directory(folder: &Path, is_selected: fn(&str) -> bool) -> Result<Vec<File>, Failure> {
    disk::check_paths(Files::NAMED, [folder])?;
    if !folder.is_dir() {
        return Ok(Vec::new());
    }
    let entries = Files::NAMED
        .list(folder)
        .map_err(|error| Failure::environment(format!("`{}` could not be read", folder.display())).because(&error))?;
    let mut files = Vec::new();
    for Entry { name, .. } in entries {
        let (path, name) = (folder.join(&name), name.to_string_lossy().into_owned());
        if !is_selected(&name) || is_masked(&path) {
            continue;
        }
        disk::check_paths(Files::NAMED, [&path])?;
        if path.is_file() {
            files.extend(disk::read(&path)?.map(|text| File { name, text }));
        }
    }
    Ok(files)
}

/// Whether a path is a systemd unit that `systemctl mask` has replaced with a link. The link is not followed.
pub(super) fn is_masked(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "service" || extension == "target")
        && path.read_link().is_ok_and(|target| target == Path::new("/dev/null"))
}

/// The `.dockerignore` of a build context. The manifest chooses the context, so it is read only inside the repository.
pub(super) fn dockerignore(root: &Path, context: &str, scope: &Scope) -> Result<Option<String>, Failure> {
    if Files::of(root).resolve(context).is_err() {
        scope.terminal.report(&format!(
            "warning: the build context `{}` is outside the repository, so its .dockerignore is not read\n    \
             help: if it has one, add its patterns to the top of the exported ignore file, which Docker reads instead",
            context.escape_default()
        ));
        return Ok(None);
    }
    disk::read(&root.join(context).join(".dockerignore"))
}
