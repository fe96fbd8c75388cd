//! File access that symbolic links cannot lead out of a repository.
//!
//! Git checks out symbolic links, so the author of a branch decides where its paths lead. Every operation of [`Files`] therefore
//! resolves its path first, by one rule: **a link inside a repository must lead to something that exists in the same repository,
//! and not in `.git`**. Without Git, the project directory counts as the repository. Other links, such as `/tmp` on macOS, are followed.
//!
//! A link to a directory that Git does not track is the user's own, and may lead anywhere. The paths of a project still end in its
//! repository, unless they are in such a `target` or `.topology`.
//!
//! * `resolve`: the rule; `untracked`: its exception; `refusal`: its errors.
//! * `operations`: reading, writing and deleting.
//!
//! The rule guards against the content of a checkout. It does not guard against a process that replaces a link during an operation,
//! which could access the target itself.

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

/// Access to files, according to who chose their paths.
#[derive(Clone, Copy, Debug)]
pub struct Files<'p>(Scope<'p>);

#[derive(Clone, Copy, Debug)]
enum Scope<'p> {
    Project(&'p Path),
    Named,
    Trusted,
}

impl<'p> Files<'p> {
    /// For paths that the user names. They may be anywhere, but the links on the way follow the rule.
    pub const NAMED: Self = Self(Scope::Named);

    /// For credential files, the user's caches and the tool's own data outside projects. Every link is followed.
    pub const TRUSTED: Self = Self(Scope::Trusted);

    /// For the files of the project in a directory. Paths are relative to it, and must end in its repository, outside `.git`.
    pub fn of(project: &'p Path) -> Self {
        Self(Scope::Project(project))
    }

    /// For the files that the file at this absolute path refers to: those of its repository, or any if it is in none.
    pub fn around(file: &'p Path) -> Self {
        file.parent().and_then(|directory| resolve::boundary(directory, None)).map_or(Self::NAMED, Self::of)
    }
}
