//! Records each step of a run on the cluster, before it is sent and after its response.
//!
//! A separate task writes the records and renews the lease. A step waits until its start is recorded, but not for its
//! outcome to be recorded. A run that loses its lease stops.

use std::collections::HashMap;

use serde::Serialize;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep_until};

use super::lease::{LeaseGuard, LeaseLost};
use crate::client::cluster::ownership_log::{LogEntry, now};
use crate::engine::plan::Plan;
use crate::engine::runs::lease::earlier;
use crate::engine::runs::log::{End, Entry, Key, PlannedStep, RunLog, to_bytes};
use crate::engine::runs::revisions;
use crate::model::error::Error;
use crate::model::run::Invocation;
use crate::resource::change::Change;
use crate::resource::journal::Progress;
use crate::resource::ownership::PlannedClaim;
use crate::resource::run::Owner;
use crate::resource::subject::model::RegisterSchema;

/// The approximate maximum size of the steps in one record. Brokers accept 1 MB by default.
const MAX_RECORD_BYTES: usize = 200_000;

/// The maximum number of step outcomes in one record.
const MAX_OUTCOMES: usize = 1_000;

/// A handle to the task that writes the run record.
pub(super) struct Recorder {
    sender: mpsc::UnboundedSender<Progress>,
    is_lost: watch::Receiver<bool>,
    task: JoinHandle<Result<(), LeaseLost>>,
}

struct RunWriter {
    lease_guard: LeaseGuard,
    /// The number of entries written so far.
    entries: u32,
}

impl Recorder {
    /// Records the steps of the plan, and starts the task that records their progress.
    pub(crate) async fn begin(
        (lease, run_log): (LeaseGuard, &RunLog),
        plan: &Plan,
        invocation: &Invocation,
    ) -> Result<Self, Error> {
        let mut writer = RunWriter { lease_guard: lease, entries: 0 };
        let lines = writer.first_entries(plan, invocation, run_log);
        writer.lease_guard.write(lines).await?;
        let (sender, written) = mpsc::unbounded_channel();
        let (lose, is_lost) = watch::channel(false);
        let task = tokio::spawn(async move {
            let result = writer.run(written).await;
            if result.is_err() {
                lose.send_replace(true);
            }
            result
        });
        Ok(Self { sender, is_lost, task })
    }

    /// The channel on which a journal reports the progress of steps.
    pub(super) fn sender(&self) -> mpsc::UnboundedSender<Progress> {
        self.sender.clone()
    }

    /// Resolves when the lease is lost, and never for a run that is not recorded.
    pub(super) async fn lease_lost(recorder: Option<&Self>) {
        let Some(recorder) = recorder else { return std::future::pending().await };
        // The task ends before the run only if it has lost the lease.
        drop(recorder.is_lost.clone().wait_for(|is_lost| *is_lost).await);
    }

    /// Records the end of the run, and releases the lease.
    pub(crate) async fn end(self) {
        drop(self.sender.send(Progress::End));
        // If the end cannot be written, the next plan reports the run as interrupted.
        drop(self.task.await);
    }
}

impl RunWriter {
    async fn run(mut self, mut sender: mpsc::UnboundedReceiver<Progress>) -> Result<(), LeaseLost> {
        let mut renewed = Instant::now();
        let mut pending = Vec::new();
        loop {
            tokio::select! {
                count = sender.recv_many(&mut pending, MAX_OUTCOMES) => {
                    // A closed channel means a cancelled run. No end is recorded, so the next run finds it interrupted.
                    let is_over = count == 0 || pending.iter().any(|message| matches!(message, Progress::End));
                    let has_ended = count > 0;
                    self.write(&mut pending).await?;
                    if is_over {
                        let end = End { at: now(), found_by: None };
                        let end = (Key::RunEnd(self.lease_guard.run.clone()).to_bytes(), Some(to_bytes(&end)));
                        return self.lease_guard.release(if has_ended { vec![end] } else { Vec::new() }).await;
                    }
                }
                () = sleep_until(renewed + self.lease_guard.renewal_interval()) => {
                    renewed = Instant::now();
                    self.lease_guard.renew().await?;
                }
            }
        }
    }

