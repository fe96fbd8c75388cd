//! Runs short-lived helper processes, which are killed when the future that waits for them is dropped.
//!
//! Maven, Kafka's storage tool and builds run this way, so that Ctrl-C never leaves a process behind. Long-running
//! processes belong to the supervisor.

use std::collections::VecDeque;
use std::ffi::{OsStr, OsString};
use std::os::fd::AsFd;
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};

use tokio::io::{AsyncRead, AsyncWriteExt};
use tokio::process::Command;
use tokio::sync::{mpsc, watch};

use crate::Error;
use crate::pipe::Pipe;
use crate::proc::group::Group;
use crate::proc::identity::{RUN_VARIABLE, RunId};
use crate::supervisor::describe_exit;

/// How many trailing output lines an [`Outcome`] retains.
const RETAINED_LINES: usize = 30;

/// A builder for a helper process.
pub struct Helper {
    program: OsString,
    arguments: Vec<OsString>,
    environment: Vec<(OsString, OsString)>,
    folder: Option<PathBuf>,
    input: Option<mpsc::UnboundedReceiver<Vec<u8>>>,
    run: RunId,
}

/// Omits the arguments and the variables, which may be secrets.
impl std::fmt::Debug for Helper {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Helper").field("program", &self.program).finish_non_exhaustive()
    }
}

/// The result of running a helper.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// The exit status.
    pub status: ExitStatus,
    /// The last lines of stdout and stderr.
    pub lines: Vec<String>,
}

impl Outcome {
    /// Describes the exit status, such as `exited with status 1`.
    pub fn in_words(&self) -> String {
        describe_exit(self.status)
    }
}

/// The output stream that a line came from.
pub use crate::supervisor::Stream;

impl Helper {
    /// Creates a helper that belongs to `run`. `program` is looked up in `PATH` unless it contains a slash.
    pub fn new(program: impl AsRef<OsStr>, run: &RunId) -> Self {
        Self {
            program: program.as_ref().to_owned(),
            arguments: Vec::new(),
            environment: Vec::new(),
            folder: None,
            input: None,
            run: run.clone(),
        }
    }

    /// Adds arguments.
    pub fn args<I: IntoIterator<Item: AsRef<OsStr>>>(mut self, arguments: I) -> Self {
        self.arguments.extend(arguments.into_iter().map(|argument| argument.as_ref().to_owned()));
        self
    }

    /// Sets an environment variable, overriding an inherited value.
    pub fn env(mut self, name: impl AsRef<OsStr>, value: impl AsRef<OsStr>) -> Self {
        self.environment.push((name.as_ref().to_owned(), value.as_ref().to_owned()));
        self
    }

    /// Sets the working directory.
    pub fn current_dir(mut self, folder: impl AsRef<Path>) -> Self {
        self.folder = Some(folder.as_ref().to_owned());
        self
    }

    /// Sets the bytes to write to stdin. Default: none.
    pub fn input(self, input: impl Into<Vec<u8>>) -> Self {
        let (sender, chunks) = mpsc::unbounded_channel();
        // The sender is dropped when this function returns, which closes stdin after the input.
        drop(sender.send(input.into()));
        self.words(chunks)
    }

    /// Streams the chunks of a channel to stdin. Stdin is closed when the channel closes.
    pub fn words(mut self, chunks: mpsc::UnboundedReceiver<Vec<u8>>) -> Self {
        self.input = Some(chunks);
        self
    }

    /// Runs the helper to completion, and calls `on_line` for each line of output as it arrives.
    ///
    /// Dropping the future kills the helper's whole process group.
    ///
    /// # Errors
    ///
    /// [`Error::Spawn`] if the helper cannot be started. A non-zero exit status is not an error.
    pub async fn run(self, mut on_line: impl FnMut(Stream, &str)) -> Result<Outcome, Error> {
        let mut command = Command::new(&self.program);
        command.args(&self.arguments).envs(self.environment.iter().map(|(name, value)| (name, value)));
        command.env(RUN_VARIABLE, self.run.as_str());
        if let Some(folder) = &self.folder {
            command.current_dir(folder);
        }
        command.stdin(if self.input.is_some() { Stdio::piped() } else { Stdio::null() });
        command.stdout(Stdio::piped()).stderr(Stdio::piped()).process_group(0).kill_on_drop(true);
        let spawn_error = |source| Error::Spawn { program: self.program.to_string_lossy().into_owned(), source };
        let mut child = command.spawn().map_err(spawn_error)?;
        let group = child.id().map(Group::led_by);

        // Write errors are ignored: if the helper exits without reading all input, its exit status gives the reason.
        let writer = child.stdin.take().zip(self.input).map(|(mut pipe, mut chunks)| {
            tokio::spawn(async move {
                while let Some(chunk) = chunks.recv().await
                    && pipe.write_all(&chunk).await.is_ok()
                {}
            })
        });
        let (sender, mut receiver) = mpsc::channel(256);
        let (running, exit) = watch::channel(());
        if let Some((output, errors)) = child.stdout.take().zip(child.stderr.take()) {
            tokio::spawn(read_lines(Pipe::new(output, exit.clone()), Stream::Out, sender.clone()));
            tokio::spawn(read_lines(Pipe::new(errors, exit), Stream::Error, sender));
        }
        let mut lines = VecDeque::with_capacity(RETAINED_LINES);
        let mut keep = |stream, line: String| {
            on_line(stream, &line);
            if lines.len() == RETAINED_LINES {
                lines.pop_front();
            }
            lines.push_back(line);
        };
        // Wait for the exit and not for EOF, because a daemon that the helper started (Maven, sccache) may keep the
        // pipes open. The exit has priority, because such a daemon may also keep the channel full.
        let status = loop {
            tokio::select! {
                biased;
                status = child.wait() => break status.map_err(spawn_error)?,
                Some((stream, line)) = receiver.recv() => keep(stream, line),
            }
        };
        drop(running);
        while let Some((stream, line)) = receiver.recv().await {
            keep(stream, line);
        }
        if let Some(writer) = writer {
            writer.abort();
        }
        if let Some(group) = group {
            group.finish();
        }
        Ok(Outcome { status, lines: lines.into() })
    }
}

/// Sends each non-empty line to `lines`. A carriage return also ends a line, so each update of a progress bar is sent.
async fn read_lines(
    mut pipe: Pipe<impl AsyncRead + AsFd + Unpin>,
    stream: Stream,
    lines: mpsc::Sender<(Stream, String)>,
) {
    let is_end = |byte: &u8| matches!(byte, b'\n' | b'\r');
    let mut unsent = Vec::new();
    loop {
        let bytes = pipe.read().await;
        let complete = match bytes.iter().rposition(is_end) {
            Some(last) => unsent.len() + last + 1,
            None if bytes.is_empty() => unsent.len(),
            None => 0,
        };
        unsent.extend_from_slice(bytes);
        for line in unsent[..complete].split(is_end).filter(|line| !line.is_empty()) {
            if lines.send((stream, String::from_utf8_lossy(line).into_owned())).await.is_err() {
                return;
            }
        }
        unsent.drain(..complete);
        if bytes.is_empty() {
            return;
        }
    }
}
