//! Kills child processes on drop, so that a failed test leaves none behind.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::process::{Child, Command, ExitStatus};

use rustix::process::{Pid, Signal, kill_process};

/// A child process that is killed with SIGKILL when it is dropped.
#[derive(Debug)]
pub struct ChildGuard(Child);

impl ChildGuard {
    /// Starts a command, with the standard streams that it specifies.
    #[track_caller]
    pub fn spawn(command: &mut Command) -> Self {
        Self(command.spawn().expect("the process starts"))
    }

    /// Reads the first line of stdout, which must be piped, and closes the pipe.
    #[track_caller]
    pub fn first_line(&mut self) -> String {
        let mut lines = BufReader::new(self.0.stdout.take().expect("stdout is piped")).lines();
        lines.next().and_then(Result::ok).expect("the process prints a line before it exits")
    }

    /// The process id.
    pub fn pid(&self) -> u32 {
        self.0.id()
    }

    /// The resident memory of the process.
    pub fn resident_megabytes(&self) -> u64 {
        let status = fs::read_to_string(format!("/proc/{}/status", self.0.id())).expect("the process is running");
        let kilobytes = status.lines().find_map(|line| line.strip_prefix("VmRSS:")?.split_whitespace().next());
        kilobytes.and_then(|text| text.parse::<u64>().ok()).expect("the status has `VmRSS`") / 1024
    }

    /// Sends a signal.
    pub fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.0), signal).expect("the process is running");
    }

    /// Sends SIGKILL unless the process has exited, and waits until it has.
    pub fn kill(&mut self) {
        self.0.kill().expect("the process can be killed");
        self.wait();
    }

    /// Waits until the process exits.
    pub fn wait(&mut self) -> ExitStatus {
        self.0.wait().expect("the process can be waited for")
    }

    /// The exit status, or `None` while the process is running.
    pub fn try_wait(&mut self) -> Option<ExitStatus> {
        self.0.try_wait().expect("the process can be waited for")
    }
}

impl Drop for ChildGuard {
    fn drop(&mut self) {
        drop(self.0.kill());
        drop(self.0.wait());
    }
}
