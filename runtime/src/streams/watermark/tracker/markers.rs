//! The markers that a task broadcasts to its downstream tasks.

use std::sync::atomic::Ordering;

use super::{Tracker, hold};
use crate::client::producer::{Broadcast, BroadcastContent};
use crate::engine::watermark::Marker;
use crate::streams::erased::AnyState;
use crate::streams::watermark::UNBOUNDED;

/// How often a marker is repeated, in milliseconds. The repetition tells a downstream task that has lost its checkpoint
/// that this task is idle.
const REPEAT_INTERVAL: i64 = 60_000;

/// The last marker of an output.
#[derive(Clone, Copy, Debug)]
pub(super) struct Sent {
    pub(super) marker: Marker,
    pub(super) partitions: usize,
    /// When it was written, on the clock of the snapshots; `None` if it was restored.
    pub(super) at: Option<i64>,
}

impl Tracker {
    /// Whether a marker has to be written although no item was processed.
    pub(crate) fn needs_markers(&mut self) -> bool {
        let Some(snapshot) = self.snapshots.borrow().clone() else { return false };
        self.outputs.iter_mut().zip(&self.plan.outputs).any(|(output, plan)| {
            let Some(sent) = &mut output.sent else { return !snapshot.is_fixed };
            let has_grown = snapshot.writable.get(plan.topic).is_some_and(|count| *count > sent.partitions);
            has_grown || snapshot.at - *sent.at.get_or_insert(snapshot.at) >= REPEAT_INTERVAL
        })
    }

    /// The markers that end the next commit: one for each output, or none if nothing has changed.
    pub(crate) fn markers(&mut self, state: &mut AnyState) -> Vec<Broadcast> {
        let Some(snapshot) = self.snapshots.borrow().clone().filter(|_| !self.outputs.is_empty()) else {
            return Vec::new();
        };
        let mut pending = vec![UNBOUNDED; self.stages.len()];
        self.each_store(state, |tracker, stage, store| {
            let delay = tracker.plan.stages[stage].delay;
            pending[stage] = store.pending().map_or(UNBOUNDED, |due| due.saturating_add(delay).saturating_sub(1));
        });
        let (mut markers, mut is_unchanged) = (Vec::new(), true);
        for (output, plan) in self.outputs.iter().zip(&self.plan.outputs) {
            let upstream = &plan.upstream;
            let hold =
                upstream.after.iter().fold(hold(&self.inputs, upstream), |hold, stage| hold.min(pending[*stage]));
            let position = upstream.inputs.iter().fold(0_i64, |sum, input| sum.wrapping_add(self.position(*input)));
            let marker = Marker { stamp: output.stamp, hold, position, is_repeat: false };
            is_unchanged &= output.sent.is_some_and(|sent| sent.marker == marker);
            let is_repeat = !upstream.inputs.iter().any(|input| self.has_source_progress[*input])
                && output.sent.is_some_and(|sent| Marker { position, ..sent.marker } == marker);
            markers.push((marker, is_repeat));
        }
        if is_unchanged && !self.needs_markers() {
            return Vec::new();
        }
        self.has_source_progress.fill(false);
        let mut broadcasts = Vec::new();
        let outputs = self.outputs.iter_mut().zip(&self.plan.outputs).zip(&self.report.complete);
        for (((output, plan), complete), (marker, is_repeat)) in outputs.zip(markers) {
            let partitions = snapshot.writable.get(plan.topic).copied().unwrap_or_default();
            let headers = Marker { is_repeat, ..marker }.headers(complete.load(Ordering::Relaxed));
            output.sent = Some(Sent { marker, partitions, at: Some(snapshot.at) });
            broadcasts.push(Broadcast {
                topic: plan.topic,
                partitions: 0..i32::try_from(partitions).unwrap_or(i32::MAX),
                sender: (plan.writer, self.partition),
                content: BroadcastContent::Headers(headers),
            });
        }
        broadcasts
    }

    /// The sum of the source offsets that are processed through an input.
    fn position(&self, input: usize) -> i64 {
        let progress = &self.inputs[input];
        let Some(writers) = self.plan.inputs[input].writers else { return progress.position };
        let is_current = |writer: u32| writers.iter().any(|current| current.id() == writer);
        let channels = progress.channels.iter().filter(|channel| is_current(channel.task.writer));
        channels.fold(0, |sum, channel| sum.wrapping_add(channel.position))
    }
}
