//! One thread runs at a time, and who is next is decided by the one that schedules: the same decisions give the same run.

use std::collections::BTreeSet;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::thread::ThreadId;

/// Hands the turn between the thread that has made this, which schedules, and others.
#[derive(Debug)]
pub(super) struct Turns {
    scheduler: ThreadId,
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Debug, Default)]
struct State {
    /// Whose turn it is; the scheduler's, if nobody's.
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

    /// Gives the turn back, and waits for the next one. Nothing for the thread that schedules.
    pub(super) fn pass(&self, thread: usize) {
        if thread::current().id() != self.scheduler {
            self.state().running = None;
            self.changed.notify_all();
            self.begin(thread);
        }
    }

    /// A thread has no further use of turns.
    pub(super) fn end(&self, thread: usize) {
        let mut state = self.state();
        state.running = None;
        state.ended.insert(thread);
        self.changed.notify_all();
    }

    /// Lets a thread run until it gives its turn back. Says whether it has not ended.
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
