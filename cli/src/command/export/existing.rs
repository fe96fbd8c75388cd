//! Reads the existing files that an export depends on: the previous export, and the `.dockerignore` of a build context.
//!
//! `export` reads no other file besides the manifest and its sources.

use std::io;
use std::path::Path;

use export::File;
use topology::load::ProjectFiles as _;

use crate::args::{ExportOutput, ExportPrevious};
use crate::failure::Failure;
use crate::project::{OnDisk, read_file};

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
        files.extend(text(path)?.map(|text| File { name: path.display().to_string(), text }));
    }
    if files.is_empty() {
        return Err(Failure::usage(format!("`{}` has no export of this format", path.display()))
            .help("pass the directory or the file that is deployed, or omit `--previous` for a first installation"));
    }
    Ok(files)
}

/// The content of a file; `None` if there is none.
pub(super) fn text(path: &Path) -> Result<Option<String>, Failure> {
    match read_file(path) {
        Ok(bytes) => Ok(Some(String::from_utf8_lossy(&bytes).into_owned())),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(unreadable(path, &error)),
    }
}

/// The selected files of a directory, by name; none if it is not a directory.
pub(super) fn directory(folder: &Path, is_selected: fn(&str) -> bool) -> Result<Vec<File>, Failure> {
    if !folder.is_dir() {
        return Ok(Vec::new());
    }
    let mut entries = OnDisk(folder).list("").map_err(|error| unreadable(folder, &error))?;
    entries.retain(|entry| !entry.is_directory && is_selected(&entry.name));
    entries.sort_by(|one, other| one.name.cmp(&other.name));
    let mut files = Vec::new();
    for entry in entries {
        // A masked systemd unit is a link to a device.
        let path = folder.join(&entry.name);
        let content = if path.is_file() { text(&path)? } else { None };
        files.extend(content.map(|text| File { name: entry.name, text }));
    }
    Ok(files)
}

fn unreadable(path: &Path, error: &io::Error) -> Failure {
    Failure::world(format!("`{}` could not be read", path.display())).because(error)
}
