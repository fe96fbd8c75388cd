//! Asks Git whether the user created a symbolic link: a link that came from a checkout is always in the index.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::process::Command;
use std::sync::{Mutex, PoisonError};

use crate::resolve::GIT;

/// The device, inode and change time of a link. Paths cannot be compared, because the file system may ignore case.
type LinkId = (u64, u64, i64, i64);

/// Whether a path is an untracked link to a directory, and the link's parent directory has tracked files. Returns false
/// if Git cannot tell.
pub(crate) fn is_untracked_link(path: &Path) -> bool {
    // Cached, because `up` resolves paths constantly. If a checkout replaces the link, its id changes.
    static UNTRACKED: Mutex<BTreeSet<LinkId>> = Mutex::new(BTreeSet::new());
    let Some(id) = link_id(path).filter(|_| path.is_dir()) else { return false };
    let mut known = UNTRACKED.lock().unwrap_or_else(PoisonError::into_inner);
    if !known.contains(&id) && is_missing_from_index(path, id) == Some(true) {
        known.insert(id);
    }
    known.contains(&id)
}

/// A command that starts `git`. Relative entries of `PATH` are dropped, because they would find programs in the checkout.
pub fn git_program() -> Command {
    let mut git = Command::new("git");
    let path = std::env::var_os("PATH").unwrap_or_default();
    match std::env::join_paths(std::env::split_paths(&path).filter(|directory| directory.is_absolute())) {
        Ok(path) if !path.is_empty() => git.env("PATH", path),
        // An empty `PATH` means the current directory.
        _ => git.env_remove("PATH"),
    };
    git
}

fn link_id(path: &Path) -> Option<LinkId> {
    let link = path.symlink_metadata().ok().filter(std::fs::Metadata::is_symlink)?;
    Some((link.dev(), link.ino(), link.ctime(), link.ctime_nsec()))
}

fn is_missing_from_index(link: &Path, id: LinkId) -> Option<bool> {
    let directory = link.parent()?;
    // Run Git at the root of the working tree, because a subdirectory can pose as a bare repository with its own index.
    let root = directory.ancestors().find(|above| above.join(GIT).symlink_metadata().is_ok())?;
    let mut git = git_program();
    git.current_dir(root).args(["-c", "core.fsmonitor=", "ls-files", "--stage", "-z"]);
    // In a Git hook, these variables may point to another repository.
    for name in ["GIT_DIR", "GIT_WORK_TREE", "GIT_COMMON_DIR", "GIT_INDEX_FILE"] {
        git.env_remove(name);
    }
    let index = git.output().ok().filter(|output| output.status.success())?.stdout;
    // Without tracked files, the directory may be an unpacked archive, whose links the user did not create.
    let mut has_tracked_files = false;
    for entry in index.split(|byte| *byte == 0) {
        // Each entry is `<mode> <object> <stage>`, a tab and the path. Mode 120000 is a symbolic link.
        let Some(tab) = entry.iter().position(|byte| *byte == b'\t') else { continue };
        let path = root.join(OsStr::from_bytes(&entry[tab + 1..]));
        if entry.starts_with(b"120000") && link_id(&path) == Some(id) {
            return Some(false);
        }
        has_tracked_files |= path.parent().is_some_and(|parent| parent.starts_with(directory));
    }
    Some(has_tracked_files)
}
