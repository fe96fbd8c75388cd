//! Prints the progress of partition reassignments and topic copies.

use std::sync::Mutex;
use std::time::{Duration, Instant};

use provision::Plan;
use provision::plan::{Change, ReplicaChange};
use provision::render::size;

use crate::failure::Failure;
use crate::terminal::Terminal;

/// The minimum time between progress lines.
const INTERVAL: Duration = Duration::from_secs(10);

/// A rate-limited progress printer.
#[derive(Debug)]
pub(super) struct CopyProgress {
    terminal: Terminal,
    printed: Mutex<Option<Instant>>,
}

impl CopyProgress {
    pub(super) fn new(terminal: Terminal) -> Self {
        Self { terminal, printed: Mutex::new(None) }
    }

    /// Prints the bytes copied by a reassignment.
    pub(super) fn bytes(&self, step: &str, copied: u64, bytes: u64) {
        self.print_rate_limited(&format!(
            "{step}: {} of {}; Ctrl-C stops waiting, but the reassignment continues",
            size(copied),
            size(bytes)
        ));
    }

    /// Prints the records copied to a renamed topic.
    pub(super) fn records(&self, step: &str, copied: u64, records: u64) {
        self.print_rate_limited(&format!("{step}: about {copied} of {records}; after Ctrl-C the next `apply` resumes"));
    }

    /// Prints how far a snapshot has come.
    pub(super) fn snapshot(&self, step: &str, status: &str) {
        self.print_rate_limited(&format!("{step}: {status}; after Ctrl-C the next `apply` resumes"));
    }

    fn print_rate_limited(&self, text: &str) {
        let mut printed = self.printed.lock().expect("printing does not panic");
        if printed.is_none_or(|printed| printed.elapsed() >= INTERVAL) {
            self.terminal.step("Copying", text);
            *printed = Some(Instant::now());
        }
    }
}

/// Adds a hint that reassignments continue after an interrupt.
pub(super) fn with_reassignment_hint(plan: &Plan, failure: Failure) -> Failure {
    let is_reassigned =
        plan.steps.iter().any(|step| matches!(step.change, Change::Replicas(ReplicaChange::Reassign(_))));
    if !failure.is_interrupt() || !is_reassigned {
        return failure;
    }
    failure.help(
        "partition reassignments continue in the background: `topology apply` waits for them, and `topology topic \
         reassignments --cancel` cancels them",
    )
}
