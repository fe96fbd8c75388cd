//! How far replicas and records are that are being copied, for people who wait.

use std::sync::Mutex;
use std::time::{Duration, Instant};

use provision::Plan;
use provision::plan::{Change, ReplicaChange};
use provision::render::size;

use crate::failure::Failure;
use crate::terminal::Terminal;

/// How often a line comes.
const INTERVAL: Duration = Duration::from_secs(10);

/// Copies that are under way.
#[derive(Debug)]
pub(super) struct Copying {
    terminal: Terminal,
    told: Mutex<Option<Instant>>,
}

impl Copying {
    pub(super) fn new(terminal: Terminal) -> Self {
        Self { terminal, told: Mutex::new(None) }
    }

    /// Says how far a step is, at most every now and then.
    pub(super) fn tell(&self, step: &str, copied: u64, bytes: u64) {
        self.now_and_then(&format!("{step}: {} of {}; Ctrl-C stops waiting, not copying", size(copied), size(bytes)));
    }

    /// The same of records that go to the new name of a topic.
    pub(super) fn tell_records(&self, step: &str, copied: u64, records: u64) {
        self.now_and_then(&format!("{step}: about {copied} of {records}; after Ctrl-C the next `apply` goes on"));
    }

    fn now_and_then(&self, text: &str) {
        let mut told = self.told.lock().expect("nobody panics while telling");
        if told.is_none_or(|told| told.elapsed() >= INTERVAL) {
            self.terminal.step("Copying", text);
            *told = Some(Instant::now());
        }
    }
}

/// What goes on when a plan is cut off.
pub(super) fn goes_on(plan: &Plan, failure: Failure) -> Failure {
    let is_reassigned =
        plan.steps.iter().any(|step| matches!(step.change, Change::Replicas(ReplicaChange::Reassign(_))));
    if !failure.is_interrupt() || !is_reassigned {
        return failure;
    }
    failure.help(
        "replicas that are being copied go on to be: `topology apply` follows them, and `topology topic reassignments \
         --cancel` gives them up",
    )
}
