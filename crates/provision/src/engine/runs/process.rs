//! Detects whether a local process has exited, so that no run waits for the lease of a killed one.
//!
//! A process id alone is not enough: it may have been reused, in another container or after a reboot.

/// A unique identity of this process; `None` if the operating system does not provide its parts.
pub(super) fn own() -> Option<String> {
    Some(format!("{}:{}:{}", namespace()?, std::process::id(), start(std::process::id())?))
}

/// Whether the identity belongs to a process of this machine that has exited. Always `false` for other machines.
pub(super) fn has_exited(process: &str) -> bool {
    let Some((recorded, start_then)) = process.rsplit_once(':') else { return false };
    let Some((recorded, id)) = recorded.rsplit_once(':') else { return false };
    let Ok(id) = id.parse() else { return false };
    namespace().is_some_and(|here| here == recorded) && start(id).is_none_or(|start| start != start_then)
}

/// The boot id, the PID namespace and the user. The user is included because processes of other users may be hidden.
fn namespace() -> Option<String> {
    let host = host::current();
    Some(format!("{}:{}:{}", host.boot_id().ok()?, host.pid_namespace()?, host.user(std::process::id())?))
}

/// The start time of a process, as runs store it.
fn start(pid: u32) -> Option<String> {
    host::current().process(pid).map(|process| process.start.to_string())
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    #[test]
    fn a_process_has_the_identity_that_earlier_releases_stored() {
        let script = "printf %s $(cat /proc/sys/kernel/random/boot_id):$(readlink /proc/self/ns/pid):$(id -u):$PPID:\
                      $(cut -d ' ' -f 22 /proc/$PPID/stat)";
        let stored = std::process::Command::new("sh").args(["-fc", script]).output().unwrap().stdout;
        let stored = String::from_utf8(stored).unwrap();
        assert_eq!(own().unwrap(), stored);
        assert!(!has_exited(&stored));
        assert!(has_exited(&format!("{stored}0")), "the id belongs to a process with another start time");
    }
}
