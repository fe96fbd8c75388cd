//! Reads the files of another revision through the `git` program.

mod revision;
pub(crate) mod ancestry;

use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

pub use self::revision::Revision;
use crate::failure::Failure;

/// The bytes of a file at a revision; `path` is relative to `folder`.
pub fn file(folder: &Path, revision: &str, path: &Path) -> Result<Vec<u8>, Failure> {
    let output = run(folder, &["cat-file", "blob", &object(revision, path)])?;
    if output.status.success() {
        return Ok(output.stdout);
    }
    let stderr = String::from_utf8_lossy(&output.stderr);
    // If the revision itself is unknown, report that instead of the missing file.
    check_revision(folder, revision)?;
    Err(Failure::usage(format!("git has no file `{}` at revision `{revision}`", path.display()))
        .help(format!("git reported: {}", stderr.trim().trim_start_matches("fatal: "))))
}

/// Whether a file exists at a revision.
pub fn has_file(folder: &Path, revision: &str, path: &Path) -> bool {
    let found = run(folder, &["cat-file", "-e", &object(revision, path)]);
    found.is_ok_and(|output| output.status.success())
}

/// Fails for an unknown revision, so that it is not mistaken for a revision without the file.
pub fn check_revision(folder: &Path, revision: &str) -> Result<(), Failure> {
    let output =
        run(folder, &["rev-parse", "--verify", "--quiet", "--end-of-options", &format!("{revision}^{{commit}}")])?;
    if output.status.success() {
        return Ok(());
    }
    let inside = run(folder, &["rev-parse", "--is-inside-work-tree"])?;
    if !inside.status.success() {
        return Err(Failure::usage(format!("`{}` is not in a git repository", folder.display()))
            .help("comparing with a revision requires the project to be in a git repository"));
    }
    Err(Failure::usage(format!("unknown git revision `{revision}`"))
        .help("name a branch, a tag or a commit; a shallow clone in CI may have to fetch it first"))
}

/// The name of a file's object. `./` makes Git resolve the path against the current directory.
fn object(revision: &str, path: &Path) -> String {
    let path = path.to_string_lossy().replace('\\', "/");
    if path.starts_with('/') || path.starts_with("../") {
        format!("{revision}:{path}")
    } else {
        format!("{revision}:./{path}")
    }
}

/// Whether a revision is the `HEAD` of a branch without commits, as it is in the pre-commit hook of a first commit.
pub fn is_unborn(folder: &Path, revision: &str) -> bool {
    let succeeds = |arguments: &[&str]| run(folder, arguments).is_ok_and(|output| output.status.success());
    revision == "HEAD"
        && !succeeds(&["rev-parse", "--verify", "--quiet", "HEAD"])
        && succeeds(&["symbolic-ref", "--quiet", "HEAD"])
}

/// A file as it was before the last commit of a revision that changed it.
pub fn previous_file(folder: &Path, revision: &str, path: &str) -> Option<Vec<u8>> {
    let output =
        run(folder, &["rev-list", "--first-parent", "--max-count=1", "--end-of-options", revision, "--", path]);
    let commit = String::from_utf8(output.ok()?.stdout).ok().filter(|commit| !commit.is_empty())?;
    file(folder, &format!("{}^", commit.trim()), Path::new(path)).ok()
}

/// The files that exist at a revision but not in the working tree, relative to the repository root.
pub fn deleted_files(folder: &Path, revision: &str) -> Result<Vec<String>, Failure> {
    let output =
        run(folder, &["diff-index", "--name-only", "--diff-filter=D", "-z", "--end-of-options", revision, "--"])?;
    if !output.status.success() {
        return Err(Failure::environment(format!("the working tree could not be compared with revision `{revision}`"))
            .help(format!("git reported: {}", String::from_utf8_lossy(&output.stderr).trim())));
    }
    Ok(String::from_utf8_lossy(&output.stdout).split_terminator('\0').map(str::to_owned).collect())
}

/// The root of the working tree that contains a directory.
pub fn working_tree(folder: &Path) -> Option<PathBuf> {
    std::path::absolute(folder).ok()?.ancestors().find(|parent| parent.join(".git").exists()).map(Path::to_owned)
}

/// The `git` command for the repository that contains a directory.
///
/// Git runs hooks with variables such as `GIT_DIR`, which are wrong in a subdirectory or a submodule. These variables
/// are therefore removed, unless `folder` is outside any working tree.
pub(crate) fn command(folder: &Path) -> Command {
    let mut command = worktree::git_program();
    // Git's messages are shown beside ours, so `LC_ALL` keeps them in English. They are never parsed.
    command.current_dir(folder).env("LC_ALL", "C").stdin(Stdio::null());
    for name in ["GIT_DIR", "GIT_WORK_TREE", "GIT_COMMON_DIR", "GIT_INDEX_FILE"] {
        let Some(path) = std::env::var_os(name) else { continue };
        match std::path::absolute(path) {
            Ok(path) if working_tree(folder).is_none() => command.env(name, path),
            _ => command.env_remove(name),
        };
    }
    if let Some(top) = shadowed_working_tree(folder) {
        command.env("GIT_DIR", top.join(".git")).env("GIT_WORK_TREE", top);
    }
    command
}

/// The working tree that contains a directory, if Git could mistake that directory or one of its parents for a bare
/// repository.
///
/// A malicious branch could commit `HEAD`, `objects`, `refs` and `config` there, and Git would run the programs that
/// this `config` names.
fn shadowed_working_tree(folder: &Path) -> Option<PathBuf> {
    let folder = folder.canonicalize().ok()?;
    let top = working_tree(&folder)?;
    let has_head = |directory: &Path| directory.join("HEAD").symlink_metadata().is_ok();
    let is_shadowed = folder.ancestors().take_while(|directory| *directory != top.as_path()).any(has_head);
    is_shadowed.then_some(top)
}

fn run(folder: &Path, arguments: &[&str]) -> Result<Output, Failure> {
    command(folder).args(arguments).output().map_err(|error| {
        Failure::environment("`git` could not be started").because(&error).help("install git, or compare with a file")
    })
}
