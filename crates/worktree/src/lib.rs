//! File access that symbolic links cannot redirect out of a repository.
//!
//! Git checks out symbolic links, so the author of a branch decides where its paths lead. Every operation of [`Files`]
//! therefore resolves its path first, by one rule: **a link inside a repository must lead to something that exists in
//! the same repository, and not in `.git`**. Without Git, the project directory counts as the repository. Other links,
//! such as `/tmp` on macOS, are followed.
//!
//! There is one exception: an untracked link to a directory was created by the user, and may lead anywhere. A project's
//! paths must still resolve inside its repository, unless they are under such a link named `target` or `.topology`.
//!
//! * `resolve`: the rule; `untracked`: its exception; `refusal`: its errors.
//! * `operations`: reading, writing and deleting.
//!
//! The rule protects against the content of a checkout. It does not protect against a process that replaces a link
//! during an operation, because such a process could access the target itself.

mod resolve;
mod untracked;
mod refusal;
mod operations;
#[cfg(test)]
mod tests;

use std::path::Path;

pub use operations::Entry;
pub use refusal::Refusal;
pub use untracked::git_program;

/// Accesses files, with a symbolic link policy that depends on who chose the path.
#[derive(Clone, Copy, Debug)]
pub struct Files<'p>(Scope<'p>);

#[derive(Clone, Copy, Debug)]
enum Scope<'p> {
    Project(&'p Path),
    Named,
    Trusted,
}

impl<'p> Files<'p> {
    /// For paths that the user supplies. They may point anywhere, but each link on the way must obey the crate's rule.
    pub const NAMED: Self = Self(Scope::Named);

    /// For credential files, the user's caches and the tool's own data outside projects. Every link is followed.
    pub const TRUSTED: Self = Self(Scope::Trusted);

    /// For the files of the project in a directory. Paths are relative to that directory, and must resolve inside its
    /// repository, outside `.git`.
    pub fn of(project: &'p Path) -> Self {
        Self(Scope::Project(project))
    }

    /// For the paths that `file` refers to. They must resolve inside the repository that contains `file`, if there is
    /// one. `file` must be an absolute path.
    pub fn around(file: &'p Path) -> Self {
        file.parent().and_then(|directory| resolve::boundary(directory, None)).map_or(Self::NAMED, Self::of)
    }
}
