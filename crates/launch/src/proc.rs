//! Inspects processes: their identity, resource usage and ports.
//!
//! A process is recognized by its id *and* its start time, because ids are reused. This module only reads; see
//! [`group`] for signals.

pub mod group;
pub mod identity;
pub mod owner;
pub mod usage;

use std::io;

use crate::Error;

/// The ids of all processes that this process can see.
pub(crate) fn all_pids() -> Result<Vec<u32>, Error> {
    host::current().pids().map_err(Error::ProcUnavailable)
}

/// The command line of a process, shortened for display.
pub(crate) fn command_line(pid: u32) -> Option<String> {
    host::current().command_line(pid).map(|line| shortened(&line))
}

/// Elides the middle of a long command line. For Java, that keeps the heap settings and the main class.
fn shortened(line: &str) -> String {
    let characters: Vec<char> = line.chars().collect();
    let Some(end) = characters.len().checked_sub(80).filter(|end| *end > 40) else { return line.to_owned() };
    characters[..40].iter().chain(&['…']).chain(&characters[end..]).collect()
}

/// Reads an environment variable of a process, if this user has permission.
pub fn environment_variable(pid: u32, name: &str) -> Option<String> {
    host::current().environment_variable(pid, name)
}

pub(crate) fn is_of_this_user(pid: u32) -> bool {
    host::current().user(pid) == Some(rustix::process::geteuid().as_raw())
}

/// Reports an unreadable process table before anything relies on it.
pub(crate) fn check() -> Result<(), Error> {
    match host::current().process(std::process::id()) {
        Some(_) => Ok(()),
        None => Err(Error::ProcUnavailable(io::Error::other("cannot read the entry of this process"))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_command_keeps_both_ends() {
        assert_eq!(shortened("sleep 1000"), "sleep 1000");
        let long = shortened(&format!("/usr/bin/java {} kafka.Kafka server.properties", "-Xmx ".repeat(100)));
        assert!(long.starts_with("/usr/bin/java -Xmx") && long.ends_with("kafka.Kafka server.properties"), "{long}");
        assert_eq!(long.chars().count(), 121);
    }

    #[test]
    fn this_process_is_visible() {
        assert!(check().is_ok());
        assert!(all_pids().unwrap().contains(&std::process::id()));
        assert!(command_line(std::process::id()).is_some());
    }
}
