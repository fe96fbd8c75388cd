//! Records each step of a run on the cluster, before it is sent and after its response.
//!
//! A separate task writes the records and renews the lease. A step waits until its start is recorded, but not for its
//! outcome to be recorded. A run that loses its lease stops.

use std::collections::HashMap;

use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep_until};

use super::Outcome;
use super::lease::{Hold, Lost};
use crate::cluster::{Line, now};
use crate::error::Error;
use crate::plan::{Change, Plan, PlannedClaim, RegisterSchema};
use crate::runs::lease::earlier;
use crate::runs::stored::{Book, End, Entry, Key, PlannedStep, to_bytes};
use crate::runs::{Invocation, Owner};

/// The approximate maximum size of the steps in one record. Brokers accept 1 MB by default.
const RECORD: usize = 200_000;

/// The maximum number of step outcomes in one record.
const ANSWERS: usize = 1_000;

/// A handle to the task that writes the run record.
pub(super) struct Recorder {
    pages: mpsc::UnboundedSender<Page>,
    is_lost: watch::Receiver<bool>,
    task: JoinHandle<Result<(), Lost>>,
}

/// A request to the task that writes the run record.
enum Page {
    Sent { steps: Vec<usize>, written: oneshot::Sender<()> },
    Answered { step: usize, outcome: Outcome },
    End,
}

/// The state of the task that writes the run record.
struct Scribe {
    hold: Hold,
    /// The number of entries written so far.
    entries: u32,
}

impl Recorder {
    /// Records the steps of the plan, and starts the task that records their progress.
    pub(super) async fn begin((hold, book): (Hold, &Book), plan: &Plan, errand: &Invocation) -> Result<Self, Error> {
        let mut scribe = Scribe { hold, entries: 0 };
        let lines = scribe.beginning(plan, errand, book);
        scribe.hold.write(lines).await?;
        let (pages, written) = mpsc::unbounded_channel();
        let (lose, is_lost) = watch::channel(false);
        let task = tokio::spawn(async move {
            let kept = scribe.keep(written).await;
            if kept.is_err() {
                lose.send_replace(true);
            }
            kept
        });
        Ok(Self { pages, is_lost, task })
    }

    /// Returns once the cluster knows that these steps are about to be sent.
    pub(super) async fn send(&self, steps: Vec<usize>) {
        let (written, known) = oneshot::channel();
        drop(self.pages.send(Page::Sent { steps, written }));
        if known.await.is_err() {
            // The lease is lost. The run cancels this future as soon as it notices.
            std::future::pending::<()>().await;
        }
    }

    pub(super) fn answer(&self, step: usize, outcome: Outcome) {
        drop(self.pages.send(Page::Answered { step, outcome }));
    }

    /// Resolves when the lease is lost.
    pub(super) fn lost(&self) -> impl Future<Output = ()> + Send + use<> {
        let mut is_lost = self.is_lost.clone();
        // The task ends before the run only if it has lost the lease.
        async move { drop(is_lost.wait_for(|is_lost| *is_lost).await) }
    }

    /// Records the end of the run, and releases the lease.
    pub(super) async fn end(self) {
        drop(self.pages.send(Page::End));
        // If the end cannot be written, the next plan reports the run as interrupted.
        drop(self.task.await);
    }
}

impl Scribe {
    async fn keep(mut self, mut pages: mpsc::UnboundedReceiver<Page>) -> Result<(), Lost> {
        let mut renewed = Instant::now();
        let mut news = Vec::new();
        loop {
            tokio::select! {
                count = pages.recv_many(&mut news, ANSWERS) => {
                    // A closed channel means that the run was cancelled. No end is recorded, so the next run finds it
                    // interrupted.
                    let is_over = count == 0 || news.iter().any(|page| matches!(page, Page::End));
                    let has_ended = count > 0;
                    self.write(&mut news).await?;
                    if is_over {
                        let end = End { at: now(), found_by: None };
                        let end = (Key::RunEnd(self.hold.run.clone()).to_bytes(), Some(to_bytes(&end)));
                        return self.hold.release(if has_ended { vec![end] } else { Vec::new() }).await;
                    }
                }
                () = sleep_until(renewed + self.hold.pace()) => {
                    renewed = Instant::now();
                    self.hold.renew().await?;
                }
            }
        }
    }

    async fn write(&mut self, news: &mut Vec<Page>) -> Result<(), Lost> {
        let (mut sent, mut waiting, mut outcomes) = (Vec::new(), Vec::new(), Vec::new());
        for page in news.drain(..) {
            match page {
                Page::Sent { steps, written } => {
                    sent.extend(steps);
                    waiting.push(written);
                }
                Page::Answered { step, outcome } => outcomes.push((step, outcome)),
                Page::End => {}
            }
        }
        let mut lines = Vec::new();
        // A step is never sent after its outcome is known, so `Sent` entries go first.
        lines.extend((!sent.is_empty()).then(|| self.line(&Entry::Sent { steps: sent })));
        lines.extend((!outcomes.is_empty()).then(|| self.line(&Entry::Answered { outcomes })));
        if !lines.is_empty() {
            self.hold.write(lines).await?;
        }
        for written in waiting {
            // The receiver is dropped if the run was cancelled.
            written.send(()).unwrap_or_default();
        }
        Ok(())
    }

    /// The first records of a run. They also close the interrupted runs of this manifest, and delete old runs.
    fn beginning(&mut self, plan: &Plan, errand: &Invocation, book: &Book) -> Vec<Line> {
        let (by, registry) = (errand.clone(), plan.registry.clone());
        let began = Entry::Began { errand: by, at: now(), registry, steps: plan.steps.len() };
        let mut lines = vec![self.line(&began)];
        let mut chunk: Vec<PlannedStep> = Vec::new();
        let mut size = 0;
        for step in planned(plan) {
            let bytes = to_bytes(&step).len();
            if size + bytes > RECORD && !chunk.is_empty() {
                lines.push(self.line(&Entry::Planned { steps: std::mem::take(&mut chunk) }));
                size = 0;
            }
            size += bytes;
            chunk.push(step);
        }
        lines.extend((!chunk.is_empty()).then(|| self.line(&Entry::Planned { steps: chunk })));
        let interrupted = book.unfinished(&errand.manifest);
        let found = to_bytes(&End { at: now(), found_by: Some(self.hold.run.clone()) });
        lines.extend(interrupted.into_iter().map(|run| (Key::RunEnd(run.id).to_bytes(), Some(found.clone()))));
        // The runs that held these leases are dead, or this run could not have started.
        let leases = earlier(book, &self.hold.run).map(|(run, ..)| (Key::Lease(run.clone()).to_bytes(), None));
        lines.extend(leases.chain(book.outdated().iter().map(|key| (key.to_bytes(), None))));
        lines
    }

    fn line(&mut self, entry: &Entry) -> Line {
        let key = Key::Run(self.hold.run.clone(), self.entries);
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
        change: remembered(&step.change),
        owner: owners.remove(step.id.as_str()),
    })
}

/// A copy of a change in which schemas that exceed the record size are replaced by a placeholder.
fn remembered(change: &Change) -> Change {
    let mut change = change.clone();
    if let Change::RegisterSchema(RegisterSchema { schema, before, .. }) = &mut change {
        let texts = [Some(schema), before.as_mut().map(|before| &mut before.schema)];
        for text in texts.into_iter().flatten().filter(|text| text.len() > RECORD) {
            *text = format!("({} bytes, too long to store)", text.len());
        }
    }
    change
}
