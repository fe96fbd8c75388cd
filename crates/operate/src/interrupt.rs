//! Runs futures to completion unless the user interrupts them.
//!
//! Dropping a future stops the child processes that it started, so an interrupt is a race between the future and a
//! signal.

use std::future::Future;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::oneshot;

use crate::event::{Event, Observer};
use crate::failure::Failure;

/// Runs a future on a new runtime until it completes or SIGINT, SIGTERM or SIGHUP arrives.
pub fn block_on<T>(future: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    let mut outcome = None;
    drive(Box::pin(async { outcome = Some(future.await) }))?;
    outcome.unwrap_or_else(|| unreachable!("`drive` fails unless the future has completed"))
}

/// Takes a trait object, so that Tokio's schedulers are not compiled again for each caller of [`block_on`].
fn drive(future: Pin<Box<dyn Future<Output = ()> + '_>>) -> Result<(), Failure> {
    runtime()?.block_on(until_signal(async {
        future.await;
        Ok(())
    }))
}

/// Like [`block_on`], for a caller that has a runtime.
pub(crate) async fn until_signal<T>(future: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    let mut signals = Signals::listen()?;
    tokio::select! {
        done = future => done,
        name = signals.next() => Err(Failure::interrupt(name)),
    }
}

/// Runs work that must not be aborted midway, and returns its result with any signal that arrived. The first signal
/// sets the flag that is passed to `work`, so that `work` can clean up. A second signal exits the process.
///
/// # Panics
///
/// If `work` panics.
pub fn orderly<T: Send>(
    observer: &dyn Observer,
    work: impl FnOnce(&AtomicBool) -> T + Send,
) -> Result<(T, Option<&'static str>), Failure> {
    let runtime = runtime()?;
    let _context = runtime.enter();
    let mut signals = Signals::listen()?;
    let stop = AtomicBool::new(false);
    thread::scope(|scope| {
        let (done, mut finished) = oneshot::channel();
        scope.spawn(|| drop(done.send(work(&stop))));
        let mut received = None;
        runtime.block_on(async {
            loop {
                tokio::select! {
                    result = &mut finished => {
                        return Ok((result.expect("the worker thread does not panic"), received));
                    }
                    name = signals.next() => {
                        if received.is_some() {
                            exit_immediately();
                        }
                        received = Some(name);
                        stop.store(true, Ordering::Relaxed);
                        observer.notify(Event::Stopping(name));
                    }
                }
            }
        })
    })
}

#[expect(clippy::exit, reason = "a second signal means that the user does not want to wait")]
fn exit_immediately() -> ! {
    std::process::exit(130)
}

/// Creates a runtime for one operation.
pub fn runtime() -> Result<tokio::runtime::Runtime, Failure> {
    tokio::runtime::Runtime::new()
        .map_err(|error| Failure::environment("cannot start the async runtime").because(&error))
}

/// The signals that ask a process to exit.
#[derive(Debug)]
pub struct Signals {
    interrupt: Signal,
    terminate: Signal,
    hangup: Signal,
}

impl Signals {
    /// Installs handlers, replacing the default action of exiting immediately.
    pub fn listen() -> Result<Self, Failure> {
        let listen =
            |kind| signal(kind).map_err(|error| Failure::environment("cannot install signal handlers").because(&error));
        Ok(Self {
            interrupt: listen(SignalKind::interrupt())?,
            terminate: listen(SignalKind::terminate())?,
            hangup: listen(SignalKind::hangup())?,
        })
    }

    /// Waits for the next signal and returns its display name.
    pub async fn next(&mut self) -> &'static str {
        tokio::select! {
            _ = self.interrupt.recv() => "Ctrl-C",
            _ = self.terminate.recv() => "SIGTERM",
            _ = self.hangup.recv() => "SIGHUP",
        }
    }
}
