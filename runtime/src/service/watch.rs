//! The thread that is never a handler's: it serves HTTP and receives signals.
//!
//! Handlers should not block their threads, and some do. When all threads are blocked, `/ready` has to say so, and the
//! service has to hear that it should end.

use std::future::pending;
use std::io;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use tokio::runtime::{Builder, Handle};
use tokio::signal::unix::{SignalKind, signal};

use super::Shutdown;
use super::readiness::{Need, Readiness};

/// Signals that follow the first within this time are the same wish: a terminal and a supervisor often both tell.
const REPEATED_SIGNAL: Duration = Duration::from_millis(500);

/// Starts the thread. Whatever is spawned on it must not block; it ends with the process.
pub(super) fn begin() -> io::Result<Handle> {
    let runtime = Builder::new_current_thread().enable_all().build()?;
    let handle = runtime.handle().clone();
    thread::Builder::new().name("watch".to_owned()).spawn(move || runtime.block_on(pending::<()>()))?;
    Ok(handle)
}

/// Makes the service unready when it shuts down after a failure, as a signal does.
pub(super) async fn report_stopping(ending: Shutdown, readiness: Arc<Readiness>) {
    ending.wait().await;
    readiness.waits(Need::Stop, "stopping");
}

/// The first signal begins the graceful end; this resolves with the second.
pub(super) async fn second_signal(ending: Shutdown, readiness: Arc<Readiness>) {
    let (Ok(mut terminate), Ok(mut interrupt)) = (signal(SignalKind::terminate()), signal(SignalKind::interrupt()))
    else {
        tracing::warn!("signals cannot be received; the service ends only when killed");
        return std::future::pending().await;
    };
    let mut received = async || tokio::select! { _ = terminate.recv() => {}, _ = interrupt.recv() => {} };
    received().await;
    readiness.waits(Need::Stop, "stopping");
    tracing::info!("stopping; a second signal aborts");
    ending.stop_signal.set();
    let repeated = async {
        loop {
            received().await;
        }
    };
    tokio::time::timeout(REPEATED_SIGNAL, repeated).await.ok();
    received().await;
}
