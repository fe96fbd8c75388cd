//! Detects whether a local process has exited, so that no run waits for the lease of a killed one.
//!
//! A process id alone is not enough: it may have been reused, in another container or after a reboot.

use std::fs;
use std::os::unix::fs::MetadataExt as _;

/// This process, by a name that no other has had; `None` where the system does not tell.
pub(super) fn own() -> Option<String> {
    Some(format!("{}:{}:{}", place()?, std::process::id(), start("self")?))
}

/// Whether this is a process of this machine that has ended. Of others nothing is known.
pub(super) fn is_gone(process: &str) -> bool {
    let Some((there, start_then)) = process.rsplit_once(':') else { return false };
    let Some((there, id)) = there.rsplit_once(':') else { return false };
    place().is_some_and(|here| here == there) && start(id).is_none_or(|start| start != start_then)
}

/// The start of the machine, what its processes are numbered in, and the user: those of others may be hidden.
fn place() -> Option<String> {
    let boot = fs::read_to_string("/proc/sys/kernel/random/boot_id").ok()?;
    let namespace = fs::read_link("/proc/self/ns/pid").ok()?;
    let user = fs::metadata("/proc/self").ok()?.uid();
    Some(format!("{}:{}:{user}", boot.trim(), namespace.display()))
}

/// When a process has started, in ticks since the start of the machine: field 22, where the second is a name in brackets.
fn start(process: &str) -> Option<String> {
    let line = fs::read_to_string(format!("/proc/{process}/stat")).ok()?;
    let (_, after_name) = line.rsplit_once(')')?;
    after_name.split_whitespace().nth(19).map(str::to_owned)
}
