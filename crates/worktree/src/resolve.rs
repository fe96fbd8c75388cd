//! Resolves a path one component at a time, and checks each symbolic link against the repository that contains it.

use std::path::{Component, Path, PathBuf};
use std::{fs, io};

use crate::refusal::{Reason, Refusal};
use crate::untracked::is_untracked_link;
use crate::{Files, Scope};

/// The maximum number of symbolic links in one path, as on Linux.
const MAX_LINKS: usize = 40;
pub(crate) const GIT: &str = ".git";
const MANIFEST: &str = "topology.yaml";
/// The directories of a project that hold no sources, and that the user may link to another disk.
pub(crate) const DATA_DIRECTORIES: [&str; 2] = ["target", ".topology"];

impl Files<'_> {
    /// Resolves the symbolic links in a path, which need not exist. Use this to check a path before passing it to
    /// another program.
    ///
    /// # Errors
    ///
    /// An error that wraps a [`Refusal`], if the path breaks the rule.
    pub fn resolve(self, path: impl AsRef<Path>) -> io::Result<PathBuf> {
        let path = path.as_ref();
        let project = match self.0 {
            Scope::Trusted => return Ok(path.to_owned()),
            Scope::Named => {
                return Walk::default().resolve_from(PathBuf::new(), &std::path::absolute(Path::new(".").join(path))?);
            }
            Scope::Project(project) => Files::NAMED.resolve(project)?,
        };
        let resolved = Walk { project: Some(&project), links: 0 }.resolve_from(project.clone(), path)?;
        // Most paths stay below the project directory, and need no search for the repository.
        let root = if resolved.starts_with(&project) { None } else { boundary(&project, Some(&project)) };
        match violation(&resolved, root.unwrap_or(&project)) {
            Some(reason) if !is_in_linked_data(&resolved, &project) => Err(Refusal::of_path(path, reason).into()),
            _ => Ok(resolved),
        }
    }

    /// Like [`resolve`](Self::resolve), but a link in the last component is not followed.
    pub(crate) fn resolve_entry(self, path: &Path) -> io::Result<PathBuf> {
        match path.parent().zip(path.file_name()) {
            Some((parent, name)) if !name.eq_ignore_ascii_case(GIT) => Ok(self.resolve(parent)?.join(name)),
            _ => self.resolve(path),
        }
    }
}

#[derive(Default)]
struct Walk<'p> {
    project: Option<&'p Path>,
    links: usize,
}

impl Walk<'_> {
    /// Follows `path` from the resolved directory `here`.
    fn resolve_from(&mut self, mut here: PathBuf, path: &Path) -> io::Result<PathBuf> {
        for component in path.components() {
            match component {
                Component::CurDir => {}
                Component::ParentDir => drop(here.pop()),
                Component::RootDir | Component::Prefix(_) => here.push(component),
                Component::Normal(name) => {
                    here.push(name);
                    // `is_symlink` ignores I/O errors. The operation that follows hits the same error and reports it.
                    if here.is_symlink() {
                        here = self.follow_link(here)?;
                    }
                }
            }
        }
        Ok(here)
    }

    fn follow_link(&mut self, link: PathBuf) -> io::Result<PathBuf> {
        let written = fs::read_link(&link)?;
        let directory = link.parent().unwrap_or(&link);
        let root = boundary(directory, self.project);
        let shown = root.and_then(|root| link.strip_prefix(root).ok()).unwrap_or(&link);
        let refuse = |reason| io::Error::from(Refusal::of_link(shown, &written, reason));
        self.links += 1;
        if self.links > MAX_LINKS {
            return Err(refuse(Reason::Loop));
        }
        let target = self.resolve_from(directory.to_owned(), &written)?;
        let is_missing = matches!(target.try_exists(), Ok(false));
        match root.map(|root| violation(&target, root)) {
            Some(Some(_)) if !self.is_source(&link) && is_untracked_link(&link) => Ok(target),
            // Checked before `is_missing`, so that the error does not reveal which files exist outside.
            Some(Some(reason)) => Err(refuse(reason)),
            Some(None) if is_missing => Err(refuse(Reason::Dangling)),
            // A link such as `/dev/stdout` may lead to a pipe, which has no path. Return the link itself for the kernel
            // to follow.
            None if is_missing => Ok(link),
            _ => Ok(target),
        }
    }

    /// Whether a link is among the sources of the project.
    fn is_source(&self, link: &Path) -> bool {
        let inside = self.project.and_then(|project| link.strip_prefix(project).ok());
        inside.is_some_and(|inside| DATA_DIRECTORIES.iter().all(|name| inside != Path::new(name)))
    }
}

/// Whether a resolved path is in a data directory of the project that the user has linked elsewhere.
fn is_in_linked_data(resolved: &Path, project: &Path) -> bool {
    let mut links = DATA_DIRECTORIES.iter().map(|name| project.join(name));
    links.any(|link| is_untracked_link(&link) && Files::NAMED.resolve(&link).is_ok_and(|to| resolved.starts_with(to)))
}

/// The directory that the links in `directory` must not leave: its Git working tree, or else its project.
pub(crate) fn boundary<'d>(directory: &'d Path, project: Option<&Path>) -> Option<&'d Path> {
    let containing = |name: &str| directory.ancestors().find(|above| above.join(name).symlink_metadata().is_ok());
    containing(GIT)
        .or_else(|| directory.ancestors().find(|above| Some(*above) == project))
        .or_else(|| containing(MANIFEST))
}

fn violation(target: &Path, root: &Path) -> Option<Reason> {
    let Ok(inside) = target.strip_prefix(root) else {
        return Some(if root.join(GIT).exists() { Reason::OutsideRepository } else { Reason::OutsideProject });
    };
    // The file system may ignore case.
    inside.iter().any(|name| name.eq_ignore_ascii_case(GIT)).then_some(Reason::Git)
}
