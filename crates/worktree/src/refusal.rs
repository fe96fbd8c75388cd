//! The error for a path that breaks the rule for symbolic links.

use std::path::{Path, PathBuf};
use std::{fmt, io};

use crate::resolve::DATA_DIRECTORIES;

/// The reason why a path was refused. It is the payload of an [`io::Error`], and its message includes the fix.
#[derive(Debug)]
pub struct Refusal {
    path: PathBuf,
    /// The link's target, if the path is a link.
    target: Option<PathBuf>,
    reason: Reason,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Reason {
    OutsideRepository,
    OutsideProject,
    Git,
    Dangling,
    Loop,
    ForeignDirectory,
}

impl Refusal {
    /// Whether an error is a refusal, and not a failure of the file system.
    pub fn is(error: &io::Error) -> bool {
        error.get_ref().is_some_and(<dyn std::error::Error + Send + Sync>::is::<Self>)
    }

    pub(crate) fn of_link(link: &Path, target: &Path, reason: Reason) -> Self {
        Self { path: link.to_owned(), target: Some(target.to_owned()), reason }
    }

    pub(crate) fn of_path(path: &Path, reason: Reason) -> Self {
        Self { path: path.to_owned(), target: None, reason }
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let is_data = self.target.is_some() && DATA_DIRECTORIES.iter().any(|name| self.path.ends_with(name));
        let untrack =
            "if it is your own, have Git track the project but not the link, and make sure that its target exists";
        let (problem, remedy) = match self.reason {
            Reason::OutsideRepository if is_data => ("is outside the repository", untrack),
            Reason::OutsideProject if is_data => ("is outside the project", untrack),
            Reason::OutsideRepository => ("is outside the repository", "keep the files in the repository"),
            Reason::OutsideProject => {
                ("is outside the project", "keep the files in the project, or both in one Git repository")
            }
            Reason::Git => ("is in `.git`", "keep the files in the working tree"),
            Reason::Dangling => ("does not exist", "create its target"),
            Reason::Loop => ("is part of a loop of links", "correct its target"),
            Reason::ForeignDirectory => ("has files that `topology` did not write", "point it at an empty directory"),
        };
        let path = printable(&self.path);
        match self.target.as_deref().map(printable) {
            Some(target) => {
                write!(f, "`{path}` is a symbolic link to `{target}`, which {problem}; remove the link, or {remedy}")
            }
            None => write!(f, "`{path}` {problem}; {remedy}"),
        }
    }
}

impl std::error::Error for Refusal {}

impl From<Refusal> for io::Error {
    fn from(refusal: Refusal) -> Self {
        Self::other(refusal)
    }
}

/// Replaces control characters, so that a path from a checkout cannot control the terminal or inject a line into a CI
/// log.
fn printable(path: &Path) -> String {
    path.to_string_lossy().replace(char::is_control, "\u{fffd}")
}
