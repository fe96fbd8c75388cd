//! Files of another revision, from the `git` program.

mod revision;

use std::path::Path;
use std::process::{Command, Output, Stdio};

pub(crate) use self::revision::Revision;
use crate::failure::Failure;

/// The bytes of a file at a revision; `path` is relative to `folder`.
pub(crate) fn file(folder: &Path, revision: &str, path: &Path) -> Result<Vec<u8>, Failure> {
    let output = run(folder, &["cat-file", "blob", &object(revision, path)])?;
    if output.status.success() {
        return Ok(output.stdout);
    }
    let said = String::from_utf8_lossy(&output.stderr);
    // Where the revision itself is the matter, that is what to say.
    check_revision(folder, revision)?;
    Err(Failure::usage(format!("git has no file `{}` at revision `{revision}`", path.display()))
        .help(format!("git reported: {}", said.trim().trim_start_matches("fatal: "))))
}

/// Whether a file is there at a revision.
pub(crate) fn has_file(folder: &Path, revision: &str, path: &Path) -> bool {
    let found = run(folder, &["cat-file", "-e", &object(revision, path)]);
    found.is_ok_and(|output| output.status.success())
}

/// Makes sure that a revision exists, so that a file that is not there means that it was not there.
pub(crate) fn check_revision(folder: &Path, revision: &str) -> Result<(), Failure> {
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

/// `./` makes git take the path as relative to the folder.
fn object(revision: &str, path: &Path) -> String {
    let path = path.to_string_lossy().replace('\\', "/");
    if path.starts_with('/') || path.starts_with("../") {
        format!("{revision}:{path}")
    } else {
        format!("{revision}:./{path}")
    }
}

fn run(folder: &Path, arguments: &[&str]) -> Result<Output, Failure> {
    let mut command = Command::new("git");
    // Messages are matched nowhere, but they are shown: in one language.
    command.current_dir(folder).args(arguments).env("LC_ALL", "C").stdin(Stdio::null());
    command.output().map_err(|error| {
        Failure::world("`git` could not be started").because(&error).help("install git, or compare with a file")
    })
}
