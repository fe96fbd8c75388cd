//! Writes generated files that have changed and removes obsolete ones, without touching the user's files.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};

use codegen::internal::lock;
use codegen::{File, Ownership};
pub(crate) use operate::internal::project::check_paths;
use operate::internal::project::refused;
use worktree::{Entry, Files};

use crate::failure::Failure;

/// The directory that the generator owns.
const GENERATED: &str = "generated";
/// The file that marks the directory as generated.
const LOCK: &str = "topology.lock";

/// The changes that were made on disk.
#[derive(Debug, Default)]
pub(crate) struct Written {
    pub(crate) created: Vec<String>,
    pub(crate) updated: Vec<String>,
    pub(crate) removed: Vec<String>,
    /// Files and links in `generated/` that the generator did not write, and so did not remove.
    pub(crate) foreign: Vec<String>,
    /// The old and the new directory of each renamed service.
    pub(crate) moved: Vec<(String, String)>,
    pub(crate) unchanged: usize,
}

/// Fails if one of the `files` would be written through a symbolic link that is refused or leads to a user's file.
pub(crate) fn check(root: &Path, files: &[File]) -> Result<(), Failure> {
    Files::of(root).check_owned(GENERATED, LOCK).map_err(|error| refused(&error))?;
    check_paths(Files::of(root), files.iter().map(|file| &file.path))?;
    let old_lock = Files::of(root).read_text(lock::PATH).unwrap_or_default();
    for File { path, text, .. } in files.iter().filter(|file| file.ownership == Ownership::Generated) {
        let mut directories = Path::new(path).ancestors().skip(1);
        let Some(link) = directories.find(|directory| root.join(directory).is_symlink()) else { continue };
        if read(&root.join(path))?.is_some_and(|old| old != *text && !lock::is_generated(&old_lock, path, &old)) {
            let message = format!(
                "`{}` is a symbolic link to files that `topology` did not write, and `{path}` would be overwritten; nothing \
                 was changed",
                link.display()
            );
            return Err(Failure::findings(message).help("remove the link, or delete that file"));
        }
    }
    Ok(())
}

/// Writes `files` into the project, removes obsolete generated files, and adds the changes to `written`. Each file is
/// replaced atomically.
///
/// Call [`check()`] first.
pub(crate) fn write(root: &Path, files: &[File], mut written: Written) -> Result<Written, Failure> {
    let old_lock = Files::of(root).read_text(lock::PATH).unwrap_or_default();
    let expected: BTreeSet<&str> = files.iter().map(|file| file.path.as_str()).collect();
    // Obsolete files are removed before the new lock file is written, so that the next run still recognises them after
    // an interrupt.
    for path in generated_files(root, files)?.into_iter().filter(|path| !expected.contains(path.as_str())) {
        if is_own(root, &path, &old_lock) {
            remove(root, &path, GENERATED)?;
            written.removed.push(path);
        } else {
            written.foreign.push(path);
        }
    }
    add(root, files, written)
}

/// Whether the content of a file shows that the generator wrote it. The path is no proof, because a branch can link
/// `generated/` to any directory.
fn is_own(root: &Path, path: &str, old_lock: &str) -> bool {
    !root.join(path).is_symlink()
        && Files::of(root).read_text(path).is_ok_and(|text| lock::is_generated(old_lock, path, &text))
}

/// Like [`write()`], but removes nothing.
pub(crate) fn add(root: &Path, files: &[File], mut written: Written) -> Result<Written, Failure> {
    check_paths(Files::of(root), files.iter().map(|file| &file.path))?;
    for file in files {
        let path = root.join(&file.path);
        let old = read(&path)?;
        match (&old, file.ownership) {
            (Some(_), Ownership::Scaffold) => written.unchanged += 1,
            (Some(old), Ownership::Generated) if *old == file.text => written.unchanged += 1,
            // A package whose sources are laid out differently gets no stub.
            (None, Ownership::Scaffold) if has_code(&path) => written.unchanged += 1,
            _ => {
                replace(&path, &file.text).map_err(|error| cannot_write(&path, &error))?;
                let list = if old.is_some() { &mut written.updated } else { &mut written.created };
                list.push(file.path.clone());
            }
        }
    }
    Ok(written)
}

/// The text of a file; `None` if it does not exist.
pub(crate) fn read(path: &Path) -> Result<Option<String>, Failure> {
    match Files::NAMED.read(path) {
        // The generator writes only UTF-8, so a lossy conversion still differs from every generated file.
        Ok(bytes) => Ok(Some(String::from_utf8_lossy(&bytes).into_owned())),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(Failure::environment(format!("`{}` could not be read", path.display())).because(&error)),
    }
}

