//! Processes, ports and names of the local machine: everything for which Linux and macOS have different interfaces.
//!
//! [`Host`] has two implementations, and [`current`] selects one:
//!
//! * `linux`: reads `/proc`, and needs no other program. Stored process identities contain start times in the format of
//!   this implementation.
//! * `portable`: uses the `sysinfo` crate, `lsof` and `sysctl`. With the feature `portable` it also runs on Linux, for
//!   tests.

#[cfg(target_os = "linux")]
mod linux;
#[cfg(any(not(target_os = "linux"), feature = "portable"))]
mod portable;
#[doc(hidden)]
pub mod internal;

use std::any::Any;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The maximum length of a Unix socket's path, in bytes.
pub const MAX_SOCKET_PATH: usize = if cfg!(target_os = "linux") { 107 } else { 103 };

/// The operating system. A query about a process returns nothing if the process does not exist or is hidden from this user.
pub trait Host: Sync {
    /// An id that no other machine and no other boot of this machine has.
    fn boot_id(&self) -> io::Result<String>;

    /// The name of the PID namespace, such as that of a container. Process ids and start times are comparable only
    /// within it.
    fn pid_namespace(&self) -> Option<String>;

    /// The ids of all visible processes.
    fn pids(&self) -> io::Result<Vec<u32>>;

    /// The current state of a process.
    fn process(&self, pid: u32) -> Option<Process>;

    /// The effective user id of a process.
    fn user(&self, pid: u32) -> Option<u32>;

    /// The program and arguments of a process, separated by spaces; its name if they are not available.
    fn command_line(&self, pid: u32) -> Option<String>;

    /// A variable of the environment with which a process was started.
    fn environment_variable(&self, pid: u32, name: &str) -> Option<String>;

    /// The working directory of a process.
    fn working_directory(&self, pid: u32) -> Option<PathBuf>;

    /// A path to the executable of a running process, valid even if the file has been replaced. Only Linux has such a
    /// path.
    fn running_executable(&self, _pid: u32) -> Option<PathBuf> {
        None
    }

    /// The process that listens on a TCP port.
    fn listener(&self, port: u16) -> Option<u32>;

    /// Fails with [`io::ErrorKind::AddrInUse`] if binding this TCP port on one address would take connections away from a
    /// program that listens on all addresses, as Docker does. macOS allows such a bind; Linux refuses it by itself.
    fn check_wildcard_listener(&self, _port: u16) -> io::Result<()> {
        Ok(())
    }

    /// The processes that still hold a deleted file open. `file` is the canonical path that the file had.
    fn holders_of_deleted(&self, file: &Path) -> Vec<u32>;

    /// Fills a buffer with random bytes from the kernel.
    fn fill_random(&self, bytes: &mut [u8]) -> io::Result<()>;

    /// Flushes everything in a directory and its subdirectories to disk.
    fn sync_directory(&self, directory: &Path) -> io::Result<()>;

    /// A short path to a directory, for a socket whose own path exceeds [`MAX_SOCKET_PATH`].
    fn alias(&self, directory: &Path) -> io::Result<Alias>;
}

/// A snapshot of a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Process {
    /// Whether it has exited and its parent has not yet waited for it.
    pub is_zombie: bool,
    /// The id of its process group.
    pub group: u32,
    /// When it started: in clock ticks since boot on Linux, and in seconds since the Unix epoch elsewhere.
    pub start: u64,
    /// The CPU time that it has used.
    pub cpu_time: Duration,
    /// Its resident memory.
    pub resident_bytes: u64,
}

/// A second path to a directory, valid until this value is dropped.
#[derive(Debug)]
pub struct Alias {
    path: PathBuf,
    _resource: Box<dyn Any + Send>,
}

impl Alias {
    /// The path.
    pub fn path(&self) -> &Path {
        &self.path
    }
}

/// The implementation for this operating system.
#[cfg(target_os = "linux")]
pub fn current() -> &'static dyn Host {
    #[cfg(feature = "portable")]
    if std::env::var_os("TOPOLOGY_TEST_PORTABLE_HOST").is_some() {
        return &portable::Portable;
    }
    &linux::Linux
}

/// The implementation for this operating system.
#[cfg(not(target_os = "linux"))]
pub fn current() -> &'static dyn Host {
    &portable::Portable
}

/// The host name of this machine or container, unless it is empty.
pub fn name() -> Option<String> {
    let name = rustix::system::uname().nodename().to_string_lossy().trim().to_owned();
    (!name.is_empty()).then_some(name)
}

/// The value of a variable among entries of the form `NAME=value`.
fn find_variable<'a>(mut entries: impl Iterator<Item = &'a [u8]>, name: &str) -> Option<String> {
    let value = entries.find_map(|entry| entry.strip_prefix(name.as_bytes())?.strip_prefix(b"="))?;
    Some(String::from_utf8_lossy(value).into_owned())
}

#[cfg(test)]
mod tests;
