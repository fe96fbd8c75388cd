//! Reports each stage's watermark, the input that holds it back, and what tasks wait for, in `/metrics` and `/ready`.

use std::fmt;
use std::sync::{Mutex, PoisonError, Weak};

use serde_json::{Value, json};

/// A task that has watermarks.
pub(crate) trait WatermarkSource: Send + Sync {
    fn rows(&self) -> Vec<StageWatermark>;

    fn waits(&self) -> Vec<Wait>;
}

/// An input of a task whose next record or watermark waits for another partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Wait {
    pub(crate) topic: &'static str,
    pub(crate) partition: i32,
    pub(crate) cause: Cause,
    /// The seconds since the last progress.
    pub(crate) seconds: i64,
}

/// The partition that a task waits for: an input of the task, or the input of an upstream task.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Cause {
    pub(crate) topic: &'static str,
    pub(crate) partition: i32,
    pub(crate) reason: WaitReason,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum WaitReason {
    ProducerDelay,
    UnreadInput,
    PendingResults,
}

impl WaitReason {
    fn code(self) -> &'static str {
        match self {
            Self::ProducerDelay => "producer_delay",
            Self::UnreadInput => "unread_input",
            Self::PendingResults => "pending_results",
        }
    }
}

impl fmt::Display for Wait {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { topic, partition, cause, .. } = self;
        write!(f, "{topic}[{partition}] waits for {}[{}], ", cause.topic, cause.partition)?;
        f.write_str(match cause.reason {
            WaitReason::ProducerDelay => "which can still receive earlier records within `max_producer_delay`",
            WaitReason::UnreadInput => "which has unprocessed records, an open transaction or no leader",
            WaitReason::PendingResults => "which is idle, and has results that are not emitted yet",
        })
    }
}

/// A partition that limits a watermark: an input of the task, or the input of an upstream task.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Holder {
    pub(crate) watermark: i64,
    pub(crate) topic: &'static str,
    pub(crate) partition: i32,
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct StageWatermark {
    pub(crate) stage: &'static str,
    pub(crate) partition: i32,
    pub(crate) watermark: Option<i64>,
    pub(crate) holder: Option<Holder>,
}

/// The watermark sources of this instance's tasks.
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

    /// The field `waits` of `/ready`.
    pub(crate) fn waits_to_json(&self) -> Value {
        let all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let mut waits: Vec<Wait> = all.iter().filter_map(Weak::upgrade).flat_map(|report| report.waits()).collect();
        waits.sort_unstable();
        let document = |wait: Wait| {
            json!({
                "topic": wait.topic,
                "partition": wait.partition,
                "waits_for": { "topic": wait.cause.topic, "partition": wait.cause.partition },
                "reason": wait.cause.reason.code(),
                "seconds": wait.seconds,
                "message": wait.to_string(),
            })
        };
        waits.into_iter().map(document).collect()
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
