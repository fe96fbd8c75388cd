//! Runs a program that prints credentials, with a timeout.

use std::io::{self, Read};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::mpsc::{self, Receiver};
use std::thread;
use std::time::{Duration, Instant};

use super::{excerpt, read_limited};

const TIMEOUT: Duration = Duration::from_secs(10);

/// A program and its arguments. It inherits the environment, and no shell is involved.
pub(crate) struct Program {
    pub(crate) name: String,
    pub(crate) arguments: Vec<String>,
    /// The working directory, if it is not that of this process.
    pub(crate) directory: Option<String>,
}

impl Program {
    /// The standard output of a successful run. An error never contains any of it.
    pub(super) fn output(&self) -> Result<String, String> {
        let deadline = Instant::now() + TIMEOUT;
        let timed_out = || format!("it did not finish within {} s", TIMEOUT.as_secs());
        let mut child = self.command().spawn().map_err(|error| format!("it cannot be started: {error}"))?;
        let (stdout, stderr) = (drain(child.stdout.take()), drain(child.stderr.take()));
        let status = loop {
            if let Some(status) = child.try_wait().map_err(|error| error.to_string())? {
                break status;
            }
            if Instant::now() > deadline {
                child.kill().and_then(|()| child.wait()).ok();
                return Err(timed_out());
            }
            thread::sleep(Duration::from_millis(10));
        };
        // A process that the program has left behind may hold the pipes open.
        let remaining = deadline.saturating_duration_since(Instant::now());
        if status.success() {
            return stdout
                .recv_timeout(remaining)
                .map_err(|_| timed_out())?
                .map_err(|error| format!("its output: {error}"));
        }
        let message = stderr.recv_timeout(remaining).ok().and_then(Result::ok).unwrap_or_default();
        Err(excerpt(&format!("it failed ({status}) {message}")))
    }

    fn command(&self) -> Command {
        let directory = Path::new(self.directory.as_deref().unwrap_or("."));
        // Resolve a relative program path here, because platforms disagree on which directory it is relative to.
        let mut command =
            if self.name.contains('/') { Command::new(directory.join(&self.name)) } else { Command::new(&self.name) };
        command.args(&self.arguments).current_dir(directory);
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        command
    }
}

fn drain(pipe: Option<impl Read + Send + 'static>) -> Receiver<io::Result<String>> {
    let (sender, receiver) = mpsc::channel();
    thread::Builder::new().spawn(move || pipe.map(|pipe| sender.send(read_limited(pipe)).ok())).ok();
    receiver
}
