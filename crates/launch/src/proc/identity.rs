//! Identifies processes reliably, although the operating system reuses process ids.

use serde::{Deserialize, Serialize};

use crate::Error;

/// The environment variable with the [`RunId`], which is set for every process that a run starts.
pub const RUN_VARIABLE: &str = "TOPOLOGY_RUN";

/// The environment variable with the project's `.topology` directory, which is set for every supervised process.
///
/// It identifies those processes if the state file is lost. It is not set for helpers: they exit on their own, and a
/// build may deliberately leave a daemon (sccache) running.
pub const PROJECT_VARIABLE: &str = "TOPOLOGY_PROJECT";

/// The environment variable that holds a supervised process's name.
pub const PROCESS_VARIABLE: &str = "TOPOLOGY_PROCESS";

/// A process id and a start time. The pair is unique within one boot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Identity {
    /// The process id.
    pub pid: u32,
    /// The start time in the unit of [`host::Process::start`]: clock ticks since boot on Linux.
    pub start_ticks: u64,
}

impl Identity {
    /// The identity of a running process.
    pub fn of(pid: u32) -> Option<Self> {
        host::current().process(pid).map(|process| Self { pid, start_ticks: process.start })
    }

    /// Whether this process is still running. A zombie, or another process with the same id, does not count.
    pub fn is_alive(self) -> bool {
        host::current().process(self.pid).is_some_and(|process| process.start == self.start_ticks && !process.is_zombie)
    }
}

/// The unique id of one supervisor run: 32 hexadecimal digits.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct RunId(String);

impl RunId {
    /// Generates a random id.
    pub fn new() -> Result<Self, Error> {
        let bytes: [u8; 16] = random()?;
        Ok(Self(hexadecimal(&bytes)))
    }

    /// The id as a string.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

/// The id of the current boot. An [`Identity`] from another boot is meaningless.
pub fn boot_id() -> Result<String, Error> {
    host::current().boot_id().map_err(Error::ProcUnavailable)
}

pub(crate) fn hexadecimal(bytes: &[u8]) -> String {
    let digit = |value: u8| char::from_digit(u32::from(value), 16).unwrap_or('0');
    bytes.iter().flat_map(|byte| [digit(byte >> 4), digit(byte & 0xf)]).collect()
}

pub(crate) fn random<const N: usize>() -> Result<[u8; N], Error> {
    let mut bytes = [0; N];
    host::current()
        .fill_random(&mut bytes)
        .map_err(Error::file("read random numbers from", "/dev/urandom".as_ref()))?;
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_different_start_time_means_a_different_process() {
        let me = Identity::of(std::process::id()).unwrap();
        assert!(me.is_alive());
        assert!(!Identity { start_ticks: me.start_ticks + 1, ..me }.is_alive());
    }

    #[test]
    fn run_ids_differ() {
        assert_ne!(RunId::new().unwrap(), RunId::new().unwrap());
    }
}
