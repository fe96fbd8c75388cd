//! Copies a process's output to its log file and to the event subscribers.

use std::os::fd::AsFd;

use tokio::io::AsyncRead;
use tokio::process::Child;
use tokio::sync::{broadcast, watch};
use tokio::task::JoinSet;

use super::{Event, Stream};
use crate::logs::Sink;
use crate::pipe::Pipe;

/// Longer lines are split, so that output without newlines cannot exhaust memory.
const MAX_LINE: usize = 64 << 10;

/// The tasks that read the stdout and stderr of one child process. They are aborted on drop.
#[derive(Debug)]
pub(crate) struct Pumps {
    tasks: JoinSet<()>,
    running: watch::Sender<()>,
}

impl Pumps {
    pub(crate) fn start(child: &mut Child, sink: &Sink, events: &broadcast::Sender<Event>) -> Self {
        let (mut tasks, (running, exit)) = (JoinSet::new(), watch::channel(()));
        if let Some((output, errors)) = child.stdout.take().zip(child.stderr.take()) {
            tasks.spawn(pump(Pipe::new(output, exit.clone()), Stream::Out, sink.clone(), events.clone()));
            tasks.spawn(pump(Pipe::new(errors, exit), Stream::Error, sink.clone(), events.clone()));
        }
        Self { tasks, running }
    }

    /// Waits for the rest of the output, once the process has exited.
    pub(crate) async fn finish(mut self) {
        drop(self.running);
        while self.tasks.join_next().await.is_some() {}
    }
}

async fn pump(
    mut pipe: Pipe<impl AsyncRead + AsFd + Unpin>,
    stream: Stream,
    sink: Sink,
    events: broadcast::Sender<Event>,
) {
    let mut lines = Lines::default();
    let mut disk_works = true;
    loop {
        let bytes = pipe.read().await;
        let complete = if bytes.is_empty() { lines.finish() } else { lines.feed(bytes) };
        if !complete.is_empty() {
            let written = sink.write(&complete);
            if let Err(error) = &written
                && disk_works
            {
                // Keep reading the pipe, so that a log error does not block the process.
                let text = format!("cannot write the log of `{}`: {error}", sink.name());
                drop(events.send(Event::Notice { text }));
            }
            disk_works = written.is_ok();
        }
        for line in complete {
            drop(events.send(Event::Log { name: sink.name().to_owned(), stream, line }));
        }
        if bytes.is_empty() {
            return;
        }
    }
}

/// Splits bytes into lines. Invalid UTF-8 becomes replacement characters.
#[derive(Debug, Default)]
struct Lines {
    partial: Vec<u8>,
}

impl Lines {
    fn feed(&mut self, bytes: &[u8]) -> Vec<String> {
        let mut complete = Vec::new();
        for piece in bytes.split_inclusive(|byte| *byte == b'\n') {
            self.partial.extend_from_slice(piece);
            if piece.ends_with(b"\n") || self.partial.len() >= MAX_LINE {
                complete.push(self.take());
            }
        }
        complete
    }

    fn finish(&mut self) -> Vec<String> {
        if self.partial.is_empty() { Vec::new() } else { vec![self.take()] }
    }

    fn take(&mut self) -> String {
        let bytes = std::mem::take(&mut self.partial);
        String::from_utf8_lossy(&bytes).trim_end_matches(['\r', '\n']).to_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_reassembled_across_reads() {
        let mut lines = Lines::default();
        assert_eq!(lines.feed(b"one\r\ntw"), ["one"]);
        assert_eq!(lines.feed(b"o\n\nthree"), ["two", ""]);
        assert_eq!(lines.finish(), ["three"]);
        assert_eq!(lines.finish(), [""; 0]);
    }

    #[test]
    fn an_overlong_line_is_split() {
        let mut lines = Lines::default();
        let complete: usize = (0..10).map(|_| lines.feed(&[b'x'; 16 << 10]).len()).sum();
        assert_eq!(complete, 2);
    }
}
