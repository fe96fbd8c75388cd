//! Allows one supervisor per project, with an advisory lock on `.topology/lock`.
//!
//! The operating system releases the lock when the holder exits or crashes, so the lock cannot become stale. The file
//! contains the holder's process id, which is used only in messages.

use std::fs::{File, OpenOptions};
use std::io::{Read, Seek, Write};

use rustix::fs::{FlockOperation, flock};
use rustix::io::Errno;

use crate::Error;
use crate::folder::Project;
use crate::state::State;

/// The exclusive lock on a project. It is released when dropped.
#[derive(Debug)]
pub struct Lock {
    file: File,
}

impl Lock {
    /// Takes the lock without waiting.
    pub fn acquire(project: &Project) -> Result<Self, Error> {
        project.create()?;
        let path = project.lock_file();
        let open =
            project.files().open_with(&path, OpenOptions::new().read(true).write(true).create(true).truncate(false));
        let mut file = open.map_err(Error::file("open", &path))?;
        if let Err(errno) = flock(&file, FlockOperation::NonBlockingLockExclusive) {
            if errno != Errno::WOULDBLOCK {
                return Err(Error::file("lock", &path)(errno.into()));
            }
            let mut text = String::new();
            let holder = file.read_to_string(&mut text).ok().and_then(|_| text.trim().parse().ok());
            // If the state file is unreadable, assume that the holder is not stopping.
            let is_stopping = State::load(project).is_ok_and(|state| state.is_some_and(|state| state.is_stopping));
            return Err(Error::Locked { holder, is_stopping });
        }
        let write = |file: &mut File| {
            file.set_len(0)?;
            file.rewind()?;
            writeln!(file, "{}", std::process::id())
        };
        write(&mut file).map_err(Error::file("write", &path))?;
        Ok(Self { file })
    }
}

impl Drop for Lock {
    /// Unlocks explicitly. Closing the file is not enough, because a child between `fork` and `exec` has a copy of the
    /// descriptor.
    fn drop(&mut self) {
        let _ = flock(&self.file, FlockOperation::Unlock);
    }
}
