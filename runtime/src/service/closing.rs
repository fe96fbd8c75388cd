//! Closes clients on other threads, and lets a service wait for those threads before it ends.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread::{self, JoinHandle, ThreadId};
use std::time::{Duration, Instant};

const TIMEOUT: Duration = Duration::from_secs(1);
const POLL_INTERVAL: Duration = Duration::from_millis(5);

static THREADS: Mutex<Vec<JoinHandle<()>>> = Mutex::new(Vec::new());

/// If no thread can be started, the client is dropped here.
pub(crate) fn drop_in_background(client: impl Send + 'static) {
    let thread = thread::Builder::new().name("closing".to_owned()).spawn(move || drop(client));
    running().extend(thread);
}

/// Blocks until the clients that were dropped so far have closed, or for a second.
pub(super) fn wait() {
    let awaited: Vec<ThreadId> = running().iter().map(|handle| handle.thread().id()).collect();
    let started = Instant::now();
    while running().iter().any(|handle| awaited.contains(&handle.thread().id())) && started.elapsed() < TIMEOUT {
        thread::sleep(POLL_INTERVAL);
    }
}

fn running() -> MutexGuard<'static, Vec<JoinHandle<()>>> {
    let mut threads = THREADS.lock().unwrap_or_else(PoisonError::into_inner);
    threads.retain(|thread| !thread.is_finished());
    threads
}
