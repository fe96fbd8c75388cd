//! Describes a port that is taken, for errors and for the report of moved ports.

use std::fmt;

/// A requested port that another process uses.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TakenPort {
    /// The purpose of the port.
    pub label: String,
    /// The port.
    pub port: u16,
    /// The process that listens on the port, if it is visible to this user.
    pub owner: Option<Owner>,
}

impl fmt::Display for TakenPort {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "port {} (for {}) is taken by ", self.port, self.label)?;
        match &self.owner {
            Some(owner) => owner.fmt(f),
            None => f.write_str("a process that is not visible to this user"),
        }
    }
}

/// The process that listens on a port.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Owner {
    /// The process id.
    pub pid: u32,
    /// Its command line, shortened.
    pub command: String,
    /// If a supervisor started the process: a description with its name and working directory.
    pub supervised: Option<String>,
}

impl fmt::Display for Owner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.supervised {
            Some(supervised) => write!(f, "process {} ({supervised})", self.pid),
            None => write!(f, "process {} (`{}`)", self.pid, self.command),
        }
    }
}
