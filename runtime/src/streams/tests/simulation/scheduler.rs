//! A deterministic scheduler: one thread runs at a time, so the same decisions give the same run.

use std::collections::BTreeSet;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::thread::ThreadId;

/// Passes control between the scheduler, which is the thread that created this, and the other threads.
#[derive(Debug)]
pub(super) struct Turns {
    scheduler: ThreadId,
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Debug, Default)]
struct State {
    /// The running thread; `None` for the scheduler.
    running: Option<usize>,
    ended: BTreeSet<usize>,
}

impl Turns {
    pub(super) fn new() -> Self {
        Self { scheduler: thread::current().id(), state: Mutex::default(), changed: Condvar::new() }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits for the first turn of a thread.
    pub(super) fn begin(&self, thread: usize) {
        let mut state = self.state();
        while state.running != Some(thread) {
            state = self.changed.wait(state).unwrap_or_else(PoisonError::into_inner);
        }
    }

    /// Yields to the scheduler, and waits for the next turn. Does nothing on the scheduler's thread.
    pub(super) fn pass(&self, thread: usize) {
        if thread::current().id() != self.scheduler {
            self.state().running = None;
            self.changed.notify_all();
            self.begin(thread);
        }
    }

    /// Marks a thread as ended.
    pub(super) fn end(&self, thread: usize) {
        let mut state = self.state();
        state.running = None;
        state.ended.insert(thread);
        self.changed.notify_all();
    }

    /// Runs a thread until it yields. Returns whether it is still alive.
    pub(super) fn run(&self, thread: usize) -> bool {
        let mut state = self.state();
        if !state.ended.contains(&thread) {
            state.running = Some(thread);
            self.changed.notify_all();
            while state.running.is_some() {
                state = self.changed.wait(state).unwrap_or_else(PoisonError::into_inner);
            }
        }
        !state.ended.contains(&thread)
    }
}
