//! A deterministic scheduler: one thread runs at a time, so the same decisions give the same run.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, Thread};

/// Passes control between the driver (the thread that created the scheduler) and the commit thread of one process.
#[derive(Debug)]
pub(super) struct Scheduler {
    driver: Thread,
    /// Whether the commit thread has control.
    is_running: AtomicBool,
    has_ended: AtomicBool,
}

impl Scheduler {
    pub(super) fn new() -> Self {
        Self { driver: thread::current(), is_running: AtomicBool::new(false), has_ended: AtomicBool::new(false) }
    }

    /// Blocks the commit thread until it is given control.
    pub(super) fn await_control(&self) {
        while !self.is_running.load(Ordering::Acquire) {
            thread::park();
        }
    }

    /// Yields to the driver, and waits to be resumed. Does nothing on the driver's thread.
    pub(super) fn yield_to_driver(&self) {
        if thread::current().id() != self.driver.id() {
            self.resume_driver();
            self.await_control();
        }
    }

    pub(super) fn end(&self) {
        self.has_ended.store(true, Ordering::Release);
        self.resume_driver();
    }

    /// Runs the commit thread until it yields. Returns whether it is still alive.
    pub(super) fn run(&self, thread: &Thread) -> bool {
        if !self.has_ended.load(Ordering::Acquire) {
            self.is_running.store(true, Ordering::Release);
            thread.unpark();
            while self.is_running.load(Ordering::Acquire) {
                thread::park();
            }
        }
        !self.has_ended.load(Ordering::Acquire)
    }

    fn resume_driver(&self) {
        self.is_running.store(false, Ordering::Release);
        self.driver.unpark();
    }
}
