//! Records the progress of the supervisor's startup, for the `up --detach` that waits for it.
//!
//! A supervisor records [`Startup::InProgress`] before it opens its control socket, so the record is current whenever
//! the socket accepts a connection.

use launch::folder::Project as StateFolder;

use crate::disk;
use crate::failure::Failure;

/// The progress of a supervisor's startup.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Startup {
    InProgress,
    Ready,
    /// The cluster runs, but a service did not become ready.
    Unready,
}

impl Startup {
    /// The recorded progress. Supervisors of earlier releases record none, and count as ready.
    pub(super) fn read(folder: &StateFolder) -> Result<Self, Failure> {
        let text = disk::read(&folder.startup_file())?;
        let is_recorded = |startup: &Self| text.as_deref() == Some(startup.as_str());
        Ok([Self::InProgress, Self::Unready].into_iter().find(is_recorded).unwrap_or(Self::Ready))
    }

    pub(super) fn record(self, folder: &StateFolder) -> Result<(), Failure> {
        let path = folder.startup_file();
        disk::replace(&path, self.as_str())
            .map_err(|error| Failure::environment(format!("`{}` could not be written", path.display())).because(&error))
    }

    fn as_str(self) -> &'static str {
        match self {
            Self::InProgress => "in-progress",
            Self::Ready => "ready",
            Self::Unready => "unready",
        }
    }
}
