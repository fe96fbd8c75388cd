//! Signals process groups. Every child leads its own group, so that its descendants are stopped with it.

use rustix::process::{Pid, Signal, kill_process, kill_process_group};

/// A guard that kills a process group when dropped.
#[derive(Debug)]
pub struct Group {
    leader: u32,
    armed: bool,
}

impl Group {
    /// The group led by a process that was started with `process_group(0)`.
    pub fn led_by(leader: u32) -> Self {
        Self { leader, armed: true }
    }

    /// Sends SIGTERM to the group.
    pub fn terminate(&self) {
        signal_group(self.leader, Signal::TERM);
    }

    /// Sends SIGKILL to the group.
    pub fn kill(&self) {
        signal_group(self.leader, Signal::KILL);
    }

    /// Kills the remaining members after the leader has exited, and disarms the guard.
    pub fn finish(mut self) {
        self.kill();
        self.armed = false;
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        if self.armed {
            self.kill();
        }
    }
}

/// Signals a group. Errors are ignored, because a group that no longer exists needs no signal.
pub(crate) fn signal_group(leader: u32, signal: Signal) {
    if let Some(pid) = pid(leader) {
        let _ = kill_process_group(pid, signal);
    }
}

pub(crate) fn signal_process(process: u32, signal: Signal) {
    if let Some(pid) = pid(process) {
        let _ = kill_process(pid, signal);
    }
}

fn pid(number: u32) -> Option<Pid> {
    i32::try_from(number).ok().and_then(Pid::from_raw)
}
