//! Finds the complete position of a task whose position is a sum of offsets.
//!
//! While the sources are busy, the sum proves nothing: one partition can be past its end offset while another is
//! behind. So the task checks each partition itself, and reports the sum of the end offsets of a snapshot that it has
//! fully processed. End offsets only grow, so a downstream task knows that every snapshot with an equal or smaller sum
//! is processed too. No clocks are compared.

use std::sync::atomic::Ordering;

use super::{Reader, Sequencer};
use crate::streams::watermark::UNKNOWN;
use crate::streams::watermark::catch_up::{Settled, oldest};
use crate::streams::watermark::plan::OutputPlan;

impl Sequencer {
    /// Publishes the complete positions for the next markers. All released items must have been processed.
    pub(super) fn report_completion(&self) {
        for (output, reported) in self.plan.outputs.iter().zip(&self.report.complete) {
            reported.store(self.complete_position(output).unwrap_or(UNKNOWN), Ordering::Relaxed);
        }
    }

    fn complete_position(&self, output: &OutputPlan) -> Option<i64> {
        let writer = output.summing.as_ref()?;
        let processed = oldest(output.upstream.inputs.iter().map(|input| self.processed(*input)))?;
        self.ends.final_position(processed.earlier.as_deref()?, writer, self.partition.try_into().ok()?)
    }

    /// The newest snapshot up to which all source records of an input are processed.
    fn processed(&self, input: usize) -> Option<&Settled> {
        match &self.inputs[input].reader {
            Reader::Direct(direct) => direct.processed.reached(),
            Reader::Shuffled(shuffled) => shuffled.reached(),
        }
    }
}
