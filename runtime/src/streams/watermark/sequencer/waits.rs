//! Reports what a task waits for: always in `/ready`, and in the log if a wait far exceeds `max_producer_delay`.

use std::sync::atomic::Ordering;
use std::time::Duration;

use super::{Reader, Sequencer};
use crate::service::metrics::watermarks::Wait;
use crate::streams::watermark::report::{Cause, WaitReason};

/// By how many milliseconds a wait may exceed twice the producer delay before it is logged.
const LOG_MARGIN: i64 = 5000;

/// A wait that was reported with the last snapshot.
#[derive(Clone, Copy, Debug)]
pub(super) struct Waiting {
    input: usize,
    cause: Cause,
    /// The offset of the waiting item, or the `hold` of the upstream task. A change of this value starts a new wait.
    progress: i64,
    /// When the wait began, on the clock of the snapshots.
    since: i64,
    is_logged: bool,
}

impl Sequencer {
    pub(super) fn report_waits(&mut self) {
        let Some(now) = self.snapshot.as_ref().map(|snapshot| snapshot.at) else { return };
        let mut current = Vec::new();
        for input in 0..self.inputs.len() {
            let held = match &self.inputs[input].reader {
                Reader::Shuffled(shuffled) => shuffled.pending_results(),
                Reader::Direct(_) => None,
            };
            for (cause, progress) in self.blocked(input).into_iter().chain(held) {
                let known = self.waiting.iter().find(|known| {
                    (known.input, known.cause.reason == WaitReason::PendingResults, known.progress)
                        == (input, cause.reason == WaitReason::PendingResults, progress)
                });
                let (since, is_logged) = known.map_or((now, false), |known| (known.since, known.is_logged));
                current.push(Waiting { input, cause, progress, since, is_logged });
            }
        }
        self.report.set_waits(current.iter_mut().map(|waiting| self.log(waiting, now)).collect());
        self.waiting = current;
    }

    /// Why the next item of an input waits, with the offset of that item.
    fn blocked(&self, input: usize) -> Option<(Cause, i64)> {
        let candidate = self.candidate(input)?;
        let mut awaited = self.plan.inputs[input].waits.iter().filter(|other| !self.allows(**other, &candidate));
        let cause = awaited.find_map(|other| match &self.inputs[*other].reader {
            Reader::Direct(direct) => direct.needs_records().then(|| {
                let is_read = direct.catch_up.is_current();
                let reason = if is_read { WaitReason::ProducerDelay } else { WaitReason::UnreadInput };
                Cause { topic: self.plan.inputs[*other].schemas.topic, partition: self.partition, reason }
            }),
            Reader::Shuffled(shuffled) => shuffled.awaited(candidate.time),
        })?;
        Some((cause, candidate.offsets?.own))
    }

    /// Logs long waits, and the first wait of the process.
    fn log(&self, waiting: &mut Waiting, now: i64) -> Wait {
        let (topic, lasted) = (self.plan.inputs[waiting.input].schemas.topic, now - waiting.since);
        let wait = Wait { topic, partition: self.partition, cause: waiting.cause, seconds: lasted / 1000 };
        let delay = self.ends.declared.limits.producer_delay;
        if !waiting.is_logged && lasted > delay.saturating_mul(2).saturating_add(LOG_MARGIN) {
            waiting.is_logged = true;
            tracing::warn!("{wait}; its results have been held back for {} s", wait.seconds);
        } else if wait.cause.reason == WaitReason::ProducerDelay
            && lasted > 0
            && !self.ends.has_explained.swap(true, Ordering::Relaxed)
        {
            let delay = Duration::from_millis(delay.unsigned_abs());
            tracing::info!("{wait}; such waits delay results by up to {delay:?}, and are not logged again");
        }
        wait
    }
}
