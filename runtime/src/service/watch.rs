//! Runs a dedicated thread that serves HTTP and receives signals, and never runs a handler.
//!
//! Handlers should not block their threads, but some do. Even when all worker threads are blocked, `/ready` must
//! respond and the service must react to signals.

use std::future::pending;
use std::io;
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::Duration;

use tokio::runtime::{Builder, Handle};
use tokio::signal::unix::{SignalKind, signal};

use super::Shutdown;
use super::readiness::{Need, Readiness};

/// Signals within this time of the first count as duplicates: a terminal and a supervisor often both send one.
const SIGNAL_DEBOUNCE: Duration = Duration::from_millis(500);
/// How long a component may delay the shutdown after a signal. Exported deployments allow a minute in all.
const INTERCEPTION_TIMEOUT: Duration = Duration::from_secs(30);

/// Returns the runtime of the watch thread, which all services of the process share and which starts on first use.
/// Tasks on it must not block.
pub(super) fn handle() -> io::Result<Handle> {
    static RUNNING: Mutex<Option<Handle>> = Mutex::new(None);
    let mut running = RUNNING.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(handle) = &*running {
        return Ok(handle.clone());
    }
    let runtime = Builder::new_current_thread().enable_all().build()?;
    let handle = runtime.handle().clone();
    thread::Builder::new().name("watch".to_owned()).spawn(move || runtime.block_on(pending::<()>()))?;
    Ok(running.insert(handle).clone())
}

/// Marks the service as unready when any shutdown starts, including one caused by a failure.
pub(super) async fn report_stopping(shutdown: Shutdown, readiness: Arc<Readiness>) {
    shutdown.wait().await;
    readiness.set_waiting(Need::Stop, "stopping");
}

/// Starts a graceful shutdown on the first signal, and resolves on the second.
pub(super) async fn second_signal(shutdown: Shutdown, readiness: Arc<Readiness>) {
    let (Ok(mut terminate), Ok(mut interrupt)) = (signal(SignalKind::terminate()), signal(SignalKind::interrupt()))
    else {
        tracing::warn!("cannot install signal handlers; the service cannot shut down gracefully");
        return std::future::pending().await;
    };
    let mut received = async || tokio::select! { _ = terminate.recv() => {}, _ = interrupt.recv() => {} };
    received().await;
    readiness.set_waiting(Need::Stop, "stopping");
    tracing::info!("shutting down; send the signal again to exit immediately");
    shutdown.interceptor.get().unwrap_or(&shutdown.stop_signal).set();
    tokio::spawn(async move {
        tokio::time::sleep(INTERCEPTION_TIMEOUT).await;
        shutdown.stop();
    });
    let repeated = async {
        loop {
            received().await;
        }
    };
    tokio::time::timeout(SIGNAL_DEBOUNCE, repeated).await.ok();
    received().await;
}
