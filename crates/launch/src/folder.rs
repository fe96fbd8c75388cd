//! The layout of a project's local state: the directory `.topology/` beside its manifest.
//!
//! ```text
//! .topology/
//!   lock, state.json             one supervisor per project
//!   <environment>/
//!     ports.json                 the ports of the last run
//!     logs/NAME.log              one log per process
//!     cluster/                   the embedded cluster's data
//!     kafka/<node>/, zookeeper/<node>/
//!     connect/                   the Connect worker's configuration, and copies of local plugins
//!     state/                     the state stores of processors
//!     lag/                       consumer lag history, one file per day
//! ```
//! This module builds paths and creates directories. It does not know the file formats.

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};

use worktree::Files;

use crate::Error;

const STATE: &str = ".topology";
/// The lock file, which also marks the directory as created by this tool.
const LOCK: &str = "lock";

/// The local state of one project.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Project {
    root: PathBuf,
}

impl Project {
    /// The state of the project whose manifest is in `folder`.
    pub fn new(folder: impl AsRef<Path>) -> Self {
        let folder = folder.as_ref();
        let folder = std::path::absolute(folder).unwrap_or_else(|_| folder.to_owned());
        Self { root: folder.join(STATE) }
    }

    /// The directory `.topology`.
    pub fn root(&self) -> &Path {
        &self.root
    }

    /// The canonical path of `.topology`, which is the same for every command. The directory need not exist.
    pub(crate) fn canonical_root(&self) -> PathBuf {
        let parent = self.root.parent().and_then(|parent| parent.canonicalize().ok());
        parent.map_or_else(|| self.root.clone(), |parent| parent.join(STATE))
    }

    /// Access to the files of the project.
    pub fn files(&self) -> Files<'_> {
        Files::of(self.root.parent().unwrap_or(&self.root))
    }

    /// Fails if a symbolic link in `.topology` leads out of the repository. Brokers and services write there, and would
    /// follow it.
    pub fn check(&self) -> Result<(), Error> {
        let checked = self.files().check_owned(STATE, LOCK).and_then(|()| self.files().check_tree(STATE));
        checked.map_err(Error::file("use", &self.root))
    }

    /// The state of one environment of the project.
    pub fn environment(&self, name: &str) -> EnvironmentFolder {
        EnvironmentFolder { project: self.clone(), root: self.root.join(name), name: name.to_owned() }
    }

    /// The file that the running supervisor locks.
    pub fn lock_file(&self) -> PathBuf {
        self.root.join(LOCK)
    }

    /// Cargo's output from the last build of the services.
    pub fn build_log(&self) -> PathBuf {
        self.root.join("build.log")
    }

    /// The copies of JARs from which Java services run. No environment can have this name.
    pub fn jars(&self) -> PathBuf {
        self.root.join("_jars")
    }

    /// The output of a detached supervisor.
    pub fn supervisor_log(&self) -> PathBuf {
        self.root.join("up.log")
    }

    /// The file in which the supervisor records the progress of its startup.
    pub fn startup_file(&self) -> PathBuf {
        self.root.join("startup")
    }

    /// The file that lists what the supervisor has started.
    pub fn state_file(&self) -> PathBuf {
        self.root.join("state.json")
    }

    /// Creates `.topology`, with a `.gitignore` that keeps it out of version control.
    pub fn create(&self) -> Result<(), Error> {
        self.check()?;
        create_folder(&self.root)?;
        let lock = self.lock_file();
        self.files().open_with(&lock, File::options().create(true).append(true)).map_err(Error::file("open", &lock))?;
        let ignore = self.root.join(".gitignore");
        if ignore.exists() { Ok(()) } else { write_atomically(&ignore, b"*\n") }
    }
}

/// The local state of one environment: data, logs and ports.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EnvironmentFolder {
    project: Project,
    root: PathBuf,
    name: String,
}

impl EnvironmentFolder {
    /// The environment's name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The directory `.topology/<environment>`.
    pub fn root(&self) -> &Path {
        &self.root
    }

    /// Access to the files of the project.
    pub fn files(&self) -> Files<'_> {
        self.project.files()
    }

    /// The file with the ports of the last run.
    pub fn ports_file(&self) -> PathBuf {
        self.root.join("ports.json")
    }

    /// The directory with one log file per process.
    pub fn logs(&self) -> PathBuf {
        self.root.join("logs")
    }

    /// The log file of one process.
    pub fn log(&self, process: &str) -> PathBuf {
        self.logs().join(format!("{process}.log"))
    }

    /// The data directory of the embedded cluster.
    pub fn cluster(&self) -> PathBuf {
        self.root.join("cluster")
    }

    /// The directory of the Kafka nodes.
    pub fn kafka(&self) -> PathBuf {
        self.root.join("kafka")
    }

    /// The directory of the ZooKeeper nodes.
    pub fn zookeeper(&self) -> PathBuf {
        self.root.join("zookeeper")
    }

    /// The directory of the Connect worker.
    pub fn connect(&self) -> PathBuf {
        self.root.join("connect")
    }

    /// The directory of the project's manifest.
    pub(crate) fn project_directory(&self) -> &Path {
        self.project.root.parent().unwrap_or(&self.project.root)
    }

    /// The directory for the state stores of processors.
    pub fn state(&self) -> PathBuf {
        self.root.join("state")
    }

    /// The directory for the console's consumer lag history.
    pub fn lag(&self) -> PathBuf {
        self.root.join("lag")
    }

    /// Creates the environment's directory and its log directory.
    pub fn create(&self) -> Result<(), Error> {
        create_folder(&self.logs())
    }

    /// Deletes the environment's directory. Succeeds if the directory does not exist.
    pub fn purge(&self) -> Result<(), Error> {
        match self.files().check_owned(STATE, LOCK).and_then(|()| self.files().remove_tree(&self.root)) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(Error::file("delete", &self.root)(error)),
            _ => Ok(()),
        }
    }
}

pub(crate) fn create_folder(path: &Path) -> Result<(), Error> {
    Files::NAMED.create_directory(path).map_err(Error::file("create the directory", path))
}

/// Replaces a file atomically, so that neither a reader nor a crash can observe a partial write.
pub(crate) fn write_atomically(path: &Path, content: &[u8]) -> Result<(), Error> {
    Files::NAMED.replace(path, content).map_err(Error::file("write", path))
}
