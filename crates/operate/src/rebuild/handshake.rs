//! Confirms to a rebuild process that it may replace the state, and cancels it on a signal.

use std::pin::pin;
use std::sync::{Mutex, MutexGuard, PoisonError};

use tokio::sync::mpsc::UnboundedSender;

use crate::failure::Failure;
use crate::interrupt::Signals;

/// Holds the stdin of the rebuild process. The process exits when its stdin is closed.
pub(super) struct Handshake(Mutex<Channel>);

struct Channel {
    /// `None` once closed.
    stdin: Option<UnboundedSender<Vec<u8>>>,
    /// Whether the process was allowed to replace the state.
    is_confirmed: bool,
}

impl Handshake {
    pub(super) fn new(stdin: UnboundedSender<Vec<u8>>) -> Self {
        Self(Mutex::new(Channel { stdin: Some(stdin), is_confirmed: false }))
    }

    fn channel(&self) -> MutexGuard<'_, Channel> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Allows the process to replace the state. Returns `false` if the rebuild was cancelled.
    pub(super) fn confirm(&self) -> bool {
        let mut channel = self.channel();
        channel.is_confirmed = channel.stdin.as_ref().is_some_and(|stdin| stdin.send(b"go\n".to_vec()).is_ok());
        channel.is_confirmed
    }

    pub(super) fn is_closed(&self) -> bool {
        self.channel().stdin.is_none()
    }

    /// Closes stdin, and returns whether the swap had been confirmed.
    pub(super) fn close(&self) -> bool {
        let mut channel = self.channel();
        channel.stdin = None;
        channel.is_confirmed
    }

    /// Waits for the process or a signal. Before `confirm`, a signal kills the process. After `confirm`, the process
    /// may finish its commit or rollback, unless a second signal arrives.
    pub(super) async fn supervise(&self, run: impl Future<Output = Result<(), Failure>>) -> Result<(), Failure> {
        let mut signals = Signals::listen()?;
        let mut run = pin!(run);
        let signal = tokio::select! {
            ended = &mut run => return ended,
            signal = signals.next() => signal,
        };
        if !self.close() {
            return Err(Failure::interrupt(signal)
                .help("nothing was changed; running the command again starts from the beginning"));
        }
        tokio::select! {
            ended = &mut run => ended,
            signal = signals.next() => Err(Failure::interrupt(signal)
                .help("either all rows were replaced or none were; run with `--dry-run` to find out")),
        }
    }
}
