//! Reads the files of a project at a Git revision. Symbolic links and submodules are followed, as they are in a
//! checkout.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, ChildStdout, Stdio};
use std::rc::Rc;

use schema::internal::CollectMap as _;
use topology::internal::load::{DirectoryEntry, ProjectFiles};

use super::{check_revision, command, run};
use crate::failure::Failure;

/// The maximum number of symbolic links in one path, as on Linux.
const MAX_LINKS: usize = 40;
const LINK: &str = "120000";
const SUBMODULE: &str = "160000";

/// The files of a revision. One `git cat-file` process reads them all, because a project may have thousands.
#[derive(Debug)]
pub struct Revision {
    name: String,
    /// The directory in which the revision was opened, and that directory's path in the repository.
    folder: (PathBuf, String),
    /// The directory that paths are relative to, as a path in the repository. It is empty or ends with `/`.
    pub base: String,
    /// The mode and the object id of each file, by its path in the repository.
    objects: BTreeMap<String, (String, String)>,
    submodules: RefCell<BTreeMap<String, Rc<Revision>>>,
    child: Child,
    pipes: RefCell<(ChildStdin, BufReader<ChildStdout>)>,
}

/// The target of a path after symbolic links are resolved.
enum Target {
    /// A path in this repository.
    Here(String),
    /// A path in a submodule.
    Submodule(Rc<Revision>, String),
}

impl Revision {
    /// Opens a revision; paths are relative to `folder`.
    pub fn open(folder: &Path, revision: &str) -> Result<Self, Failure> {
        let listed = run(folder, &["ls-tree", "-r", "-z", "--full-tree", "--end-of-options", revision])?;
        let prefix = run(folder, &["rev-parse", "--show-prefix"])?;
        let mut command = command(folder);
        command.args(["cat-file", "--batch"]);
        let started = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn();
        let mut child = started.map_err(|error| Failure::environment("`git` could not be started").because(&error))?;
        let (Some(requests), Some(responses)) = (child.stdin.take(), child.stdout.take()) else {
            return Err(Failure::environment("the pipes to `git` could not be opened"));
        };
        let prefix = String::from_utf8_lossy(&prefix.stdout).trim_end_matches('\n').to_owned();
        Ok(Self {
            name: revision.to_owned(),
            base: prefix.clone(),
            folder: (folder.to_owned(), prefix),
            objects: objects(&String::from_utf8_lossy(&listed.stdout)),
            submodules: RefCell::default(),
            child,
            pipes: RefCell::new((requests, BufReader::new(responses))),
        })
    }

    fn follow(&self, path: &str) -> io::Result<Target> {
        let components = |path: &str| path.rsplit('/').map(str::to_owned).collect::<Vec<_>>();
        let mut rest = components(&format!("{}{path}", self.base));
        let (mut done, mut links): (Vec<String>, usize) = (Vec::new(), 0);
        let outside = || io::Error::other("a symbolic link forms a loop or leaves the repository");
        while let Some(component) = rest.pop() {
            match component.as_str() {
                "" | "." => continue,
                ".." => drop(done.pop().ok_or_else(outside)?),
                _ => done.push(component),
            }
            let here = done.join("/");
            match self.objects.get(&here) {
                Some((mode, id)) if mode == LINK => {
                    let target = String::from_utf8_lossy(&self.blob(id)?).into_owned();
                    links += 1;
                    if links > MAX_LINKS || target.starts_with('/') {
                        return Err(outside());
                    }
                    done.pop();
                    rest.extend(components(&target));
                }
                Some((mode, id)) if mode == SUBMODULE => {
                    rest.reverse();
                    return Ok(Target::Submodule(self.submodule(here, id)?, rest.join("/")));
                }
                _ => {}
            }
        }
        Ok(Target::Here(done.join("/")))
    }

    fn submodule(&self, path: String, commit: &str) -> io::Result<Rc<Self>> {
        if let Some(known) = self.submodules.borrow().get(&path) {
            return Ok(Rc::clone(known));
        }
        let (folder, prefix) = &self.folder;
        let checkout = folder.join("../".repeat(prefix.matches('/').count())).join(&path);
        let opened = check_revision(&checkout, commit).and_then(|()| Self::open(&checkout, commit));
        let missing = |_| io::Error::other(format!("commit {commit} of submodule `{path}` has not been fetched"));
        let opened = Rc::new(opened.map_err(missing)?);
        self.submodules.borrow_mut().insert(path, Rc::clone(&opened));
        Ok(opened)
    }

    /// The files below `directory`, as paths relative to that directory.
    fn below(&self, directory: &str) -> impl Iterator<Item = &str> {
        let prefix = if directory.is_empty() { String::new() } else { format!("{directory}/") };
        self.objects.range(prefix.clone()..).map_while(move |(path, _)| path.strip_prefix(&prefix))
    }

    fn blob(&self, id: &str) -> io::Result<Vec<u8>> {
        let (requests, responses) = &mut *self.pipes.borrow_mut();
        writeln!(requests, "{id}")?;
        requests.flush()?;
        let mut head = String::new();
        responses.read_line(&mut head)?;
        // The header is `<object> <type> <size>`, or `<object> missing`.
        let size = head.trim_end().rsplit(' ').next().and_then(|size| size.parse().ok());
        let mut bytes = vec![0; size.ok_or_else(|| io::Error::other(format!("git does not have object {id}")))?];
        responses.read_exact(&mut bytes)?;
        responses.read_exact(&mut [0])?;
        Ok(bytes)
    }
}

impl ProjectFiles for Revision {
    fn list(&self, directory: &str) -> io::Result<Vec<DirectoryEntry>> {
        let here = match self.follow(directory)? {
            Target::Here(here) => here,
            Target::Submodule(submodule, path) => return submodule.list(&path),
        };
        let names: BTreeSet<&str> = self.below(&here).filter_map(|path| path.split('/').next()).collect();
        let entries = names.into_iter().filter_map(|name| {
            let is_directory = match self.follow(&format!("{directory}/{name}")) {
                // As on disk, a link to one of its own parent directories is omitted.
                Ok(Target::Here(target)) if Path::new(&here).starts_with(&target) => return None,
                Ok(Target::Here(target)) => self.below(&target).next().is_some(),
                Ok(Target::Submodule(submodule, path)) => submodule.below(&path).next().is_some(),
                // Without an extension, assume a directory, so that listing it reports the error.
                Err(_) => Path::new(name).extension().is_none(),
            };
            Some(DirectoryEntry { name: name.to_owned(), is_directory })
        });
        Ok(entries.collect())
    }

    fn read(&self, path: &str) -> io::Result<Vec<u8>> {
        let no_file = || io::Error::new(io::ErrorKind::NotFound, format!("git has no such file at `{}`", self.name));
        match self.follow(path)? {
            Target::Here(path) => self.blob(&self.objects.get(&path).ok_or_else(no_file)?.1),
            Target::Submodule(submodule, path) => submodule.read(&path),
        }
    }
}

/// Parses the lines of `git ls-tree -z`: `<mode> <type> <object>`, a tab and the path.
fn objects(listed: &str) -> BTreeMap<String, (String, String)> {
    let of_line = |line: &str| {
        let (entry, path) = line.split_once('\t')?;
        Some((path.to_owned(), (entry.split_once(' ')?.0.to_owned(), entry.rsplit_once(' ')?.1.to_owned())))
    };
    listed.split('\0').filter_map(of_line).collect_map()
}

impl Drop for Revision {
    fn drop(&mut self) {
        // The process only reads, so it is safe to kill.
        drop(self.child.kill());
        drop(self.child.wait());
    }
}
