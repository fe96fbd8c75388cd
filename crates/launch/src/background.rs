//! Starts, finds and stops a background process that serves a data directory without a supervisor.
//!
//! Once it is serving, the process writes a [`Record`] into the directory, and never deletes it. Readers ask the
//! operating system whether the process is still alive, so a stale record is harmless. The record is not a lock: the
//! owner of the data must lock it. If the directory can come from a checkout, the caller must check its symbolic links.

use std::fs::OpenOptions;
use std::io;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use rustix::process::Signal;
use serde::{Deserialize, Serialize};
use worktree::Files;

use crate::Error;
use crate::proc::group::signal_process;
use crate::proc::identity::{Identity, PROCESS_VARIABLE, boot_id};
use crate::state::now_millis;

const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Describes the process that serves a directory, or that last served it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    /// The id and start time of the process.
    pub identity: Identity,
    boot: String,
    /// When the process started serving, in milliseconds since the Unix epoch.
    pub started_at: u64,
    /// The addresses that clients connect to.
    pub addresses: Vec<String>,
    /// The path of the control socket.
    pub control: PathBuf,
    /// Whether the data is held in memory only.
    pub ephemeral: bool,
    /// Messages for the user about the data that the process found at startup.
    #[serde(default)]
    pub notes: Vec<String>,
    /// Whether a supervisor started the process. The supervisor would restart it if another command stopped it.
    pub supervised: bool,
}

impl Record {
    /// Creates the record of the current process, with the current time as its start.
    ///
    /// # Errors
    ///
    /// Fails if the process table cannot be read.
    pub fn of_this_process(addresses: Vec<String>, control: PathBuf, ephemeral: bool) -> Result<Self, Error> {
        let missing = || Error::ProcUnavailable(io::Error::other("cannot read the entry of this process"));
        Ok(Self {
            identity: Identity::of(std::process::id()).ok_or_else(missing)?,
            boot: boot_id()?,
            started_at: now_millis(),
            addresses,
            control,
            ephemeral,
            notes: Vec::new(),
            supervised: std::env::var_os(PROCESS_VARIABLE).is_some(),
        })
    }

    /// Writes the record into the data directory.
    pub fn write(&self, folder: &Path) -> Result<(), Error> {
        create_folder(folder)?;
        let path = file(folder);
        let text = serde_json::to_vec_pretty(self).map_err(|source| Error::Corrupt { path: path.clone(), source })?;
        Files::TRUSTED.replace(&path, text).map_err(Error::file("write", &path))
    }

    /// Returns the record in a directory, if its process is still running.
    pub fn running(folder: &Path) -> Result<Option<Self>, Error> {
        let boot = boot_id()?;
        Ok(Self::last(folder)?.filter(|record| record.boot == boot && record.identity.is_alive()))
    }

    /// Returns the record in a directory, whether or not its process is running. A record that cannot be parsed counts
    /// as absent.
    pub fn last(folder: &Path) -> Result<Option<Self>, Error> {
        let path = file(folder);
        match Files::TRUSTED.read(&path) {
            Ok(text) => Ok(serde_json::from_slice(&text).ok()),
            Err(error) if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory) => Ok(None),
            Err(error) => Err(Error::file("read", &path)(error)),
        }
    }

    /// Sends SIGTERM to the process, and SIGKILL if it is still alive after `grace`.
    pub async fn stop(&self, grace: Duration) {
        signal_process(self.identity.pid, Signal::TERM);
        if tokio::time::timeout(grace, self.wait_for_exit()).await.is_err() {
            signal_process(self.identity.pid, Signal::KILL);
            self.wait_for_exit().await;
        }
    }

    async fn wait_for_exit(&self) {
        while self.identity.is_alive() {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
}

/// The path of the record in a data directory.
pub fn file(folder: &Path) -> PathBuf {
    folder.join("served.json")
}

/// Starts a program in the background, with its output redirected to `log`. An existing log is truncated.
///
/// # Errors
///
/// Fails if the log cannot be written or the program cannot be started.
pub fn start(program: &Path, arguments: &[String], log: &Path) -> Result<Child, Error> {
    if let Some(folder) = log.parent() {
        create_folder(folder)?;
    }
    let open = Files::TRUSTED.open_with(log, OpenOptions::new().write(true).create(true).truncate(true));
    let output = open.map_err(Error::file("write", log))?;
    let errors = output.try_clone().map_err(Error::file("write", log))?;
    let mut command = Command::new(program);
    command.args(arguments).stdin(Stdio::null()).stdout(output).stderr(errors).process_group(0);
    command.spawn().map_err(|source| Error::Spawn { program: program.display().to_string(), source })
}

fn create_folder(path: &Path) -> Result<(), Error> {
    Files::TRUSTED.create_directory(path).map_err(Error::file("create the directory", path))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_record_is_valid_only_while_its_process_runs() {
        let folder = tempfile::tempdir().unwrap();
        assert_eq!(Record::running(folder.path()).unwrap(), None);
        let mut record = Record::of_this_process(vec!["127.0.0.1:1".to_owned()], "c.sock".into(), true).unwrap();
        record.write(folder.path()).unwrap();
        assert_eq!(Record::running(folder.path()).unwrap(), Some(record.clone()));

        let mut child = start(Path::new("sleep"), &["1000".to_owned()], &folder.path().join("log")).unwrap();
        record.identity = Identity::of(child.id()).unwrap();
        record.write(folder.path()).unwrap();
        record.stop(Duration::from_secs(5)).await;
        child.wait().unwrap();
        assert_eq!(Record::running(folder.path()).unwrap(), None);
        std::fs::write(file(folder.path()), "{").unwrap();
        assert_eq!(Record::running(folder.path()).unwrap(), None);
    }
}
