//! The files of a package, with paths relative to `/usr`.

use std::fs;
use std::path::Path;
use std::process::Command;

use super::licences;
use crate::shell;

#[derive(Clone)]
pub(super) struct File {
    /// The path, relative to `/usr`.
    pub(super) path: String,
    pub(super) is_program: bool,
    pub(super) bytes: Vec<u8>,
}

impl File {
    pub(super) fn text(path: String, bytes: Vec<u8>) -> Self {
        Self { path, is_program: false, bytes }
    }
}

pub(super) const PROGRAM: &str = "bin/topology";

/// Where each shell looks for completions.
const COMPLETIONS: [(&str, &str); 3] = [
    ("bash", "share/bash-completion/completions/topology"),
    ("zsh", "share/zsh/vendor-completions/_topology"),
    ("fish", "share/fish/vendor_completions.d/topology.fish"),
];

/// All files to install: the binary, the completions and manual pages that it generates, and the licences.
///
/// The manual pages are also left in `scratch`.
pub(super) fn tree(binary: &Path, scratch: &Path) -> Result<Vec<File>, String> {
    let program = read(binary)?;
    let mut files = vec![File { path: PROGRAM.to_owned(), is_program: true, bytes: program }];
    for (shell, path) in COMPLETIONS {
        let script = shell::output(Command::new(binary).args(["completions", shell]))?;
        files.push(File::text(path.to_owned(), script.into_bytes()));
    }
    files.extend(manual(binary, scratch)?);
    for (name, text) in licences::all()? {
        files.push(File::text(format!("{}{name}", licences::DIRECTORY), text.into_bytes()));
    }
    files.sort_by(|one, other| one.path.cmp(&other.path));
    Ok(files)
}

/// Runs the binary to generate a manual page for every command.
fn manual(binary: &Path, scratch: &Path) -> Result<Vec<File>, String> {
    let directory = scratch.join("man");
    drop(fs::remove_dir_all(&directory));
    shell::output(Command::new(binary).arg("man").arg(&directory))?;
    let failed = |error: std::io::Error| format!("`{}` cannot be read: {error}", directory.display());
    let mut pages = Vec::new();
    for entry in fs::read_dir(&directory).map_err(failed)? {
        let entry = entry.map_err(failed)?;
        let path = format!("share/man/man1/{}", entry.file_name().to_string_lossy());
        pages.push(File::text(path, read(&entry.path())?));
    }
    Ok(pages)
}

fn read(path: &Path) -> Result<Vec<u8>, String> {
    fs::read(path).map_err(|error| format!("`{}` cannot be read: {error}", path.display()))
}
