//! Runs `topology up`, collects its output, and stops it.

use std::io::{BufRead, BufReader, Read};
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};
use std::sync::{Arc, Mutex};

use rustix::process::{Pid, Signal, kill_process};

use crate::{binary, poll};

/// A running `topology up`. Dropping it kills the supervisor, and runs `down` to stop the remaining processes.
#[derive(Debug)]
pub struct Up {
    child: Child,
    folder: PathBuf,
    lines: Arc<Mutex<Vec<String>>>,
}

impl Up {
    /// Starts `topology up` in `folder` on free ports.
    pub fn start(folder: &Path, arguments: &[&str]) -> Self {
        Self::start_with(folder, arguments, &[])
    }

    /// Like [`start`](Self::start), with additional environment variables.
    pub fn start_with(folder: &Path, arguments: &[&str], environment: &[(&str, &str)]) -> Self {
        let mut command = binary::command();
        command.arg("up").args(arguments).current_dir(folder).env("TOPOLOGY_ANY_PORT", "1");
        command.env("CARGO_TARGET_DIR", binary::target()).envs(environment.iter().copied());
        let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the binary starts");
        let lines = Arc::new(Mutex::new(Vec::new()));
        collect(child.stdout.take().expect("stdout is piped"), &lines);
        collect(child.stderr.take().expect("stderr is piped"), &lines);
        Self { child, folder: folder.to_owned(), lines }
    }

    /// The supervisor's process id.
    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// The output so far, from stdout and stderr.
    pub fn text(&self) -> String {
        self.lines().join("\n")
    }

    /// The lines of the output so far.
    pub fn lines(&self) -> Vec<String> {
        self.lines.lock().expect("no thread panics while it holds the lines").clone()
    }

    /// Waits for a line that contains `text`, ignoring the first `skip` lines, and returns its index.
    ///
    /// Panics after `seconds`, or if the process exits without printing it.
    #[track_caller]
    pub fn wait_for(&mut self, text: &str, skip: usize, seconds: u64) -> usize {
        poll::until(&format!("`up` prints {text:?}"), seconds, || {
            let ended = self.child.try_wait().expect("the process can be waited for");
            let lines = self.lines();
            if let Some(found) = lines.iter().skip(skip).position(|line| line.contains(text)) {
                return Ok(found + skip);
            }
            assert!(ended.is_none(), "`up` exited ({ended:?}) without printing {text:?}:\n{}", lines.join("\n"));
            Err(lines.iter().rev().take(15).rev().cloned().collect::<Vec<_>>().join("\n"))
        })
    }

    /// Sends SIGINT, as Ctrl-C does, but only to the supervisor.
    pub fn interrupt(&self) {
        self.signal(Signal::INT);
    }

    /// Sends a signal to the supervisor only.
    pub fn signal(&self, signal: Signal) {
        let pid = Pid::from_child(&self.child);
        kill_process(pid, signal).expect("the supervisor is running");
    }

    /// Waits up to `seconds` for the process to exit. Returns its exit code, or -1 if a signal killed it.
    #[track_caller]
    pub fn wait_exit(&mut self, seconds: u64) -> i32 {
        let status = poll::until("`up` exits", seconds, || {
            self.child.try_wait().map_err(|error| error.to_string())?.ok_or_else(|| self.text())
        });
        status.code().unwrap_or(-1)
    }

    /// Sends SIGINT, and asserts that the process exits with 0 within a minute.
    #[track_caller]
    pub fn stop(&mut self) {
        self.interrupt();
        assert_eq!(self.wait_exit(60), 0, "{}", self.text());
    }
}

impl Drop for Up {
    fn drop(&mut self) {
        if self.child.try_wait().is_ok_and(|status| status.is_none()) {
            // Errors are ignored, so that the cleanup after a failed test does not hide that test's message.
            drop(self.child.kill());
            drop(self.child.wait());
        }
        binary::run(&self.folder, &["down", "--quiet"]);
    }
}

fn collect(pipe: impl Read + Send + 'static, lines: &Arc<Mutex<Vec<String>>>) {
    let lines = Arc::clone(lines);
    std::thread::spawn(move || {
        for line in BufReader::new(pipe).lines().map_while(Result::ok) {
            lines.lock().expect("no thread panics while it holds the lines").push(line);
        }
    });
}