    async fn write(&mut self, pending: &mut Vec<Progress>) -> Result<(), LeaseLost> {
        let (mut sent, mut waiting, mut outcomes) = (Vec::new(), Vec::new(), Vec::new());
        for message in pending.drain(..) {
            match message {
                Progress::Sent { steps, written } => {
                    sent.extend(steps);
                    waiting.push(written);
                }
                Progress::Answered { step, outcome } => outcomes.push((step, outcome)),
                Progress::End => {}
            }
        }
        let mut entries = Vec::new();
        // A step is never sent after its outcome is known, so `Sent` entries go first.
        entries.extend((!sent.is_empty()).then(|| self.entry(&Entry::Sent { steps: sent })));
        entries.extend((!outcomes.is_empty()).then(|| self.entry(&Entry::Answered { outcomes })));
        if !entries.is_empty() {
            self.lease_guard.write(entries).await?;
        }
        for written in waiting {
            // The receiver is dropped if the run was cancelled.
            written.send(()).unwrap_or_default();
        }
        Ok(())
    }

    /// The first records of a run. They also close the interrupted runs of this manifest, and delete old runs.
    fn first_entries(&mut self, plan: &Plan, invocation: &Invocation, run_log: &RunLog) -> Vec<LogEntry> {
        let (by, registry) = (invocation.clone(), plan.registry.clone());
        let began = Entry::Began { invocation: by, at: now(), registry, steps: plan.steps.len() };
        let mut entries = vec![self.entry(&revisions::with_provenance(began, plan))];
        entries.extend(revisions::update(plan, &invocation.manifest));
        let mut chunk: Vec<PlannedStep> = Vec::new();
        let mut size = 0;
        for step in planned(plan) {
            let bytes = to_bytes(&step).len();
            if size + bytes > MAX_RECORD_BYTES && !chunk.is_empty() {
                entries.push(self.entry(&Entry::Planned { steps: std::mem::take(&mut chunk) }));
                size = 0;
            }
            size += bytes;
            chunk.push(step);
        }
        entries.extend((!chunk.is_empty()).then(|| self.entry(&Entry::Planned { steps: chunk })));
        let interrupted = run_log.unfinished(&invocation.manifest);
        let found = to_bytes(&End { at: now(), found_by: Some(self.lease_guard.run.clone()) });
        entries.extend(interrupted.into_iter().map(|run| (Key::RunEnd(run.id).to_bytes(), Some(found.clone()))));
        // The runs that held these leases are dead, or this run could not have started.
        let leases =
            earlier(run_log, &self.lease_guard.run).map(|(run, ..)| (Key::Lease(run.clone()).to_bytes(), None));
        entries.extend(leases.chain(run_log.outdated().iter().map(|key| (key.to_bytes(), None))));
        entries
    }

    fn entry(&mut self, entry: &impl Serialize) -> LogEntry {
        let key = Key::Run(self.lease_guard.run.clone(), self.entries);
        self.entries += 1;
        (key.to_bytes(), Some(to_bytes(entry)))
    }
}

fn planned(plan: &Plan) -> impl Iterator<Item = PlannedStep> {
    let owner = |claim: &PlannedClaim| claim.before.clone().map_or(Owner::Nobody, Owner::Manifest);
    let mut owners: HashMap<&str, Owner> =
        plan.claims.iter().map(|claim| (claim.step.as_str(), owner(claim))).collect();
    plan.steps.iter().map(move |step| PlannedStep {
        id: step.id.clone(),
        reason: step.reason.clone(),
        change: for_storage(&step.change),
        owner: owners.remove(step.id.as_str()),
    })
}

/// A copy of a change in which schemas that exceed the record size are replaced by a placeholder.
fn for_storage(change: &Change) -> Change {
    let mut change = change.clone();
    if let Change::RegisterSchema(RegisterSchema { schema, before, .. }) = &mut change {
        let schemas = [Some(schema), before.as_mut().map(|before| &mut before.schema)];
        for text in schemas.into_iter().flatten().filter(|text| text.len() > MAX_RECORD_BYTES) {
            *text = format!("({} bytes, too long to store)", text.len());
        }
    }
    change
}