/// Whether `path` is a Rust file whose directory tree already has Rust files.
fn has_code(path: &Path) -> bool {
    let is_source = |path: &Path| path.extension().is_some_and(|extension| extension == "rs");
    let mut folders: Vec<PathBuf> = path.parent().filter(|_| is_source(path)).map(Path::to_owned).into_iter().collect();
    while let Some(folder) = folders.pop() {
        for Entry { name, kind } in Files::NAMED.list(&folder).unwrap_or_default() {
            if kind.is_dir() {
                folders.push(folder.join(name));
            } else if is_source(Path::new(&name)) {
                return true;
            }
        }
    }
    false
}

/// Every file under `generated/`, as paths from `root`, sorted. A link to a directory of `expected` files is not listed.
pub(crate) fn generated_files(root: &Path, expected: &[File]) -> Result<Vec<String>, Failure> {
    let leads_to_expected = |path: &str| {
        expected.iter().any(|file| Path::new(&file.path).parent().is_some_and(|parent| parent.starts_with(path)))
    };
    let mut found = files(root, GENERATED)?;
    found.retain(|path| !(root.join(path).is_symlink() && leads_to_expected(path)));
    Ok(found)
}

/// Every file and link under a directory, as paths from `root`, sorted. Skips build output and Git's `.git`.
pub(crate) fn files(root: &Path, folder: &str) -> Result<Vec<String>, Failure> {
    let mut found = Vec::new();
    let mut folders = vec![PathBuf::from(folder)];
    while let Some(folder) = folders.pop() {
        let entries = match Files::of(root).list(&folder) {
            Ok(entries) => entries,
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            Err(error) => return Err(cannot_list(&folder, &error)),
        };
        for Entry { name, kind } in entries.into_iter().filter(|entry| !entry.name.eq_ignore_ascii_case(".git")) {
            let path = folder.join(&name);
            if !kind.is_dir() {
                found.push(path.to_string_lossy().into_owned());
            } else if !is_build_output(root, &path) {
                folders.push(path);
            }
        }
    }
    found.sort();
    Ok(found)
}

/// Whether a tool has created a directory. Elsewhere than beside a build file, `target` may be a module or data.
fn is_build_output(root: &Path, folder: &Path) -> bool {
    const CACHES: [&str; 5] = ["__pycache__", ".mypy_cache", ".pytest_cache", ".ruff_cache", ".venv"];
    let is_generated = || folder.starts_with(GENERATED) && folder.iter().skip(2).all(|part| part != "src");
    let has_build_file =
        || ["Cargo.toml", "pom.xml"].iter().any(|name| root.join(folder).with_file_name(name).exists());
    CACHES.iter().any(|name| folder.ends_with(name))
        || (folder.ends_with("target") && (is_generated() || has_build_file()))
}

/// Atomically replaces the content of a user's file. The file keeps its permissions, and a symbolic link stays a link.
pub(crate) fn rewrite(path: &Path, text: &str) -> io::Result<()> {
    Files::NAMED.rewrite(path, text)
}

/// Creates or replaces a file atomically, with its missing directories.
pub(crate) fn replace(path: &Path, text: &str) -> io::Result<()> {
    if let Some(parent) = path.parent() {
        Files::NAMED.create_directory(parent)?;
    }
    Files::NAMED.replace(path, text)
}

/// Removes a file, and its parent directories below `boundary` that become empty.
pub(crate) fn remove(root: &Path, path: &str, boundary: &str) -> Result<(), Failure> {
    let files = Files::of(root);
    files.remove_file(path).map_err(|error| cannot_write(&root.join(path), &error))?;
    let parents = Path::new(path).ancestors().skip(1);
    for folder in parents.take_while(|folder| *folder != Path::new(boundary) && folder.starts_with(boundary)) {
        if files.remove_empty_directory(folder).is_err() {
            break;
        }
    }
    Ok(())
}

pub(crate) fn cannot_write(path: &Path, error: &io::Error) -> Failure {
    Failure::environment(format!("`{}` could not be written", path.display()))
        .because(error)
        .help("check that the directory exists, that it is writable, and that the disk has space")
}

fn cannot_list(folder: &Path, error: &io::Error) -> Failure {
    Failure::environment(format!("directory `{}` could not be listed", folder.display())).because(error)
}
