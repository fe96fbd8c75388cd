//! The watermark of each stage, and the input that holds it back, for `/metrics` and `/ready`.

use std::sync::{Mutex, PoisonError, Weak};

use serde_json::{Value, json};

/// A task that has watermarks.
pub(crate) trait WatermarkSource: Send + Sync {
    fn rows(&self) -> Vec<StageWatermark>;
}

/// A partition that limits a watermark: an input of the task, or the input of an upstream task.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Holder {
    pub(crate) watermark: i64,
    pub(crate) topic: &'static str,
    pub(crate) partition: i32,
}

/// The watermark of one stage in one partition.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct StageWatermark {
    pub(crate) stage: &'static str,
    pub(crate) partition: i32,
    pub(crate) watermark: Option<i64>,
    pub(crate) holder: Option<Holder>,
}

/// The reports of the tasks that an instance runs.
#[derive(Debug, Default)]
pub(crate) struct Watermarks(Mutex<Vec<Weak<dyn WatermarkSource>>>);

impl Watermarks {
    /// Registers a task's watermarks, which are reported until the task is dropped.
    pub(crate) fn add(&self, report: Weak<dyn WatermarkSource>) {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        all.retain(|report| report.strong_count() > 0);
        all.push(report);
    }

    pub(super) fn rows(&self) -> Vec<StageWatermark> {
        let all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let mut rows: Vec<StageWatermark> =
            all.iter().filter_map(Weak::upgrade).flat_map(|report| report.rows()).collect();
        rows.sort_unstable();
        rows
    }

    /// The field `watermarks` of `/ready`.
    pub(crate) fn to_json(&self) -> Value {
        let document = |StageWatermark { stage, partition, watermark, holder }: StageWatermark| {
            let holder = holder.map(|holder| json!({ "topic": holder.topic, "partition": holder.partition }));
            json!({ "stage": stage, "partition": partition, "watermark": watermark, "held_by": holder })
        };
        self.rows().into_iter().map(document).collect()
    }
}
